/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends a request to all online nodes in parallel, and collects their answers. At most one identical request is in
 * flight for each node.
 *
 * Every query gets exactly one reply, after GRACE_USEC at the latest. A node that has missed that limit is still asked.
 * But until it answers again, queries don't wait for it, and use its last answer instead.
 */
#include "core/nodes/gather.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/vec.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define GRACE_USEC (700 * USEC_PER_MSEC)

/*
 * The state of one repeatable request to one node. There are only a few of these structs, so they are not freed until
 * the daemon shuts down.
 */
typedef struct Question {
        /* NULL once the daemon has shut down. The callback for the pending answer then frees this struct. */
        Gather *gather;
        const GatherSpec *spec;
        char node[256];
        Gathered answer;
        bool is_asked;  /* an answer is still to come */
        bool is_silent; /* queries do not wait for this node */
} Question;

typedef struct Query {
        Gather *gather;
        const GatherSpec *specs;
        reply_fn fn;
        void *userdata;
        sd_event_source *timer;
} Query;

struct Gather {
        Core *core;
        VEC(Question *) seen;
        VEC(Query *) queries;
};

static Question *get_question(Gather *g, const GatherSpec *spec, const char *node)
{
        Question *s;

        for (size_t i = 0; i < g->seen.n; i++)
                if (str_eq(g->seen.items[i]->node, node) && str_eq(g->seen.items[i]->spec->path, spec->path))
                        return g->seen.items[i];
        s = xcalloc(1, sizeof(*s));
        VEC_APPEND(&g->seen, s);
        s->gather = g;
        s->spec = spec;
        (void) snprintf(s->node, sizeof(s->node), "%s", node);
        return s;
}

static int add_node(json_object *rows, Gather *g, const GatherSpec *spec, const Member *m)
{
        Question *s = get_question(g, spec, m->name);

        s->is_silent = s->is_asked && !m->is_local;
        if (!m->is_online)
                (void) error_set(&s->answer.err, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node),
                                 m->name);
        else if (s->is_asked)
                (void) error_set(&s->answer.err, -ETIMEDOUT,
                                 PUBLIC_MSG(NODE_LATE, "node '%s' has not answered yet", node), m->name);
        return spec->add_rows(rows, g->core, m, &s->answer);
}

static void query_end(Query *query)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) Query *q = query;
        AUTO_JSON *rows = json_array();
        Gather *g = q->gather;
        size_t n = 0;
        const Member *members = membership_get_members(g->core->members, &n);
        int r = 0;
        Reply reply = { .data = rows };

        for (size_t i = 0; i < g->queries.n; i++)
                if (g->queries.items[i] == q) {
                        VEC_REMOVE(&g->queries, i);
                        break;
                }
        (void) sd_event_source_disable_unref(q->timer);
        for (const GatherSpec *spec = q->specs; spec->path; spec++)
                for (size_t i = 0; r >= 0 && i < n; i++)
                        r = add_node(rows, g, spec, &members[i]);
        if (r < 0)
                (void) error_set(&err, r, "status of the cluster: " MSG(OUT_OF_MEMORY, "out of memory"));
        q->fn(q->userdata, r < 0 ? NULL : &reply, r < 0 ? &err : NULL);
}

static bool query_is_waiting(const Query *q)
{
        for (size_t i = 0; i < q->gather->seen.n; i++) {
                const Question *s = q->gather->seen.items[i];

                for (const GatherSpec *spec = q->specs; s->is_asked && !s->is_silent && spec->path; spec++)
                        if (str_eq(spec->path, s->spec->path))
                                return true;
        }
        return false;
}

/* Finds a query that has all its answers. A query without a timer is still inside gather_query(), which ends it. */
static Query *find_complete(const Gather *g)
{
        for (size_t i = 0; i < g->queries.n; i++)
                if (g->queries.items[i]->timer && !query_is_waiting(g->queries.items[i]))
                        return g->queries.items[i];
        return NULL;
}

static void on_answer(void *userdata, const NodeAnswer *answers, size_t n)
{
        const NodeAnswer *a = n > 0 ? &answers[0] : NULL;
        Question *s = userdata;
        Query *q;

        if (!s->gather) {
                free(s);
                return;
        }
        s->is_asked = false;
        s->is_silent = a && a->err.code == -ETIMEDOUT;
        if (a && json_object_is_type(a->data, s->spec->type)) {
                json_object_put(s->answer.data);
                s->answer = (Gathered) { json_object_get(a->data), now_usec(), STORAGED_ERROR_INIT };
        } else if (a && a->err.code) {
                s->answer.err = a->err;
        }
        while ((q = find_complete(s->gather)))
                query_end(q);
}

static int on_grace_over(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        query_end(userdata);
        return 0;
}

static void gather_ask(Gather *g, const GatherSpec *spec)
{
        MEMBER_EACH (m, g->core->members) {
                Question *s = get_question(g, spec, m->name);
                const char *const nodes[] = { m->name, NULL };
                EverywhereCall call = {
                        .nodes = nodes, .method = "GET", .path = spec->path, .fn = on_answer, .userdata = s
                };

                if (s->is_asked || !m->is_online)
                        continue;
                s->is_asked = true;
                if (everywhere_ask(g->core, &call) < 0)
                        s->is_asked = false;
        }
}

void gather_query(Core *c, const GatherSpec *specs, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Gather *g = c->gather;
        Query *q;

        if (!g) {
                (void) error_set(&err, -EOPNOTSUPP, MSG(STATUS_CLUSTER, "status of the cluster: %s"),
                                 MSG(STORAGED_NOT_RUNNING, "storaged is not running"));
                fn(userdata, NULL, &err);
                return;
        }
        q = xcalloc(1, sizeof(*q));
        VEC_APPEND(&g->queries, q);
        *q = (Query) { .gather = g, .specs = specs, .fn = fn, .userdata = userdata };
        for (const GatherSpec *spec = specs; spec->path; spec++)
                gather_ask(g, spec);
        if (!query_is_waiting(q) ||
            sd_event_add_time_relative(c->event, &q->timer, CLOCK_MONOTONIC, GRACE_USEC, 1000, on_grace_over, q) < 0)
                query_end(q);
}

int job_gather(Job *j, const GatherSpec *specs, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "asking the nodes");

        if (!call)
                return err->code;
        gather_query(job_get_core(j), specs, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, ret, err);
}

int gather_new(Gather **ret, Core *c)
{
        Gather *g = xcalloc(1, sizeof(*g));

        g->core = c;
        *ret = g;
        return 0;
}

Gather *gather_free(Gather *g)
{
        if (!g)
                return NULL;
        while (g->queries.n > 0)
                query_end(g->queries.items[0]);
        for (size_t i = 0; i < g->seen.n; i++) {
                Question *s = g->seen.items[i];

                json_object_put(s->answer.data);
                s->gather = NULL;
                if (!s->is_asked)
                        free(s);
        }
        VEC_DEINIT(&g->seen);
        VEC_DEINIT(&g->queries);
        free(g);
        return NULL;
}
