/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume is moved by the node that uses it. These calls reach that node, which may be this one. */
#include <assert.h>
#include <inttypes.h>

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
        return drain_is_unreachable(job_get_core(j), node, 0) ? error_set(err, -EHOSTDOWN, "node '%s' is offline", node)
                                                              : 0;
}

static int call_node(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err)
{
        return check_online(j, call->node, err) ?: job_node_call(j, call, ret, err);
}

/* --- volumes */

static int read_volume(Core *c, json_object *row, const char *node, DrainVolume *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *volid = json_get_string(row, "volid");
        AUTO_JSON *name = NULL;

        v->has_size = true;
        v->size = json_get_uint(row, "size", 0);
        v->has_vmid = json_get(row, "vmid") != NULL;
        v->vmid = json_get_uint(row, "vmid", 0);
        if (drain_set_text(&v->volid, volid) < 0 || drain_set_text(&v->node, node) < 0)
                return -ENOMEM;
        (void) volume_info(c, volid, &name, &ignored); /* the move reports an invalid name */
        return json_object_get_boolean(json_get(name, "isBase"))
                       ? drain_set_text(&v->template, json_get_string(name, "name"))
                       : drain_set_text(&v->base, json_get_string(name, "basename"));
}

int drain_list(Job *j, const Drain *d, const char *node, DrainVolumes *ret, struct storaged_error *err)
{
        const NodeCall call = {
                .node = node, .method = "GET", .path = { "storage", d->storage, "content" }, .row_key = "volid"
        };
        AUTO_JSON *rows = NULL;
        int r = call_node(j, &call, &rows, err); /* as root, who sees all volumes */

        if (r < 0)
                return r;
        JSON_EACH (row, rows)
                if (VEC_PUSH(ret, (DrainVolume) { 0 }) < 0 ||
                    read_volume(job_get_core(j), row, node, &ret->items[ret->n - 1]) < 0)
                        return error_oom(err);
        return 0;
}

/* The caller may add two more parameters. */
static NodeCall move_call(const Drain *d, const char *method, const DrainVolume *v, const char *target)
{
        return (NodeCall) { .node = v->node,
                            .user = d->record.user,
                            .method = method,
                            .path = { "storage", d->storage, "content", v->volid, "move" },
                            .query = { { "drop-snapshots", d->record.drops_snapshots ? "1" : "0" },
                                       { "target-storage", target } } };
}

/* Not by its route, which would take a second survey of the guests. */
static int plan_here(Job *j, const Drain *d, MoveScan *survey, const DrainVolume *v, const char *target,
                     json_object **ret, struct storaged_error *err)
{
        const MoveSpec spec = { .volumes = (const char *const[]) { v->volid, NULL },
                                .storage = target,
                                .user = d->record.user,
                                .drop_snapshots = d->record.drops_snapshots,
                                .guests = &survey->guests };

        return job_move_scan(j, d->storage, survey, err) ?: job_move_plan(j, &spec, ret, err);
}

static int plan_there(Job *j, const Drain *d, uint64_t round, const DrainVolume *v, const char *target,
                      json_object **ret, struct storaged_error *err)
{
        NodeCall call = move_call(d, "GET", v, target);
        AUTO(freep) char *name = NULL;

        if (str_printf(&name, "%s-%" PRIu64, job_get_core(j)->node, round) < 0)
                return error_oom(err);
        call.query[2] = (struct storaged_pair) { "round", name };
        return call_node(j, &call, ret, err);
}

int drain_try_move(Job *j, const Drain *d, DrainScan *survey, const DrainVolume *v, const char *target, DrainOffer *ret,
                   struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r = str_eq(v->node, job_get_core(j)->node) ? plan_here(j, d, &survey->here, v, target, &rows, err)
                                                       : plan_there(j, d, survey->round, v, target, &rows, err);

        if (r < 0)
                return r;
        r = drain_offer_from_json(json_get_row(rows, 0), ret);
        if (r == -EBADMSG)
                return error_set(err, -EPROTO, "node '%s' has no plan for a move to '%s'", v->node, target);
        return r < 0 ? error_oom(err) : 0;
}

int drain_start_move(Job *j, const Drain *d, DrainMove *m, struct storaged_error *err)
{
        NodeCall call = move_call(d, "POST", &m->volume, m->target);
        char kib[24];

        assert(d->is_begun && !m->upid);
        (void) snprintf(kib, sizeof(kib), "%" PRIu64, m->kib);
        call.query[2] = (struct storaged_pair) { "delete", "1" };
        if (m->kib > 0 || limit_get_requested(d->limit) == 0) /* 0 means: do not yield */
                call.query[3] = (struct storaged_pair) { "bwlimit", kib };
        return check_online(j, call.node, err) ?: job_task_start(j, &call, &m->upid, err);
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
        /* Unlike job_move_delete_old(), a plain DELETE only warns of a stopped guest. */
        if (job_check_in_use(j, v->volid, v->node, IN_USE_DISCARD, err) < 0)
                return err->code;
        return call_node(j, &call, NULL, err);
}

/* --- tasks */

int drain_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err)
{
        return check_online(j, task->node, err) ?: job_task_status(j, task, status, err);
}

void drain_task_stop(Job *j, const NodeTask *task)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (check_online(j, task->node, &why) < 0 || job_task_stop(j, task, &why) < 0 ||
            job_task_wait(j, task, &why) < 0)
                job_log(j, "task %s may still be running: %s", task->upid, why.text);
}
