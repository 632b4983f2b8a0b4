/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A dry run takes no lock and writes nothing to the cluster directory:
 *
 *   check all fields → all nodes try it → the first that could writes a probe file → the others read it → remove it
 *
 * Unlike the check before a storage is added (preflight.c), it activates nothing and goes on after a failure.
 */
#include "core/storage/dry-run.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/pairs.h"
#include "core/config/secret.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/stream.h"
#include "core/storage/identity.h"
#include "core/storage/sharing.h"
#include "core/storage/storage-aliases.h"
#include "core/storage/storage.h"
#include "core/storage/discard.h"
#include "core/storage/dry-run-result.h"
#include "wire/json-literal.h"
#include "wire/message-codes.h"
#include "wire/json-rows.h"
#include "wire/trial.h"

#define CHECK_TIMEOUT_USEC (10 * USEC_PER_SEC)
#define NO_ID "new-storage"
#define ALIAS_TEXT PUBLIC_MSG(PATH_TAKEN, "storage '%s' already keeps the same content in %s", storage, value)

typedef struct DryRun {
        Config *after;                /* storage.cfg as it would be */
        const StorageConfig *storage; /* the new storage in `after`; NULL if a field is wrong */
        json_object *secrets, *verdict;
        char probe[STREAM_TOKEN_SIZE];
        Sharing sharing;
        Pairs given; /* the properties that the caller gave, without the secrets */
        bool is_forced;
} DryRun;

static void dry_run_free(void *data)
{
        DryRun *t = data;

        if (!t)
                return;
        (void) config_free(t->after);
        pairs_deinit(&t->given);
        json_object_put(t->secrets);
        json_object_put(t->verdict);
        free(t);
}

/* --- validating the properties of the new storage */

static void check_members(const Core *c, const DryRun *t, const char *list)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        (void) strlist_split(&nodes, list ? list : "", ",; ");
        for (size_t i = 0; i < nodes.n; i++)
                if (!membership_find(c->members, nodes.items[i])) {
                        (void) error_set_param(
                                &why, -EINVAL, "nodes",
                                PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                                nodes.items[i]);
                        dry_run_result_refuse_field(t->verdict, &why);
                }
}

/* Compares two names, ignoring repeated and trailing slashes. Either name may be NULL. */
static bool is_same_name(const char *a, const char *b)
{
        if (!a || !b)
                return a == b;
        while (*a || *b) {
                size_t n = strcspn(a, "/");

                if (n != strcspn(b, "/") || memcmp(a, b, n) != 0)
                        return false;
                a += n + strspn(a + n, "/");
                b += n + strspn(b + n, "/");
        }
        return true;
}

/* Finds another storage with the same content and the same values for `keys`, which would list the same volumes. */
static const StorageConfig *find_alias(const DryRun *t, const char *const *keys)
{
        for (size_t i = 0; i < t->after->n_storages; i++) {
                const StorageConfig *other = t->after->storages[i];
                bool is_alias = other != t->storage && (other->contents & t->storage->contents) &&
                                storage_has_common_node(other, t->storage);

                for (const char *const *key = keys; is_alias && *key; key++)
                        is_alias = is_same_name(storage_config_get(other, *key), storage_config_get(t->storage, *key));
                if (is_alias)
                        return other;
        }
        return NULL;
}

static void check_path(const DryRun *t)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *path = storage_config_get(t->storage, "path");
        const StorageConfig *alias = path ? find_alias(t, (const char *const[]) { "path", NULL }) : NULL;

        if (!alias)
                return;
        (void) error_set_param(&why, -EEXIST, "path", ALIAS_TEXT, alias->id, path);
        dry_run_result_refuse_field(t->verdict, &why);
}

/* Warns of another storage on the same pool or export. That is no error, as the two may differ in their options. */
static void warn_of_alias(const DryRun *t, const StorageConfig *same_pool, json_object *row)
{
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;
        int r = strlist_split(&keys, storage_get_traits(t->storage)->source ?: "", " ");
        const char *name = r >= 0 && keys.n > 0 ? storage_config_get(t->storage, keys.items[0]) : NULL;
        const StorageConfig *alias = name ? find_alias(t, (const char *const *) keys.items) : NULL;
        char text[600];

        if (!alias && !same_pool)
                return;
        (void) snprintf(text, sizeof(text), ALIAS_TEXT, (alias ?: same_pool)->id, name ?: t->storage->type_name);
        JSON_SET(row, J_STRING("warning", text));
}

