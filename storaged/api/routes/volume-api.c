/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on volumes that Proxmox VE's API does not have. Each is one call of core, so most of this file is tables:
 * a route names the operation, and its parameters the arguments that core expects.
 */
#include "api/routes/volume-api.h"

#include <errno.h>

#include "api/visible.h"
#include "api/volume-permission.h"
#include "base/parse.h"
#include "core/config/foreign.h"
#include "core/module.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/message-codes.h"

/* For modules/guest-claim/in-use-volume.c. Proxmox VE, which sends `reclaim`, holds the guest's lock and writes the
 * size itself.
 */
static const char *get_size_rule(Request *r, enum volume_op op)
{
        if (op != VOLUME_RESIZE && op != VOLUME_ROLLBACK)
                return NULL;
        if (request_get(r, "update-guest"))
                return params_get_bool(&r->params, "update-guest", false) ? "must" : NULL;
        return params_get_bool(&r->params, "reclaim", false) ? NULL : "try";
}

static void call_volume(Request *r, const VolumeCall *call, reply_fn fn)
{
        if (MODULE_HOOK(call_volume))
                MODULE_HOOK(call_volume)(r, call, fn);
        else
                volume_call(r->core, call, fn, r);
}

void volume_handle_args(Request *r, enum volume_op op, const char *volname, json_object *args)
{
        VolumeCall call = {
                .op = op,
                .storage = request_get(r, "storage"),
                .volname = volname,
                .args = args,
                .user = r->user,
                .is_patient = op == VOLUME_STAT,
                .is_sync = params_get_bool(&r->params, "sync", false),
        };

        if (args && json_add_string(args, "follow-size", get_size_rule(r, op)) >= 0)
                call_volume(r, &call, op == VOLUME_LIST ? request_on_volumes : request_on_reply);
        else
                request_fail(r, -ENOMEM, NULL);
        (void) json_object_put(args);
}

static void volume_handle_as(Request *r, enum volume_op op)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &err);

        if (volname)
                volume_handle_args(r, op, volname, params_to_args(&r->params, r->route->params));
        else
                request_fail(r, -EINVAL, &err);
}

void volume_handle(Request *r)
{
        volume_handle_as(r, (enum volume_op) r->route->op);
}

void volume_handle_storage(Request *r)
{
        volume_handle_args(r, (enum volume_op) r->route->op, NULL, params_to_args(&r->params, r->route->params));
}

static void get_info(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &err);
        AUTO(freep) char *volid = NULL;
        json_object *info = NULL;
        int n;

        n = !volname ? -EINVAL : str_printf(&volid, "%s:%s", request_get(r, "storage"), volname);
        if (n >= 0)
                n = volume_info(r->core, volid, &info, &err);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_take(r, info);
}

/* --- resize: +SIZE is added to the present size */

/* base: what `size` is added to. An image is never made empty, nor larger than an off_t. */
static void resize_to(Request *r, uint64_t base)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *text = request_get(r, "size"), *volname = request_get_volname(r, &err);
        AUTO_JSON *args = json_object_new_object();
        uint64_t bytes = 0;

        (void) parse_alloc_size(text + (text[0] == '+'), &bytes); /* params.c has checked it */
        if (!volname)
                request_fail(r, -EINVAL, &err);
        else if (bytes == 0)
                request_fail_status(r, 400, "size",
                                    MSG(INVALID_SIZE_VOLUME_CANNOT_GROW,
                                        "invalid size '%s': a volume can't have size 0 or grow by 0"),
                                    text);
        else if (__builtin_add_overflow(base, bytes, &bytes) || bytes > INT64_MAX)
                request_fail_status(r, 400, "size", MSG(SIZE_TOO_LARGE, "size '%s' is too large"), text);
        else if (!args || json_add_uint(args, "size", bytes) < 0)
                request_fail(r, -ENOMEM, NULL);
        else
                volume_handle_args(r, VOLUME_RESIZE, volname, TAKE(args));
}

