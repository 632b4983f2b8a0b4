/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks several nodes at once. A node that can't be asked counts as an answer with an error, and the caller decides what
 * that means. The caller is called when all nodes have answered or nodes/links.c has given up on them.
 */
#include "core/nodes/everywhere.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/job/job.h"
#include "core/nodes/links.h"
#include "wire/error-objects.h"
#include "wire/json-scan.h"

typedef struct Asked Asked;

typedef struct AskedNode {
        Asked *asked;
        size_t index;
} AskedNode;

struct Asked {
        NodeAnswer *answers;
        AskedNode *nodes;
        size_t n, n_open;
        bool keeps_text;
        everywhere_fn fn;
        void *userdata;
};

static router_fn route_here; /* like the route table, there is one for the process */

void everywhere_set_router(router_fn router)
{
        route_here = router;
}

static void asked_free(Asked *a)
{
        for (size_t i = 0; a->answers && i < a->n; i++)
                json_object_put(a->answers[i].data);
        free(a->answers);
        free(a->nodes);
        free(a);
}

static void one_done(Asked *a)
{
        if (--a->n_open > 0)
                return;
        a->fn(a->userdata, a->answers, a->n);
        asked_free(a);
}

static void take_text(NodeAnswer *answer, Slice text)
{
        answer->data = text.len > 0 ? json_object_new_string_len(text.data, (int) text.len) : NULL;
        if (!answer->data)
                (void) error_set(&answer->err, text.len > 0 ? -ENOMEM : -EPROTO,
                                 MSG(CANNOT_READ_ANSWER_NODE, "can't read the answer of node '%s'"), answer->node);
}

static void on_here(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AskedNode *n = userdata;
        NodeAnswer *answer = &n->asked->answers[n->index];

        answer->usec = clock_usec(CLOCK_REALTIME);
        answer->own_code = err ? err->code : 0;
        if (err)
                answer->err = *err;
        else if (reply->raw && n->asked->keeps_text)
                take_text(answer, (Slice) { reply->raw, reply->raw_len });
        else if (reply->raw && json_parse(reply->raw, reply->raw_len, &answer->data) < 0)
                (void) error_set(&answer->err, -EPROTO, MSG(ANSWER_INVALID, "the answer is invalid"));
        else if (!reply->raw)
                answer->data = json_object_get(reply->data);
        one_done(n->asked);
}

int everywhere_code_of_status(int status)
{
        switch (status) {
        case 404:
                return -ENOENT;
        case 400:
                return -EINVAL;
        case 403:
                return -EACCES;
        case 501:
                return -EOPNOTSUPP;
        case 503:
                return -EAGAIN;
        case 504: /* -ETIMEDOUT is for a node that does not answer itself */
                return -ETIME;
        default:
                return -EIO;
        }
}

/* For an invalid parameter, `message` is a fixed phrase and `errors` has the reason. */
const char *everywhere_get_reason(json_object *refusal)
{
        json_object *errors = json_get(refusal, "errors");

        if (json_object_is_type(errors, json_type_object) && json_object_object_length(errors) > 0) {
                struct json_object_iterator first = json_object_iter_begin(errors);

                return json_object_get_string(json_object_iter_peek_value(&first));
        }
        return json_get_string(refusal, "message");
}

static void take_answer(NodeAnswer *answer, int status, const char *body, size_t len)
{
        const char *message;
        AUTO_JSON *o = NULL;

        if (json_parse(body, len, &o) < 0) {
                (void) error_set_about(&answer->err, -EPROTO, ABOUT(.node = answer->node),
                                       MSG(NODE_SENT_INVALID_ANSWER, "node '%s' sent an invalid answer (status %d)"),
                                       answer->node, status);
                return;
        }
        message = everywhere_get_reason(o);
        if (status == 200) {
                answer->data = json_object_get(json_get(o, "data"));
                return;
        }
        (void) error_set(&answer->err, everywhere_code_of_status(status), "%.*s",
                         message ? (int) strcspn(message, "\n") : 12, message ? message : "it refused  ");
        error_objects_from_json(&answer->err, json_get(o, "objects"));
        answer->own_code = -(int) json_get_int(o, "errno", 0);
}

static void on_there(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err)
{
        AskedNode *n = userdata;
        NodeAnswer *answer = &n->asked->answers[n->index];

        answer->usec = clock_usec(CLOCK_REALTIME);
        if (err)
                answer->err = *err;
        else if (status == 200 && n->asked->keeps_text)
                take_text(answer, json_scan_find((Slice) { body, len }, "data"));
        else
                take_answer(answer, status, body, len);
        one_done(n->asked);
}

