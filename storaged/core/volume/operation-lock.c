/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements operation locks, which protect a volume during a long task. A lock is published to the other nodes as the
 * record {"volume", "node", "kind", "operation", "upid"?}. The record's name begins with a digest of the volume's name.
 */
#include "core/volume/operation-lock.h"

#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/record-kinds.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/voided-task.h"
#include "wire/json-literal.h"

static const char *const kind_names[OP_LOCK_KIND_MAX] = { "read", "read-constant", "rewrite", "snapshots", "clone" };

struct OpLock {
        OpLock *next;
        Core *core;
        char *volid;
        char *record; /* the name of the lock's record; NULL while it is not published */
        char *upid;   /* the task that another node may stop; or NULL */
        const char *operation;
        enum op_lock_kind kind;
        bool is_void;
};

/* A search for the operation locks of one volume, under any of its ids. */
typedef struct Search {
        const char *volname; /* the volume's canonical name */
        char digest[DIGEST_SHA1_HEX];
        StrList storages;
        bool is_shared;
        RecordList records; /* the locks that other nodes have published */
} Search;

static void search_deinit(Search *s)
{
        strlist_deinit(&s->storages);
        record_list_deinit(&s->records);
}

static int search_init(Search *s, Core *c, const char *volid)
{
        char storage[STORAGE_ID_MAX];
        const StorageConfig *config;

        TRY(volid_split(volid, storage, &s->volname, NULL));
        config = config_find(c->config, storage);
        s->is_shared = !config || config->is_shared;
        s->volname = volname_canonical(s->volname);
        digest_sha1_hex(s->volname, strlen(s->volname), s->digest);
        return storage_aliases_list(c, storage, &s->storages);
}

static bool search_matches(const Search *s, const char *volid)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return volid_split(volid, storage, &volname, NULL) >= 0 && strlist_has(&s->storages, storage) &&
               str_eq(volname_canonical(volname), s->volname);
}

/*
 * Reads the operation locks that other nodes have published. The file cache is not checked for freshness again, because
 * the volume's lease has just been read.
 */
static int load_records(Core *c, void *data, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        Search *s = data;
        int r = TRY(record_list_names(&c->paths, &op_lock_record_kind, &names, err));

        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO_JSON *o = NULL;

                if (str_skip(names.items[i], s->digest))
                        r = record_load(&c->paths, &op_lock_record_kind, names.items[i], &o, err);
                if (!o || str_eq(json_get_string(o, "node"), c->node) ||
                    !search_matches(s, json_get_string(o, "volume")))
                        continue;
                VEC_APPEND(&s->records, ((RecordEntry) { .name = TAKE(names.items[i]), .data = TAKE(o) }));
        }
        return r;
}

static int job_search(Job *j, const char *volid, Search *s, struct storaged_error *err)
{
        if (search_init(s, job_get_core(j), volid) < 0)
                return error_oom(err);
        return s->is_shared ? job_in_io_thread(j, load_records, s, err) : 0;
}

/* Returns a record's kind of lock. An unknown kind, from a later release, counts as the strictest one. */
static enum op_lock_kind get_kind(json_object *record)
{
        for (enum op_lock_kind kind = 0; kind < OP_LOCK_KIND_MAX; kind++)
                if (str_eq(json_get_string(record, "kind"), kind_names[kind]))
                        return kind;
        return OP_LOCK_REWRITE;
}

static bool is_abandoned(const Core *c, json_object *record)
{
        const Member *m = membership_find(c->members, json_get_string(record, "node"));

        return !m || !m->is_online;
}

/* --- finding and invalidating operation locks, for other operations that need the volume */

static void note(OpLocks *holds, enum op_lock_kind kind, const char *node, const char *operation)
{
        (void) snprintf(holds->of[kind].node, sizeof(holds->of[kind].node), "%s", node);
        (void) snprintf(holds->of[kind].operation, sizeof(holds->of[kind].operation), "%s", operation);
}

int op_locks_find_here(Core *c, const char *volid, OpLocks *ret)
{
        AUTO(search_deinit) Search s = { 0 };
        int r = c->holds ? search_init(&s, c, volid) : 0;

        for (const OpLock *h = c->holds; r >= 0 && h; h = h->next)
                if (search_matches(&s, h->volid))
                        note(ret, h->kind, c->node, h->operation);
        return r;
}

int job_op_locks_find(Job *j, const char *volid, OpLocks *ret, struct storaged_error *err)
{
        AUTO(search_deinit) Search s = { 0 };

        TRY(job_search(j, volid, &s, err));
        VEC_EACH (e, &s.records) {
                if (is_abandoned(job_get_core(j), e->data))
                        ret->has_abandoned = true;
                else
                        note(ret, get_kind(e->data), json_get_string(e->data, "node"),
                             json_get_string(e->data, "operation"));
        }
        return op_locks_find_here(job_get_core(j), volid, ret) < 0 ? error_oom(err) : 0;
}

