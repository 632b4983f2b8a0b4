/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls to the node that uses a volume, and therefore has to move it. The called node may be the local node. */
#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/volume/volume.h"
#include "modules/drain/parts.h"
#include "modules/guest/in-use.h"

bool drain_is_unreachable(const Core *c, const char *node, int code)
{
        const Member *m = membership_find(c->members, node);

        return m && !m->is_local && (!m->is_online || code == -ETIMEDOUT || code == -EHOSTDOWN || code == -EAGAIN);
}

static int check_online(const Job *j, const char *node, struct storaged_error *err)
{
        if (drain_is_unreachable(job_get_core(j), node, 0))
                return error_set(err, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node), node);
        return 0;
}

static int call_node(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err)
{
        TRY(check_online(j, call->node, err));
        return job_node_call(j, call, ret, err);
}

/* --- listing, moving and deleting volumes on their nodes */

static DrainVolume read_volume(Core *c, json_object *row, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        DrainVolume v = { .volid = xstrdup(json_get_string(row, "volid")),
                          .node = xstrdup(node),
                          .has_size = true,
                          .size = json_get_uint(row, "size", 0),
                          .has_vmid = json_get(row, "vmid") != NULL,
                          .vmid = json_get_uint(row, "vmid", 0) };
        AUTO_JSON *name = NULL;

        (void) volume_info(c, v.volid, &name, &ignored); /* an invalid name is reported later, by the move */
        if (json_object_get_boolean(json_get(name, "isBase")))
                v.template = xstrdup(json_get_string(name, "name"));
        else
                v.base = xstrdup(json_get_string(name, "basename"));
        return v;
}

int drain_list(Job *j, const Drain *d, const char *node, DrainVolumes *ret, struct storaged_error *err)
{
        const NodeCall call = {
                .node = node, .method = "GET", .path = { "storage", d->storage, "content" }, .row_key = "volid"
        };
        AUTO_JSON *rows = NULL;

        TRY(call_node(j, &call, &rows, err)); /* the call runs as root, who sees all volumes */
        JSON_EACH (row, rows)
                VEC_APPEND(ret, read_volume(job_get_core(j), row, node));
        return 0;
}

/* Builds a call to the volume's `move` route. The caller may add two more query parameters. */
static NodeCall make_move_call(const Drain *d, const char *method, const DrainVolume *v, const char *target)
{
        return (NodeCall) { .node = v->node,
                            .user = d->record.user,
                            .method = method,
                            .path = { "storage", d->storage, "content", v->volid, "move" },
                            .query = { { "drop-snapshots", d->record.drops_snapshots ? "1" : "0" },
                                       { "target-storage", target } } };
}

/* Plans a move on this node. Bypasses the API route, which would scan the guests a second time. */
static int plan_here(Job *j, const Drain *d, MoveScan *scan, const DrainVolume *v, const char *target,
                     json_object **ret, struct storaged_error *err)
{
        const MoveSpec spec = { .volumes = (const char *const[]) { v->volid, NULL },
                                .storage = target,
                                .user = d->record.user,
                                .drop_snapshots = d->record.drops_snapshots,
                                .guests = &scan->guests };

        TRY(job_move_scan(j, d->storage, scan, err));
        return job_move_plan(j, &spec, ret, err);
}

static int plan_there(Job *j, const Drain *d, uint64_t round, const DrainVolume *v, const char *target,
                      json_object **ret, struct storaged_error *err)
{
        NodeCall call = make_move_call(d, "GET", v, target);
        AUTO(freep) char *name = xasprintf("%s-%" PRIu64, job_get_core(j)->node, round);

        call.query[2] = (struct storaged_pair) { "round", name };
        return call_node(j, &call, ret, err);
}

int drain_try_move(Job *j, const Drain *d, DrainScan *scan, const DrainVolume *v, const char *target, DrainOffer *ret,
                   struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r;

        if (str_eq(v->node, job_get_core(j)->node))
                TRY(plan_here(j, d, &scan->here, v, target, &rows, err));
        else
                TRY(plan_there(j, d, scan->round, v, target, &rows, err));
        r = drain_offer_from_json(json_get_row(rows, 0), ret);
        if (r == -EBADMSG)
                return error_set(err, -EPROTO, MSG(NODE_NO_PLAN_MOVE, "node '%s' has no plan for a move to '%s'"),
                                 v->node, target);
        return r < 0 ? error_oom(err) : 0;
}

int drain_start_move(Job *j, const Drain *d, DrainMove *m, struct storaged_error *err)
{
        NodeCall call = make_move_call(d, "POST", &m->volume, m->target);
        char kib[24];

        assert(d->is_begun && !m->upid);
        (void) snprintf(kib, sizeof(kib), "%" PRIu64, m->kib);
        call.query[2] = (struct storaged_pair) { "delete", "1" };
        /* An explicit limit of 0 is passed on, because it makes the move run at full speed. */
        if (m->kib > 0 || limit_get_requested(d->limit) == 0)
                call.query[3] = (struct storaged_pair) { "bwlimit", kib };
        TRY(check_online(j, call.node, err));
        return job_task_start(j, &call, &m->upid, err);
}

int drain_delete_old(Job *j, const Drain *d, const DrainVolume *v, struct storaged_error *err)
{
        const NodeCall call = { .node = v->node,
                                .user = d->record.user,
                                .method = "DELETE",
                                .path = { "storage", d->storage, "content", v->volid },
                                .query = { { "sync", "1" } } };

        assert(d->is_begun && v->volid);
        if (str_eq(v->node, job_get_core(j)->node))
                return job_move_delete_old(j, v->volid, err);
        /* Check for users first: a plain DELETE overlooks some references that job_move_delete_old() minds. */
        TRY(job_check_in_use(j, v->volid, v->node, IN_USE_DISCARD, err));
        return call_node(j, &call, NULL, err);
}

/* --- querying and stopping the tasks of moves */

int drain_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err)
{
        TRY(check_online(j, task->node, err));
        return job_task_status(j, task, status, err);
}

void drain_task_stop(Job *j, const NodeTask *task)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (check_online(j, task->node, &why) < 0 || job_task_stop(j, task, &why) < 0 ||
            job_task_wait(j, task, &why) < 0)
                job_log(j, "task %s may still be running: %s", task->upid, why.text);
}