static int take_secrets(DryRun *t, const Type *type, const DefinitionChange *change, Pairs *ret_rest)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        for (size_t i = 0; i < change->n_pairs; i++) {
                const struct storaged_pair *pair = &change->pairs[i];
                const Property *p = type ? type_find_property(type, pair->key) : NULL;
                AUTO(freep) char *text = NULL;

                if (!p || !(p->flags & STORAGED_PROPERTY_SECRET))
                        TRY(pairs_add(ret_rest, pair->key, pair->value));
                else if (secret_to_text(type->name, pair->key, pair->value, &text, &why) < 0)
                        dry_run_result_refuse_field(t->verdict, &why);
                else
                        JSON_SET(t->secrets, J_STRING(pair->key, text));
        }
        return 0;
}

/*
 * Stores an error that concerns a property in the dry run's result. Any other error is returned, and ends the dry run.
 */
static int take_error(const DryRun *t, int r, const struct storaged_error *err)
{
        if (r >= 0 || !err->param[0])
                return r;
        dry_run_result_refuse_field(t->verdict, err);
        return 0;
}

static int dry_run_init(DryRun *t, const Core *c, const DefinitionChange *change, struct storaged_error *err)
{
        const Type *type = schema_find(c->schema, change->type);
        Pairs *pairs = &t->given;
        AUTO(freep) char *text = NULL;
        const char *id = change->id;
        int r;

        stream_make_token(t->probe);
        t->is_forced = change->is_forced;
        t->secrets = json_empty_object();
        t->verdict = dry_run_result_new();
        if (take_secrets(t, type, change, pairs) < 0)
                return -ENOMEM;
        if (!id)
                id = NO_ID;
        if (type && config_check_fields(c->config, type, id, pairs->items, pairs->n, dry_run_result_refuse_field,
                                        t->verdict) < 0)
                return -ENOMEM;
        check_members(c, t, pairs_get(pairs, "nodes"));
        r = config_add(c->config, c->schema, change->type, id, pairs->items, pairs->n, &text, err);
        if (r < 0)
                return take_error(t, r, err);
        if (config_parse(c->schema, text, strlen(text), &t->after) < 0)
                return -ENOMEM;
        t->storage = config_find(t->after, id);
        check_path(t);
        return 0;
}

static int check_by_plugin(Job *j, const DryRun *t, struct storaged_error *err)
{
        AUTO_JSON *args = storage_start_args(job_get_core(j), t->storage);
        StorageCall call = { .op = "check_config", .args = args, .fd = -1, .timeout_usec = CHECK_TIMEOUT_USEC };

        if (!args)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return take_error(t, job_worker(j, t->storage->type, NULL, &call, NULL, err), err);
}

/*
 * Applies the sharing rule of `pvesm add`: if the nodes' answers show that the storage should be shared, it gets the
 * property `shared`, unless the caller has explicitly turned that off.
 */
static int check_sharing(Job *j, DryRun *t, struct storaged_error *err)
{
        if (!t->storage->is_shared)
                TRY(job_ask_sharing(j, t->storage, &t->sharing, err));
        if (!t->sharing.is_meant || (!t->sharing.locking[0] && storage_config_get(t->storage, "shared")))
                return 0;
        if (!t->sharing.locking[0]) /* The storage will become shared, so drop the warning that it is not shared. */
                t->sharing.warning[0] = '\0';
        JSON_SET(t->verdict, J_STRING("locking", t->sharing.locking[0] ? t->sharing.locking : "none"));
        if (!storage_config_get(t->storage, "shared"))
                return 0;
        return take_error(t, sharing_refuse(&t->sharing, t->storage->id, err), err);
}

static int check_with_modules(Job *j, DryRun *t, struct storaged_error *err)
{
        Defining d = { .id = t->storage->id,
                       .storage = t->storage,
                       .given = &t->given,
                       .sharing = &t->sharing,
                       .is_new = true,
                       .is_forced = t->is_forced,
                       .is_dry_run = true };
        int r = job_defining_begin(j, &d, err);

        strlist_deinit(&d.warnings);
        return take_error(t, r, err);
}

