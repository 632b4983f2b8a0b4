/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A clone is a restore whose original is a stopped guest instead of a backup (new-guest.h).
 *
 * Two things keep the original from starting. This node's hook refuses its UUID, which also covers disks that are not
 * volumes. The operation locks of its volumes refuse it on the other nodes. Both end with this storaged, and the clone
 * is defined only if they have lasted through the copy.
 */
#include "modules/guest-backup/clone.h"

#include "access/access.h"
#include "access/users.h"
#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-backup/new-guest.h"
#include "modules/guest-backup/original.h"
#include "modules/guest-backup/stopped.h"
#include "modules/move/name.h"
#include "modules/move/source.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

typedef struct Clone {
        LIST_ENTRY(Clone) link;
        bool is_listed; /* in the module's state, so that the original does not start */
        const CloneSpec *spec;
        Inventory guests;
        const Guest *original;    /* in `guests` */
        json_object *description; /* the helper's answer to "backup-describe"; a disk may also get its "image" */
        Manifest manifest;        /* has only the original's disks, in the same order */
        DiskLocks locks;
        NewGuest guest;
        uint32_t link_vmid; /* the temporary VMID of linked volumes, or 0 */
} Clone;

static void let_original_start(Clone *x)
{
        if (x->is_listed)
                LIST_REMOVE(x, link);
        x->is_listed = false;
        disk_locks_deinit(&x->locks);
}

static void clone_deinit(Clone *x)
{
        let_original_start(x);
        new_guest_deinit(&x->guest);
        manifest_deinit(&x->manifest);
        json_object_put(x->description);
        inventory_deinit(&x->guests);
}

int clone_check_start(const Core *c, const char *uuid, struct storaged_error *err)
{
        const Clone *x;

        LIST_FOREACH (x, &guest_backup_module_state(c)->clones, link)
                if (str_eq(x->original->uuid, uuid))
                        return error_set_about(
                                err, -EBUSY, ABOUT(.guest = x->spec->name),
                                MSG(GUEST_BEING_CLONED,
                                    "guest %s is being cloned to %s: wait for that task to finish, or stop it"),
                                x->original->id, x->spec->name);
        return 0;
}

int guest_clone_check(Core *c, const CloneSpec *spec, struct storaged_error *err)
{
        TRY(new_guest_check_name(spec->name, err));
        if (spec->is_linked && (spec->storage || spec->format))
                return error_set_param(err, -EINVAL, spec->storage ? "storage" : "format",
                                       MSG(LINKED_CLONE_STAYS_WITH_TEMPLATE,
                                           "the template decides the storage and the format of a linked clone: leave "
                                           "out --storage and --format, or --linked"));
        return spec->storage ? new_guest_check_storage(c, spec->storage, spec->format, err) : 0;
}

/* --- keeping the original stopped */

static json_object *get_disks(const Clone *x)
{
        return json_get(x->description, "disks");
}

static int describe(Job *j, const Clone *x, json_object **ret, struct storaged_error *err)
{
        TRY(job_original_describe(j, x->original, JSON_OBJECT(J_BOOLEAN("for-clone", true)), ret, err));
        if (json_get_bool(*ret, "active", false))
                return stopped_fail_running(x->original, job_get_core(j)->node, err);
        return 0;
}

/* Tells whether two lists of disks name the same data. What libvirt has measured may differ. */
static bool has_same_sources(json_object *a, json_object *b)
{
        static const char *const keys[] = { "slot", "format", "volume", "path" };

        if (json_count_rows(a) != json_count_rows(b))
                return false;
        for (size_t i = 0; i < json_count_rows(a); i++)
                for (size_t k = 0; k < ELEMENTSOF(keys); k++)
                        if (!json_object_equal(json_get(json_get_row(a, i), keys[k]),
                                               json_get(json_get_row(b, i), keys[k])))
                                return false;
        return true;
}

/* A start that has passed the hook before the clone was listed shows in the description. */
static int hold_original(Job *j, Clone *x, struct storaged_error *err)
{
        AUTO_JSON *locked = NULL;

        LIST_INSERT_HEAD(&guest_backup_module_state(job_get_core(j))->clones, x, link);
        x->is_listed = true;
        TRY(job_stopped_lock_disks(j, x->original, get_disks(x), READ_FOR_CLONE, &x->locks, err));
        TRY(describe(j, x, &locked, err));
        if (!has_same_sources(get_disks(x), json_get(locked, "disks")))
                return original_fail_changed(x->original, err);
        json_object_put(x->description);
        x->description = TAKE(locked);
        return 0;
}

/* --- planning the new guest */

