/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts for plug_judge(). A fact that can't be established counts in favour of the disk. */
#include "modules/guest-domain/hot-plug/unsafe.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/volume/lapse.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest/volumes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

typedef struct Suspect {
        const DiskRef *drive;
        PlugFacts facts;
        char volid[VOLID_MAX], holder[NODE_NAME_MAX];
} Suspect;

typedef VEC(Suspect) Suspects;

static void suspects_deinit(Suspects *all)
{
        VEC_DEINIT(all);
}

void unsafe_disk_deinit(UnsafeDisk *d)
{
        free(d->slot);
        free(d->path);
        free(d->volid);
        free(d->holder);
}

char *unsafe_disk_explain(const UnsafeDisk *d)
{
        if (d->holder)
                return xasprintf(MSG(PLUGGED_VOLUME_IS_HELD, "node '%s' holds volume '%s'"), d->holder, d->volid);
        return xasprintf(MSG(PLUGGED_QCOW2_AS_RAW, "the qcow2 volume '%s' was attached as raw"), d->volid);
}

static int ask_storage(Job *j, enum volume_op op, const char *volid, json_object **ret, struct storaged_error *err)
{
        return job_volume_by_id(j, (VolumeCall) { op }, volid, json_empty_object(), ret, err);
}

/*
 * Returns 1 if the drive is certain to be the volume, else 0. An image that QEMU opens over the network is recognized
 * only by its name, which another Ceph cluster may have, too. So the storage has to list a client on this node.
 */
static int is_same_volume(Job *j, const DiskRef *drive, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *id = xstrndup(volid, strcspn(volid, ":"));
        const StorageConfig *s = config_find(job_get_core(j)->config, id);
        AUTO_JSON *holders = NULL;

        if (path_is_local(drive->path) || storage_has_whole_luns(s) || storage_has_files(s))
                return 1;
        TRY(ask_storage(j, VOLUME_HOLDERS, volid, &holders, err));
        return json_find_row(holders, "node", job_get_core(j)->node) != NULL;
}

/* Reads the volume's records into the suspect's facts. */
static int read_lease(Job *j, const char *volid, Suspect *s, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, volid, &v, err));
        (void) snprintf(s->volid, sizeof(s->volid), "%s", volid);
        (void) snprintf(s->holder, sizeof(s->holder), "%s", volume_get_holder(v) ?: "");
        s->facts.is_shared = v->is_shared_disk;
        s->facts.is_in_transit =
                v->is_moving ||
                (volume_is_migrating(v) && (str_eq(v->ticket.source, c->node) || str_eq(v->ticket.target, c->node)));
        /* Without quorum, the lease that this node has read may have been released long ago. */
        s->facts.is_held_elsewhere =
                !v->is_local && membership_is_quorate(c->members) && volume_get_place(v, c->node) == HELD_ELSEWHERE;
        return 0;
}

static int examine_lease(Job *j, const char *volid, Suspect *s, struct storaged_error *err)
{
        TRY(read_lease(j, volid, s, err));
        if (!s->facts.is_held_elsewhere || s->facts.is_shared || s->facts.is_in_transit)
                return 0;
        /* The holder may have the lease only because nobody has asked for it since its guest gave the disk up. */
        TRY(job_lapse_ask(j, volid, err));
        TRY(read_lease(j, volid, s, err));
        if (s->facts.is_held_elsewhere)
                s->facts.is_held_elsewhere = TRY(is_same_volume(j, s->drive, volid, err)) > 0;
        return 0;
}

/* A thin disk is a qcow2 image whatever has happened to its header, because it can only grow as one. */
static int examine_format(Job *j, Suspect *s, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* a file with any name has no row in its storage */
        AUTO_JSON *row = NULL;

        s->facts.is_raw = guest_has_qcow2_name_as_raw(s->drive);
        if (!s->facts.is_raw)
                return 0;
        s->facts.is_qcow2 = TRY(job_guest_has_qcow2_header(j, s->drive, err)) > 0;
        if (!s->facts.is_qcow2 && ask_storage(j, VOLUME_STAT, s->drive->volid, &row, &ignored) >= 0)
                s->facts.is_qcow2 = json_get(row, "space") != NULL;
        return 0;
}

