/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that list the copies of LUNs, and restore volumes from them. */
#include "api/params-decode.h"
#include "api/routes/volume-api.h"
#include "modules/lun-copy/copy.h"
#include "modules/lun-copy/restore.h"

#define COPIES "/nodes/{node}/lun-copies"

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_lun_copy_list(j, ret, err);
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_lun_copy_show(j, request_get(r, "luns"), ret, err);
}

static int run_restore(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        RestoreSpec spec = { .luns = request_get(r, "luns"), .user = r->user };

        PARAMS_DECODE(&r->params, r->route->params, RestoreSpec, &spec);
        return job_lun_copy_restore(j, &spec, ret, err);
}

static const char *const formats[] = { "raw", "qcow2", "vmdk", NULL };

static const ParamSpec restore_params[] = {
        OPTION(RestoreSpec, volumes, "volume", PARAM_STRING, "The volumes' names in the copy, separated by commas.",
               .max_length = 8192),
        OPTION(RestoreSpec, guest, "guest", PARAM_STRING,
               "Restore the disks that this guest now has on the original storage.", .max_length = 255),
        OPTION(RestoreSpec, storage, "storage", PARAM_NAME,
               "The storage for the new volumes; default: the original one.", .max_length = STORAGE_ID_MAX - 1,
               .complete = "storage"),
        OPTION(RestoreSpec, format, "format", PARAM_ENUM, "Default: the volume's format if the storage has it.",
               .values = formats),
        OPTION(RestoreSpec, vmid, "vmid", PARAM_VMID, "Give the new volumes to this guest."),
        OPTION(RestoreSpec, snapshot, "snapname", PARAM_STRING,
               "Restore this snapshot of the disks instead of their current state.", .max_length = 100),
        OPTION(RestoreSpec, layer, "layer", PARAM_STRING,
               "Restore the disk from this logical volume down, although storaged can't tell that this is right.",
               .max_length = 127),
        OPTION(RestoreSpec, replace, "replace", PARAM_BOOLEAN,
               "Switch the stopped guest to the new volumes. The old ones are kept."),
        OPTION(RestoreSpec, force, "force", PARAM_BOOLEAN,
               "Replace a disk although the copy may have another guest's disk under its name."),
        OPTION(RestoreSpec, is_dry_run, "dry-run", PARAM_BOOLEAN, "Only make the checks, and show the plan."),
        OPTION_INTEGER(RestoreSpec, bwlimit, "bwlimit", 0, BWLIMIT_MAX, BWLIMIT_TEXT,
                       OPTION_GIVEN(RestoreSpec, has_bwlimit)),
        OPTION(RestoreSpec, skip_verify, "verify", PARAM_BOOLEAN,
               "Read the new volumes back, and the copy a second time; default: 1.", OPTION_NEGATED),
        { 0 },
};

/* A restore is for root only, because a VMID in an old snapshot may have belonged to somebody else. */
const Route lun_copy_routes[] = {
        { "GET", COPIES, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The node's LUNs that have a copy of a storage's volume group, such as an array's snapshot.",
          .job = { "list", "LUN copies", run_list } },
        { "GET", COPIES "/{luns}", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The volumes on such a copy.", .job = { "read", "{luns}", run_show } },
        { "POST", COPIES "/{luns}/restore", restore_params, .permission = PERMIT_ROOT,
          .description = "Restores volumes from the copy into new volumes. The copy is only read.",
          .job = { "lunrestore", "{luns}", run_restore } },
        { 0 },
};
