/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the paths of records (storaged's state files), and reads, writes and lists them. The job_*() functions run the
 * blocking functions in the I/O thread.
 */
#include "core/job/record.h"

#include <ctype.h>
#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/invariant.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "wire/json-literal.h"
#include "wire/json-scan.h"
#include "wire/volname.h"

#define NAME_MAX_LEN 160 /* leaves room for the name of a temporary file */
#define PATIENCE_S 2
#define PAUSE_USEC (200 * USEC_PER_MSEC)

/* --- building the file names and paths of records */

static bool is_plain_character(char c, bool is_first)
{
        return isalnum((unsigned char) c) || c == '-' || c == '_' || (c == '.' && !is_first);
}

int record_name(const char *text, char **ret)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        for (const char *s = text; *s; s++)
                if (is_plain_character(*s, s == text))
                        strbuf_addc(&b, *s);
                else
                        strbuf_addf(&b, "%%%02X", (unsigned) (unsigned char) *s);
        if (strbuf_error(&b) < 0)
                return -ENOMEM;
        if (b.len > NAME_MAX_LEN) {
                char hex[DIGEST_SHA1_HEX];

                digest_sha1_hex(text, strlen(text), hex);
                b.len = NAME_MAX_LEN - DIGEST_SHA1_HEX;
                strbuf_addf(&b, "~%s", hex); /* this can't collide with a plain name, which never has a ~ */
        }
        *ret = strbuf_take(&b);
        return *ret ? 0 : -ENOMEM;
}

static const char *get_place(const Paths *p, const RecordKind *k)
{
        if (k->place == RECORD_IN_CLUSTER)
                return p->cluster;
        return k->place == RECORD_ON_NODE ? p->lib : p->run;
}

static bool is_name(const RecordKind *k, const char *name)
{
        const char *slash = strchr(name, '/');

        if (!name[0] || name[0] == '.' || slash == name)
                return false;
        return !slash || ((k->flags & RECORD_NESTED) && slash[1] && slash[1] != '.' && !strchr(slash + 1, '/'));
}

int record_path(const Paths *p, const RecordKind *kind, const char *name, char **ret)
{
        const char *star = strchr(kind->path, '*');
        AUTO(freep) char *volid = NULL, *escaped = NULL;

        assert(!star == !name);
        if (!star) {
                *ret = xasprintf("%s/%s", get_place(p, kind), kind->path);
                return 0;
        }
        if ((kind->flags & RECORD_BY_VOLUME) && strchr(name, ':')) {
                TRY(volid_canonical(name, &volid));
                TRY(record_name(volid, &escaped));
                name = escaped;
        }
        if (!is_name(kind, name))
                return -EINVAL;
        *ret = xasprintf("%s/%.*s%s%s", get_place(p, kind), (int) (star - kind->path), kind->path, name, star + 1);
        return 0;
}

int record_directory(const Paths *p, const RecordKind *kind, char **ret)
{
        *ret = xasprintf("%s/%s", get_place(p, kind), kind->path);
        *strrchr(*ret, '/') = '\0';
        return 0;
}

const RecordKind *record_find_kind(enum record_place place, const char *path)
{
        RECORD_KIND_EACH (kind)
                if (kind->place == place && fnmatch(kind->path, path, 0) == 0)
                        return kind;
        return NULL;
}

/* --- building the error messages for records */

void record_expand(StrBuf *b, const char *text, const char *name, const char *path)
{
        while (*text) {
                const char *after_name = str_skip(text, "{name}"), *after_path = str_skip(text, "{path}");

                if (after_name) {
                        strbuf_adds(b, name ?: "");
                        text = after_name;
                } else if (after_path) {
                        strbuf_adds(b, path ?: "");
                        text = after_path;
                } else {
                        strbuf_addc(b, *text++);
                }
        }
}

