/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recovers a libvirt guest of an offline node on this node. All checks use the records in the cluster directory, and
 * run before the first change, so a refused recovery changes nothing.
 */
#include "modules/libvirt/recover.h"

#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/nodes.h"
#include "core/volume/settle.h"
#include "core/volume/lost-holder.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest-record/record.h"
#include "modules/guest-domain/newest.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest-claim/start.h"
#include "modules/guest-domain/stranded.h"
#include "modules/guest-domain/superseded.h"
#include "modules/guest/name-conflict.h"
#include "modules/guest/record-kinds.h"
#include "modules/guest/volumes.h"
#include "wire/command-name.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

typedef struct Recovery {
        const char *wanted; /* the name or UUID in the command */
        RecoverOptions options;
        Inventory stranded;
        const Guest *guest;  /* points into `stranded`; its node is the offline one */
        json_object *record; /* the cluster's copy of the guest */
        Portable portable;   /* the definition in that copy */
        GuestVolumes volumes;
        FsSeen published;     /* the offline node's record of definitions */
        bool is_defined_here; /* the guest is already defined here; many sites define each guest on all nodes */
} Recovery;

static void recovery_deinit(Recovery *rec)
{
        inventory_deinit(&rec->stranded);
        json_object_put(rec->record);
        portable_deinit(&rec->portable);
        guest_volumes_deinit(&rec->volumes);
}

/* --- finding the guest and loading its records */

static int refuse_unknown(const Recovery *rec, struct storaged_error *err)
{
        return error_set_about(
                err, -ENOENT, ABOUT(.guest = rec->wanted),
                MSG(NO_OFFLINE_NODE_PUBLISHED_GUEST, "no offline node has published a guest '%s' that is not under HA"),
                rec->wanted);
}

static int find_guest(Job *j, Recovery *rec, struct storaged_error *err)
{
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        TRY(job_stranded_collect(j, &rec->stranded, err));
        rec->guest = inventory_find_named(&rec->stranded, rec->wanted);
        if (!rec->guest || !rec->guest->uuid)
                return refuse_unknown(rec, err);
        return name_conflict_check_uuid(&rec->stranded, rec->guest, rec->wanted, err);
}

static int load_records(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Recovery *rec = data;

        TRY(record_load(&c->paths, &domain_record_kind, rec->guest->uuid, &rec->record, err));
        if (!str_eq(json_get_string(rec->record, "node"), rec->guest->node))
                return refuse_unknown(rec, err);
        if (record_path(&c->paths, &definitions_record_kind, rec->guest->node, &path) >= 0)
                /* if the file's time is unknown, every overlay counts as newer */
                (void) fs_look(path, &rec->published);
        return 0;
}

static int read_guest(Job *j, Recovery *rec, struct storaged_error *err)
{
        TRY(job_in_io_thread(j, load_records, rec, err));
        TRY(job_portable_parse(j, rec->guest->name, json_get_string(rec->record, "xml"), &rec->portable, err));
        rec->portable.carries_firmware = json_get(rec->record, "firmware");
        return job_guest_volumes(j, &rec->portable.guest, &rec->volumes, err);
}

/* --- checking that the guest can be recovered safely */