/* Adds the disk to the manifest, and finds out how to read it. */
static int measure_disk(Job *j, Clone *x, json_object *disk, struct storaged_error *err)
{
        ManifestDisk found = { .is_encrypted = json_get(disk, "encrypted"),
                               .size = json_get_uint(disk, "size", 0),
                               .data_size = json_get_uint(disk, "used", 0) };
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        json_object *image = NULL;

        (void) snprintf(found.slot, sizeof(found.slot), "%s", json_get_string(disk, "slot"));
        (void) snprintf(found.format, sizeof(found.format), "%s", json_get_string(disk, "format"));
        TRY(job_stopped_find_image(j, x->original, disk, READ_FOR_CLONE, &image, err));
        if (image) {
                JSON_SET(disk, J_VALUE("image", image));
        } else {
                TRY(move_stat(j, json_get_string(disk, "volume"), &stat, err));
                found.size = stat.size;
                found.data_size = stat.is_thin ? stat.thin_used : stat.used;
        }
        VEC_APPEND(&x->manifest.disks, found);
        return 0;
}

static int check_linkable(Core *c, json_object *disk, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *volid = json_get_string(disk, "volume"), *slot = json_get_string(disk, "slot");
        AUTO_JSON *info = NULL;

        if (!volid || volume_info(c, volid, &info, &ignored) < 0 || !json_get_bool(info, "isBase", false))
                return error_set_param(err, -EINVAL, "linked",
                                       MSG(LINKED_CLONE_NEEDS_TEMPLATE,
                                           "disk %s is not a template: make it one with `pvesm template`, or leave out "
                                           "--linked"),
                                       slot);
        if (json_get(disk, "image") || json_get(disk, "encrypted"))
                return error_set_param(err, -EOPNOTSUPP, "linked",
                                       MSG(TEMPLATE_CANNOT_BE_LINKED, "disk %s is encrypted, or has layers that its "
                                                                      "storage does not know: leave out --linked"),
                                       slot);
        return 0;
}

/* Returns the id of a volume's storage, which the caller frees, or NULL if there is no volume. */
static char *name_storage(const char *volid)
{
        return volid ? xstrndup(volid, strcspn(volid, ":")) : NULL;
}

static int plan_disk(Job *j, Clone *x, json_object *disk, struct storaged_error *err)
{
        AUTO(freep) char *own = name_storage(json_get_string(disk, "volume"));
        const char *storage = x->spec->storage ?: own;
        Core *c = job_get_core(j);

        TRY(measure_disk(j, x, disk, err));
        if (x->spec->is_linked)
                TRY(check_linkable(c, disk, err));
        if (!storage)
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(CLONE_NEEDS_STORAGE, "disk %s is on no storage: choose one with --storage"),
                                       json_get_string(disk, "slot"));
        TRY(access_require(c, x->spec->user, PRIV_DATASTORE_ALLOCATE_SPACE, "/storage", storage, err));
        TRY(new_guest_check_storage(c, storage, x->spec->format, err));
        if (x->spec->is_linked)
                return new_guest_plan_link(&x->guest, storage, err);
        return new_guest_plan_copy(&x->guest, storage, err);
}

/* A device or directory of the host is not the original's to give away. */
static int check_host_resources(const Clone *x, struct storaged_error *err)
{
        json_object *first = json_get_row(json_get(x->guest.trial, "shared"), 0);

        if (!first || str_eq(x->spec->user, ROOT_USER))
                return 0;
        return error_set_about(
                err, -EACCES, ABOUT(.guest = x->original->id),
                MSG(ONLY_ROOT_CLONES_HOST_RESOURCES,
                    "only root@pam may clone guest %s, because the clone would get the same %s of the host"),
                x->original->id, json_object_get_string(first));
}

static int plan(Job *j, Clone *x, struct storaged_error *err)
{
        x->guest = (NewGuest) { &x->manifest,          json_get(x->description, "files"),
                                x->spec->name,         .format = x->spec->format,
                                .vmid = x->spec->vmid, .is_clone = true };
        new_guest_make_uuid(&x->guest);
        TRY(job_new_guest_begin(j, &x->guest, err));
        JSON_EACH (disk, get_disks(x))
                TRY(plan_disk(j, x, disk, err));
        TRY(new_guest_check_space(&x->guest, err));
        TRY(job_new_guest_try(j, &x->guest, err));
        return check_host_resources(x, err);
}

/* --- copying a disk */

/* Each disk has its own storages, and so its own limit. A rate that was set for the task stays. */
static int renew_limit(Job *j, Clone *x, json_object *disk, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *from = name_storage(json_get_string(disk, "volume")), *to = name_storage(volid);
        const int64_t requested = x->guest.limit ? limit_get_requested(x->guest.limit) : x->spec->bwlimit;

        x->guest.limit = limit_free(x->guest.limit);
        return job_limit(j, &(LimitSpec) { "clone", { from ?: to, to }, x->spec->user, requested }, &x->guest.limit,
                         err);
}