/* --- testing the storage on each node */

/* Asks the nodes to try the storage. Returns 0 if there are answers, each of which may be an error. */
static int ask(Job *j, const DryRun *t, char *const *nodes, const char *probe, Answers *ret, struct storaged_error *err)
{
        AUTO(freep) char *section = identity_section(t->storage);
        const char *secrets = json_text(t->secrets);
        EverywhereCall all = { .nodes = (const char *const *) nodes, .method = "POST", .path = "/trial" };
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        int r;

        if (!section || !secrets)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        everywhere_add_param(&form, "storage", t->storage->id);
        everywhere_add_param(&form, "config", section);
        everywhere_add_param(&form, "secrets", secrets);
        everywhere_add_param(&form, "mark", probe);
        everywhere_add_param(&form, "name", t->probe);
        if (strbuf_error(&form) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        all.form = form.data;
        r = job_ask(j, &all, ret, err);
        return ret->n > 0 ? 0 : r;
}

/* Returns whether the node's test has succeeded. If not, records the reason in the node's row of the result. */
static bool has_worked(const DryRun *t, const NodeAnswer *a)
{
        json_object *row = dry_run_result_get_node(t->verdict, a->node);
        const char *reason = json_get_string(a->data, "reason");

        if (!a->data)
                dry_run_result_refuse_node(row, a->err.text,
                                           PUBLIC_MSG(DO_LEAVE_OUT, "remove the cause, or leave this node out"));
        else if (reason)
                dry_run_result_refuse_node(row, reason, json_get_string(a->data, "fix"));
        return a->data && !reason;
}

static bool is_equal(json_object *a, json_object *b, const char *key)
{
        return str_eq(json_get_string(a, key), json_get_string(b, key));
}

static void compare(const DryRun *t, const NodeAnswer *reference, const NodeAnswer *a)
{
        bool has_probe_file = str_eq(json_get_string(reference->data, "mark"), "write");
        bool is_same = is_equal(reference->data, a->data, "kind") && is_equal(reference->data, a->data, "id") &&
                       (!has_probe_file || str_eq(json_get_string(a->data, "mark"), "look"));
        const char *id = json_get_string(a->data, "id") ?: "";
        json_object *row = dry_run_result_get_node(t->verdict, a->node);
        char text[400];

        if (is_same && !has_probe_file && !*id)
                return;
        JSON_SET(dry_run_result_get_node(t->verdict, reference->node), J_STRING("identity", "same"));
        JSON_SET(row, J_STRING("identity", is_same ? "same" : "differs"));
        JSON_SET(t->verdict, J_BOOL01("shared", is_same && json_get_bool(t->verdict, "shared", true)));
        if (is_same || !(t->storage->is_shared || json_get(t->verdict, "locking")))
                return;
        (void) snprintf(text, sizeof(text), PUBLIC_MSG(STORAGE_DIFFERS, "it reaches other data than node '%s'", node),
                        reference->node);
        dry_run_result_refuse_node(
                row, text, PUBLIC_MSG(DO_COMPARE_NODES, "compare the nodes: cabling, exports, host names, monitors"));
}

static int prove(Job *j, const DryRun *t, const StrList *nodes, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers written = { 0 }, seen = { 0 }, removed = { 0 };
        char *const reference[] = { nodes->items[0], NULL };
        int r = TRY(ask(j, t, reference, "write", &written, err));

        if (has_worked(t, written.items))
                r = ask(j, t, nodes->items + 1, "look", &seen, err);
        for (size_t i = 0; i < seen.n; i++)
                if (has_worked(t, &seen.items[i]))
                        compare(t, written.items, &seen.items[i]);
        /*
         * Remove the probe file even if the request to write it has failed. The node may have written the file, and
         * only its answer was lost.
         */
        if (!str_eq(json_get_string(written.items[0].data, "mark"), "none") &&
            ask(j, t, reference, "remove", &removed, err) >= 0)
                (void) has_worked(t, removed.items);
        return r;
}

/*
 * Lists the storage's online nodes. `disable` is ignored, because the caller wants to know whether the storage works.
 */
static void choose_nodes(const Core *c, const DryRun *t, StrList *ret)
{
        MEMBER_EACH (m, c->members) {
                json_object *row;
                char text[400];

                if (t->storage->nodes.n > 0 && !strlist_has(&t->storage->nodes, m->name))
                        continue;
                row = dry_run_result_get_node(t->verdict, m->name);
                if (m->is_online) {
                        strlist_append(ret, m->name);
                        continue;
                }
                JSON_SET(row, J_BOOL01("offline", true));
                (void) snprintf(text, sizeof(text), PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node), m->name);
                dry_run_result_refuse_node(row, text, NULL);
        }
}

