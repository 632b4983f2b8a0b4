/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record has the source (storage_get_source()) of each shared storage, and the pairs of sources that have turned
 * out to be one directory or one Ceph pool:
 *
 *      {"version": 1, "storages": {ID: {"source", "compared"?, "unseen"?: {ID: 1}}}, "same": {"SOURCE SOURCE": 1}}
 *
 * A storage is compared with the others once. But an empty directory may only lack its mount, so it proves no
 * difference: `compared` stays 0, and it is compared again later. So are known pairs, since a mount may be replaced.
 *
 * `unseen` has the storages with which a storage has never been compared, because one of the two has not answered at
 * any comparison since it was added.
 */
#include "core/storage/storage-aliases.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/storage/group.h"
#include "core/storage/identity.h"
#include "core/storage/storage.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define REMOVED_MAX 100
#define CALL_TIMEOUT_USEC (60 * USEC_PER_SEC)
#define UPDATE_WAIT_USEC (10 * USEC_PER_SEC)
#define UPDATE_PAUSE_USEC (5 * USEC_PER_MSEC)

typedef struct PairName {
        char text[2 * DIGEST_SHA1_HEX];
} PairName;

/* --- parsing the record of aliases and looking storages up in it */

/* Parses the record. A damaged record counts as empty, and so is written anew. */
static int parse(const char *text, size_t len, void **ret)
{
        AUTO_JSON *o = NULL;

        if (json_parse(text, len, &o) >= 0 && json_object_is_type(json_get(o, "storages"), json_type_object) &&
            json_object_is_type(json_get(o, "same"), json_type_object))
                *ret = TAKE(o);
        else
                *ret = json_tokener_parse("{\"version\": 1, \"storages\": {}, \"same\": {}}");
        return *ret ? 0 : -ENOMEM;
}

static void free_record(void *record)
{
        json_object_put(record);
}

const ClusterFileType storage_aliases_file = { "priv/storaged/twins.json", "storaged-twins", parse, free_record };

static json_object *get_part(Core *c, const char *name)
{
        return json_get((json_object *) cluster_file_get(c, &storage_aliases_file), name);
}

static PairName name_pair(const char *a, const char *b)
{
        bool is_sorted = strcmp(a, b) < 0;
        PairName name;

        (void) snprintf(name.text, sizeof(name.text), "%s %s", is_sorted ? a : b, is_sorted ? b : a);
        return name;
}

static bool is_known_pair(json_object *same, const char *a, const char *b)
{
        return same && json_object_object_length(same) > 0 && json_get(same, name_pair(a, b).text);
}

/*
 * Returns the storage's entry in the record of aliases, or NULL if the entry belongs to an earlier storage with the
 * same id.
 */
static json_object *find_row(json_object *rows, const StorageConfig *s)
{
        json_object *row = json_get(rows, s->id);

        return str_eq(json_get_string(row, "source"), storage_get_source(s)) ? row : NULL;
}

/* --- deciding from their definitions and the record whether two storages have the same data */

/*
 * Tells whether two storages have different data although their definitions match: the same path on separate nodes, or
 * two volume groups with the same name.
 */
static bool are_name_conflicts(const Core *c, const StorageConfig *a, const StorageConfig *b)
{
        if (storage_get_volume_group(a))
                return group_differs(c, a, b);
        return !storage_get_server(a) && !storage_has_common_node(a, b);
}

/*
 * Tells whether the definition of the storage `other` points to the data at `source`, a location from
 * storage_get_source(). `s` is the storage with that source, or NULL if it was removed.
 */
static bool is_defined_alike(const Core *c, const StorageConfig *s, const char *source, const StorageConfig *other)
{
        return str_eq(source, storage_get_source(other)) && !(s && are_name_conflicts(c, s, other));
}

int storage_aliases_list(Core *c, const char *storage, StrList *ret)
{
        const StorageConfig *s = config_find(c->config, storage);
        bool is_recorded = !s || s->is_shared;
        json_object *rows = is_recorded ? get_part(c, "storages") : NULL, *same = rows ? get_part(c, "same") : NULL;
        const char *source = s ? storage_get_source(s) : json_get_string(json_get(rows, storage), "source");

        if (!source || !*source) {
                strlist_append(ret, storage);
                return 0;
        }
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *other = c->config->storages[i];
                const char *other_source = storage_get_source(other);

                if (other == s || is_known_pair(same, source, other_source) || is_defined_alike(c, s, source, other))
                        strlist_append(ret, other->id);
        }
        if (!rows)
                return 0;
        json_object_object_foreach (rows, id, row) {
                const char *other_source = json_get_string(row, "source") ?: "";

                if (!config_find(c->config, id) &&
                    (str_eq(source, other_source) || is_known_pair(same, source, other_source)))
                        strlist_append(ret, id);
        }
        return 0;
}