int record_damaged(const Paths *p, const RecordKind *kind, const char *name, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(freep) char *path = NULL;

        if (record_path(p, kind, name, &path) < 0)
                return error_oom(err);
        record_expand(&b, kind->damage ?: "{path} is damaged", name, path);
        strbuf_adds(&b, ": ");
        record_expand(&b, kind->remedy ?: "remove it", name, path);
        if (strbuf_error(&b) >= 0 && !strstr(b.data, path))
                strbuf_addf(&b, " (%s)", path);
        return strbuf_error(&b) < 0 ? error_oom(err) : error_set(err, -EBADMSG, "%s", b.data);
}

static int report(int r, const char *action, const char *path, const char *name, struct storaged_error *err)
{
        char shown[80];

        if (r >= 0 || r == -ENOMEM)
                return r < 0 ? error_oom(err) : 0;
        if (!path)
                return error_set(err, r, MSG(INVALID_NAME, "invalid name '%s'"),
                                 str_show(name, strlen(name), shown, sizeof(shown)));
        return error_set(err, r, "can't %s %s: %s", action, path, fs_strerror(r));
}

/* --- reading and validating a record */

static bool is_valid(const RecordKind *k, const char *name, json_object *o)
{
        for (const char *const *key = k->required; key && *key; key++)
                if (!json_get_string(o, *key))
                        return false;
        return json_object_is_type(o, json_type_object) &&
               (!k->version || json_get_int(o, "version", 0) == (int64_t) k->version) &&
               (!k->name_key || !name || str_eq(json_get_string(o, k->name_key), name)) &&
               (!k->is_valid || k->is_valid(o));
}

int record_parse(const RecordKind *kind, const char *name, const char *text, size_t len, json_object **ret)
{
        AUTO(strbuf_deinit) StrBuf repaired = STRBUF_INIT;
        AUTO_JSON *o = NULL;
        int r = json_parse(text, len, &o);
        const bool may_have_cut_message = r == -EINVAL && (kind->flags & RECORD_HAS_MESSAGES);

        if (may_have_cut_message && len > 0 && !memchr(text, '\0', len)) {
                jsonw_repaired(&repaired, (Slice) { text, len });
                TRY(strbuf_error(&repaired));
                r = json_parse(repaired.data, repaired.len, &o);
        }
        if (r < 0 || !is_valid(kind, name, o))
                return r == -ENOMEM ? r : -EBADMSG;
        *ret = TAKE(o);
        return 0;
}

static int read_file(const char *path, char **ret, size_t *ret_len)
{
        int r = file_cache_read(path, RECORD_SIZE_MAX, ret, ret_len);

        if (r == -ENOTDIR)
                return -ENOENT;
        return r == -EFBIG ? -EBADMSG : r;
}

static int load_file(const RecordKind *kind, const char *name, const char *path, json_object **ret)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r = read_file(path, &text, &len);

        if (r >= 0)
                r = record_parse(kind, name, text, len, ret);
        return r == -EBADMSG && (kind->flags & RECORD_DISPOSABLE) ? -ENOENT : r;
}

int record_load_file(const RecordKind *kind, const char *path, json_object **ret)
{
        return load_file(kind, NULL, path, ret);
}

/* Reads a record as JSON into *ret, or, if `ret` is NULL, as text into *ret_text. */
static int load(const Paths *p, const RecordKind *kind, const char *name, json_object **ret, char **ret_text,
                struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r = record_path(p, kind, name, &path);

        if (r < 0)
                return r == -ENOMEM ? error_oom(err) : 0;
        r = ret ? load_file(kind, name, path, ret) : read_file(path, ret_text, NULL);
        if (r == -EBADMSG)
                return record_damaged(p, kind, name, err);
        return report(r == -ENOENT ? 0 : r, "read", path, name, err);
}

int record_load(const Paths *p, const RecordKind *kind, const char *name, json_object **ret, struct storaged_error *err)
{
        *ret = NULL;
        return load(p, kind, name, ret, NULL, err);
}

int record_load_text(const Paths *p, const RecordKind *kind, const char *name, char **ret, struct storaged_error *err)
{
        *ret = NULL;
        return load(p, kind, name, NULL, ret, err);
}

