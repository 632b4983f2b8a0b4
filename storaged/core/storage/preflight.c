/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node is the reference: this one if it has the storage, else the first that is online. It says what it reaches and
 * leaves a mark there. Then all other nodes say what they reach and look for the mark, all at once:
 *
 *   reference: write → others: look (again, while one can't be asked yet or is late) → compare
 *   → others: activate it, if it is new → reference: remove
 *
 * The proof is the same `kind` and `id` and, where the type has marks, the mark. Offline nodes prove nothing and hold
 * up nobody: they are checked when they join (core/storage/proof.c).
 */
#include "core/storage/preflight.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/storage/identity.h"
#include "wire/json.h"

#define RETRY_USEC (500 * USEC_PER_MSEC)
#define RETRY_FOR_USEC (5 * USEC_PER_SEC)

typedef struct Preflight {
        char *storage, *section; /* section: NULL for one that is in storage.cfg */
        bool is_probed;          /* its type: the others activate a new one before it is published */
        char mark[IDENTITY_MARK_SIZE];
        char reference[256]; /* "": no node is online */
        StrList others;
        json_object *rows, *expected; /* expected: what the reference said */
        struct storaged_error verdict;
} Preflight;

bool preflight_is_needed(const Core *c, const StorageConfig *s)
{
        size_t n = 0, n_nodes = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                n_nodes += storage_config_is_enabled_on(s, members[i].name);
        return s->is_shared && s->type && s->type->has_plugin && !s->broken && n_nodes > 1;
}

static void preflight_deinit(Preflight *p)
{
        strlist_deinit(&p->others);
        json_object_put(p->rows);
        json_object_put(p->expected);
        free(p->storage);
        free(p->section);
}

static void add_row(Preflight *p, const char *node, const char *state, json_object *said, const char *reason)
{
        static const char *const keys[] = { "kind", "id", "detail" };
        AUTO_JSON *row = json_object_new_object();
        int r = row ? json_add_string(row, "node", node) : -ENOMEM;

        if (r >= 0)
                r = json_add_string(row, "state", state);
        for (size_t i = 0; said && r >= 0 && i < sizeof(keys) / sizeof(keys[0]); i++)
                r = json_add_string(row, keys[i], json_get_string(said, keys[i]));
        if (r >= 0)
                r = json_add_string(row, "reason", reason);
        if (r >= 0)
                (void) json_object_array_add(p->rows, TAKE(row)); /* a row that is missing is only not shown */
}

/* --- asking */

/* 0: there are answers, each of which may be an error. Else there are none: the job has to end, or out of memory. */
static int ask(Job *j, const Preflight *p, const char *const *nodes, const char *mark, bool is_used, Answers *ret,
               struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        int r;

        everywhere_add_param(&form, "storage", p->storage);
        everywhere_add_param(&form, "mark", mark);
        everywhere_add_param(&form, "name", p->mark);
        if (p->section)
                everywhere_add_param(&form, "config", p->section);
        if (is_used)
                everywhere_add_param(&form, "use", "1");
        if (p->verdict.code != 0)
                everywhere_add_param(&form, "undo", "1");
        if (strbuf_error(&form) < 0)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), p->storage);
        answers_deinit(ret);
        r = job_ask(j, &(EverywhereCall) { .nodes = nodes, .method = "POST", .path = "/identity", .form = form.data },
                    ret, err);
        assert(r < 0 || ret->n > 0);
        return ret->n > 0 ? 0 : r;
}

static int ask_reference(Job *j, const Preflight *p, const char *mark, Answers *ret, struct storaged_error *err)
{
        return ask(j, p, (const char *const[]) { p->reference, NULL }, mark, false, ret, err);
}

static int ask_others(Job *j, const Preflight *p, const char *mark, bool is_used, Answers *ret,
                      struct storaged_error *err)
{
        return ask(j, p, (const char *const *) p->others.items, mark, is_used, ret, err);
}

/* --- the steps */