const char *storage_aliases_find_successor(Core *c, const char *storage)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        if (config_find(c->config, storage) || storage_aliases_list(c, storage, &ids) < 0)
                return storage;
        for (size_t i = 0; i < ids.n; i++) {
                const StorageConfig *s = config_find(c->config, ids.items[i]);

                if (s && s->is_shared && storage_config_is_enabled_on(s, c->node))
                        return s->id;
        }
        return storage;
}

/* --- testing with probe files whether two storages use the same directory */

typedef struct Candidate {
        const StorageConfig *storage;
        bool is_new, has_probe_file, has_answered, has_volumes;
        char cluster_id[64]; /* of a pool that has answered */
} Candidate;

typedef struct Comparison {
        Config *config; /* a copy of the configuration, which stays valid while the job waits */
        VEC(Candidate) all;
        json_object *pairs; /* for each compared pair, whether both are one directory */
} Comparison;

static void comparison_deinit(Comparison *k)
{
        (void) config_free(k->config);
        VEC_DEINIT(&k->all);
        json_object_put(k->pairs);
}

static bool belongs_on_record(const StorageConfig *s)
{
        return s->is_shared && *storage_get_source(s);
}

static bool has_guest_disks(const StorageConfig *s)
{
        return belongs_on_record(s) && s->type && s->type->has_identify && !s->broken &&
               (s->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
}

static bool is_pool(const StorageConfig *s)
{
        return has_guest_disks(s) && !storage_has_files(s) && storage_get_traits(s)->cluster_id_length > 0;
}

bool storage_aliases_are_namesakes(const StorageConfig *a, const StorageConfig *b)
{
        AUTO(freep) char *pool_a = NULL, *pool_b = NULL;

        return is_pool(a) && is_pool(b) && !str_eq(storage_get_source(a), storage_get_source(b)) &&
               storage_expand(a, storage_get_traits(a)->location, &pool_a) >= 0 &&
               storage_expand(b, storage_get_traits(b)->location, &pool_b) >= 0 && str_eq(pool_a, pool_b);
}

static bool need_comparison_with_each_other(const StorageConfig *a, const StorageConfig *b)
{
        if (a == b || !has_guest_disks(a) || !has_guest_disks(b))
                return false;
        return (storage_has_files(a) && storage_has_files(b)) || storage_aliases_are_namesakes(a, b);
}

static bool needs_comparison(const Config *config, const StorageConfig *s)
{
        if (!is_pool(s))
                return has_guest_disks(s) && storage_has_files(s);
        for (size_t i = 0; i < config->n_storages; i++)
                if (storage_aliases_are_namesakes(s, config->storages[i]))
                        return true;
        return false;
}

static bool can_compare(const Core *c, const StorageConfig *s)
{
        return needs_comparison(c->config, s) && storage_config_is_enabled_on(s, c->node);
}

static bool was_compared(json_object *rows, const StorageConfig *s)
{
        return json_get_bool(find_row(rows, s), "compared", false);
}

void storage_aliases_list_undecided(Core *c, const char *storage, StrList *ret)
{
        const StorageConfig *s = config_find(c->config, storage);
        json_object *rows;

        if (!s || !needs_comparison(c->config, s))
                return;
        rows = get_part(c, "storages");
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *other = c->config->storages[i];
                const bool is_decided = was_compared(rows, s) && was_compared(rows, other);

                if (need_comparison_with_each_other(s, other) && !is_decided)
                        strlist_append(ret, other->id);
        }
}

/* Whether the entry of `s` lacks a comparison with `other`. */
static bool has_not_seen(json_object *rows, const StorageConfig *s, const StorageConfig *other)
{
        json_object *row = find_row(rows, s);

        return !json_get(row, "compared") || json_get(json_get(row, "unseen"), other->id);
}

