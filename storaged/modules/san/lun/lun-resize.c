/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A LUN grew on the array. All nodes read the sizes of their working paths again. Only if all of those
 * report the same size are the maps resized, and only if all maps were resized is the physical volume, once. Nothing
 * uses the new space before, so a failure at any point leaves a LUN that works as before; the same command resumes.
 */
#include <errno.h>
#include <inttypes.h>

#include "base/macro.h"
#include "core/config/traits.h"
#include "core/storage/vg-nodes.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/vg/vg.h"
#include "wire/json-rows.h"

/* Every node that sees the LUN takes part; no node that may use it may be unknown. */
static int find_nodes(json_object *matrix, json_object *lun, StrList *ret, struct storaged_error *err)
{
        json_object *nodes = json_get(matrix, "nodes");

        for (size_t i = 0; nodes && i < json_object_array_length(nodes); i++) {
                json_object *node = json_object_array_get_idx(nodes, i);
                const char *name = json_get_string(node, "node");

                if (!json_get_bool(node, "online", false))
                        return error_set(err, -EHOSTDOWN,
                                         MSG(NODE_CANNOT_REACHED, "node %s can't be reached: %s; a LUN is resized on "
                                                                  "all nodes or on none: start that node, or fence it"),
                                         name, json_get_string(node, "error"));
                if (json_get(node, "doubt"))
                        return error_set(err, -EAGAIN,
                                         MSG(NODE_CANNOT_TELL_STATE_LUN, "node %s can't tell the state of the LUN: %s"),
                                         name, json_get_string(node, "doubt"));
                if (json_get(json_get(lun, "nodes"), name) && strlist_adds(ret, name) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        return 0;
}

/* The size that all paths of all nodes have now. */
static int rescan(Job *j, const LunJob *l, const StrList *nodes, uint64_t old, uint64_t *ret,
                  struct storaged_error *err)
{
        JobAction a = { .action = "lun-rescan",
                        .nodes = (const char *const *) nodes->items,
                        .args = { { "wwid", l->wwid } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        uint64_t size = 0;
        int r = lun_job_act(j, l, &a, &answers, err);

        if (r < 0)
                return r;
        for (size_t i = 0; i < answers.n; i++) {
                uint64_t bytes = json_get_uint(answers.items[i].data, "size", 0);

                job_log(j, "%s: all paths have %" PRIu64 " bytes", answers.items[i].node, bytes);
                size = i == 0 ? bytes : size;
                if (bytes != size)
                        return error_set(err, -EAGAIN,
                                         MSG(LUN_HAS_BYTES_NODE, "LUN %s has %" PRIu64 " bytes on node %s, but %" PRIu64
                                                                 " on node %s; no map was changed: try again when the "
                                                                 "array reports the same size to all nodes"),
                                         l->wwid, bytes, answers.items[i].node, size, answers.items[0].node);
        }
        if (size < old)
                return error_set(err, -EINVAL,
                                 MSG(LUN_SHRANK_BYTES,
                                     "LUN %s shrank from %" PRIu64 " to %" PRIu64
                                     " bytes; no map was changed, because data beyond the new end would be lost"),
                                 l->wwid, old, size);
        *ret = size;
        return 0;
}

static int resize_maps(Job *j, const LunJob *l, const StrList *nodes, uint64_t size, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        char text[24];
        JobAction a = { .action = "lun-resize-map",
                        .nodes = (const char *const *) nodes->items,
                        .args = { { "wwid", l->wwid }, { "size", text } } };
        int r;

        (void) snprintf(text, sizeof(text), "%" PRIu64, size);
        r = lun_job_act(j, l, &a, &answers, err);
        VEC_EACH (one, &answers)
                if (json_get_uint(one->data, "parked", 0) > 0)
                        job_log(j, "node %s: its failed paths return to the map when they work again", one->node);
        if (r >= 0)
                job_log(j, "all maps have %" PRIu64 " bytes", size);
        return r;
}

/* Any other group may be a guest's or another host's, whose LVM shares no lock with ours. */
static bool has_group_of_storage(const Core *c, json_object *lun)
{
        JSON_EACH (id, json_get(lun, "storages"))
                if (storage_get_volume_group(config_find(c->config, json_object_get_string(id))))
                        return true;
        return false;
}

/* Appends the nodes that don't use the LUN's group, and can't resize its map now. */
static int list_unable_bystanders(const Core *c, json_object *matrix, json_object *lun, StrList *ret,
                                  struct storaged_error *err)
{
        const char *vg = json_get_string(lun, "vg");

        if (!vg || !has_group_of_storage(c, lun))
                return 0;
        JSON_EACH (node, json_get(matrix, "nodes")) {
                const char *name = json_get_string(node, "node");
                const bool has_path = json_get_uint(json_get(json_get(lun, "nodes"), name), "n_active", 0) > 0;

                if (!vg_is_used_on(c->config, vg, name) && (!has_path || json_get(node, "doubt")) &&
                    strlist_adds(ret, name) < 0)
                        return error_oom(err);
        }
        return 0;
}

/* This node if it uses the group, else the first of `nodes` that does. */
static const char *pick_writer(const Core *c, const char *vg, const StrList *nodes)
{
        if (strlist_has(nodes, c->node) && vg_is_used_on(c->config, vg, c->node))
                return c->node;
        VEC_EACH (node, nodes)
                if (vg_is_used_on(c->config, vg, *node))
                        return *node;
        return nodes->items[0];
}

/* On one node: all nodes share the metadata. */
static int resize_pv(Job *j, const LunJob *l, json_object *lun, const StrList *nodes, struct storaged_error *err)
{
        const char *vg = json_get_string(lun, "vg");
        const char *node = pick_writer(job_get_core(j), vg ?: "", nodes);
        const char *device = json_get_string(json_get(json_get(lun, "nodes"), node), "device");
        const JobAction action = { "lvm", "pv-resize", node, .user = l->user,
                                   .args = { { "vgname", vg }, { "device", device } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r;

        if (!vg || !*vg || !device || json_get(lun, "partitions") || !has_group_of_storage(job_get_core(j), lun))
                return 0;
        r = job_lock_vg(j, vg, &locks, err);
        if (r < 0)
                return r;
        job_log(j, "physical volume %s of volume group %s", device, vg);
        return job_act(j, &action, &answers, err);
}

/* What is left to the administrator. We don't change partition tables. */
static int add_advice(Job *j, json_object *lun, json_object *result)
{
        const char *vg = json_get_string(lun, "vg");
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *p;

        for (size_t i = 0; (p = json_get_row(json_get(lun, "partitions"), i)); i++)
                strbuf_addf(&b, MSG(PARTITION_VG, "%spartition %" PRId64 " (volume group %s)"), i ? ", " : "",
                            json_get_int(p, "number", 0), json_get_string(p, "vg") ?: "");
        if (b.len > 0)
                strbuf_adds(&b, " did not grow with the LUN: enlarge the partition (parted resizepart), update it on "
                                "every node "
                                "(kpartx -u, or partx -u), then run pvresize on it once");
        else if (vg && *vg && !has_group_of_storage(job_get_core(j), lun))
                strbuf_addf(&b,
                            "volume group %s did not grow, because no storage uses it: run pvresize on the host or "
                            "guest that does",
                            vg);
        if (b.len == 0)
                return 0;
        job_log(j, "%s", b.data);
        return json_add_string(result, "advice", b.data);
}

static int resize_run(Job *j, LunJob *l, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT, absent = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *lun = NULL;
        uint64_t old, size = 0;
        int r;

        job_plan(j, (const char *const[]) { "rescan", "map", "pv", NULL });
        r = lun_job_read(j, l, &matrix, &lun, err) ?: job_list_absent(j, &absent, err);
        if (r >= 0)
                r = list_unable_bystanders(job_get_core(j), matrix, lun, &absent, err);
        luns_drop_nodes(matrix, &absent);
        if (r >= 0)
                r = find_nodes(matrix, lun, &nodes, err);
        if (r < 0)
                return r;
        if (nodes.n == 0)
                return error_set(err, -ENOENT,
                                 MSG(NO_NODE_SEES_LUN, "no node sees LUN %s; find new LUNs with pvesm lun scan"),
                                 l->wwid);
        if (json_get(lun, "held"))
                return error_set(err, -EBUSY,
                                 MSG(LUN_REMOVED_SEE_SHOW, "LUN %s is being removed; see pvesm lun show %s"), l->wwid,
                                 l->wwid);
        old = json_get_uint(lun, "size", 0);
        r = rescan(j, l, &nodes, old, &size, err);
        if (r < 0)
                return r;
        job_reach(j, "map");
        r = resize_maps(j, l, &nodes, size, err);
        if (r < 0)
                return r;
        job_reach(j, "pv");
        r = resize_pv(j, l, lun, &nodes, &why);
        if (r < 0)
                return error_set(err, r,
                                 MSG(LUN_BYTES_ALL_NODES_NOW,
                                     "LUN %s has %" PRIu64
                                     " bytes on all nodes now, but its physical volume was not resized: %s"),
                                 l->wwid, size, why.text);
        *ret = json_object_new_object();
        (void) json_add_string(*ret, "wwid", l->wwid);
        (void) json_add_uint(*ret, "old", old);
        (void) json_add_uint(*ret, "size", size);
        (void) add_advice(j, lun, *ret);
        return 0;
}

int job_lun_resize(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err)
{
        return lun_job_run(j, rq, true, resize_run, ret, err);
}