int record_exists(const Paths *p, const RecordKind *kind, const char *name)
{
        AUTO(freep) char *path = NULL;

        TRY(record_path(p, kind, name, &path));
        return fs_exists(path);
}

/* --- writing and removing a record */

static int write_file(const char *path, const char *text, const Fence *fence)
{
        AUTO(freep) char *dir = NULL;
        size_t len = strlen(text);
        int r = len > RECORD_SIZE_MAX ? -EFBIG : fs_write_fenced(path, text, len, 0600, fence);

        if (r != -ENOENT)
                return r;
        dir = xstrndup(path, (size_t) (strrchr(path, '/') - path)); /* create the missing directory, and retry */
        TRY(fs_mkdir_p(dir, 0700));
        return fs_write_fenced(path, text, len, 0600, fence);
}

/* Makes the text of the record's file. Refuses a record that its readers would take for a damaged one. */
static int format(const RecordKind *kind, const char *name, json_object *record, char **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!record)
                return error_oom(err);
        if (kind->version && !json_get(record, "version"))
                JSON_SET(record, J_INT("version", kind->version));
        if (!is_valid(kind, name, record))
                return invariant_refuse(name ?: kind->path, "the record could not be read again", err);
        jsonw_tree(&b, record);
        if (kind->flags & RECORD_NEWLINE)
                strbuf_addc(&b, '\n');
        *ret = strbuf_take(&b);
        return *ret ? 0 : error_oom(err);
}

int record_store_file(const RecordKind *kind, const char *path, json_object *record, const Fence *fence)
{
        AUTO(freep) char *text = NULL;

        TRY(format(kind, NULL, record, &text, NULL));
        return write_file(path, text, fence);
}

static int refuse_writer(const RecordKind *kind, const char *name, struct storaged_error *err)
{
        return error_set(err, -EPERM,
                         MSG(RECORD_HAS_OTHER_WRITER, "record %s (%s) may only be written by %s: report this as a bug"),
                         name ?: "", kind->path,
                         kind->writer == WRITER_ITS_NODE ? MSG(WRITER_IS_ITS_NODE, "its node")
                                                         : MSG(WRITER_HOLDS_ITS_LOCK, "the holder of its lock"));
}

int record_store_text(const Paths *p, const RecordKind *kind, const char *name, const char *text, const Fence *fence,
                      struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r = record_path(p, kind, name, &path);

        if (kind->writer == WRITER_LOCK_HOLDER && fence == FENCE_NONE)
                return refuse_writer(kind, name, err);
        if (r >= 0)
                r = write_file(path, text, fence);
        return report(r, "write", path, name, err);
}

int record_store(const Paths *p, const RecordKind *kind, const char *name, json_object *record, const Fence *fence,
                 struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(format(kind, name, record, &text, err));
        return record_store_text(p, kind, name, text, fence, err);
}

int record_remove(const Paths *p, const RecordKind *kind, const char *name, const Fence *fence,
                  struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r = record_path(p, kind, name, &path);

        if (r >= 0)
                r = fs_unlink_fenced(path, fence);
        if (r >= 0)
                r = fs_fsync_dir_of(path);
        return report(r == -ENOENT || r == -ENOTDIR ? 0 : r, "remove", path, name, err);
}

/* --- listing the records of one kind */

/* Appends the name of the record that a file holds. Appends nothing if the file is no record of this kind. */
static int add_name(const RecordKind *k, const char *file, StrList *ret)
{
        const char *pattern = strrchr(k->path, '/') ? strrchr(k->path, '/') + 1 : k->path;
        size_t head = strcspn(pattern, "*"), tail = strlen(pattern + head + 1);

        if (fnmatch(pattern, file, 0) != 0 || strlen(file) == head + tail || !is_name(k, file + head))
                return 0;
        if (tail == 0 && !(k->flags & RECORD_ANY_NAME) && strstr(file, ".tmp."))
                return 0;
        return strlist_add(ret, file + head, strlen(file) - head - tail);
}