void storage_aliases_list_unseen(Core *c, const char *storage, StrList *ret)
{
        const StorageConfig *s = config_find(c->config, storage);
        json_object *rows;

        if (!s || !needs_comparison(c->config, s))
                return;
        rows = get_part(c, "storages");
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *other = c->config->storages[i];

                if (!need_comparison_with_each_other(s, other) || other->is_disabled)
                        continue;
                if (!has_not_seen(rows, s, other) && !has_not_seen(rows, other, s))
                        continue;
                if (storage_has_common_node(s, other) && (is_pool(s) || storage_has_same_dir(s, other, "images")))
                        strlist_append(ret, other->id);
        }
}

/* Calls the storage's worker, and takes ownership of `args`. Fails at once for a storage that is known to be down. */
static int ask(Job *j, const Candidate *one, const char *op, json_object *args, json_object **ret)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *owned = args;
        const StorageConfig *s = core_find_usable(job_get_core(j), one->storage->id, &why);
        const StorageCall call = { op, owned, .fd = -1, .timeout_usec = CALL_TIMEOUT_USEC, .needs_activation = true };

        if (!s || !owned || storage_get_status(job_get_core(j), s)->state == STORAGE_INACTIVE)
                return -EHOSTDOWN;
        return job_storage(j, s, &call, ret, &why);
}

/* Writes, finds or removes a probe file. Returns 1 if that worked, 0 if not, or an error if the storage can't tell. */
static int use_probe_file(Job *j, const Candidate *one, const char *how, const char *name)
{
        AUTO_JSON *answer = NULL;

        TRY(ask(j, one, "identify", JSON_OBJECT(J_STRING("mark", how), J_STRING("name", name)), &answer));
        return str_eq(json_get_string(answer, "mark"), how);
}

static bool has_volumes(Job *j, const Candidate *one)
{
        AUTO_JSON *rows = NULL;

        return ask(j, one, "list", json_empty_object(), &rows) >= 0 && json_count_rows(rows) > 0;
}

static bool both_have_volumes(Job *j, const Candidate *a, const Candidate *b)
{
        return has_volumes(j, a) && has_volumes(j, b);
}

/*
 * Tests which other storages use the same directory as `one`. With `is_with_all` it tests all of them, and otherwise
 * only those that are already recorded as using that directory.
 */
static void compare_one(Job *j, Comparison *k, const Candidate *one, bool is_with_all)
{
        const char *source = storage_get_source(one->storage);
        char probe[IDENTITY_MARK_SIZE] = "";

        VEC_EACH (other, &k->all) {
                const PairName pair = name_pair(source, storage_get_source(other->storage));
                bool was_same = json_get(get_part(job_get_core(j), "same"), pair.text);
                int found;

                const bool is_due = is_with_all || was_same;
                if (!is_due || is_pool(other->storage))
                        continue;
                if (str_eq(source, storage_get_source(other->storage)) || json_get(k->pairs, pair.text) ||
                    !storage_has_same_dir(one->storage, other->storage, "images"))
                        continue;
                if (!probe[0]) {
                        identity_make_mark(probe);
                        if (use_probe_file(j, one, "write", probe) <= 0)
                                return;
                }
                found = use_probe_file(j, other, "look", probe);
                if (found > 0 && !was_same)
                        log_info("storages '%s' and '%s' are one directory, so they share their leases",
                                 one->storage->id, other->storage->id);
                if (found > 0)
                        JSON_SET(k->pairs, J_BOOL01(pair.text, true));
                else if (found == 0 && was_same && both_have_volumes(j, one, other))
                        JSON_SET(k->pairs, J_BOOL01(pair.text, found));
        }
        if (probe[0])
                /* Ignore a failure, because the plugin removes leftover probe files later. */
                (void) use_probe_file(j, one, "remove", probe);
}

/*
 * Finds all storage aliases, which are storages that use the same directory. Comparing each pair would take too long.
 * So the new storages write a probe file of the same name, one after the other. Only a storage that sees the file
 * without having written it is then compared with each other storage.
 */
