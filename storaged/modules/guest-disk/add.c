/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The volume is activated before libvirt gets it, because libvirt calls no hook for a new disk. For a stopped guest,
 * the lease only keeps other nodes from attaching the same volume, and is released at the end.
 */
#include "modules/guest-disk/add.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/nodes/stream.h"
#include "modules/guest-domain/go-back.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest-domain/switch.h"
#include "modules/guest/agent.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest/guest.h"
#include "modules/guest/in-use.h"
#include "modules/libvirt/new-disk.h"
#include "modules/move/file.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define SERIAL_LENGTH 16 /* virtio shows at most 20 characters */

typedef struct Addition {
        const AddSpec *spec;
        char *slot, *volid;
        json_object *place; /* the helper's answer to "plug-name" */
        DiskIdentity identity;
        bool is_temporary;     /* the disk is read-only, and goes when the guest stops */
        ClusterLock *turn;     /* keeps this node's other guests from getting the same existing volume */
        json_object *warnings; /* what is known before anything changes */
        bool is_created, is_activated;
        bool may_be_attached; /* libvirt was asked, and has not refused */
} Addition;

static void addition_deinit(Addition *a)
{
        free(a->slot);
        free(a->volid);
        json_object_put(a->place);
        json_object_put(a->warnings);
        cluster_lock_releasep(&a->turn);
}

/* Takes `text`. */
static void add_warning(Addition *a, char *text)
{
        json_array_append(a->warnings, json_string(text));
        free(text);
}

/* --- getting the volume */

/* Returns the VMID in the name of a disk that its guest alone writes to, or 0. */
static uint32_t get_vmid(Core *c, const DiskRef *disk)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;

        if (!disk->volid || !disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk))
                return 0;
        return volume_info(c, disk->volid, &info, &ignored) < 0 ? 0 : (uint32_t) json_get_uint(info, "vmid", 0);
}

static bool is_of_another_guest(Core *c, const Inventory *all, const char *uuid, uint32_t vmid)
{
        INVENTORY_EACH (g, all) {
                if (str_eq(g->uuid, uuid))
                        continue;
                if (g->vmid == vmid)
                        return true;
                GUEST_EACH_DISK_REF (disk, g)
                        if (get_vmid(c, disk) == vmid)
                                return true;
        }
        return false;
}

/* Keeps the VMID of the guest's disks, unless another guest uses it, because rights may depend on the VMID. */
static int choose_vmid(Job *j, const DiskEdit *e, uint32_t *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory all = { 0 };
        Core *c = job_get_core(j);

        TRY(job_guests_recorded(j, &all, err));
        GUEST_EACH_DISK_REF (disk, e->guest) {
                *ret = get_vmid(c, disk);
                if (*ret > 0 && !is_of_another_guest(c, &all, e->uuid, *ret))
                        return 0;
        }
        return move_choose_vmid(j, ret, err);
}

static bool has_raw_file(const Guest *g)
{
        GUEST_EACH_DISK_REF (disk, g) {
                const bool is_own_raw =
                        disk_ref_is_drive(disk) && disk_ref_is_unshared(disk) && str_eq(disk->format, "raw");

                if (is_own_raw && path_is_local(disk->path) && !path_is_device(disk->path))
                        return true;
        }
        return false;
}

/* One raw file would end the snapshots of the whole guest, so a new file is raw only if the guest has one already. */
static const char *choose_format(Core *c, const DiskEdit *e, const AddSpec *spec)
{
        const StorageConfig *s = config_find(c->config, spec->storage);

        if (spec->format || !s || storage_config_get(s, "format"))
                return spec->format;
        const bool has_qcow2_files = storage_has_files(s) && (s->type->formats & STORAGED_FORMAT_QCOW2);
        return has_qcow2_files && !has_raw_file(e->guest) ? "qcow2" : NULL;
}

static int create_volume(Job *j, const DiskEdit *e, Addition *a, struct storaged_error *err)
{
        AUTO_JSON *args = NULL, *volid = NULL;
        uint32_t vmid = 0;

        TRY(choose_vmid(j, e, &vmid, err));
        args = JSON_OBJECT(J_UINT("vmid", vmid), J_STRING("filename", ""),
                           J_STRING("format", choose_format(job_get_core(j), e, a->spec)),
                           J_UINT("size", a->spec->size));
        TRY(job_volume(
                j,
                &(VolumeCall) { VOLUME_ALLOC, a->spec->storage, .args = args, .user = a->spec->user, .is_part = true },
                &volid, err));
        a->volid = xstrdup(json_object_get_string(volid));
        a->is_created = true;
        job_log(j, "created volume '%s'", a->volid);
        return 0;
}