static void on_stat(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        AUTO_JSON *row = NULL;
        uint64_t size;

        if (err || !reply) {
                request_fail(r, -EIO, err);
                return;
        }
        if (reply->raw)
                (void) json_parse(reply->raw, reply->raw_len, &row); /* if it can't be read, there is no size */
        else
                row = json_object_get(reply->data);
        size = json_get_uint(row, "size", 0);
        if (size > 0)
                resize_to(r, size);
        else
                request_fail_status(r, 409, "size",
                                    MSG(CURRENT_SIZE_VOLUME_UNKNOWN,
                                        "the current size of the volume is unknown: give the new size without '+'"));
}

void volume_handle_resize(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &err);
        VolumeCall call = { .op = VOLUME_STAT,
                            .storage = request_get(r, "storage"),
                            .volname = volname,
                            .user = r->user,
                            .is_patient = true };

        if (!volname)
                request_fail(r, -EINVAL, &err);
        else if (request_get(r, "size")[0] != '+')
                resize_to(r, 0);
        else
                volume_call(r->core, &call, on_stat, r);
}

void volume_handle_without_guest(Request *r)
{
        if (r->route->op == VOLUME_RESIZE)
                volume_handle_resize(r);
        else
                volume_handle(r);
}

static void handle_change(Request *r)
{
        if (MODULE_HOOK(handle_live_change))
                MODULE_HOOK(handle_live_change)(r);
        else
                volume_handle_without_guest(r);
}

/* --- streams */

/* The other end is a socket on this node, or on the node that asks. */
static void stream(Request *r)
{
        const char *param = r->route->op == VOLUME_EXPORT ? "to" : "from",
                   *path = str_skip(request_get(r, param), "unix://"),
                   *node = r->from_node ? str_skip(request_get(r, param), "node://") : NULL;
        size_t n = r->from_node ? strlen(r->from_node) : 0;

        /* A node may only name itself, or it could make this one send data to a third. */
        if ((path && path[0] == '/') || (node && strncmp(node, r->from_node, n) == 0 && node[n] == '/'))
                volume_handle_as(r, r->route->op == VOLUME_IMPORT && request_get(r, "base")
                                            ? VOLUME_IMPORT_DIFFERENCE
                                            : (enum volume_op) r->route->op);
        else
                request_fail_status(r, 400, param, "use unix:// and the absolute path of a socket");
}

/* --- tables */

static const char *const modes[] = { "exclusive", "shared", "read-only", NULL };
static const char *const stream_formats[] = { "raw+size", "tar+size", "qcow2+size", "vmdk+size",
                                              "zfs",      "btrfs",    "rbd+size",   NULL };

#define BASE_SNAPSHOT(text) \
        { .name = "base", .type = PARAM_NAME, .max_length = 128, .arg = "base", .description = (text) }
#define SNAPNAME(required)     \
        { .name = "snapname",  \
          .type = PARAM_NAME,  \
          .flags = (required), \
          .max_length = 40,    \
          .arg = "snapshot",   \
          .description = "Name of the snapshot." }
#define SNAPSHOT              \
        { .name = "snapshot", \
          .type = PARAM_NAME, \
          .max_length = 128,  \
          .arg = "snapshot",  \
          .description = "Use this snapshot of the volume." }
#define UPDATE_GUEST              \
        { .name = "update-guest", \
          .type = PARAM_BOOLEAN,  \
          .arg = "update-guest",  \
          .description = "Change the configuration of a stopped guest that names the volume; default: 1." }
#define UPDATE_SIZE                                                                                                  \
        { .name = "update-guest",                                                                                    \
          .type = PARAM_BOOLEAN,                                                                                     \
          .description = "1: update the size in the guest's configuration, or refuse; 0: leave it. Default: update " \
                         "it or warn; with reclaim, 0." }

static const ParamSpec volume_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec path_params[] = { VOLUME_PARAM, SNAPSHOT, { 0 } };
static const ParamSpec template_params[] = { VOLUME_PARAM,  UPDATE_GUEST, IF_UNUSED_PARAM,
                                             RECLAIM_PARAM, SYNC_PARAM,   { 0 } };
static const ParamSpec snapshot_params[] = { VOLUME_PARAM, SNAPNAME(PARAM_REQUIRED), RECLAIM_PARAM, SYNC_PARAM, { 0 } };
static const ParamSpec removal_params[] = { VOLUME_PARAM,  SNAPNAME(PARAM_REQUIRED),
                                            BWLIMIT_PARAM, RECLAIM_PARAM,
                                            SYNC_PARAM,    { 0 } };