/* A definition on this node may be replaced only if it is the same guest with the same disks. */
static int check_name_is_free(Job *j, Recovery *rec, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain here = { 0 };
        int r = job_domain_read(j, rec->guest->name, &here, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        if (here.is_active || !str_eq(here.uuid, rec->guest->uuid) ||
            domain_xml_has_switched(here.xml, rec->portable.domain.xml) != 0)
                return error_set_about(err, -EEXIST, ABOUT(.guest = rec->guest->name),
                                       MSG(NODE_ALREADY_HAS_GUEST,
                                           "this node already has a guest '%s': undefine it, or choose another node"),
                                       rec->guest->name);
        rec->is_defined_here = true;
        return 0;
}

static enum proof_word get_word(const Recovery *rec)
{
        return rec->options.is_forced ? WORD_OFF : WORD_NONE;
}

/*
 * Fails unless this node can take the volume over. Returns 1 if the volume's state also proves that the guest no longer
 * writes on its old node, else 0.
 */
static int check_volume(Job *j, const Recovery *rec, const GuestVolume *volume, struct storaged_error *err)
{
        const char *here = job_get_core(j)->node, *node = rec->guest->node, *holders[2];
        AUTO(freep) VolumeRecords *v = NULL;
        bool is_cut_off;

        TRY(job_read_records(j, volume->volid, &v, err));
        is_cut_off = TRY(job_volume_find_proof(j, volume->volid, node, get_word(rec), err)) != PROOF_NONE;
        if (volume_is_held_by(v, node) && !is_cut_off)
                return error_set(err, -EBUSY,
                                 PUBLIC_MSG(NODE_MAY_STILL_WRITE,
                                            "node %s may still write to '%s': run `pvesm fence %s`, or power it off "
                                            "and run `pvesm guest recover %s --force`",
                                            node, volume, node, guest),
                                 node, volume->volid, node, command_name_argument(rec->wanted, "GUEST"));
        if (volume->lease != DISK_REF_LEASE_TAKE)
                return 0;
        for (size_t i = volume_list_other_holders(v, here, holders); i-- > 0;)
                if (!str_eq(holders[i], node))
                        return error_set(err, -EBUSY,
                                         MSG(NODE_HOLDS_VOLUME, "node %s holds volume '%s': recover the guest there"),
                                         holders[i], volume->volid);
        /*
         * A volume without a lease does not prove that the guest has stopped, because the guest may have started before
         * its storage used leases.
         */
        return is_cut_off || volume_is_held_by(v, here);
}

static int check_volumes(Job *j, Recovery *rec, struct storaged_error *err)
{
        const Member *m = membership_find(job_get_core(j)->members, rec->guest->node);
        bool is_proven = rec->options.is_forced || (m && m->is_confirmed_off);

        VEC_EACH (volume, &rec->volumes) {
                int r = TRY(volume->lease == DISK_REF_LEASE_READ ? 0 : check_volume(j, rec, volume, err));

                is_proven |= r > 0;
        }
        return is_proven ? 0 : node_check_gone(job_get_core(j), rec->guest->node, err);
}

/*
 * Fails if the offline node's published list of disks differs from the published definition. A node writes them one
 * after the other, so a difference means that it has died between the two writes.
 */
static int check_records_agree(const Recovery *rec, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (disk, &rec->portable.guest) {
                const DiskRef *listed = guest_find_slot(rec->guest, disk);

                if (!disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk))
                        continue;
                if (!disk->path || !listed || !listed->path)
                        continue;
                if (!str_eq(disk->path, listed->path) && !(disk->volid && disk_ref_has_id(listed, disk->volid)))
                        return error_set(err, -ENOTUNIQ,
                                         MSG(NODE_ALSO_PUBLISHED_DISK, "its node has also published %s as disk %s"),
                                         listed->path, disk->slot);
        }
        return 0;
}

/* Fails if the guest may have switched to newer images, and its node was lost before it could publish that change. */
static int check_images(Job *j, const Recovery *rec, struct storaged_error *err)
{
        const KnownLayers known = { .time_s = rec->published.mtime_ns / 1000 / USEC_PER_SEC,
                                    .scratch = &STRLIST_INIT,
                                    .detached = &STRLIST_INIT,
                                    .mirrors = &STRLIST_INIT,
                                    .lost_s = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC,
                                    .override = "power its node off and add --force",
                                    .is_vouched_for = rec->options.is_forced };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf images = STRBUF_INIT;
        int r = check_records_agree(rec, &why);

        if (r >= 0)
                r = job_newest_check(j, &rec->portable.guest, &known, &why);
        if (r >= 0)
                return 0;
        GUEST_EACH_DISK_REF (disk, &rec->portable.guest)
                if (disk_ref_is_drive(disk) && disk_ref_is_unshared(disk) && disk->path)
                        strbuf_addf(&images, "%s%s", images.len > 0 ? ", " : "", disk->volid ?: disk->path);
        return error_set_about(
                err, r, ABOUT(.guest = rec->guest->id),
                MSG(GUEST_LAST_RECORDED,
                    "guest %s was last recorded on %.300s, but %.500s. To edit it, recover it with --start 0"),
                rec->guest->id, images.data ?: "", why.text);
}