static int check_is_disk(Core *c, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *info = NULL;

        TRY(volume_info(c, volid, &info, err));
        if (!volume_is_writable_disk(c, volid))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(VOLUME_NO_WRITABLE_DISK,
                                           "volume '%s' is not a writable disk: choose a disk, or clone a template"),
                                       volid);
        return 0;
}

/*
 * Fails if a process, a mount or any guest has the volume, also a stopped one, or if another image is built on it.
 * The guest's own snapshots may refer to it, so that a removal can be undone.
 */
static int check_unused(Job *j, const DiskEdit *e, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const InventoryQuery query = in_use_get_query(volid, IN_USE_FREE);

        TRY(job_inventory(j, &query, &guests, err));
        INVENTORY_EACH (g, &guests) {
                const DiskRef *ref = guest_find_disk_ref(g, volid);

                if (g->owner == GUEST_NONE && in_use_judge(g, volid, IN_USE_FREE, NULL, err) == IN_USE_REFUSE)
                        return -EBUSY;
                if (!ref || g->owner == GUEST_NONE)
                        continue;
                if (disk_ref_is_current(ref) || !str_eq(g->uuid, e->uuid))
                        return in_use_refuse_configured(g, ref, volid, err);
        }
        return job_check_in_use(j, volid, NULL, IN_USE_REWRITE, err);
}

static int take_existing_volume(Job *j, const DiskEdit *e, Addition *a, struct storaged_error *err)
{
        a->volid = xstrdup(a->spec->volid);
        TRY(check_is_disk(job_get_core(j), a->volid, err));
        TRY(job_lock(j, "attach-existing-volume", true, LOCK_WAIT_USEC, &a->turn, err));
        TRY(check_unused(j, e, a->volid, err));
        return job_disk_identity_read(j, a->volid, &a->identity, err);
}

static bool has_disk(const Guest *g, const char *slot)
{
        GUEST_EACH_DISK_REF (disk, g)
                if (disk_ref_is_drive(disk) && str_eq(disk->slot, slot))
                        return true;
        return false;
}

/*
 * A copy of one of the guest's disks has the same file systems, with the same UUIDs, so the guest might boot from it
 * or mount it instead of the original.
 */
static int limit_copy(const DiskEdit *e, Addition *a, struct storaged_error *err)
{
        if (a->spec->is_forced || !str_eq(a->identity.guest_uuid, e->uuid) || !has_disk(e->guest, a->identity.slot))
                return 0;
        if (!e->guest->is_running)
                return error_set_param(
                        err, -EINVAL, "volume",
                        MSG(VOLUME_IS_COPY_OF_DISK,
                            "volume '%s' is a copy of the guest's disk %s, and the guest might start on the wrong one: "
                            "give --replace %s, start the guest to attach it read-only, or give --force"),
                        a->volid, a->identity.slot, a->identity.slot);
        a->is_temporary = true;
        add_warning(a, xasprintf(MSG(COPY_IS_READ_ONLY, "volume '%s' is a copy of the guest's disk %s, so it is "
                                                        "read-only, and goes when the guest stops"),
                                 a->volid, a->identity.slot));
        return 0;
}

static bool has_serial(const Guest *g, const char *serial)
{
        GUEST_EACH_DISK_REF (disk, g)
                if (str_eq(disk->serial, serial))
                        return true;
        return false;
}

/* A volume keeps the serial number that it had, so that the guest finds it under the same name again. */
static void choose_serial(const DiskEdit *e, Addition *a)
{
        char token[STREAM_TOKEN_SIZE];

        if (*a->identity.serial && !has_serial(e->guest, a->identity.serial))
                return;
        stream_make_token(token);
        (void) snprintf(a->identity.serial, sizeof(a->identity.serial), "%.*s", SERIAL_LENGTH, token);
}

