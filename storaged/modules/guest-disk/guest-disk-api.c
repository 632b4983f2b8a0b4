/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that add, remove and enlarge the disks of a libvirt guest. */
#include "access/access.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
#include "core/storage/limit.h"
#include "modules/guest-disk/add.h"
#include "modules/guest-disk/remove.h"
#include "modules/guest-disk/resize.h"
#include "modules/guest/agent.h"
#include "modules/guest/guest-permission.h"
#include "modules/libvirt/command.h"
#include "wire/json-literal.h"

#define UNPLUG_TIMEOUT_S 30

static int permit_guest(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, PRIV_VM_CONFIG_DISK, err);
}

static int begin_edit(Job *j, const Request *r, DiskEdit *ret, struct storaged_error *err)
{
        AUTO(freep) char *guest = NULL;

        TRY(job_guest_permit(j, r, PRIV_VM_CONFIG_DISK, &guest, err));
        return job_edit_begin(j, guest, ret, err);
}

static int read_size(Request *r, uint64_t *ret, struct storaged_error *err)
{
        const char *text = request_get(r, "size");

        (void) parse_alloc_size(text + (text[0] == '+'), ret); /* params.c has checked it */
        if (*ret == 0)
                return error_set_param(err, -EINVAL, "size",
                                       MSG(INVALID_SIZE_VOLUME_CANNOT_GROW,
                                           "invalid size '%s': a volume can't have size 0 or grow by 0"),
                                       text);
        if (*ret >= INT64_MAX / 2)
                return error_set_param(err, -EINVAL, "size", MSG(SIZE_TOO_LARGE, "size '%s' is too large"), text);
        return 0;
}

/* --- adding */

/* A volume that no libvirt guest has belongs to nobody, so only the storage's administrator may hand it out. */
static int permit_add(const Request *r, struct storaged_error *err)
{
        const char *volid = request_get(r, "volume"), *storage = request_get(r, "storage");

        if (volid) {
                AUTO(freep) char *source = xstrndup(volid, strcspn(volid, ":"));

                TRY(access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", source, err));
        }
        if (storage)
                TRY(access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE_SPACE, "/storage", storage, err));
        return permit_guest(r, err);
}

static int read_add_spec(Request *r, AddSpec *ret, struct storaged_error *err)
{
        const bool has_size = request_get(r, "size");

        PARAMS_DECODE(&r->params, r->route->params, AddSpec, ret);
        const bool describes_new_disk = ret->storage || has_size || ret->format;

        if (ret->replaced && !ret->volid)
                return error_set_param(err, -EINVAL, "replace", MSG(REPLACE_NEEDS_VOLUME, "--replace needs --volume"));
        if (ret->volid && !describes_new_disk)
                return 0;
        if (!ret->volid && ret->storage && has_size)
                return read_size(r, &ret->size, err);
        return error_set_param(err, -EINVAL, ret->volid ? "volume" : "storage",
                               MSG(NEW_OR_EXISTING_DISK,
                                   "give --storage and --size for a new disk, or only --volume for an existing one"));
}

static int run_add(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(disk_edit_deinit) DiskEdit edit = { 0 };
        AddSpec spec = { .user = r->user };

        TRY(begin_edit(j, r, &edit, err));
        TRY(read_add_spec(r, &spec, err));
        job_rename(j, NULL, edit.guest->id);
        if (!spec.is_dry_run)
                TRY(job_become_task(j, &(TaskSpec) { .user = r->user }, err));
        return job_disk_add(j, &edit, &spec, ret, err);
}

static const char *const formats[] = { "raw", "qcow2", NULL };

static const ParamSpec add_params[] = {
        OPTION(AddSpec, storage, "storage", PARAM_NAME, "The storage that gets the new disk.", .max_length = 64,
               .complete = "storage"),
        { .name = "size",
          .type = PARAM_SIZE,
          .description = "The size of the new disk, such as 100G. A number without a unit is KiB." },
        OPTION(AddSpec, format, "format", PARAM_ENUM, "The format of the new disk; default: one that allows snapshots.",
               .values = formats),
        OPTION(AddSpec, volid, "volume", PARAM_STRING, "Attach this existing volume instead of a new one.",
               .max_length = 1024, .complete = "volume"),
        OPTION(AddSpec, replaced, "replace", PARAM_STRING,
               "Put the volume in the place of this disk of a stopped guest, such as vda. The old volume stays.",
               .max_length = 1024),
        OPTION(AddSpec, is_forced, "force", PARAM_BOOLEAN,
               "Attach a copy of one of the guest's disks writable, and for good."),
        OPTION(AddSpec, is_dry_run, "dry-run", PARAM_BOOLEAN, "Change nothing, and answer with the warnings."),
        { 0 },
};

/* --- removing */

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(disk_edit_deinit) DiskEdit edit = { 0 };
        RemoveSpec spec = { .timeout_s = UNPLUG_TIMEOUT_S };
        const DiskRef *disk;

        (void) ret;
        PARAMS_DECODE(&r->params, r->route->params, RemoveSpec, &spec);
        TRY(begin_edit(j, r, &edit, err));
        disk = edit_find_disk(&edit, request_get(r, "disk"), err);
        if (!disk)
                return err->code;
        if (spec.frees)
                TRY(edit_check_volume(r->core, disk, r->user, err));
        job_rename(j, NULL, edit.guest->id);
        TRY(job_become_task(j, &(TaskSpec) { .user = r->user }, err));
        return job_disk_remove(j, &edit, disk, &spec, err);
}