static void ask_node(Core *c, const EverywhereCall *call, AskedNode *n)
{
        NodeAnswer *answer = &n->asked->answers[n->index];
        AUTO(freep) char *target = NULL;
        LinkCall link = { .node = answer->node,
                          .method = call->method,
                          .user = call->user ? call->user : "root@pam",
                          .content_type = call->form ? "application/x-www-form-urlencoded" : NULL,
                          .tries_offline = call->tries_offline,
                          .body = call->form,
                          .len = call->form ? strlen(call->form) : 0 };
        int r = str_printf(&target, "/api2/json/nodes/%s%s", answer->is_local ? "localhost" : answer->node, call->path);

        assert(!answer->is_local || route_here);
        link.target = target;
        if (r < 0)
                r = error_set(&answer->err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        else if (answer->is_local)
                route_here(c, call, target, on_here, n);
        else if (!c->links)
                r = error_set(&answer->err, -EHOSTDOWN, MSG(CANNOT_CONNECT_NODE, "can't connect to node '%s'"),
                              answer->node);
        else
                r = links_pass_on(c->links, &link, on_there, n, &answer->err);
        if (r < 0)
                one_done(n->asked);
}

static void add_node(Asked *a, const char *name, bool is_local)
{
        NodeAnswer *answer = &a->answers[a->n];

        *answer = (NodeAnswer) { .is_local = is_local, .err = STORAGED_ERROR_INIT };
        (void) snprintf(answer->node, sizeof(answer->node), "%s", name);
        a->nodes[a->n] = (AskedNode) { a, a->n };
        a->n++;
}

static bool is_wanted(const char *const *nodes, const char *name)
{
        for (; nodes && *nodes; nodes++)
                if (str_eq(*nodes, name))
                        return true;
        return nodes == NULL;
}

int everywhere_ask(Core *c, const EverywhereCall *call)
{
        size_t n_members = 0, n_named = 0;
        const Member *members = membership_get_members(c->members, &n_members);
        Asked *a = calloc(1, sizeof(*a));

        while (call->nodes && call->nodes[n_named])
                n_named++;
        if (a) {
                a->answers = calloc(n_members + n_named + 1, sizeof(*a->answers));
                a->nodes = calloc(n_members + n_named + 1, sizeof(*a->nodes));
        }
        if (!a || !a->answers || !a->nodes) {
                if (a)
                        asked_free(a);
                return -ENOMEM;
        }
        a->fn = call->fn;
        a->keeps_text = call->keeps_text;
        a->userdata = call->userdata;
        for (size_t i = 0; i < n_members; i++)
                if (is_wanted(call->nodes, members[i].name))
                        add_node(a, members[i].name, members[i].is_local);
        if (n_members == 0 && is_wanted(call->nodes, c->node))
                add_node(a, c->node, true);
        for (size_t i = 0; i < n_named; i++) /* named, but no longer a member */
                if (!membership_find(c->members, call->nodes[i]) &&
                    !(n_members == 0 && str_eq(call->nodes[i], c->node)))
                        add_node(a, call->nodes[i], false);
        a->n_open = a->n + 1; /* one more, so that no answer ends it while we still ask */
        for (size_t i = 0, n = a->n; i < n; i++)
                if (a->answers[i].is_local && call->here)
                        call->here(c, call->here_data, on_here, &a->nodes[i]);
                else
                        ask_node(c, call, &a->nodes[i]);
        one_done(a);
        return 0;
}

void everywhere_encode(StrBuf *b, const char *text)
{
        for (; *text; text++)
                if ((*text >= '0' && *text <= '9') || (*text >= 'A' && *text <= 'Z') ||
                    (*text >= 'a' && *text <= 'z') || strchr("-_.~", *text))
                        strbuf_addc(b, *text);
                else
                        strbuf_addf(b, "%%%02X", (unsigned char) *text);
}

void everywhere_add_param(StrBuf *b, const char *name, const char *value)
{
        strbuf_addf(b, "%s%s=", b->len > 0 ? "&" : "", name);
        everywhere_encode(b, value);
}

/* --- for jobs */

void answers_deinit(Answers *a)
{
        for (size_t i = 0; i < a->n; i++)
                json_object_put(a->items[i].data);
        free(a->items);
        *a = (Answers) { 0 };
}

static void on_answers(void *userdata, const NodeAnswer *answers, size_t n)
{
        JobCall *call = userdata;
        const struct storaged_error *err = NULL;
        Answers *ret = call->job ? call->place : NULL;

        if (ret)
                ret->items = calloc(n + 1, sizeof(*answers));
        if (ret && !ret->items) {
                job_call_fail(call, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                return;
        }
        for (size_t i = 0; ret && i < n; i++) {
                ret->items[ret->n++] = answers[i];
                (void) json_object_get(answers[i].data);
                err = !err && answers[i].err.code < 0 ? &answers[i].err : err;
        }
        job_call_done(call, NULL, err);
}

int job_ask(Job *j, const EverywhereCall *ask, Answers *ret, struct storaged_error *err)
{
        const char *whom = !ask->nodes || !ask->nodes[0] ? "all nodes"
                           : ask->nodes[1]               ? "several nodes"
                                                         : ask->nodes[0];
        JobCall *call =
                job_call_new(j, err, "asking %s: %s %.*s", whom, ask->method, (int) strcspn(ask->path, "?"), ask->path);
        EverywhereCall ours = *ask;

        if (!call)
                return err->code;
        call->place = ret;
        ours.fn = on_answers;
        ours.userdata = call;
        if (everywhere_ask(job_get_core(j), &ours) < 0)
                job_call_fail(call, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return job_call_wait(call, str_eq(ask->method, "GET") ? NULL : job_stop_at_end, NULL, NULL, err);
}