static int void_record(Job *j, const char *volid, const RecordEntry *e, const ClusterLock *lock,
                       struct storaged_error *err)
{
        const char *upid = json_get_string(e->data, "upid");

        TRY(job_record_remove(j, &op_lock_record_kind, e->name, lock, err));
        if (upid && !is_abandoned(job_get_core(j), e->data))
                voided_task_stop(job_get_core(j), volid, json_get_string(e->data, "node"), upid);
        return 0;
}

int job_op_locks_void(Job *j, const char *volid, unsigned kinds, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(search_deinit) Search s = { 0 };
        const Core *c = job_get_core(j);
        int r = job_search(j, volid, &s, err);

        VEC_EACH (e, &s.records)
                if (r >= 0 && ((kinds & 1u << get_kind(e->data)) || is_abandoned(c, e->data)))
                        r = void_record(j, volid, e, lock, err);
        for (OpLock *h = c->holds; r >= 0 && h; h = h->next)
                h->is_void |= (kinds & 1u << h->kind) && search_matches(&s, h->volid);
        return r;
}

/* --- creating, publishing and releasing a task's own operation lock */

int op_lock_new(Core *c, const char *volid, enum op_lock_kind kind, const char *operation, OpLock **ret)
{
        OpLock *h = xcalloc(1, sizeof(*h));

        assert(kind < OP_LOCK_KIND_MAX);
        *h = (OpLock) { .next = c->holds, .core = c, .volid = xstrdup(volid), .operation = operation, .kind = kind };
        *ret = c->holds = h;
        return 0;
}

void op_lock_set_task(OpLock *h, const char *upid)
{
        str_assign(&h->upid, upid);
}

OpLock *op_lock_free(OpLock *h)
{
        OpLock **link;

        if (!h)
                return NULL;
        for (link = &h->core->holds; *link != h;)
                link = &(*link)->next;
        *link = h->next;
        if (h->record && !h->core->is_stopping)
                background_task_schedule(h->core, &op_lock_background_task, 0);
        free(h->record);
        free(h->upid);
        free(h->volid);
        free(h);
        return NULL;
}

int job_op_lock_publish(Job *j, OpLock *h, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO_JSON *o = JSON_OBJECT(J_STRING("volume", h->volid), J_STRING("node", h->core->node),
                                   J_STRING("kind", kind_names[h->kind]), J_STRING("operation", h->operation),
                                   J_STRING("upid", h->upid));
        AUTO(search_deinit) Search s = { 0 };
        int r;

        h->is_void = false;
        if (search_init(&s, h->core, h->volid) < 0)
                return error_oom(err);
        if (!s.is_shared)
                return 0;
        h->record = xasprintf("%s-%s-%" PRIu64, s.digest, h->core->node, clock_usec(CLOCK_REALTIME));
        r = job_record_write(j, &op_lock_record_kind, h->record, o, lock, err);
        if (r < 0) {
                free(TAKE(h->record));
                /* Schedule a cleanup, because the lock's record may exist although the write has reported a failure. */
                background_task_schedule(h->core, &op_lock_background_task, 0);
        }
        return r;
}

int op_lock_report_void(const OpLock *h, struct storaged_error *err)
{
        return error_set(
                err, -ESTALE,
                MSG(ACTIVATED_CHANGED_WHILE_TASK_USED,
                    "volume '%s' was activated or changed while this task used it: stop its guest, and try again"),
                h->volid);
}

int job_op_lock_finish(Job *j, OpLock *h, struct storaged_error *err)
{
        if (h->record) {
                AUTO_JSON *o = NULL;
                int r = job_record_read(j, &op_lock_record_kind, h->record, &o, err);

                /*
                 * Remove the record even if none was found. The removal needs quorum, so its success proves that the
                 * read was current.
                 */
                if (r >= 0)
                        r = job_record_remove(j, &op_lock_record_kind, h->record, NULL, err);
                if (r < 0)
                        return h->is_void ? op_lock_report_void(h, err) : r;
                h->is_void |= !o;
                free(TAKE(h->record));
        }
        return h->is_void ? op_lock_report_void(h, err) : 0;
}

/* --- removing the lock records that a crash has left behind */

static bool is_in_use(const Core *c, const char *record)
{
        for (const OpLock *h = c->holds; h; h = h->next)
                if (str_eq(h->record, record))
                        return true;
        return false;
}

static int remove_leftovers(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        const Core *c = job_get_core(j);

        (void) data;
        TRY(job_record_list(j, &op_lock_record_kind, &records, err));
        VEC_EACH (e, &records)
                if (str_eq(json_get_string(e->data, "node"), c->node) && !is_in_use(c, e->name))
                        TRY(job_record_remove(j, &op_lock_record_kind, e->name, NULL, err));
        return 0;
}

const BackgroundTask op_lock_background_task = {
        .name = "release",
        .id = "holds",
        .wake_on = WAKE_ON_READY,
        .run = remove_leftovers,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
};
