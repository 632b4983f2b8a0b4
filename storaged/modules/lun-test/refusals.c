/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/refusals.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/node-call.h"
#include "core/nodes/releases.h"
#include "core/storage/vg-nodes.h"
#include "modules/fencing/fencing-state.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/rules.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/vg.h"
#include "wire/lun-test-area.h"

#define KEY_WITHOUT_CLUSTER "0x1000000000000001" /* the key that the node gets as the first member of a cluster */
#define UDEV_SCAN_USEC (2 * USEC_PER_SEC)

static int refuse(const LunTest *t, int code, struct storaged_error *err, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
static int refuse(const LunTest *t, int code, struct storaged_error *err, const char *fmt, ...)
{
        AUTO(freep) char *reason = NULL;
        va_list ap;

        va_start(ap, fmt);
        alloc_check(str_vprintf(&reason, fmt, ap) >= 0);
        va_end(ap);
        return error_set(err, code, MSG(CANNOT_TEST_LUN, "can't test LUN %s: %s"), t->wwid, reason);
}

/* --- the nodes */

/* This asks the node, because a cluster without a shared storage has no records of its nodes' releases yet. */
static int check_node(Job *j, const LunTest *t, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        const char *version;

        if (!fencing_state_is_online(job_get_core(j), node))
                return refuse(t, -EHOSTDOWN, err,
                              MSG(LUN_TEST_NODE_OFFLINE,
                                  "node '%s' is offline: start it, or begin a test without it with --nodes"),
                              node);
        if (job_node_call(j, &(NodeCall) { node, "GET", { "clock" } }, &answer, &why) < 0)
                return refuse(t, why.code, err, PUBLIC_MSG(ON_NODE, "node %s: %.900s", node, reason), node, why.text);
        version = json_get_string(answer, "version");
        return release_is_too_old(version) ? release_refuse(node, version, err) : 0;
}

int job_refusals_check_nodes(Job *j, const LunTest *t, struct storaged_error *err)
{
        if (!membership_is_majority(job_get_core(j)->members))
                return refuse(t, -EROFS, err,
                              MSG(LUN_TEST_NO_MAJORITY, "this node is not part of a majority: start the other nodes"));
        VEC_EACH (node, &t->nodes)
                if (!str_eq(node->name, job_get_core(j)->node))
                        TRY(check_node(j, t, node->name, err));
        return 0;
}

int job_refusals_choose_nodes(Job *j, LunTest *t, const char *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList bystanders = STRLIST_INIT, chosen = STRLIST_INIT;
        AUTO(fencing_state_deinit) FencingState fencing = { 0 };
        const Core *c = job_get_core(j);

        TRY(vg_check_node_names(c, nodes, err));
        TRY(vg_list_bystanders(c, "", nodes, &bystanders, err));
        TRY(vg_list_other_members(c, &bystanders, &chosen, err));
        if (chosen.n > LUN_TEST_NODES_MAX)
                return refuse(t, -E2BIG, err,
                              MSG(LUN_TEST_TOO_MANY_NODES, "the test supports %u nodes: choose some with --nodes"),
                              LUN_TEST_NODES_MAX);
        TRY(job_fencing_state_load(j, &fencing, err));
        VEC_EACH (node, &fencing.nodes)
                if (fenced_has(fencing.fenced, *node))
                        return refuse(
                                t, -EBUSY, err,
                                MSG(NODE_FENCED_RUN_UNFENCE_FIRST, "node '%s' is fenced: run `pvesm unfence %s` first"),
                                *node, *node);
        VEC_EACH (node, &chosen) {
                char key[FENCING_STATE_KEY_SIZE];

                (void) fencing_state_get_key(&fencing, c, *node, key);
                VEC_APPEND(&t->nodes, ((TestNode) { xstrdup(*node), xstrdup(*key ? key : KEY_WITHOUT_CLUSTER) }));
        }
        return job_refusals_check_nodes(j, t, err);
}

/* --- the LUN */

static void list_bystanders(const LunTest *t, json_object *matrix, StrList *ret)
{
        JSON_EACH (row, json_get(matrix, "nodes")) {
                const char *node = json_get_string(row, "node");

                if (node && !lun_test_find_node(t, node))
                        strlist_append(ret, node);
        }
}

/* With `ret_is_open`, a LUN that is open is only reported. A LUN needs no multipath map, because paths are used. */
static int check_unused(Job *j, const LunTest *t, json_object **ret, bool *ret_is_open, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList bystanders = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;

        TRY(job_vg_read_lun(j, t->wwid, &matrix, err));
        list_bystanders(t, matrix, &bystanders);
        alloc_check(vg_check_lun(matrix, t->wwid,
                                 &(VgLunNeeds) { .cannot_wipe = true, .will_allow = true, .bystanders = &bystanders },
                                 ret_is_open, &reasons) >= 0);
        if (reasons.len > 0)
                return refuse(
                        t, -EBUSY, err,
                        MSG(LUN_TEST_NEEDS_EMPTY_LUN, "%.700s; use an empty LUN that all nodes see, and none uses"),
                        reasons.data);
        TRY(job_lun_check_guests(j, luns_find_in(matrix, t->wwid), bystanders.n > 0 ? LUN_TAKEN_BY_SOME : LUN_TAKEN,
                                 err));
        json_object_put(*ret);
        *ret = TAKE(matrix);
        return 0;
}

static int check_view(const LunTest *t, const char *node, json_object *view, struct storaged_error *err)
{
        const bool is_nvme = str_eq(json_get_string(view, "transport"), "nvme");

        if (json_get_bool(view, "held", false))
                return refuse(t, -EBUSY, err,
                              MSG(LUN_TEST_BEING_REMOVED, "it is being removed: finish that with `pvesm lun remove`"));
        if (t->is_held && !is_nvme && !json_get(view, "dm"))
                return refuse(t, -EINVAL, err,
                              MSG(LUN_TEST_HOLD_NEEDS_MAP,
                                  "--hold needs a multipath map, and node '%s' has none: run `pvesm lun allow %s`"),
                              node, t->wwid);
        return 0;
}

int job_refusals_check_lun(Job *j, LunTest *t, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(observations_deinit) Observations facts = { 0 };
        AUTO_JSON *matrix = NULL;
        bool is_open = false;
        json_object *lun;
        int r;

        TRY(check_unused(j, t, &matrix, &is_open, err));
        if (is_open) { /* udev and LVM open a LUN for a moment, to scan it */
                TRY(job_sleep(j, UDEV_SCAN_USEC, err));
                TRY(check_unused(j, t, &matrix, NULL, err));
        }
        lun = luns_find_in(matrix, t->wwid);
        if (!str_eq(json_get_string(lun, "wwid"), t->wwid))
                return refuse(t, -EINVAL, err, MSG(LUN_TEST_USE_WWID, "its WWID is %s: name the LUN by that"),
                              json_get_string(lun, "wwid"));
        VEC_EACH (node, &t->nodes)
                TRY(check_view(t, node->name, json_get(json_get(lun, "nodes"), node->name), err));
        order_take_devices(t, lun);

        r = job_order_all(j, t, NO_NODE, &(Order) { "check" }, &facts, &why);
        if (r < 0)
                return refuse(t, r, err, "%s", why.text);
        /* Only the ports of the test's nodes count as tested. */
        JSON_EACH (row, json_get(matrix, "nodes"))
                if (json_get_string(row, "node") && !lun_test_find_node(t, json_get_string(row, "node")))
                        json_object_object_del(json_get(lun, "nodes"), json_get_string(row, "node"));
        array_identify(lun, &t->array);
        array_add_facts(&t->array, &facts);
        array_add_tested_paths(&t->array, lun, &facts);
        order_expect_paths(t, &facts);
        rules_judge_facts(&t->checks, &facts);
        return 0;
}