static int check(Job *j, Recovery *rec, struct storaged_error *err)
{
        struct storaged_error unproven = STORAGED_ERROR_INIT;
        const Member *m;
        int proof;

        TRY(portable_check(&rec->portable, err));
        TRY(check_name_is_free(j, rec, err));
        /*
         * Verify that the offline node no longer writes before searching for newer images. If that can't be verified,
         * report it only after the search, so that nobody adds --force without having seen the search's result.
         */
        proof = check_volumes(j, rec, &unproven);
        if (!rec->options.only_defines)
                TRY(check_images(j, rec, err));
        if (proof < 0)
                return error_set(err, proof, "%s", unproven.text);
        m = membership_find(job_get_core(j)->members, rec->guest->node);
        return m && m->is_online ? refuse_unknown(rec, err) : 0; /* the node may have returned during the search */
}

/* --- taking over the guest and its volumes */

static int take_volume(Job *j, const Recovery *rec, const char *volid, struct storaged_error *err)
{
        const char *node = rec->guest->node;
        AUTO_JSON *args = JSON_OBJECT(J_STRING("dead_nodes", node), J_STRING("word", proof_word_names[get_word(rec)]));
        AUTO(freep) VolumeRecords *v = NULL;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_ACTIVATE, storage, .args = args };

        TRY(volid_split(volid, storage, &call.volname, err));
        TRY(job_settle_volume(j, &(Settling) { volid, get_word(rec) }, err));
        TRY(job_read_records(j, volid, &v, err));
        if (!volume_is_held_by(v, node))
                return 0;
        JSON_SET(args, J_BOOL01("force", true));
        return job_volume(j, &call, NULL, err);
}

/* Takes the guest's record, defines it, and takes its volumes. libvirt comes before them, because it may reject the
 * definition. */
static int take_guest(Job *j, Recovery *rec, struct storaged_error *err)
{
        const char *started_xml = rec->options.only_defines ? NULL : rec->portable.domain.xml;

        TRY(job_superseded_take(j, rec->guest, rec->record, started_xml, err));
        TRY(job_definition_set_aside(j, "recovered", rec->guest->name, err));
        TRY(job_domain_define(j, rec->portable.domain.xml, err));
        TRY(job_portable_make_media_optional(j, rec->guest->name, &rec->portable, err));
        VEC_EACH (volume, &rec->volumes)
                if (volume->lease != DISK_REF_LEASE_READ)
                        TRY(take_volume(j, rec, volume->volid, err));
        return 0;
}

static int bring_here(Job *j, Recovery *rec, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *name = rec->guest->name;
        int r = take_guest(j, rec, err);

        job_undo(j); /* finish or revert the takeover even if the task is stopped */
        if (r < 0 && !rec->is_defined_here && job_domain_do(j, name, DOMAIN_UNDEFINE, &why) < 0)
                job_log(j, "WARN: %s", why.text);
        if (r < 0)
                return r;
        TRY(job_domain_restore_history(j, name, json_get_string(rec->record, "xml"), true, err));
        return job_domain_publish(j, name, err);
}

/* The lock keeps two nodes from recovering one guest at the same time. */
static int recover_locked(Job *j, Recovery *rec, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char name[64];

        (void) snprintf(name, sizeof(name), "storaged-recover-%s", rec->guest->uuid);
        TRY(job_lock(j, name, false, LOCK_WAIT_EXPIRY_USEC, &lock, err));
        TRY(read_guest(j, rec, err));
        TRY(check(j, rec, err));
        return bring_here(j, rec, err);
}

int job_recover_guest(Job *j, const char *guest, RecoverOptions options, struct storaged_error *err)
{
        AUTO(recovery_deinit) Recovery rec = { .wanted = guest, .options = options };

        TRY(find_guest(j, &rec, err));
        TRY(recover_locked(j, &rec, err));
        if (options.only_defines)
                return 0;
        TRY(job_domain_start(j, rec.guest->name, err));
        if (!json_get(rec.record, "autostart"))
                return 0;
        /* Autostart is set after the start, because the hook refuses a guest with autostart until its turn has come. */
        return job_domain_do(j, rec.guest->name, DOMAIN_AUTOSTART_ON, err);
}