/* Finds a storage that reaches the new storage's pool in another way. `id` is what a node has found there, or NULL. */
static const StorageConfig *find_same_pool(Job *j, const DryRun *t, const char *id)
{
        for (size_t i = 0; id && i < t->after->n_storages; i++) {
                const StorageConfig *other = t->after->storages[i];
                const IdentityCall call = { .storage = other->id, .mark = "none" };
                struct storaged_error ignored = STORAGED_ERROR_INIT; /* aliases are compared again after the addition */
                AUTO_JSON *answer = NULL;

                if (storage_aliases_are_namesakes(t->storage, other) &&
                    job_identify(j, &call, &answer, &ignored) >= 0 && str_eq(json_get_string(answer, "id"), id))
                        return other;
        }
        return NULL;
}

static int try_on_nodes(Job *j, const DryRun *t, struct storaged_error *err)
{
        static const char *const shown[] = { "tried", "ms", "total", "avail", "detail", "warning", "field", NULL };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT, able = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        choose_nodes(job_get_core(j), t, &nodes);
        r = nodes.n > 0 ? ask(j, t, nodes.items, "none", &answers, err) : 0;
        const StorageConfig *same_pool =
                answers.n > 0 ? find_same_pool(j, t, json_get_string(answers.items[0].data, "id")) : NULL;
        for (size_t i = 0; i < answers.n; i++) {
                const NodeAnswer *a = &answers.items[i];
                json_object *row = dry_run_result_get_node(t->verdict, a->node);
                const bool has_sharing_warning = !t->storage->is_shared && t->sharing.is_known && t->sharing.warning[0];

                if (json_copy_members(row, a->data, shown) < 0)
                        return error_oom(err);
                if (has_worked(t, a)) {
                        strlist_append(&able, a->node);
                        JSON_SET(row, J_STRING("identity", "unproved"));
                }
                if (has_sharing_warning && !str_skip(json_get_string(row, "warning") ?: "", TRIAL_QEMU_DENIED))
                        JSON_SET(row, J_STRING("warning", t->sharing.warning));
                warn_of_alias(t, same_pool, row);
                message_code_annotate(row, "warning");
        }
        return able.n > 1 && t->storage->type->sharing != STORAGED_SHARED_NO ? prove(j, t, &able, err) : r;
}

static bool has_valid_fields(const DryRun *t)
{
        return t->storage && !dry_run_result_has_errors(t->verdict);
}

static int dry_run_job(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        DryRun *t = data;

        if (t->storage && t->storage->type->has_check_config)
                TRY(check_by_plugin(j, t, err));
        if (has_valid_fields(t))
                TRY(check_sharing(j, t, err));
        if (has_valid_fields(t))
                TRY(take_error(t, job_check_discard(j, t->storage, err), err));
        if (has_valid_fields(t))
                TRY(check_with_modules(j, t, err));
        if (has_valid_fields(t))
                TRY(try_on_nodes(j, t, err));
        dry_run_result_finish(t->verdict);
        *ret = json_object_get(t->verdict);
        return 0;
}

void dry_run_start(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        DryRun *t = xcalloc(1, sizeof(*t));
        JobSpec spec = {
                .name = "trial", .id = change->type, .run = dry_run_job, .data = t, .free_data = dry_run_free
        };
        int r = membership_check_quorum(c->members, &err);

        if (r >= 0)
                r = dry_run_init(t, c, change, &err);
        if (r >= 0) {
                job_begin(c, &spec, fn, userdata);
                return;
        }
        if (r == -ENOMEM)
                (void) error_set(&err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        dry_run_free(t);
        fn(userdata, NULL, &err);
}
