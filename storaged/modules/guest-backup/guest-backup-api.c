/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that back up a libvirt guest, verify and restore a backup, and clone a guest. */
#include "access/access.h"
#include "access/users.h"
#include "api/params-decode.h"
#include "api/routes/volume-api.h"
#include "api/volume-permission.h"
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-backup/backup-inventory.h"
#include "modules/guest-backup/backup.h"
#include "modules/guest-backup/clone.h"
#include "modules/guest-backup/restore.h"
#include "modules/guest-backup/verify.h"
#include "modules/guest/guest-permission.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/packed.h"

static int require_on_storage(const Request *r, Privileges any, const char *storage, struct storaged_error *err)
{
        return access_require(r->core, r->user, any, "/storage", storage, err);
}

/* --- backing up */

static int permit_backup(const Request *r, struct storaged_error *err)
{
        TRY(require_on_storage(r, PRIV_DATASTORE_ALLOCATE_SPACE, request_get(r, "storage"), err));
        return guest_permit(r, PRIV_VM_BACKUP, err);
}

static int run_backup(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        BackupSpec spec = { .user = r->user, .bwlimit = LIMIT_UNSET, .chain = CHAIN_OPTIONS_DEFAULT };
        AUTO(freep) char *guest = NULL;

        PARAMS_DECODE(&r->params, r->route->params, BackupSpec, &spec);
        TRY(job_guest_permit(j, r, PRIV_VM_BACKUP, &guest, err));
        spec.guest = guest;
        TRY(guest_backup_check(r->core, &spec, err));
        TRY(job_become_task(j, &(TaskSpec) { r->user, spec.storage }, err));
        return job_guest_backup(j, &spec, ret, err);
}

static const ParamSpec backup_params[] = {
        OPTION(BackupSpec, storage, "storage", PARAM_STRING, "The storage that gets the backup.",
               .flags = PARAM_REQUIRED, .complete = "storage"),
        OPTION(BackupSpec, excluded, "exclude-disks", PARAM_STRING, "Disks to leave out, such as vdb.",
               .flags = PARAM_LIST),
        OPTION_INTEGER(BackupSpec, chain.length, "chain", 1, MANIFEST_LAYERS_MAX, CHAIN_TEXT " Default: 1."),
        OPTION_INTEGER(BackupSpec, chain.compare_every, "compare-every", 1, COMPARE_EVERY_MAX, COMPARE_EVERY_TEXT),
        OPTION(BackupSpec, chain.is_compressed, "compress", PARAM_BOOLEAN, COMPRESS_TEXT),
        OPTION_INTEGER(BackupSpec, bwlimit, "bwlimit", 0, BWLIMIT_MAX, BWLIMIT_TEXT),
        { 0 },
};

/* --- verifying */

static int run_verify(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *storage = request_get(r, "storage"), *volname = request_get_volname(r, err);
        const LimitSpec spec = { "backup", { storage }, r->user, params_get_int(&r->params, "bwlimit", LIMIT_UNSET) };
        AUTO(limit_freep) Limit *limit = NULL;
        AUTO(freep) char *volid = NULL;
        GuestBackupName name = { 0 };

        (void) ret;
        if (!volname)
                return err->code;
        volid = xasprintf("%s:%s", storage, volname);
        TRY(backup_check_volid(volid, err));
        (void) guest_backup_name_parse(volid, &name);
        job_rename(j, NULL, name.guest);
        TRY(job_become_task(j, &(TaskSpec) { r->user, storage, volname }, err));
        TRY(job_limit(j, &spec, &limit, err));
        return job_stored_backup_verify(j, volid, limit, err);
}

static const ParamSpec verify_params[] = { BWLIMIT_PARAM, { 0 } };

/* --- listing the layers */

static int list_layers(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_inventory_deinit) BackupInventory backup = { 0 };
        const char *volname = request_get_volname(r, err);

        if (!volname)
                return err->code;
        AUTO(freep) char *volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        TRY(backup_check_volid(volid, err));
        TRY(job_backup_inventory(j, volid, params_get_bool(&r->params, "check", false), &backup, err));
        *ret = backup_inventory_to_json(&backup, volid, str_eq(r->user, ROOT_USER));
        return 0;
}