/* The lease that covers a drive may be that of a lower layer, as after a snapshot by libvirt. */
static int examine(Job *j, const Guest *g, Suspect *s, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                const bool is_of_drive = n == s->drive || (!n->is_drive && guest_find_slot(g, n) == s->drive);
                struct storaged_error ignored = STORAGED_ERROR_INIT; /* follow.c asks again while it lacks the lease */
                AUTO(freep) char *volid = NULL;

                if (!is_of_drive || s->facts.is_held_elsewhere || disk_ref_get_lease(g, n) != DISK_REF_LEASE_TAKE)
                        continue;
                volid = volid_without_snapshot(n->volid);
                alloc_check(volid);
                if (volume_can_have_lease(job_get_core(j), volid, DISK_REF_LEASE_TAKE) &&
                    examine_lease(j, volid, s, &ignored) < 0)
                        s->facts.is_held_elsewhere = false;
        }
        return examine_format(j, s, err);
}

static bool is_listed(const UnsafeDisks *list, const DiskRef *drive)
{
        VEC_EACH (d, list)
                if (str_eq(d->slot, drive->slot))
                        return true;
        return false;
}

static int find_suspects(Job *j, const Guest *g, const UnsafeDisks *known, Suspects *ret, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (drive, g) {
                Suspect s = { drive };

                const bool is_own_drive = disk_ref_is_drive(drive) && disk_ref_is_unshared(drive);
                if (!is_own_drive || !drive->path || is_listed(known, drive))
                        continue;
                TRY(examine(j, g, &s, err));
                s.facts.is_hot_plugged = true; /* until QEMU is asked */
                if (plug_judge(&s.facts) != PLUG_LEAVE)
                        VEC_APPEND(ret, s);
        }
        return 0;
}

/* Asks QEMU which of the suspects it has got while it was running. */
static int ask_guest(Job *j, const Guest *g, Suspects *all, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_VALUE("disks", json_array())), *answer = NULL;
        bool has_lost_first_disk = false;

        VEC_EACH (s, all)
                json_array_append(json_get(args, "disks"), json_string(s->drive->slot));
        TRY(job_agent(j, AGENT_LIBVIRT, "plug-origins", g, args, &answer, err));
        VEC_EACH (s, all) {
                s->facts.is_hot_plugged = json_get_bool(answer, s->drive->slot, false);
                has_lost_first_disk |= s->facts.is_held_elsewhere && !s->facts.is_hot_plugged;
        }
        VEC_EACH (s, all)
                s->facts.has_lost_first_disk = has_lost_first_disk;
        return 0;
}

static void add_disk(UnsafeDisks *list, const DiskRef *drive, const char *volid, const char *holder)
{
        VEC_APPEND(list,
                   ((UnsafeDisk) { xstrdup(drive->slot), xstrdup(drive->path), xstrdup(volid), xstrdup(holder) }));
}

int job_unsafe_disks_find(Job *j, const Guest *g, UnsafeDisks *list, struct storaged_error *err)
{
        AUTO(suspects_deinit) Suspects all = { 0 };

        TRY(find_suspects(j, g, list, &all, err));
        if (all.n > 0)
                TRY(ask_guest(j, g, &all, err));
        VEC_EACH (s, &all) {
                const enum plug_verdict verdict = plug_judge(&s->facts);

                if (verdict == PLUG_HELD_ELSEWHERE)
                        add_disk(list, s->drive, s->volid, s->holder);
                else if (verdict == PLUG_QCOW2_AS_RAW)
                        add_disk(list, s->drive, s->drive->volid, NULL);
                else if (verdict == PLUG_LACKS_HEADER)
                        incidents_note_missing_header(job_get_core(j), g->id, s->drive->volid);
        }
        return 0;
}