static int activate(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        char storage[STORAGE_ID_MAX];
        VolumeCall what = { VOLUME_ACTIVATE, storage, .args = args, .is_part = true };
        JobCall *call;

        TRY(volid_split(volid, storage, &what.volname, err));
        call = job_call_new(j, err, "activating volume '%s'", volid);
        if (!call)
                return err->code;
        claim_call(job_get_core(j), &what, &(ClaimOptions) { 0 }, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* --- giving it to the guest */

/* Lets QEMU's user open the file. */
static int grant(Job *j, const DiskEdit *e, const Addition *a, struct storaged_error *err)
{
        AUTO_JSON *place = NULL, *args = NULL;

        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, a->volid, json_empty_object(), &place, err));
        if (!path_is_local(json_get_string(place, "path")))
                return 0;
        args = JSON_OBJECT(J_COPY("path", place), J_STRING("disk", a->slot));
        return job_agent(j, AGENT_LIBVIRT, "grant", e->guest, args, NULL, err);
}

static int attach(Job *j, const DiskEdit *e, Addition *a, struct storaged_error *err)
{
        AUTO_JSON *xml = NULL;
        int r;

        TRY(job_new_disk_describe(j, a->volid, "vda", &xml, err));
        TRY(activate(j, a->volid, err));
        a->is_activated = true;
        /* Check again under the lease, because another node may have attached the volume meanwhile. */
        if (!a->is_created)
                TRY(check_unused(j, e, a->volid, err));
        TRY(grant(j, e, a, err));
        TRY(job_check_stop(j, err));
        job_undo(j);
        (void) fault_point("guest-disk.activated");
        r = job_edit_call(j, e, "plug-attach",
                          JSON_OBJECT(J_STRING("xml", json_object_get_string(xml)),
                                      J_BOOLEAN("running", e->guest->is_running), J_COPY("bus", a->place),
                                      J_COPY("disk", a->place), J_STRING("serial", a->identity.serial),
                                      J_BOOLEAN("temporary", a->is_temporary)),
                          NULL, err);
        a->may_be_attached = r != -EREMOTEIO && r != -ECONNREFUSED;
        return r;
}

static void undo(Job *j, const Addition *a)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        if (a->may_be_attached) {
                job_log(j, "warning: volume '%s' stays, because the guest may have it: see `pvesm guest show`",
                        a->volid);
                return;
        }
        if (a->is_activated)
                job_edit_release(j, a->volid);
        if (a->is_created && job_edit_free(j, a->volid, &why) < 0)
                job_log(j, "warning: volume '%s' stays: %s", a->volid, why.text);
}

static void warn_if_local(const Core *c, Addition *a)
{
        const char *volid = a->spec->volid;
        AUTO(freep) char *id = volid ? xstrndup(volid, strcspn(volid, ":")) : xstrdup(a->spec->storage);
        const StorageConfig *s = config_find(c->config, id);

        if (s && !s->is_shared && membership_is_cluster(c->members))
                add_warning(a, xasprintf(MSG(LOCAL_DISK_ENDS_FAILOVER,
                                             "storage '%s' is not shared, so the guest can't fail over"),
                                         id));
}

static void warn_of_bus(Addition *a)
{
        const char *bus = json_get_string(a->place, "bus"), *usual = json_get_string(a->place, "usual-bus");

        if (!str_eq(bus, usual))
                add_warning(a,
                            xasprintf(MSG(DISK_ON_OTHER_BUS, "the disk is on %s, for which the guest needs a "
                                                             "driver, because its bus %s can't take another disk now"),
                                      bus, usual));
}

static void log_result(Job *j, const DiskEdit *e, const Addition *a)
{
        job_log(j, "attached volume '%s' to guest %s as %s", a->volid, e->guest->id, a->slot);
        job_log(j, "the guest may name it otherwise: find the serial number %s in its /dev/disk/by-id",
                a->identity.serial);
}

/* --- putting a volume in the place of a disk */

static int check_replaceable(const DiskEdit *e, const DiskRef *disk, struct storaged_error *err)
{
        const char *pinned = e->guest->pinned ?: disk->pinned;

        if (e->guest->is_running)
                return error_set_about(err, -EBUSY, ABOUT(.guest = e->guest->id),
                                       MSG(STOP_GUEST_TO_REPLACE_DISK, "guest %s runs: stop it to replace a disk"),
                                       e->guest->id);
        if (pinned)
                return error_set_about(err, -EBUSY, ABOUT(.guest = e->guest->id), MSG(ON_GUEST, "guest %s: %s"),
                                       e->guest->id, pinned);
        return 0;
}