static int list_dir(const char *dir, StrList *ret)
{
        int r = file_cache_list(dir, ret);

        return r == -ENOENT || r == -ENOTDIR ? 0 : r;
}

static int add_nested(const RecordKind *k, const char *dir, const char *part, StrList *ret)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *path = xasprintf("%s/%s", dir, part);

        TRY(list_dir(path, &files));
        for (size_t i = 0; i < files.n; i++) {
                AUTO(freep) char *file = xasprintf("%s/%s", part, files.items[i]);

                TRY(add_name(k, file, ret));
        }
        return 0;
}

int record_list_names(const Paths *p, const RecordKind *kind, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r;

        assert(strchr(kind->path, '*'));
        TRY(record_directory(p, kind, &dir));
        r = list_dir(dir, &files);
        for (size_t i = 0; r >= 0 && i < files.n; i++)
                r = kind->flags & RECORD_NESTED ? add_nested(kind, dir, files.items[i], ret)
                                                : add_name(kind, files.items[i], ret);
        strlist_sort(ret);
        return report(r, "list", dir ?: "", NULL, err);
}

bool record_is_temporary(const RecordEntry *entry)
{
        const char *volume = json_get_string(entry->data, "volume");

        return entry->name && strstr(entry->name, ".tmp.") && !str_ends_with(entry->path, ".json") &&
               !(volume && strstr(volume, ".tmp."));
}

static void record_deinit(RecordEntry *record)
{
        free(record->name);
        free(record->path);
        json_object_put(record->data);
}

void record_list_deinit(RecordList *list)
{
        for (size_t i = 0; i < list->n; i++)
                record_deinit(&list->items[i]);
        VEC_DEINIT(list);
}

static int add_record(const Paths *p, const RecordKind *kind, const char *name, RecordList *ret,
                      struct storaged_error *err)
{
        AUTO(record_deinit) RecordEntry record = { .name = xstrdup(name) };
        int r = record_path(p, kind, name, &record.path);

        if (r >= 0 && !(kind->flags & RECORD_OPAQUE))
                r = load_file(kind, name, record.path, &record.data);
        else if (r >= 0 && !name)
                r = fs_exists(record.path) ?: -ENOENT;
        if (r < 0 && r != -EBADMSG)
                return report(r == -ENOENT ? 0 : r, "read", record.path, name, err);
        VEC_APPEND(ret, record);
        record = (RecordEntry) { 0 };
        return 0;
}

static int add_records(const Paths *p, const RecordKind *kind, const StrList *names, RecordList *ret,
                       struct storaged_error *err)
{
        int first = 0;

        for (size_t i = 0; i < names->n; i++) {
                int r = add_record(p, kind, names->items[i], ret, first < 0 ? NULL : err);

                first = first ?: r;
        }
        return first;
}

static FileScan begin_scan(const RecordKind *kind)
{
        return kind->place == RECORD_IN_CLUSTER ? file_scan_begin() : (FileScan) { 0 };
}

int record_list_below(const Paths *p, const RecordKind *kind, const char *directory, RecordList *ret,
                      struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(file_scan_end) FileScan scan = begin_scan(kind);
        AUTO(freep) char *dir = NULL;
        int r;

        TRY(record_directory(p, kind, &dir));
        r = add_nested(kind, dir, directory, &names);
        strlist_sort(&names);
        TRY(report(r, "list", dir ?: "", NULL, err));
        return add_records(p, kind, &names, ret, err);
}

int record_list(const Paths *p, const RecordKind *kind, RecordList *ret, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = begin_scan(kind);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (!strchr(kind->path, '*'))
                return add_record(p, kind, NULL, ret, err);
        TRY(record_list_names(p, kind, &names, err));
        return add_records(p, kind, &names, ret, err);
}

/* --- accessing records from a job, through the I/O thread */

typedef struct RecordAccess {
        const RecordKind *kind;
        const char *name;
        json_object **ret; /* a read sets one of `ret`, `ret_text` and `list` */
        char **ret_text;
        RecordList *list;
        const char *text; /* the text that a change writes; NULL removes the record */
        Fence fence;
} RecordAccess;