static int write_mark(Job *j, Preflight *p, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = ask_reference(j, p, "write", &answers, err);
        const NodeAnswer *a = answers.items;

        if (r < 0)
                return r;
        p->expected = json_object_get(a->data);
        if (a->data) {
                add_row(p, p->reference, "same", a->data, NULL);
        } else if (a->err.code == -EOPNOTSUPP) {
                log_warning("storage '%s': can't check that all nodes reach the same storage: %s", p->storage,
                            a->err.text);
                add_row(p, p->reference, "unproved", NULL, a->err.text);
        } else {
                add_row(p, p->reference, "unreachable", NULL, a->err.text);
                (void) error_set(&p->verdict, a->err.code == -ETIMEDOUT ? -ETIMEDOUT : -EHOSTUNREACH,
                                 "storage '%s': " PUBLIC_MSG(STORAGE_UNREACHABLE, "node '%s' can't reach it: %.300s",
                                                             node, reason),
                                 p->storage, p->reference, a->err.text);
        }
        return 0;
}

static const char *text(json_object *o, const char *key)
{
        const char *s = json_get_string(o, key);

        return s ? s : "";
}

static bool is_marked(const Preflight *p)
{
        return str_eq(text(p->expected, "mark"), "write");
}

static void compare(Preflight *p, const NodeAnswer *a)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *said = a->data, *expected = p->expected;

        if (!said)
                (void) error_set(&why, a->err.code == -EINVAL ? -EINVAL : -EHOSTUNREACH,
                                 "storage '%s': " PUBLIC_MSG(STORAGE_UNREACHABLE, "node '%s' can't reach it: %.300s",
                                                             node, reason),
                                 p->storage, a->node, a->err.text);
        else if (!str_eq(text(said, "kind"), text(expected, "kind")) || !str_eq(text(said, "id"), text(expected, "id")))
                (void) error_set(&why, -EEXIST,
                                 MSG(STORAGE_NODE_REACHES, "storage '%s': node '%s' reaches another storage than node "
                                                           "'%s': %s %.60s (%.60s) instead of %s %.60s (%.60s)"),
                                 p->storage, a->node, p->reference, text(said, "kind"), text(said, "id"),
                                 text(said, "detail"), text(expected, "kind"), text(expected, "id"),
                                 text(expected, "detail"));
        else if (is_marked(p) && !str_eq(text(said, "mark"), "look"))
                (void) error_set(&why, -EEXIST,
                                 MSG(STORAGE_NODE_REACHES_FIND,
                                     "storage '%s': node '%s' reaches another storage than node '%s': it does not find "
                                     "there (%.100s) what that node wrote (%.100s)"),
                                 p->storage, a->node, p->reference, text(said, "detail"), text(expected, "detail"));
        add_row(p, a->node,
                !said      ? "unreachable"
                : why.code ? "differs"
                           : "same",
                said,
                !said      ? a->err.text
                : why.code ? why.text
                           : NULL);
        if (p->verdict.code == 0)
                p->verdict = why;
}

static bool has_code(const Answers *answers, int code)
{
        for (size_t i = 0; i < answers->n; i++)
                if (!answers->items[i].data && answers->items[i].err.code == code)
                        return true;
        return false;
}

/*
 * A storaged that is just starting, or has no certificate yet, is asked again for some seconds. One that got no answer
 * from a storage that the reference has just reached may be busy, and is asked once more.
 */
static int check_others(Job *j, Preflight *p, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        uint64_t end_usec = now_usec() + RETRY_FOR_USEC;
        bool was_late = false, is_late, is_starting;
        int r;

        do {
                r = ask_others(j, p, "look", false, &answers, err);
                is_late = has_code(&answers, -ETIME) && !was_late;
                is_starting = (has_code(&answers, -EHOSTDOWN) || has_code(&answers, -EAGAIN)) && now_usec() < end_usec;
                was_late |= is_late;
                if (r >= 0 && (is_late || is_starting))
                        r = job_sleep(j, RETRY_USEC, err);
        } while (r >= 0 && (is_late || is_starting));
        for (size_t i = 0; r >= 0 && i < answers.n; i++)
                compare(p, &answers.items[i]);
        return r;
}

/* What takes a mount is mounted on all nodes at once before it is published, and so is active as soon as it is known.
 */