static void compare_all(Job *j, Comparison *k)
{
        char probe[IDENTITY_MARK_SIZE];
        bool has_any_probe_file = false;

        identity_make_mark(probe);
        for (size_t i = 0; i < 2 * k->all.n; i++) {
                Candidate *one = &k->all.items[i % k->all.n];
                int found;

                if (one->is_new != (i < k->all.n) || is_pool(one->storage))
                        continue;
                found = has_any_probe_file ? use_probe_file(j, one, "look", probe) : 0;
                if (found == 0 && one->is_new && k->all.n > 1) {
                        one->has_probe_file = use_probe_file(j, one, "write", probe) > 0;
                        has_any_probe_file |= one->has_probe_file;
                        found = one->has_probe_file ? 0 : -EIO;
                }
                one->has_answered = found >= 0;
                one->has_volumes = !one->is_new || k->all.n == 1 || (found >= 0 && has_volumes(j, one));
                compare_one(j, k, one, found > 0);
        }
        VEC_EACH (one, &k->all)
                if (one->has_probe_file)
                        (void) use_probe_file(j, one, "remove", probe);
}

/* --- asking whether two storages use the same Ceph pool */

static void compare_pools(Job *j, Comparison *k)
{
        VEC_EACH (one, &k->all) {
                AUTO_JSON *answer = NULL;

                if (!is_pool(one->storage) || ask(j, one, "identify", json_empty_object(), &answer) < 0)
                        continue;
                (void) snprintf(one->cluster_id, sizeof(one->cluster_id), "%.*s",
                                (int) storage_get_traits(one->storage)->cluster_id_length,
                                json_get_string(answer, "id") ?: "");
                one->has_answered = one->has_volumes = one->cluster_id[0];
                for (const Candidate *other = k->all.items; one->has_answered && other < one; other++) {
                        const PairName pair =
                                name_pair(storage_get_source(one->storage), storage_get_source(other->storage));

                        if (other->has_answered && storage_aliases_are_namesakes(one->storage, other->storage))
                                JSON_SET(k->pairs, J_BOOL01(pair.text, str_eq(one->cluster_id, other->cluster_id)));
                }
        }
}

/* --- updating the record of aliases after storage.cfg has changed */

/*
 * Updates the entries of removed storages in the record of aliases, so that these storages are compared anew if they
 * are added again. Drops the oldest such entries.
 */
static void note_removals(const Config *config, json_object *rows)
{
        int n_surplus = json_object_object_length(rows) - (int) config->n_storages - REMOVED_MAX;

        json_object_object_foreach (rows, id, row) {
                if (config_find(config, id))
                        continue;
                if (n_surplus-- > 0 || !json_get(row, "source"))
                        json_object_object_del(rows, id);
                else
                        json_object_object_del(row, "compared");
        }
}

/*
 * Updates the storages that `one` has not been compared with. Only its first comparison adds some: a storage that stops
 * answering later has not become another directory.
 */
static int note_unseen(const Comparison *k, const Candidate *one, json_object *row)
{
        const bool is_first = !json_get(row, "compared");
        json_object *unseen = json_ensure(row, "unseen", json_empty_object);

        if (!unseen)
                return -ENOMEM;
        json_object_object_foreach (unseen, id, flag) {
                (void) flag;
                if (!config_find(k->config, id))
                        json_object_object_del(unseen, id);
        }
        VEC_EACH (other, &k->all) {
                if (one->is_new && one->has_answered && other->has_answered)
                        json_object_object_del(unseen, other->storage->id);
                else if (is_first && need_comparison_with_each_other(one->storage, other->storage))
                        JSON_SET(unseen, J_BOOL01(other->storage->id, true));
        }
        if (json_object_object_length(unseen) == 0)
                json_object_object_del(row, "unseen");
        return 0;
}

static int apply(const Comparison *k, json_object *record)
{
        json_object *rows = json_get(record, "storages"), *same = json_get(record, "same");

        note_removals(k->config, rows);
        for (size_t i = 0; i < k->config->n_storages; i++) {
                const StorageConfig *s = k->config->storages[i];

                if (belongs_on_record(s) && !find_row(rows, s))
                        JSON_SET(rows, J_VALUE(s->id, JSON_OBJECT(J_STRING("source", storage_get_source(s)))));
        }
        VEC_EACH (one, &k->all) {
                json_object *row = json_get(rows, one->storage->id);

                TRY(note_unseen(k, one, row));
                JSON_SET(row, J_BOOL01("compared", one->has_answered && one->has_volumes));
        }
        json_object_object_foreach (k->pairs, pair, is_same) {
                if (!json_object_get_boolean(is_same))
                        json_object_object_del(same, pair);
                else
                        JSON_SET(same, J_BOOL01(pair, true));
        }
        return 0;
}