static const ParamSpec layers_params[] = {
        { .name = "check",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_ROOT,
          .description = "Fail unless each layer has the right length, and names no file but the layer below it." },
        { 0 },
};

/* --- reading the definition */

static int read_definition(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(stored_backup_deinit) StoredBackup backup = { 0 };
        AUTO(freep) char *data = NULL, *text = NULL;
        size_t len = 0;

        TRY(backup_check_volid(request_get(r, "volume"), err));
        TRY(job_stored_backup_read(j, request_get(r, "volume"), &backup, err));
        TRY(packed_decode(json_get_string(backup.files, "xml") ?: "", &data, &len));
        text = xstrndup(data, len);
        *ret = json_string(text);
        return 0;
}

static const ParamSpec definition_params[] = {
        { .name = "volume", .flags = PARAM_REQUIRED, .max_length = 1024, .description = "The backup's volume id." },
        { 0 },
};

/* --- restoring */

/* A definition can give its guest any file or device of the node, so only root may define one from a file. */
static int permit_restore(const Request *r, struct storaged_error *err)
{
        const char *volid = request_get(r, "volume");
        AUTO(freep) char *source = xstrndup(volid, strcspn(volid, ":"));

        TRY(require_on_storage(r, PRIV_DATASTORE_ALLOCATE, source, err));
        TRY(require_on_storage(r, PRIV_DATASTORE_ALLOCATE, request_get(r, "storage"), err));
        if (!params_get_bool(&r->params, "disks-only", false))
                return error_set(err, -EACCES,
                                 MSG(ONLY_ROOT_DEFINES_GUESTS, "only root@pam may define a guest: give --disks-only"));
        return 0;
}

static int run_restore(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        RestoreSpec spec = { .user = r->user, .is_dry_run = str_eq(r->method, "GET"), .bwlimit = LIMIT_UNSET };
        GuestBackupName name = { 0 };

        PARAMS_DECODE(&r->params, r->route->params, RestoreSpec, &spec);
        TRY(guest_restore_check(r->core, &spec, err));
        (void) guest_backup_name_parse(spec.volid, &name);
        job_rename(j, NULL, spec.name ?: name.guest);
        if (!spec.is_dry_run)
                TRY(job_become_task(j, &(TaskSpec) { r->user, spec.storage }, err));
        return job_guest_restore(j, &spec, ret, err);
}

static const char *const formats[] = { "raw", "qcow2", NULL };

static const ParamSpec restore_params[] = {
        OPTION(RestoreSpec, volid, "volume", PARAM_STRING, "The backup's volume id.", .flags = PARAM_REQUIRED,
               .max_length = 1024, .complete = "volume"),
        OPTION(RestoreSpec, storage, "storage", PARAM_STRING, "The storage that gets the disks.",
               .flags = PARAM_REQUIRED, .complete = "storage"),
        OPTION(RestoreSpec, name, "name", PARAM_STRING,
               "Another name, with which the guest also gets a new UUID and new MAC addresses.", .max_length = 200),
        OPTION(RestoreSpec, format, "format", PARAM_ENUM,
               "The format of the disks; default: the storage's, or qcow2 as before.", .values = formats),
        OPTION(RestoreSpec, vmid, "vmid", PARAM_VMID, "The number in the names of the disks; default: a free one."),
        OPTION(RestoreSpec, is_disks_only, "disks-only", PARAM_BOOLEAN, "Only create the disks, and define no guest."),
        OPTION(RestoreSpec, disks, "include-disks", PARAM_STRING, "With disks-only: only these disks, such as vda.",
               .flags = PARAM_LIST),
        OPTION_INTEGER(RestoreSpec, bwlimit, "bwlimit", 0, BWLIMIT_MAX, BWLIMIT_TEXT),
        { 0 },
};

/* --- cloning */

/* Whoever has rights on a VMID gets them on the volumes that have it in their names. */
static int permit_clone(const Request *r, struct storaged_error *err)
{
        const char *vmid = request_get(r, "vmid"), *storage = request_get(r, "storage");

        TRY(guest_permit(r, PRIV_VM_CLONE, err));
        TRY(access_require(r->core, r->user, PRIV_VM_ALLOCATE, "/vms", access_name_guest(request_get(r, "name")), err));
        if (vmid)
                TRY(access_require(r->core, r->user, PRIV_VM_ALLOCATE, "/vms", vmid, err));
        return storage ? require_on_storage(r, PRIV_DATASTORE_ALLOCATE_SPACE, storage, err) : 0;
}