static int activate_others(Job *j, const Preflight *p, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = ask_others(j, p, "none", true, &answers, err);

        for (size_t i = 0; i < answers.n; i++)
                if (!answers.items[i].data) /* its status will tell */
                        log_debug("storage '%s': node '%s' can't activate it yet: %s", p->storage,
                                  answers.items[i].node, answers.items[i].err.text);
        return r;
}

/* Also for a type without marks: after a failure, the reference deactivates what it has activated for the check. */
static void clean_up(Job *j, const Preflight *p)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!is_marked(p) && p->verdict.code == 0)
                return;
        /* The plugin removes marks that stay. */
        if (ask_reference(j, p, "remove", &answers, &err) < 0 || answers.items[0].err.code < 0)
                log_warning("storage '%s': can't remove the mark of the check: %s", p->storage,
                            answers.n > 0 ? answers.items[0].err.text : err.text);
}

static void run(Job *j, Preflight *p)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = write_mark(j, p, &err);

        if (r >= 0 && p->expected && p->others.n > 0)
                r = check_others(j, p, &err);
        if (r >= 0 && p->expected && p->others.n > 0 && p->verdict.code == 0 && p->section && p->is_probed)
                r = activate_others(j, p, &err);
        if (r < 0) {
                job_undo(j);
                p->verdict = err;
        }
        clean_up(j, p);
}

/* --- which nodes */

static bool takes_part(const StorageConfig *s, const StrList *only, const char *node)
{
        return storage_config_is_enabled_on(s, node) && (!only || strlist_has(only, node));
}

static int choose_nodes(Preflight *p, const Core *c, const StorageConfig *s, const StrList *only)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r = 0;

        for (size_t i = 0; i < n; i++)
                if (takes_part(s, only, members[i].name) && members[i].is_online &&
                    (!p->reference[0] || members[i].is_local))
                        (void) snprintf(p->reference, sizeof(p->reference), "%s", members[i].name);
        for (size_t i = 0; r >= 0 && i < n; i++) {
                if (!takes_part(s, only, members[i].name) || str_eq(members[i].name, p->reference))
                        continue;
                if (members[i].is_online)
                        r = strlist_adds(&p->others, members[i].name);
                else
                        add_row(p, members[i].name, "offline", NULL,
                                MSG(OFFLINE_CHECKED_WHEN_JOINS, "it is offline and is checked when it joins"));
        }
        return r;
}

int job_preflight(Job *j, const StorageConfig *s, bool is_new, const StrList *only, json_object **ret,
                  struct storaged_error *err)
{
        AUTO(preflight_deinit) Preflight p = { .verdict = STORAGED_ERROR_INIT };
        const Core *c = job_get_core(j);

        p.storage = strdup(s->id);
        p.section = is_new ? identity_section(s) : NULL;
        p.is_probed = s->type && s->type->is_probed;
        p.rows = json_object_new_array();
        identity_make_mark(p.mark);
        if (!p.storage || (is_new && !p.section) || !p.rows || choose_nodes(&p, c, s, only) < 0)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), s->id);
        if (preflight_is_needed(c, s) && p.reference[0])
                run(j, &p);
        *ret = TAKE(p.rows);
        if (p.verdict.code < 0)
                *err = p.verdict;
        return p.verdict.code;
}

/* --- for callers that are no jobs */

typedef struct Call {
        char *storage;
        json_object *rows;
        preflight_fn fn;
        void *userdata;
} Call;

static int call_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Call *call = data;
        const StorageConfig *s = config_find(job_get_core(j)->config, call->storage);

        (void) ret;
        return s ? job_preflight(j, s, false, NULL, &call->rows, err)
                 : error_set(err, -ENOENT, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                             call->storage);
}

static void on_call_end(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Call *call = userdata;

        (void) reply;
        call->fn(call->userdata, call->rows, err);
        json_object_put(call->rows);
        free(call->storage);
        free(call);
}

void preflight_run(Core *c, const StorageConfig *s, preflight_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Call *call = calloc(1, sizeof(*call));

        if (call)
                *call = (Call) { .storage = strdup(s->id), .fn = fn, .userdata = userdata };
        if (!call || !call->storage) {
                free(call);
                (void) error_set(&err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), s->id);
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c, &(JobSpec) { .name = "preflight", .id = call->storage, .run = call_run, .data = call },
                  on_call_end, call);
}