static int edit(Job *j, const char *text, size_t len, void *comparison, StrBuf *to, struct storaged_error *err)
{
        void *record = NULL;
        int r;

        (void) j, (void) err;
        TRY(parse(text, len, &record));
        r = apply(comparison, record);
        if (r >= 0)
                strbuf_addf(to, "%s\n", json_text(record));
        free_record(record);
        return r;
}

static bool has_news(Core *c, const Comparison *k)
{
        json_object *record = (json_object *) cluster_file_get(c, &storage_aliases_file);
        AUTO_JSON *next = NULL;

        return !record || json_object_deep_copy(record, &next, NULL) < 0 || apply(k, next) < 0 ||
               !json_object_equal(record, next);
}

static int update(Job *j, void *data, struct storaged_error *err)
{
        AUTO(comparison_deinit) Comparison k = { .pairs = json_empty_object() };
        Core *c = job_get_core(j);
        const char *text = c->config->text ?: "";
        int r;

        (void) data;
        if (c->is_config_unknown || node_check_quorum(c, NULL, NULL) < 0)
                return 0;
        r = k.pairs ? config_parse(c->schema, text, strlen(text), &k.config) : -ENOMEM;
        for (size_t i = 0; r >= 0 && i < k.config->n_storages; i++) {
                const StorageConfig *s = k.config->storages[i];
                json_object *rows = get_part(c, "storages");
                const Candidate one = { s, .is_new = !was_compared(rows, s) || json_get(find_row(rows, s), "unseen") };

                if (can_compare(c, s))
                        VEC_APPEND(&k.all, one);
        }
        if (r < 0)
                return error_oom(err);
        compare_all(j, &k);
        compare_pools(j, &k);
        return has_news(c, &k) ? job_edit_file(j, &storage_aliases_file, edit, &k, err) : 0;
}

/*
 * Updates the record of storage aliases (several ids for the same data). The task is delayed so that the node that has
 * changed storage.cfg can do the update first. Code that needs the result sooner calls job_storage_aliases_update().
 */
const BackgroundTask storage_aliases_background_task = {
        .name = "compare",
        .id = "storages",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG,
        .delay_usec = 120 * USEC_PER_SEC,
        .period_usec = 600 * USEC_PER_SEC,
        .retry_first_usec = 60 * USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
        .run = update,
        .failure = "can't record which storages have the same volumes",
};

/* Returns whether the record of storage aliases already reflects that this storage was added or removed. */
static bool is_on_record(Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);
        json_object *row;

        if (!s)
                return !json_get(json_get(get_part(c, "storages"), storage), "compared");
        if (!belongs_on_record(s) || !c->files)
                return true;
        row = find_row(get_part(c, "storages"), s);
        return row && (json_get(row, "compared") || !can_compare(c, s));
}

bool storage_aliases_id_was_elsewhere(Core *c, const StorageConfig *s)
{
        json_object *rows = get_part(c, "storages");

        return json_get(rows, s->id) && !find_row(rows, s);
}

static int await_update(Job *j, uint64_t end_usec, struct storaged_error *err)
{
        while (now_usec() < end_usec && background_task_is_running(job_get_core(j), &storage_aliases_background_task))
                TRY(job_sleep(j, UPDATE_PAUSE_USEC, err));
        return 0;
}

int job_storage_aliases_compare(Job *j, struct storaged_error *err)
{
        background_task_begin(job_get_core(j), &storage_aliases_background_task);
        return await_update(j, now_usec() + UPDATE_WAIT_USEC, err);
}

int job_storage_aliases_update(Job *j, const char *storage, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (is_on_record(c, storage))
                return 0;
        /*
         * Wait for the update only once for each version of storage.cfg. Otherwise a record of aliases that can't be
         * written would delay every start of a guest.
         */
        if (!str_eq(c->storage_aliases.digest, c->config->digest)) {
                (void) snprintf(c->storage_aliases.digest, sizeof(c->storage_aliases.digest), "%s", c->config->digest);
                c->storage_aliases.wait_end_usec = now_usec() + UPDATE_WAIT_USEC;
                background_task_begin(c, &storage_aliases_background_task);
        }
        return await_update(j, c->storage_aliases.wait_end_usec, err);
}
