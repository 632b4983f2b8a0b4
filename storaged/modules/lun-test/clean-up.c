/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * First all nodes stop writing, and then each of them cleans the LUN over its own paths.
 *
 * A node that does not answer may only be frozen, with a write under way. The LUN is cleaned without it, but is not
 * handed out: the journal stays until that node has answered, or is known to be off.
 */
#include "modules/lun-test/clean-up.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/fencing/upkeep.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/record-kinds.h"
#include "wire/error-objects.h"

enum presence {
        NODE_ONLINE,
        NODE_ABSENT, /* it is offline, and nobody knows why */
        NODE_OFF,    /* the administrator has removed it, or has confirmed that it is off */
};

static enum presence get_presence(const Core *c, const char *node)
{
        const Member *member = membership_find(c->members, node);

        if (str_eq(node, c->node) || (member && member->is_online))
                return NODE_ONLINE;
        return member && !member->is_confirmed_off ? NODE_ABSENT : NODE_OFF;
}

const char *lun_test_find_absent_node(const Core *c, const LunTest *t)
{
        VEC_EACH (node, &t->nodes)
                if (get_presence(c, node->name) == NODE_ABSENT)
                        return node->name;
        return NULL;
}

/* Revokes the nodes' permits, and appends those that have confirmed it. *ret_failure says why another has not. */
static void stop_writers(Job *j, const LunTest *t, StrList *ret, struct storaged_error *ret_failure)
{
        for (size_t i = 0; i < t->nodes.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *node = t->nodes.items[i].name;
                const enum presence presence = get_presence(job_get_core(j), node);

                if (presence == NODE_ABSENT)
                        (void) error_set(&why, -EHOSTDOWN,
                                         MSG(LUN_TEST_NODE_MAY_WRITE,
                                             "node '%s' is offline, and may still write to the LUN: start that node, "
                                             "or remove it from the cluster"),
                                         node);
                else if (presence == NODE_ONLINE && job_order(j, t, i, &(Order) { "end" }, NULL, &why) >= 0)
                        strlist_append(ret, node);
                if (why.code < 0 && ret_failure->code >= 0)
                        *ret_failure = why;
        }
}

/* Returns the number of paths that were cleaned. One node after the other, because each removes all keys. */
static int clean_paths(Job *j, LunTest *t, const StrList *nodes, struct storaged_error *err)
{
        const Order order = { "clean-up", .count = (uint32_t) t->nodes.n,
                              .has_fences = fencing_has_fences(job_get_core(j)) };
        int n_paths = 0, r = 0;

        TRY(job_order_find_devices(j, t, err));
        for (size_t i = 0; i < t->nodes.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(observation_deinit) Observation answer = { 0 };

                if (!strlist_has(nodes, t->nodes.items[i].name) || !t->nodes.items[i].device)
                        continue;
                if (job_order(j, t, i, &order, &answer, &why) < 0 && r >= 0)
                        r = error_quote(err, why.code, &why, "%s", why.text);
                if (answer.refusal && n_paths == 0)
                        job_log(j, "warning: the stamps stay on the LUN, because %s", answer.refusal);
                n_paths += (int) answer.paths.n;
        }
        if (r < 0)
                return r;
        return n_paths;
}

static int clean(Job *j, LunTest *t, bool may_give_up, struct storaged_error *err)
{
        struct storaged_error unconfirmed = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList stopped = STRLIST_INIT;
        int n_paths, r;

        str_assign(&t->error, NULL);
        TRY(job_lun_test_save(j, t, LUN_TEST_STEP_CLEAN_UP, err));
        stop_writers(j, t, &stopped, &unconfirmed);
        n_paths = TRY(clean_paths(j, t, &stopped, err));
        t->was_cleaned = n_paths > 0;
        if (unconfirmed.code < 0)
                return error_set(err, unconfirmed.code, "%s", unconfirmed.text);
        if (n_paths == 0 && !may_give_up)
                return error_set(err, -ENOLINK,
                                 MSG(LUN_TEST_OUT_OF_REACH, "no node reaches the LUN: map it again; if it was deleted, "
                                                            "run `pvesm lun test %s --abort`"),
                                 t->wwid);
        if (n_paths == 0)
                job_log(j, "warning: no node reaches LUN %s, so it may keep the test's keys and stamps", t->wwid);
        r = fault_point("lun-test.clean-up.after");
        if (r < 0)
                return error_set(err, r, "%s: %s", "lun-test.clean-up.after", strerror(-r));
        return job_record_remove(j, &lun_test_record_kind, t->wwid, t->lock, err);
}

int job_lun_test_clean_up(Job *j, LunTest *t, bool may_give_up, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT, ignored = STORAGED_ERROR_INIT;
        int r;

        job_undo(j);
        job_log(j, "removing the keys and the stamps");
        r = clean(j, t, may_give_up, &why);
        if (r >= 0)
                return 0;
        str_assign(&t->error, why.text);
        (void) job_lun_test_save(j, t, LUN_TEST_STEP_CLEAN_UP, &ignored); /* the first error matters more */
        return error_quote(err, r, &why, MSG(LUN_TEST_NOT_CLEANED, "the clean-up of LUN %s is unfinished: %.700s"),
                           t->wwid, why.text);
}
