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
#include "modules/guest/agent.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest/guest.h"
#include "modules/guest/in-use.h"
#include "modules/libvirt/new-disk.h"
#include "modules/move/file.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

typedef struct Addition {
        const AddSpec *spec;
        char *slot, *volid;
        ClusterLock *turn; /* keeps this node's other guests from getting the same existing volume */
        bool is_created, is_activated;
        bool may_be_attached; /* libvirt was asked, and has not refused */
} Addition;

static void addition_deinit(Addition *a)
{
        free(a->slot);
        free(a->volid);
        cluster_lock_releasep(&a->turn);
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

static int create_volume(Job *j, const DiskEdit *e, Addition *a, struct storaged_error *err)
{
        AUTO_JSON *args = NULL, *volid = NULL;
        uint32_t vmid = 0;

        TRY(choose_vmid(j, e, &vmid, err));
        args = JSON_OBJECT(J_UINT("vmid", vmid), J_STRING("filename", ""), J_STRING("format", a->spec->format),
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
        return check_unused(j, e, a->volid, err);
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

        TRY(job_new_disk_describe(j, a->volid, a->slot, &xml, err));
        TRY(activate(j, a->volid, err));
        a->is_activated = true;
        /* Check again under the lease, because another node may have attached the volume meanwhile. */
        if (!a->is_created)
                TRY(check_unused(j, e, a->volid, err));
        TRY(grant(j, e, a, err));
        TRY(job_check_stop(j, err));
        job_undo(j);
        (void) fault_point("guest-disk.activated");
        r = job_edit_call(
                j, e, "plug-attach",
                JSON_OBJECT(J_STRING("xml", json_object_get_string(xml)), J_BOOLEAN("running", e->guest->is_running)),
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

static void warn_if_local(Job *j, const char *volid)
{
        AUTO(freep) char *id = xstrndup(volid, strcspn(volid, ":"));
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);

        if (s && !s->is_shared && membership_is_cluster(c->members))
                job_log(j, "warning: storage '%s' is not shared, so the guest can't fail over", id);
}

int job_disk_add(Job *j, DiskEdit *e, const AddSpec *spec, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(addition_deinit) Addition a = { spec };
        AUTO_JSON *name = NULL;
        int r;

        TRY(job_edit_call(j, e, "plug-name", json_empty_object(), &name, err));
        a.slot = xstrdup(json_get_string(name, "disk"));
        TRY(spec->volid ? take_existing_volume(j, e, &a, err) : create_volume(j, e, &a, err));
        r = attach(j, e, &a, err);
        if (r < 0) {
                undo(j, &a);
                return r;
        }
        job_log(j, "attached volume '%s' to guest %s as %s", a.volid, e->guest->id, a.slot);
        /* Only warn, because a client that got an error would add another disk. The publishing is repeated anyway. */
        if (job_edit_publish(j, e, &why) < 0)
                job_log(j, "warning: the other nodes don't know the new disk yet: %s", why.text);
        if (!e->guest->is_running)
                job_edit_release(j, a.volid);
        warn_if_local(j, a.volid);
        *ret = JSON_OBJECT(J_STRING("disk", a.slot), J_STRING("volid", a.volid));
        return 0;
}
