/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The routes for snapshots of guests, with the paths and privileges of Proxmox VE, and the handler for snapshots of a
 * running guest's volume.
 */
#include "api/route.h"
#include "api/routes/volume-api.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "core/storage/limit.h"
#include "modules/guest/guest-permission.h"
#include "modules/snapshot/announce.h"
#include "modules/snapshot/snapshot-api.h"
#include "modules/snapshot/snapshot.h"

/*
 * Returns the parameter "size" in bytes, or 0 if it is missing or invalid. The core's resize reports an invalid size.
 */
static uint64_t get_size(Request *r)
{
        const char *text = request_get(r, "size");
        uint64_t bytes = 0;

        return text && parse_alloc_size(text + (text[0] == '+'), &bytes) >= 0 && bytes < INT64_MAX / 2 ? bytes : 0;
}

static void start(Request *r, enum snapshot_action action, const char *guest, const char *volid)
{
        const SnapshotRequest request = { .action = action,
                                          .guest = guest,
                                          .volid = volid,
                                          .name = request_get(r, "snapname"),
                                          .user = r->user,
                                          .bwlimit = params_get_int(&r->params, "bwlimit", LIMIT_UNSET),
                                          .is_sync = params_get_bool(&r->params, "sync", false),
                                          .size = get_size(r),
                                          .is_relative = str_skip(request_get(r, "size") ?: "", "+"),
                                          .updates_guest = params_get_bool(&r->params, "update-guest", true) };

        snapshot_start(r->core, &request, request_on_reply, r);
}

/* --- handling snapshot requests for one volume */

/* Returns the request's volume id, which the caller frees. Returns NULL for an invalid name, which the core reports. */
static char *make_volid(Request *r)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &ignored);

        return volname ? xasprintf("%s:%s", request_get(r, "storage"), volname) : NULL;
}

/*
 * Passes the request to this module if a guest runs on the volume, and otherwise to the core. After an error the core
 * gets the request too, because it checks by itself whether the volume is in use.
 */
static void on_known_if_live(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        AUTO(freep) char *volid = make_volid(r);

        if (!volid || err || !json_object_get_boolean(reply->data))
                volume_handle_without_guest(r);
        else if (r->route->op != VOLUME_RESIZE)
                start(r, r->route->op == VOLUME_SNAPSHOT ? SNAPSHOT_ADD : SNAPSHOT_REMOVE, NULL, volid);
        else if (get_size(r) > 0)
                start(r, SNAPSHOT_RESIZE, NULL, volid);
        else
                volume_handle_resize(r);
}

void volume_handle_live(Request *r)
{
        AUTO(freep) char *volid = make_volid(r);

        /*
         * Don't involve the guest if the request has "reclaim". Such a request comes from Proxmox VE, which talks to
         * its guests itself.
         */
        if (volid && !params_get_bool(&r->params, "reclaim", false))
                snapshot_ask_if_live(r->core, volid, r->route->op == VOLUME_RESIZE, on_known_if_live, r);
        else
                volume_handle_without_guest(r);
}

/* --- handling snapshot requests for a whole guest */

static Privileges get_privilege(const Request *r)
{
        if (r->route->op == SNAPSHOT_ROLLBACK)
                return PRIV_VM_SNAPSHOT | PRIV_VM_SNAPSHOT_ROLLBACK;
        return r->route->op == SNAPSHOT_LIST ? PRIV_VM_AUDIT : PRIV_VM_SNAPSHOT;
}

static void handle_guest(Request *r, const char *guest)
{
        if (request_get(r, "node"))
                start(r, (enum snapshot_action) r->route->op, guest, NULL);
        else
                snapshot_locate_guest(r->core, guest, request_on_reply, r);
}

static void handle(Request *r)
{
        guest_handle_if_permitted(r, get_privilege(r), handle_guest);
}

static void handle_announcement(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Announce request = { .snapshot = request_get(r, "snapname"), .last = request_get(r, "last") };
        AUTO(freep) char *volid = NULL;
        const char *volname = request_get_volname(r, &err);

        if (!volname) {
                request_fail(r, -EINVAL, &err);
                return;
        }
        request.volid = volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        while (!str_eq(announcement_names[request.what], request_get(r, "step"))) /* the parameter was checked */
                request.what++;
        announce_start(r->core, &request, request_on_reply, r);
}

static int permit(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, get_privilege(r), err);
}

#define MAY(privilege) PERMIT_IF(permit, "/vms/{guest}: " privilege)

static const ParamSpec add_params[] = {
        { .name = "snapname",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 40,
          .description = "Name of the snapshot." },
        { .name = "description",
          .type = PARAM_STRING,
          .flags = PARAM_MULTILINE | PARAM_EMPTY,
          .description = "For clients of Proxmox VE. It is not stored." },
        { 0 },
};
static const ParamSpec announce_params[] = {
        VOLUME_PARAM,
        { .name = "step",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = announcement_names,
          .description = "check: test this route; merging, merged: the guest may switch, or has switched, to the "
                         "snapshot; rollback, no-rollback: a rollback of several volumes begins, or was refused." },
        { .name = "snapname",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 40,
          .description = "Name of the snapshot." },
        { .name = "last",
          .max_length = 1024,
          .description = "For rollback: the id of the volume that is announced last. Without it, storaged does not "
                         "finish an interrupted rollback." },
        { 0 },
};
static const ParamSpec remove_params[] = { BWLIMIT_PARAM, { 0 } };

const Route snapshot_routes[] = {
        { "GET", "/cluster/qemu/{guest}", .op = SNAPSHOT_LIST, .permission = MAY("VM.Audit"),
          .description = "The node that has a guest.", .handler = handle },
        { "GET", "/nodes/{node}/qemu/{guest}/snapshot", .op = SNAPSHOT_LIST, .permission = MAY("VM.Audit"),
          .description = "The snapshots of a guest's disks.", .handler = handle },
        { "POST", "/nodes/{node}/qemu/{guest}/snapshot", add_params, .op = SNAPSHOT_ADD,
          .permission = MAY("VM.Snapshot"), .description = "Takes a snapshot of all disks of a guest at one instant.",
          .handler = handle },
        { "DELETE", "/nodes/{node}/qemu/{guest}/snapshot/{snapname}", remove_params, .op = SNAPSHOT_REMOVE,
          .permission = MAY("VM.Snapshot"), .description = "Removes a snapshot from all disks of a guest.",
          .handler = handle },
        { "POST", "/nodes/{node}/qemu/{guest}/snapshot/{snapname}/rollback", .op = SNAPSHOT_ROLLBACK,
          .permission = MAY("VM.Snapshot or VM.Snapshot.Rollback"),
          .description = "Rolls all disks of a stopped guest back to a snapshot.", .handler = handle },
        { "POST", "/nodes/{node}/storage/{storage}/announce-change", announce_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Records a step of a merge or rollback by Proxmox VE, so that a node's death can't leave the "
                         "guest with mixed data.",
          .handler = handle_announcement },
        { 0 },
};
