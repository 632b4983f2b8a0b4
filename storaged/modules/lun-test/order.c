/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/order.h"

#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/storage/action.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "wire/error-objects.h"

/* --- running an action */

static bool is_any_of(const char *action, const char *const *names)
{
        for (; *names; names++)
                if (str_eq(action, *names))
                        return true;
        return false;
}

#define IS_ANY_OF(action, ...) is_any_of(action, (const char *const[]) { __VA_ARGS__, NULL })

static void add_text(JobAction *a, const char *key, const char *value)
{
        size_t n = 0;

        if (!value)
                return;
        while (n < ELEMENTSOF(a->args) && a->args[n].key)
                n++;
        assert(n < ELEMENTSOF(a->args));
        a->args[n] = (struct storaged_pair) { key, value };
}

/* `texts` keeps the number's text alive. */
static void add_number(JobAction *a, StrList *texts, const char *key, uint64_t value)
{
        AUTO(freep) char *text = xasprintf("%" PRIu64, value);

        if (value == 0)
                return;
        strlist_append(texts, text);
        add_text(a, key, texts->items[texts->n - 1]);
}

static int act(Job *j, const JobAction *a, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const int r = job_act(j, a, &answers, err);

        if (r < 0)
                return r == -ECANCELED ? r : error_name_node(err, a->node);
        *ret = answers.n > 0 ? json_object_get(answers.items[0].data) : NULL;
        return 0;
}

/* A path that comes or goes may lack its key, and its conflicts would be blamed on the array. */
static int check_same_paths(const LunTest *t, const TestNode *node, const char *found, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!node->path_set || !found || str_eq(node->path_set, found))
                return 0;
        (void) error_set(&why, -ENOLINK,
                         MSG(LUN_TEST_PATHS_CHANGED, "the paths to LUN %s have changed from '%s' to '%s' during the "
                                                     "test: wait until they are stable, and run the test again"),
                         t->wwid, node->path_set, found);
        return error_quote(err, -ENOLINK, &why, PUBLIC_MSG(ON_NODE, "node %s: %.900s", node, reason), node->name,
                           why.text);
}

int job_order(Job *j, const LunTest *t, size_t node, const Order *order, Observation *ret, struct storaged_error *err)
{
        const TestNode *n = &t->nodes.items[node];
        AUTO(freep) char *action = xasprintf("lun-test-%s", order->action);
        AUTO(strlist_deinit) StrList texts = STRLIST_INIT;
        AUTO_JSON *answer = NULL;
        JobAction a = { .type = VOLUME_GROUP_PLUGIN,
                        .action = action,
                        .node = n->name,
                        .is_question = IS_ANY_OF(order->action, "facts", "check", "read") };

        if (t->lock)
                TRY(cluster_lock_check(t->lock, err));
        add_text(&a, "wwid", t->wwid);
        add_text(&a, "device", n->device);
        add_text(&a, "test", t->id);
        add_text(&a, "key", n->key);
        add_text(&a, "staying", order->staying);
        add_number(&a, &texts, "block", order->block + node * order->blocks_per_node);
        add_number(&a, &texts, "count", order->count);
        add_number(&a, &texts, "streams", order->n_streams);
        add_number(&a, &texts, "mark", (uint64_t) order->mark);
        add_number(&a, &texts, "held", t->is_held && IS_ANY_OF(order->action, "register", "clean-up"));
        add_number(&a, &texts, "has-fences", order->has_fences);
        TRY(act(j, &a, &answer, err));
        if (!str_eq(order->action, "clean-up"))
                TRY(check_same_paths(t, n, json_get_string(answer, "path-set"), err));
        if (!ret)
                return 0;
        ret->node = n->name;
        ret->key = n->key;
        return observation_parse(answer, ret, err);
}

void order_expect_paths(LunTest *t, const Observations *answers)
{
        for (size_t i = 0; i < t->nodes.n; i++)
                str_assign(&t->nodes.items[i].path_set, answers->items[i].path_set);
}

void order_prepare_answers(const LunTest *t, Observations *ret)
{
        VEC_EACH (node, &t->nodes)
                VEC_APPEND(ret, ((Observation) { .node = node->name, .key = node->key }));
}

typedef struct Broadcast {
        const LunTest *test;
        size_t except;
        const Order *order;
        Observations *answers;
} Broadcast;

static int order_one(Job *j, size_t node, void *data, struct storaged_error *err)
{
        const Broadcast *b = data;

        if (node == b->except)
                return 0;
        return job_order(j, b->test, node, b->order, b->answers ? &b->answers->items[node] : NULL, err);
}

int job_order_all(Job *j, const LunTest *t, size_t except, const Order *order, Observations *ret,
                  struct storaged_error *err)
{
        if (ret)
                order_prepare_answers(t, ret);
        return job_each(j, t->nodes.n, t->nodes.n, order_one, &(Broadcast) { t, except, order, ret }, err);
}

/* --- the LUN's devices */

char *order_name_device(json_object *view)
{
        AUTO(strbuf_deinit) StrBuf paths = STRBUF_INIT;

        if (json_get(view, "dm") || str_eq(json_get_string(view, "transport"), "nvme"))
                return xstrdup(json_get_string(view, "device"));
        JSON_EACH (path, json_get(view, "paths"))
                if (json_get_string(path, "dev"))
                        strbuf_addf(&paths, "%s/dev/%s", paths.len > 0 ? "," : "", json_get_string(path, "dev"));
        alloc_check(strbuf_error(&paths) == 0);
        return xstrdup(paths.data);
}

void order_take_devices(LunTest *t, json_object *lun)
{
        VEC_EACH (node, &t->nodes) {
                free(node->device);
                node->device = order_name_device(json_get(json_get(lun, "nodes"), node->name));
        }
}

int job_order_find_devices(Job *j, LunTest *t, struct storaged_error *err)
{
        AUTO_JSON *matrix = NULL;

        TRY(job_luns(j, t->wwid, 0, &matrix, err));
        order_take_devices(t, luns_find_in(matrix, t->wwid));
        return 0;
}

int job_order_facts(Job *j, const char *node, json_object *view, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *device = order_name_device(view);
        const JobAction a = { .type = VOLUME_GROUP_PLUGIN,
                              .action = "lun-test-facts",
                              .node = node,
                              .is_question = true,
                              .args = { { "wwid", json_get_string(view, "wwid") }, { "device", device } } };

        return act(j, &a, ret, err);
}
