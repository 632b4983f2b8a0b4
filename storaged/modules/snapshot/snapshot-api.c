/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The routes for snapshots of guests, with the paths and privileges of Proxmox VE, and the handler for snapshots of a
 * running guest's volume.
 */
#include "api/params-decode.h"
#include "api/route.h"
#include "api/routes/volume-api.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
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

static int run_action(Job *j, Request *r, enum snapshot_action action, const char *guest, const char *volid,
                      json_object **ret, struct storaged_error *err)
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

        return job_snapshot_run(j, &request, ret, err);
}

/* --- handling snapshot requests for one volume */

/* Returns the request's volume id, which the caller frees. Returns NULL for an invalid name, which the core reports. */
static char *make_volid(Request *r)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &ignored);

        return volname ? xasprintf("%s:%s", request_get(r, "storage"), volname) : NULL;
}

static int run_on_volume(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        Request *r = request;
        AUTO(freep) char *volid = make_volid(r);
        enum snapshot_action action = SNAPSHOT_REMOVE;

        if (r->route->op == VOLUME_SNAPSHOT)
                action = SNAPSHOT_ADD;
        else if (r->route->op == VOLUME_RESIZE)
                action = SNAPSHOT_RESIZE;
        return run_action(j, r, action, NULL, volid, ret, err);
}

static void release_request(void *request)
{
        (void) request_unref(request);
}

/* The route belongs to the core, and has no job. This job holds a reference, because its task outlives the answer. */
static void begin_on_volume(Request *r, const char *volid)
{
        const JobSpec spec = { "change", volid, .run = run_on_volume, .data = request_ref(r),
                               .free_data = release_request };

        job_begin(r->core, &spec, request_on_reply, r);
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
        else if (r->route->op != VOLUME_RESIZE || get_size(r) > 0)
                begin_on_volume(r, volid);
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
                snapshot_ask_if_live(r->core, volid, r->route->op, on_known_if_live, r);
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

static int run_on_guest(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *guest = NULL;

        TRY(job_guest_permit(j, r, get_privilege(r), &guest, err));
        if (!request_get(r, "node"))
                return job_snapshot_locate_guest(j, guest, ret, err);
        return run_action(j, r, (enum snapshot_action) r->route->op, guest, NULL, ret, err);
}

static int run_announcement(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        Announce request = { 0 };
        AUTO(freep) char *volid = NULL;
        const char *volname = request_get_volname(r, err);

        if (!volname)
                return -EINVAL;
        PARAMS_DECODE(&r->params, r->route->params, Announce, &request);
        request.volid = volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        while (!str_eq(announcement_names[request.what], request_get(r, "step"))) /* the parameter was checked */
                request.what++;
        return job_announce(j, &request, ret, err);
}

static int run_finish_merge(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *volid = NULL;
        const char *volname = request_get_volname(r, err);

        (void) ret;
        if (!volname)
                return -EINVAL;
        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        return job_finish_merge(j, volid, err);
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
        OPTION(Announce, snapshot, "snapname", PARAM_NAME, "Name of the snapshot.", .flags = PARAM_REQUIRED,
               .max_length = 40),
        OPTION(Announce, last, "last", PARAM_STRING,
               "For rollback: the id of the volume that is announced last. Without it, storaged does not "
               "finish an interrupted rollback.",
               .max_length = 1024),
        { 0 },
};
static const ParamSpec finish_merge_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec remove_params[] = { BWLIMIT_PARAM, { 0 } };

/* job_snapshot_run() gives the job the name of its action. */
#define GUEST_JOB { "find-guest", "{guest}", run_on_guest }

const Route snapshot_routes[] = {
        { "GET", "/cluster/qemu/{guest}", .op = SNAPSHOT_LIST, .permission = MAY("VM.Audit"),
          .description = "The node that has a guest.", .job = GUEST_JOB },
        { "GET", "/nodes/{node}/qemu/{guest}/snapshot", .op = SNAPSHOT_LIST, .permission = MAY("VM.Audit"),
          .description = "The snapshots of a guest's disks.", .job = GUEST_JOB },
        { "POST", "/nodes/{node}/qemu/{guest}/snapshot", add_params, .op = SNAPSHOT_ADD,
          .permission = MAY("VM.Snapshot"), .description = "Takes a snapshot of all disks of a guest at one instant.",
          .job = GUEST_JOB },
        { "DELETE", "/nodes/{node}/qemu/{guest}/snapshot/{snapname}", remove_params, .op = SNAPSHOT_REMOVE,
          .permission = MAY("VM.Snapshot"), .description = "Removes a snapshot from all disks of a guest.",
          .job = GUEST_JOB },
        { "POST", "/nodes/{node}/qemu/{guest}/snapshot/{snapname}/rollback", .op = SNAPSHOT_ROLLBACK,
          .permission = MAY("VM.Snapshot or VM.Snapshot.Rollback"),
          .description = "Rolls all disks of a stopped guest back to a snapshot.", .job = GUEST_JOB },
        { "POST", "/nodes/{node}/storage/{storage}/announce-change", announce_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Records a step of a merge or rollback by Proxmox VE, so that a node's death can't leave the "
                         "guest with mixed data.",
          .job = { "announce", "{volume}", run_announcement } },
        { "POST", "/nodes/{node}/storage/{storage}/finish-merge", finish_merge_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Finishes an interrupted merge after which the guest wrote to the snapshot. Discards the "
                         "volume's top image.",
          .job = { "finish-merge", "{volume}", run_finish_merge } },
        { 0 },
};
