/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-disk/edit.h"

#include "access/access.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/portable.h"
#include "modules/libvirt/command.h"
#include "modules/migration/migration.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

void disk_edit_deinit(DiskEdit *e)
{
        inventory_deinit(&e->guests);
        cluster_lock_releasep(&e->lock);
        free(e->uuid);
}

static int read_guest(Job *j, const char *name, DiskEdit *e, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Guest *guest = NULL;

        TRY(job_find_libvirt_guest(j, name, INVENTORY_ALL, &guests, &guest, err));
        inventory_deinit(&e->guests);
        e->guests = guests;
        e->guest = guest;
        guests = (Inventory) { 0 };
        return 0;
}

int job_edit_refresh(Job *j, DiskEdit *e, struct storaged_error *err)
{
        return read_guest(j, e->uuid, e, err);
}

int job_edit_begin(Job *j, const char *name, DiskEdit *ret, struct storaged_error *err)
{
        TRY(read_guest(j, name, ret, err));
        ret->uuid = xstrdup(ret->guest->uuid);
        TRY(job_domain_lock_disks(j, ret->guest, &ret->lock, err));
        TRY(job_edit_refresh(j, ret, err));
        if (migration_get_role(job_get_core(j), ret->guest->name) != MIGRATION_NONE)
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = ret->guest->id),
                        MSG(DISKS_OF_MIGRATING_GUEST, "guest %s is being migrated: change its disks afterwards"),
                        ret->guest->id);
        /* The saved memory would bring the old disks back, whatever the definition says. */
        if (domain_has_managed_save(job_get_core(j), ret->guest->name))
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = ret->guest->id),
                        MSG(DISKS_OF_SAVED_GUEST, "guest %s has saved memory: start it to change its disks"),
                        ret->guest->id);
        return job_definition_check_owner(j, ret->guest, err);
}

const DiskRef *edit_find_disk(const DiskEdit *e, const char *name, struct storaged_error *err)
{
        const DiskRef *found = NULL;

        GUEST_EACH_DISK_REF (disk, e->guest) {
                if (!disk_ref_is_drive(disk) || disk->is_cdrom)
                        continue;
                if (!str_eq(disk->slot, name) && !disk_ref_has_id(disk, name))
                        continue;
                if (found) {
                        (void) error_set_param(
                                err, -EINVAL, "disk",
                                MSG(DISK_NAME_AMBIGUOUS,
                                    "guest %s runs with another disk %s than its definition has: give the volume id"),
                                e->guest->id, name);
                        return NULL;
                }
                found = disk;
        }
        if (!found)
                (void) error_set_about(err, -ENOENT, ABOUT(.guest = e->guest->id),
                                       MSG(GUEST_HAS_NO_SUCH_DISK, "guest %s has no disk '%s': see `pvesm guest show`"),
                                       e->guest->id, name);
        return found;
}

bool volume_is_writable_disk(Core *c, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;

        return volume_info(c, volid, &info, &ignored) >= 0 && str_eq(json_get_string(info, "vtype"), "images") &&
               !json_get_bool(info, "isBase", false);
}

int edit_check_volume(Core *c, const DiskRef *disk, const char *user, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        if (!disk->volid || volid_is_overlay(disk->volid))
                return error_set(err, -EINVAL,
                                 MSG(DISK_IS_NO_VOLUME,
                                     "disk %s is not a volume of a storage: move it to one with `pvesm guest move`"),
                                 disk->slot);
        TRY(volid_split(disk->volid, storage, &volname, err));
        if (!disk_ref_is_unshared(disk) || !volume_is_writable_disk(c, disk->volid))
                return access_require(c, user, PRIV_DATASTORE_ALLOCATE, "/storage", storage, err);
        return access_require(c, user, PRIV_DATASTORE_ALLOCATE_SPACE, "/storage", storage, err);
}

int job_edit_call(Job *j, const DiskEdit *e, const char *op, json_object *args, json_object **ret,
                  struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *owned = args;

        /* A move reads a whole definition and writes it back, which would undo a change made in between. */
        TRY(job_lock(j, "libvirt-define", true, LOCK_WAIT_USEC, &lock, err));
        return job_agent(j, AGENT_LIBVIRT, op, e->guest, owned, ret, err);
}

int job_edit_publish(Job *j, const DiskEdit *e, struct storaged_error *err)
{
        if (!e->guest->is_persistent)
                return 0;
        TRY(job_definition_check_owner(j, e->guest, err));
        return job_definition_publish(j, e->guest->name, err);
}

void job_edit_release(Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_volume_by_id(j, (VolumeCall) { VOLUME_DEACTIVATE }, volid, json_empty_object(), NULL, &why) < 0)
                job_log(j, "warning: volume '%s' stays active: %s", volid, why.text);
}

int job_edit_free(Job *j, const char *volid, struct storaged_error *err)
{
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_FREE }, volid, JSON_OBJECT(J_BOOLEAN("if-unused", true)), NULL,
                             err));
        job_log(j, "freed volume '%s'", volid);
        return 0;
}