/* Only the source changes, so the disk keeps its name, bus, serial number and boot order. */
static int switch_source(Job *j, const DiskEdit *e, Addition *a, const DiskRef *disk, struct storaged_error *err)
{
        AUTO_JSON *volume = NULL, *place = NULL, *unused = NULL;

        TRY(job_new_disk_describe(j, a->volid, "vda", &unused, err)); /* checks the format and the login */
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, a->volid, json_empty_object(), &volume, err));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, a->volid, json_empty_object(), &place, err));
        TRY(activate(j, a->volid, err));
        a->is_activated = true;
        TRY(check_unused(j, e, a->volid, err));
        TRY(grant(j, e, a, err));
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(job_guest_go_back(j, e->guest, NULL, err));
        const GuestSwitch pair = { disk->volid ?: disk->path, a->volid, json_get_string(place, "path"),
                                   json_get_string(volume, "format") };
        return job_guest_switch(j, e->guest, &pair, 1, err);
}

static int replace_disk(Job *j, DiskEdit *e, Addition *a, struct storaged_error *err)
{
        const DiskRef *disk = edit_find_disk(e, a->spec->replaced, err);

        if (!disk)
                return err->code;
        TRY(check_replaceable(e, disk, err));
        a->slot = xstrdup(disk->slot);
        TRY(take_existing_volume(j, e, a, err));
        if (a->spec->is_dry_run)
                return 0;
        const int r = switch_source(j, e, a, disk, err);
        if (r < 0) {
                undo(j, a);
                return r;
        }
        (void) snprintf(a->identity.serial, sizeof(a->identity.serial), "%s", disk->serial ?: "");
        if (disk->volid)
                job_disk_identity_note_copy(j, disk->volid, e->uuid, a->slot);
        job_log(j, "disk %s of guest %s is now volume '%s'; kept '%s'", a->slot, e->guest->id, a->volid,
                disk->volid ?: disk->path);
        return 0;
}

static int append_disk(Job *j, DiskEdit *e, Addition *a, struct storaged_error *err)
{
        TRY(job_edit_call(j, e, "plug-name", json_empty_object(), &a->place, err));
        a->slot = xstrdup(json_get_string(a->place, "disk"));
        warn_of_bus(a);
        if (a->spec->volid) {
                TRY(take_existing_volume(j, e, a, err));
                TRY(limit_copy(e, a, err));
        }
        if (a->spec->is_dry_run)
                return 0;
        if (!a->spec->volid)
                TRY(create_volume(j, e, a, err));
        choose_serial(e, a);
        const int r = attach(j, e, a, err);
        if (r < 0) {
                undo(j, a);
                return r;
        }
        log_result(j, e, a);
        return 0;
}

int job_disk_add(Job *j, DiskEdit *e, const AddSpec *spec, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(addition_deinit) Addition a = { spec, .warnings = json_array() };

        TRY(spec->replaced ? replace_disk(j, e, &a, err) : append_disk(j, e, &a, err));
        warn_if_local(job_get_core(j), &a);
        if (spec->is_dry_run) {
                *ret = JSON_OBJECT(J_VALUE("warnings", TAKE(a.warnings)));
                return 0;
        }
        /* Only warn, because a client that got an error would add another disk. The publishing is repeated anyway. */
        if (job_edit_publish(j, e, &why) < 0)
                job_log(j, "warning: the other nodes don't know the new disk yet: %s", why.text);
        if (!a.is_temporary) /* it is no mere copy any more */
                a.identity.guest_uuid[0] = a.identity.slot[0] = '\0';
        job_disk_identity_write(j, a.volid, &a.identity);
        if (!e->guest->is_running)
                job_edit_release(j, a.volid);
        JSON_EACH (warning, a.warnings)
                job_log(j, "warning: %s", json_object_get_string(warning));
        *ret = JSON_OBJECT(J_STRING("disk", a.slot), J_STRING("volid", a.volid), J_TEXT("serial", a.identity.serial));
        return 0;
}
