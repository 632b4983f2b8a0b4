/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unplugging is only a request to the guest's operating system. So the disk leaves the definition, and the volume is
 * released, only once libvirt no longer lists the disk in the running guest.
 */
#include "modules/guest-disk/remove.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/volume/operation-lock.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest/agent.h"
#include "modules/guest/volumes.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define POLL_USEC (USEC_PER_SEC / 2)

DEFINE_CLEANUP(OpLock *, op_lock_free)

/* A copy of what identifies the disk, which outlives job_edit_refresh(). */
typedef struct Removal {
        char *slot, *path;
        char *volid; /* NULL if the disk is not a volume */
} Removal;

static void removal_deinit(Removal *x)
{
        free(x->slot);
        free(x->path);
        free(x->volid);
}

/* Finds the disk by its source, because the definition may have it under another name than the running guest. */
static const DiskRef *find_disk(const DiskEdit *e, const Removal *x)
{
        return guest_find_drive(e->guest, x->volid ?: x->path);
}

static bool is_attached(const DiskEdit *e, const Removal *x)
{
        const DiskRef *disk = find_disk(e, x);

        return disk && disk->is_attached;
}

/* Keeps snapshots and other changes away from the volume, and fails if a move or a migration is in charge of it. */
static int lock_volume(Job *j, const char *volid, OpLock **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        GuestVolumeState state;
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        TRY(volume_lock_snapshots(job_get_core(j), storage, volname, ret, err));
        TRY(job_guest_volume_state(j, volid, &state, err));
        if (state.is_moving || state.is_migrating)
                return error_set(err, -EBUSY,
                                 MSG(DISK_IS_MOVING, "volume '%s' is being moved or migrated: see `pvesm work list`"),
                                 volid);
        return 0;
}

static int unplug(Job *j, DiskEdit *e, const Removal *x, unsigned timeout_s, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + timeout_s * USEC_PER_SEC;

        if (!str_eq(e->guest->state, "running"))
                return error_set_about(err, -EBUSY, ABOUT(.guest = e->guest->id),
                                       MSG(PAUSED_GUEST_KEEPS_DISK,
                                           "guest %s is paused, and can't give a disk up: resume or stop it first"),
                                       e->guest->id);
        TRY(job_edit_call(j, e, "plug-detach", JSON_OBJECT(J_STRING("disk", x->slot), J_BOOLEAN("running", true)), NULL,
                          err));
        for (;;) {
                TRY(job_edit_refresh(j, e, err));
                if (!is_attached(e, x))
                        return 0;
                if (now_usec() >= end_usec)
                        return error_set_about(
                                err, -ETIMEDOUT, ABOUT(.guest = e->guest->id),
                                MSG(GUEST_KEEPS_DISK,
                                    "guest %s has not given disk %s up, but may still do so: unmount the "
                                    "disk in the guest or stop the guest, and repeat the command"),
                                e->guest->id, x->slot);
                TRY(job_sleep(j, POLL_USEC, err));
        }
}

static int detach(Job *j, DiskEdit *e, const Removal *x, unsigned timeout_s, struct storaged_error *err)
{
        AUTO(op_lock_freep) OpLock *lock = NULL;
        const DiskRef *disk;

        if (x->volid && !volid_is_overlay(x->volid))
                TRY(lock_volume(j, x->volid, &lock, err));
        if (is_attached(e, x))
                TRY(unplug(j, e, x, timeout_s, err));
        job_undo(j);
        (void) fault_point("guest-disk.unplugged");
        disk = find_disk(e, x);
        if (!disk)
                return 0;
        TRY(job_edit_call(j, e, "plug-detach", JSON_OBJECT(J_STRING("disk", disk->slot)), NULL, err));
        TRY(job_edit_refresh(j, e, err));
        if (find_disk(e, x))
                return error_set_about(err, -EBUSY, ABOUT(.guest = e->guest->id),
                                       MSG(GUEST_STILL_HAS_DISK,
                                           "guest %s has started meanwhile, or has disk %s twice: repeat the command"),
                                       e->guest->id, x->slot);
        return 0;
}

static int free_volume(Job *j, const char *volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_edit_free(j, volid, &why);

        if (r < 0)
                return error_quote(err, r, &why,
                                   MSG(DETACHED_VOLUME_STAYS, "the disk is detached, but its volume stays: %s"),
                                   why.text);
        return 0;
}

/* Linux gives up a mounted disk as readily as any other, and its programs then lose their files. */
static int check_unmounted(Job *j, const DiskEdit *e, const char *slot, struct storaged_error *err)
{
        AUTO_JSON *mounts = NULL;

        TRY(job_agent(j, AGENT_LIBVIRT, "agent-mounts", e->guest, NULL, &mounts, err));
        const char *point = json_object_get_string(json_get_row(json_get(mounts, slot), 0));
        char shown[128];
        if (!point)
                return 0;
        return error_set_about(
                err, -EBUSY, ABOUT(.guest = e->guest->id),
                MSG(DISK_IS_MOUNTED_IN_GUEST, "guest %s has disk %s mounted on %s: unmount it there, or give --force"),
                e->guest->id, slot, str_show(point, strlen(point), shown, sizeof(shown)));
}

/* Returns 1 if the guest boots from the disk, 0 if not, or an error if it can't give the disk up now. */
static int check_disk(Job *j, const DiskEdit *e, const DiskRef *disk, const RemoveSpec *spec,
                      struct storaged_error *err)
{
        AUTO_JSON *role = NULL;

        TRY(job_edit_call(j, e, "plug-role", JSON_OBJECT(J_STRING("disk", disk->slot)), &role, err));
        if (disk->is_attached && !json_get_bool(role, "hot-plug", true))
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = e->guest->id),
                        MSG(BUS_HAS_NO_HOT_PLUG, "disk %s is on %s, which has no hot plug: stop guest %s first"),
                        disk->slot, json_get_string(role, "bus"), e->guest->id);
        if (disk->is_attached && !spec->is_forced && str_eq(e->guest->state, "running"))
                TRY(check_unmounted(j, e, disk->slot, err));
        return json_get_bool(role, "boots", false);
}

int job_disk_remove(Job *j, DiskEdit *e, const DiskRef *disk, const RemoveSpec *spec, struct storaged_error *err)
{
        AUTO(removal_deinit) Removal x = { xstrdup(disk->slot), xstrdup(disk->path ?: "") };

        if (disk->volid)
                x.volid = xstrdup(disk->volid);
        DiskIdentity identity = { 0 };
        const bool has_identity = disk->serial && !disk->is_readonly; /* a read-only copy stays known as a copy */
        (void) snprintf(identity.serial, sizeof(identity.serial), "%s", disk->serial ?: "");
        const bool was_boot_disk = TRY(check_disk(j, e, disk, spec, err));

        TRY(detach(j, e, &x, spec->timeout_s, err));
        job_log(j, "detached disk %s from guest %s", x.slot, e->guest->id);
        if (was_boot_disk)
                job_log(j, "warning: the guest has booted from that disk, and a disk that you add is not booted: "
                           "`pvesm guest disk add --replace` puts a volume in a disk's place");
        TRY(job_edit_publish(j, e, err));
        if (!x.volid || volid_is_overlay(x.volid))
                return 0;
        job_edit_release(j, x.volid);
        if (spec->frees)
                return free_volume(j, x.volid, err);
        if (has_identity)
                job_disk_identity_write(j, x.volid, &identity);
        job_log(j, "kept volume '%s'", x.volid);
        return 0;
}