static int run_clone(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        CloneSpec spec = { .user = r->user, .bwlimit = LIMIT_UNSET };
        AUTO(freep) char *guest = NULL;

        PARAMS_DECODE(&r->params, r->route->params, CloneSpec, &spec);
        TRY(job_guest_permit(j, r, PRIV_VM_CLONE, &guest, err));
        spec.guest = guest;
        TRY(guest_clone_check(r->core, &spec, err));
        if (!spec.is_dry_run)
                TRY(job_become_task(j, &(TaskSpec) { r->user, spec.storage }, err));
        return job_guest_clone(j, &spec, ret, err);
}

static const ParamSpec clone_params[] = {
        OPTION(CloneSpec, name, "name", PARAM_STRING, "The name of the new guest.", .flags = PARAM_REQUIRED,
               .max_length = 200),
        OPTION(CloneSpec, storage, "storage", PARAM_STRING,
               "The storage that gets the copies; default: each disk's own.", .complete = "storage"),
        OPTION(CloneSpec, format, "format", PARAM_ENUM,
               "The format of the copies; default: the storage's, or qcow2 as before.", .values = formats),
        OPTION(CloneSpec, is_linked, "linked", PARAM_BOOLEAN,
               "Share the data of the guest's disks instead of copying it. They must be templates."),
        OPTION(CloneSpec, vmid, "vmid", PARAM_VMID, "The number in the names of the disks; default: a free one."),
        OPTION_INTEGER(CloneSpec, bwlimit, "bwlimit", 0, BWLIMIT_MAX, BWLIMIT_TEXT),
        OPTION(CloneSpec, is_dry_run, "dry-run", PARAM_BOOLEAN, "Change nothing, and answer with the warnings."),
        { 0 },
};

const Route guest_backup_routes[] = {
        { "POST", "/nodes/{node}/qemu/{guest}/backup", backup_params,
          .permission = PERMIT_IF(permit_backup, "/vms/{guest}: VM.Backup; on the storage: Datastore.AllocateSpace"),
          .description = "Backs up a running or stopped libvirt guest, and verifies the backup.",
          .job = { "qmbackup", "{guest}", run_backup } },
        { "POST", "/nodes/{node}/storage/{storage}/content/{volume}/verify", verify_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Compares the backup of a libvirt guest with its checksums, and marks it if it is damaged.",
          .job = { "verifybackup", "", run_verify } },
        { "GET", "/nodes/{node}/storage/{storage}/content/{volume}/layers", layers_params,
          .permission = PERMIT_VOLUME(PRIV_SEE_STORAGE),
          .description = "How the backup of a libvirt guest has saved each disk, and which files it needs.",
          .job = { "backuplayers", "", list_layers } },
        { "GET", "/nodes/{node}/guests/backup-definition", definition_params, .permission = PERMIT_ROOT,
          .description = "The definition in the backup of a libvirt guest. It may have the passwords of consoles.",
          .job = { "extractconfig", "", read_definition } },
        { "GET", "/nodes/{node}/guests/restore", restore_params,
          .permission = PERMIT_IF(permit_restore, "root@pam; with disks-only, Datastore.Allocate on both storages"),
          .description = "The dry run of a restore: its refusal, or its warnings.",
          .job = { "check", "restore", run_restore } },
        { "POST", "/nodes/{node}/guests/restore", restore_params,
          .permission = PERMIT_IF(permit_restore, "root@pam; with disks-only, Datastore.Allocate on both storages"),
          .description = "Restores a libvirt guest from its backup, onto new volumes.",
          .job = { "qmrestore", "", run_restore } },
        { "POST", "/nodes/{node}/qemu/{guest}/clone", clone_params,
          .permission = PERMIT_IF(permit_clone, "/vms/{guest}: VM.Clone; on the new name and VMID: VM.Allocate; on the "
                                                "storages of the new disks: Datastore.AllocateSpace"),
          .description = "Copies a stopped libvirt guest into a new guest, which has its own identity and volumes.",
          .job = { "qmclone", "{guest}", run_clone } },
        { 0 },
};