/* Returns the call that sends the disk. An image is sent by a worker of the storage that gets `volid`. */
static BackupCall describe_sender(json_object *disk, const char *volid)
{
        json_object *image = json_get(disk, "image");

        if (!image)
                return (BackupCall) { "export", json_get_string(disk, "volume") };
        return (BackupCall) { "image_send", volid, JSON_OBJECT(J_VALUE("source", json_object_get(image))) };
}

/* The original's checksum comes from a pass of its own, because a plugin may copy the data unseen. */
static int copy_disk(Job *j, Clone *x, size_t index, struct storaged_error *err)
{
        json_object *disk = json_get_row(get_disks(x), index);
        const char *volid = x->guest.volids.items[index];

        TRY(renew_limit(j, x, disk, volid, err));
        AUTO(backup_call_deinit) BackupCall send = describe_sender(disk, volid), again = describe_sender(disk, volid);
        AUTO(backup_call_deinit) BackupCall read = { "copy", volid, .limit = x->guest.limit };

        TRY(job_new_guest_import(j, &x->guest, index, &send, err));
        task_set_phase(job_get_task(j), "verifying");
        TRY(job_backup_stream(j, &again, &read, err));
        return job_new_guest_verify(j, &x->guest, index, json_get_string(read.answer, "checksum") ?: "", err);
}

/* --- linking a disk */

static int choose_link_vmid(Job *j, Clone *x, struct storaged_error *err)
{
        char digits[STREAM_TOKEN_SIZE];

        stream_make_token(digits);
        x->link_vmid = name_make_clone_vmid(digits);
        VEC_EACH (volid, &x->guest.volids) {
                AUTO(freep) char *storage = name_storage(*volid);
                AUTO_JSON *rows = NULL;

                TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_LIST }, storage,
                                     JSON_OBJECT(J_UINT("vmid", x->link_vmid)), &rows, err));
                if (json_count_rows(rows) > 0)
                        return error_set_about(err, -EEXIST, ABOUT(.storage = storage),
                                               MSG(TEMPORARY_VMID_TAKEN,
                                                   "the temporary VMID %u has volumes on storage '%s': try again"),
                                               x->link_vmid, storage);
        }
        return 0;
}

static int link_disk(Job *j, Clone *x, size_t index, struct storaged_error *err)
{
        json_object *disk = json_get_row(get_disks(x), index);
        char **volid = &x->guest.volids.items[index];
        AUTO_JSON *made = NULL, *named = NULL;

        TRY(job_check_stop(j, err));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_CLONE }, json_get_string(disk, "volume"),
                             JSON_OBJECT(J_UINT("vmid", x->link_vmid)), &made, err));
        (void) fault_point("clone.linked");
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_RENAME }, json_object_get_string(made),
                             JSON_OBJECT(J_UINT("vmid", x->guest.vmid), J_STRING("name", volid_get_file_name(*volid))),
                             &named, err));
        str_assign(volid, json_object_get_string(named)); /* this id also names the template */
        job_log(j, "linked %s as '%s'", json_get_string(disk, "slot"), *volid);
        return 0;
}

/* --- the whole clone */

static int create_guest(Job *j, Clone *x, struct storaged_error *err)
{
        for (size_t i = 0; i < x->guest.volids.n; i++)
                TRY(x->spec->is_linked ? link_disk(j, x, i, err) : copy_disk(j, x, i, err));
        (void) fault_point("clone.copied");
        TRY(job_stopped_unlock_disks(j, x->original, &x->locks, err));
        let_original_start(x);
        return job_new_guest_define(j, &x->guest, err);
}

static int prepare(Job *j, Clone *x, struct storaged_error *err)
{
        TRY(guest_clone_check(job_get_core(j), x->spec, err));
        TRY(job_original_find(j, x->spec->guest, &x->guests, &x->original, err));
        if (x->original->is_running)
                return stopped_fail_running(x->original, job_get_core(j)->node, err);
        TRY(describe(j, x, &x->description, err));
        if (!x->spec->is_dry_run)
                TRY(hold_original(j, x, err));
        return plan(j, x, err);
}

int job_guest_clone(Job *j, const CloneSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(clone_deinit) Clone x = { .spec = spec };
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };

        TRY(prepare(j, &x, err));
        if (spec->is_dry_run) {
                *ret = JSON_OBJECT(J_VALUE("warnings", new_guest_list_warnings(&x.guest)));
                return 0;
        }
        if (spec->is_linked)
                TRY(choose_link_vmid(j, &x, err));
        TRY(job_leftovers_of_clone(j, spec->name, x.guest.uuid, &x.guest.volids, x.link_vmid, &leftovers, err));
        const int r = create_guest(j, &x, err);
        let_original_start(&x);
        if (r >= 0)
                (void) job_leftovers_keep(j, &leftovers, err); /* if the record stays, settling it finds the guest */
        job_leftovers_settle(j, &leftovers, r);
        TRY(r);
        job_new_guest_announce(j, &x.guest, "created");
        *ret = new_guest_to_json(&x.guest);
        return 0;
}