static const ParamSpec remove_params[] = {
        OPTION(RemoveSpec, frees, "free", PARAM_BOOLEAN, "Also destroy the volume, with its data and snapshots."),
        OPTION(RemoveSpec, is_forced, "force", PARAM_BOOLEAN, "Also remove a disk that the guest has mounted."),
        OPTION_INTEGER(RemoveSpec, timeout_s, "timeout", 1, 3600,
                       "Seconds that a running guest gets to give the disk up (default: 30)."),
        { 0 },
};

/* --- enlarging */

static int run_resize(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(disk_edit_deinit) DiskEdit edit = { 0 };
        SnapshotRequest request = { .action = SNAPSHOT_RESIZE,
                                    .user = r->user,
                                    .bwlimit = LIMIT_UNSET,
                                    .is_relative = request_get(r, "size")[0] == '+' };
        const DiskRef *disk;

        (void) ret;
        TRY(begin_edit(j, r, &edit, err));
        TRY(read_size(r, &request.size, err));
        disk = edit_find_disk(&edit, request_get(r, "disk"), err);
        if (!disk)
                return err->code;
        TRY(edit_check_volume(r->core, disk, r->user, err));
        const bool hides_image = str_eq(disk->format, "qcow2") && !str_ends_with(disk->volid, ".qcow2");
        if (hides_image)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(IMAGE_INSIDE_RAW_VOLUME,
                                     "disk %s is a qcow2 image inside the raw volume '%s': enlarge it "
                                     "with `virsh blockresize` while the guest runs"),
                                 disk->slot, disk->volid);
        request.volid = disk->volid;
        TRY(job_disk_resize(j, &request, err));
        job_log(j, "enlarged disk %s of guest %s", disk->slot, edit.guest->id);
        return 0;
}

static const ParamSpec resize_params[] = {
        { .name = "size",
          .type = PARAM_SIZE,
          .flags = PARAM_REQUIRED | PARAM_SIGNED_SIZE,
          .description =
                  "New size, such as 1.5G or 1T. A number without a unit is KiB. +SIZE grows the disk by SIZE." },
        { 0 },
};

/* --- the guest's agent */

static int permit_audit(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, PRIV_VM_AUDIT, err);
}

static int list_mounts(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(freep) char *name = NULL;
        const Guest *guest = NULL;

        TRY(job_guest_permit(j, r, PRIV_VM_AUDIT, &name, err));
        TRY(job_find_libvirt_guest(j, name, INVENTORY_VISIBLE, &guests, &guest, err));
        return job_agent(j, AGENT_LIBVIRT, "agent-mounts", guest, NULL, ret, err);
}

static int set_options(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(disk_edit_deinit) DiskEdit edit = { 0 };

        (void) ret;
        TRY(begin_edit(j, r, &edit, err));
        TRY(job_edit_call(j, &edit, "agent-switch",
                          JSON_OBJECT(J_BOOL01("freeze", params_get_bool(&r->params, "freeze", true))), NULL, err));
        return job_edit_publish(j, &edit, err);
}

static const ParamSpec option_params[] = {
        { .name = "freeze",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_REQUIRED,
          .description = "Whether the guest's agent freezes its file systems for backups, exports and snapshots." },
        { 0 },
};

#define GUEST_RIGHT "/vms/{guest}: VM.Config.Disk; "

const Route guest_disk_routes[] = {
        { "POST", "/nodes/{node}/qemu/{guest}/disks", add_params,
          .permission = PERMIT_IF(permit_add, GUEST_RIGHT "on the storage: Datastore.AllocateSpace, or "
                                                          "Datastore.Allocate for an existing volume"),
          .description = "Gives a running or stopped libvirt guest a new disk, or an existing volume.",
          .job = { "qmadddisk", "{guest}", run_add } },
        { "DELETE", "/nodes/{node}/qemu/{guest}/disks/{disk}", remove_params,
          .permission = PERMIT_IF(permit_guest, GUEST_RIGHT "with free, on the storage: Datastore.AllocateSpace"),
          .description = "Detaches a disk from a running or stopped libvirt guest.",
          .job = { "qmremovedisk", "{guest}", run_remove } },
        { "PUT", "/nodes/{node}/qemu/{guest}/disks/{disk}", resize_params,
          .permission = PERMIT_IF(permit_guest, GUEST_RIGHT "on the storage: Datastore.AllocateSpace"),
          .description = "Enlarges a disk of a running or stopped libvirt guest.",
          .job = { "resize", "{guest}", run_resize } },
        { "GET", "/nodes/{node}/qemu/{guest}/mounts", .permission = PERMIT_IF(permit_audit, "/vms/{guest}: VM.Audit"),
          .description = "The mount points of a libvirt guest's disks, as far as its agent tells them.",
          .job = { "mounts", "{guest}", list_mounts } },
        { "PUT", "/nodes/{node}/qemu/{guest}/options", option_params,
          .permission = PERMIT_IF(permit_guest, "/vms/{guest}: VM.Config.Disk"),
          .description = "Sets how storaged treats a libvirt guest.", .job = { "options", "{guest}", set_options } },
        { 0 },
};