static int read_in_thread(Core *c, void *data, struct storaged_error *err)
{
        const RecordAccess *a = data;

        if (a->list)
                return record_list(&c->paths, a->kind, a->list, err);
        return a->ret ? record_load(&c->paths, a->kind, a->name, a->ret, err)
                      : record_load_text(&c->paths, a->kind, a->name, a->ret_text, err);
}

int job_record_read(Job *j, const RecordKind *kind, const char *name, json_object **ret, struct storaged_error *err)
{
        return job_in_io_thread(j, read_in_thread, &(RecordAccess) { .kind = kind, .name = name, .ret = ret }, err);
}

int job_record_read_text(Job *j, const RecordKind *kind, const char *name, char **ret, struct storaged_error *err)
{
        return job_in_io_thread(j, read_in_thread, &(RecordAccess) { .kind = kind, .name = name, .ret_text = ret },
                                err);
}

int job_record_list(Job *j, const RecordKind *kind, RecordList *ret, struct storaged_error *err)
{
        return job_in_io_thread(j, read_in_thread, &(RecordAccess) { .kind = kind, .list = ret }, err);
}

static int change_in_thread(Core *c, void *data, struct storaged_error *err)
{
        const RecordAccess *a = data;

        return a->text ? record_store_text(&c->paths, a->kind, a->name, a->text, &a->fence, err)
                       : record_remove(&c->paths, a->kind, a->name, &a->fence, err);
}

/*
 * Returns whether a failed write or removal of a record should be retried. A timeout is retried only if the record's
 * kind sets `patience_s`.
 */
static bool is_transient(const RecordKind *k, int r)
{
        return k->place == RECORD_IN_CLUSTER &&
               (r == -EACCES || r == -EROFS || r == -EAGAIN || (r == -ETIMEDOUT && k->patience_s > 0));
}

/* Whether the record's name is that of the node, alone or with other parts, as in GROUP@NODE. */
static bool is_named_after(const char *name, const char *node)
{
        for (const char *at = strstr(name, node); at; at = strstr(at + 1, node)) {
                const bool begins_part = at == name || !isalnum((unsigned char) at[-1]);

                if (begins_part && !isalnum((unsigned char) at[strlen(node)]))
                        return true;
        }
        return false;
}

bool record_may_write(const RecordKind *kind, const char *name, const char *node, bool has_lock)
{
        if (kind->writer == WRITER_ITS_NODE)
                return is_named_after(name ?: "", node);
        return kind->writer != WRITER_LOCK_HOLDER || has_lock;
}

static int change(Job *j, const RecordKind *kind, const char *name, const char *text, const ClusterLock *lock,
                  struct storaged_error *err)
{
        uint64_t end = now_usec() + (kind->patience_s ?: PATIENCE_S) * USEC_PER_SEC;

        if (text && !record_may_write(kind, name, job_get_core(j)->node, lock))
                return refuse_writer(kind, name, err);
        for (;;) {
                RecordAccess a = { .kind = kind, .name = name, .text = text };
                int r = cluster_lock_prove(lock, &a.fence, err);

                if (r >= 0)
                        r = job_in_io_thread(j, change_in_thread, &a, err);
                fence_deinit(&a.fence);
                if (!is_transient(kind, r) || now_usec() > end)
                        return r;
                TRY(job_sleep(j, PAUSE_USEC, err));
        }
}

int job_record_write(Job *j, const RecordKind *kind, const char *name, json_object *record, const ClusterLock *lock,
                     struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(format(kind, name, record, &text, err));
        return change(j, kind, name, text, lock, err);
}

int job_record_write_text(Job *j, const RecordKind *kind, const char *name, const char *text, const ClusterLock *lock,
                          struct storaged_error *err)
{
        assert(text);
        return change(j, kind, name, text, lock, err);
}

int job_record_remove(Job *j, const RecordKind *kind, const char *name, const ClusterLock *lock,
                      struct storaged_error *err)
{
        return change(j, kind, name, NULL, lock, err);
}