static const ParamSpec rollback_params[] = { VOLUME_PARAM, SNAPNAME(PARAM_REQUIRED),
                                             UPDATE_SIZE,  RECLAIM_PARAM,
                                             SYNC_PARAM,   { 0 } };
static const ParamSpec reclaim_params[] = { VOLUME_PARAM, SYNC_PARAM, { 0 } };
static const ParamSpec resize_params[] = {
        VOLUME_PARAM,
        { .name = "size",
          .type = PARAM_SIZE,
          .flags = PARAM_REQUIRED | PARAM_SIGNED_SIZE,
          .description =
                  "New size, such as 1.5G or 1T. A number without a unit is KiB. +SIZE grows the volume by SIZE." },
        UPDATE_SIZE,
        RECLAIM_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec clone_params[] = {
        VOLUME_PARAM,
        { .name = "vmid",
          .type = PARAM_VMID,
          .flags = PARAM_REQUIRED,
          .arg = "vmid",
          .description = "Guest that gets the clone." },
        SNAPNAME(0),
        RECLAIM_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec rename_params[] = {
        VOLUME_PARAM,
        { .name = "vmid", .type = PARAM_VMID, .arg = "vmid", .description = "Guest that gets the volume." },
        { .name = "name",
          .type = PARAM_NAME,
          .max_length = 255,
          .arg = "name",
          .description = "New name; default: the next free one." },
        UPDATE_GUEST,
        RECLAIM_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec export_params[] = {
        VOLUME_PARAM,
        { .name = "format",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = stream_formats,
          .arg = "format",
          .description = "Format of the stream." },
        { .name = "to",
          .flags = PARAM_REQUIRED,
          .max_length = 512,
          .arg = "to",
          .description = "unix://PATH of a listening socket." },
        BASE_SNAPSHOT("Only the changes since this snapshot."),
        SNAPSHOT,
        { .name = "with-snapshots",
          .type = PARAM_BOOLEAN,
          .arg = "with_snapshots",
          .description = "Include all snapshots." },
        BWLIMIT_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec import_params[] = {
        VOLUME_PARAM,
        { .name = "format",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = stream_formats,
          .arg = "format",
          .description = "Format of the stream." },
        { .name = "from",
          .flags = PARAM_REQUIRED,
          .max_length = 512,
          .arg = "from",
          .description = "unix://PATH of a listening socket that sends." },
        { .name = "allow-rename",
          .type = PARAM_BOOLEAN,
          .arg = "allow_rename",
          .description = "Use another name if this one is taken." },
        { .name = "with-snapshots",
          .type = PARAM_BOOLEAN,
          .arg = "with_snapshots",
          .description = "The stream includes snapshots." },
        BASE_SNAPSHOT(
                "The stream has only the changes since this snapshot. The volume must have it and be unchanged since."),
        SNAPSHOT,
        { .name = "delete-snapshot",
          .type = PARAM_NAME,
          .max_length = 128,
          .arg = "delete_snapshot",
          .description = "Snapshot to remove after the import." },
        BWLIMIT_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec activate_params[] = {
        VOLUME_PARAM,
        SNAPNAME(0),
        { .name = "mode",
          .type = PARAM_ENUM,
          .values = modes,
          .arg = "mode",
          .description =
                  "exclusive (default): for this node only; shared: during a migration; read-only: for reading." },
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .arg = "force",
          .description = "Take the volume over from nodes that are gone; see dead-node." },
        { .name = "dead-node",
          .max_length = 255,
          .arg = "dead_nodes",
          .complete = "node",
          .description =
                  "With force: the dead nodes, which can no longer write, separated by commas. This is logged." },
        RECLAIM_PARAM,
        { .name = "migrated-from",
          .type = PARAM_NAME,
          .max_length = 63,
          .description = "The guest is migrating from this node: get a ticket there first." },
        { .name = "pid",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = INT32_MAX,
          .arg = "pid",
          .description =
                  "Process on this node that is about to use the volume; the lease is not reclaimed while it runs." },
        { .name = "daemon",
          .type = PARAM_BOOLEAN,
          .arg = "daemon",
          .description = "The process in pid does not end with its work, so it does not keep the lease." },
        { .name = "guest",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 999999999,
          .arg = "guest",
          .description =
                  "The guest of Proxmox VE that is about to start on the volume, or to have it plugged in. It is "
                  "refused if another guest on this node is running on the volume." },
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec deactivate_params[] = {
        VOLUME_PARAM,
        SNAPNAME(0),
        { .name = "settle",
          .type = PARAM_BOOLEAN,
          .description = "First commit or abort a migration, depending on which node has the guest's configuration." },
        { .name = "pid",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = INT32_MAX,
          .arg = "pid",
          .description = "Process on this node that is done with the volume. With this or settle, the deactivation is "
                         "postponed while another process that has just activated the volume runs." },
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec repair_params[] = {
        { .name = "code",
          .type = PARAM_NAME,
          .max_length = 64,
          .arg = "code",
          .description = "Only the problem with this code." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .arg = "dry_run", .description = "Only show what would be done." },
        SYNC_PARAM,
        { 0 },
};

#define BASE "/nodes/{node}/storage/{storage}"
#define AUDIT PERMIT("/storage/{storage}", PRIV_DATASTORE_AUDIT)
#define READ PERMIT_VOLUME(PRIV_DATASTORE_AUDIT)
#define CHANGE PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE)
#define ROW(method, name, table, operation, who, what, fn) \
        { method, BASE name, table, .op = operation, .permission = who, .description = what, .handler = fn }

const Route volume_routes[] = {
        ROW("GET", "/path", path_params, VOLUME_PATH, READ, "Where the volume is on this node.", volume_handle),
        ROW("GET", "/info", volume_params, 0, AUDIT, "What the volume's name means, without access to the storage.",
            get_info),
        ROW("GET", "/holders", volume_params, VOLUME_HOLDERS, READ, "Which nodes and processes use the volume.",
            volume_handle),
        ROW("GET", "/snapshot", volume_params, VOLUME_LIST_SNAPSHOTS, READ, "Snapshots of the volume.", volume_handle),
        ROW("POST", "/snapshot", snapshot_params, VOLUME_SNAPSHOT, CHANGE, "Takes a snapshot.", handle_change),
        ROW("DELETE", "/snapshot", removal_params, VOLUME_DELETE_SNAPSHOT, CHANGE, "Removes a snapshot.",
            handle_change),
        ROW("POST", "/rollback", rollback_params, VOLUME_ROLLBACK, CHANGE, "Rolls the volume back to a snapshot.",
            volume_handle),
        ROW("POST", "/prepare-merge", snapshot_params, VOLUME_PREPARE_MERGE, CHANGE,
            "Prepares a thin volume for its running guest to merge a snapshot.", volume_handle),
        ROW("POST", "/reclaim", reclaim_params, VOLUME_RECLAIM, CHANGE,
            "Returns the unused space of a thin volume to its storage. The guest must be stopped.", volume_handle),
        ROW("PUT", "/resize", resize_params, VOLUME_RESIZE, CHANGE, "Changes the size.", handle_change),
        ROW("POST", "/clone", clone_params, VOLUME_CLONE, CHANGE, "Creates a linked clone of a template or snapshot.",
            volume_handle),
        ROW("POST", "/template", template_params, VOLUME_TEMPLATE, CHANGE,
            "Turns the volume into a template for linked clones.", volume_handle),
        ROW("POST", "/rename", rename_params, VOLUME_RENAME, CHANGE, "Changes the name or the owner of the volume.",
            volume_handle),
        { "POST", BASE "/export", export_params, ROUTE_HERE, VOLUME_EXPORT, PERMIT_ROOT,
          "Sends the volume as a stream.", stream },
        { "POST", BASE "/import", import_params, ROUTE_HERE, VOLUME_IMPORT, PERMIT_ROOT,
          "Creates a volume from a stream.", stream },
        ROW("POST", "/activate", activate_params, VOLUME_ACTIVATE, CHANGE, "Activates the volume on this node.",
            volume_handle),
        ROW("POST", "/deactivate", deactivate_params, VOLUME_DEACTIVATE, CHANGE, "Deactivates the volume on this node.",
            volume_handle),
        ROW("POST", "/repair", repair_params, VOLUME_REPAIR, CHANGE, "Repairs what can be repaired safely.",
            volume_handle_storage),
        { 0 },
};
