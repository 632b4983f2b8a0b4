/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes and lists marks (core/volume/mark.h). They change under the storage's lock, like the leases that they guard.
 */
#include "core/move/parts.h"

#include "core/config/config.h"
#include "core/guest/guard.h"
#include "core/nodes/nodes.h"
#include "core/storage/call-lock.h"
#include "core/volume/mark.h"

#define LOCK_WAIT_USEC (60 * USEC_PER_SEC)

typedef struct MarkFile {
        char *path;
        json_object *mark; /* NULL: none */
        ClusterLock *lock;
        Fence fence;
} MarkFile;

static void file_deinit(MarkFile *f)
{
        free(f->path);
        json_object_put(f->mark);
        fence_deinit(&f->fence);
        (void) cluster_lock_release(f->lock);
}

static int load(Core *c, void *data, struct storaged_error *err)
{
        MarkFile *f = data;

        (void) c;
        return mark_load(f->path, &f->mark, err);
}

static int store(Core *c, void *data, struct storaged_error *err)
{
        MarkFile *f = data;
        int r = cluster_lock_check_fence(&f->fence, err);

        (void) c;
        if (r < 0)
                return r;
        r = f->mark ? record_write(f->path, f->mark, &f->fence) : fs_unlink_fenced(f->path, &f->fence);
        return r < 0 ? error_set(err, r, "can't write %s: %s", f->path, fs_strerror(r)) : 0;
}

static int file_open(Job *j, const char *volid, bool for_change, MarkFile *f, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        int r = volid_split(volid, storage, &volname, err);

        if (r < 0)
                return r;
        s = config_find(c->config, storage);
        if (!s)
                return error_set(err, -ENODEV, "storage '%s' does not exist", storage);
        r = move_check_memory(mark_path(&c->paths, volid, !s->is_shared, &f->path), err);
        if (r >= 0 && for_change)
                r = node_check_quorum(c, s, err);
        if (r >= 0 && for_change)
                r = job_lock_storage(j, storage, LOCK_WAIT_USEC, &f->lock, err);
        return r < 0 ? r : job_aside(j, load, f, err);
}

static int file_replace(Job *j, MarkFile *f, json_object *mark, struct storaged_error *err)
{
        int r = cluster_lock_prove(f->lock, &f->fence, err);

        json_object_put(f->mark);
        f->mark = json_object_get(mark);
        return r < 0 ? r : job_aside(j, store, f, err);
}

bool marks_is_stale(json_object *mark, json_object *row)
{
        return json_get(mark, "identity") && json_get_int(mark, "identity", 0) != json_get_int(row, "ctime", 0);
}

static bool is_ours(const Move *m, json_object *mark)
{
        return str_eq(json_get_string(mark, "id"), json_get_string(m->journal, "id"));
}

static bool is_moved(json_object *mark)
{
        return str_eq(json_get_string(mark, "state"), "moved");
}

int marks_read(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(file_deinit) MarkFile f = { 0 };
        int r = file_open(j, volid, false, &f, err);

        if (r >= 0)
                *ret = TAKE(f.mark);
        return r;
}

int marks_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *mark = NULL;
        int r = marks_read(j, volid, &mark, err);

        return r < 0 ? r : is_ours(m, mark);
}

/* A template never changes, so its ctime tells it from a later volume of the same name. 0: unknown. */
static int64_t identify_template(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *row = NULL;

        (void) move_call(j, VOLUME_STAT, volid, json_object_new_object(), &row, &ignored);
        return json_get_int(row, "ctime", 0);
}

bool marks_knows_copy(Job *j, json_object *mark)
{
        int64_t identity = json_get_int(mark, "copy_identity", 0);

        return identity != 0 && identity == identify_template(j, json_get_string(mark, "to"));
}

int marks_set(Job *j, const Move *m, json_object *disk, const char *side, const char *state, struct storaged_error *err)
{
        const char *volid = json_get_string(disk, side);
        AUTO(file_deinit) MarkFile f = { 0 };
        AUTO_JSON *mark = NULL, *row = NULL;
        int r = str_eq(state, "moved") ? move_call(j, VOLUME_STAT, volid, json_object_new_object(), &row, err) : 0;
        int64_t copy = 0;

        if (row && source_is_template(json_get(disk, "source")))
                copy = identify_template(j, json_get_string(disk, "to"));
        if (r == -ENOENT)
                state = NULL;
        if (r >= 0 || r == -ENOENT)
                r = file_open(j, volid, true, &f, err);
        if (r < 0)
                return r;
        if (!state)
                return is_ours(m, f.mark) ? file_replace(j, &f, NULL, err) : 0;
        /* A target is new, so any mark with its name is stale. */
        if (str_eq(side, "from") && f.mark && !is_ours(m, f.mark))
                return error_set(err, -EBUSY, "volume '%s' is part of another move, on node '%s'", volid,
                                 json_get_string(f.mark, "node"));
        if (str_eq(state, "switching") && !is_ours(m, f.mark))
                return error_set(err, -ESTALE, "volume '%s' was unmarked during its move, and may have changed", volid);
        mark = TEXTS("volume", volid, "state", state, "from", json_get_string(disk, "from"), "to",
                     json_get_string(disk, "to"), "node", job_get_core(j)->node, "id",
                     json_get_string(m->journal, "id"));
        mark = move_with(mark, "since", json_object_new_uint64(clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        if (row)
                mark = move_with(mark, "identity", json_object_new_int64(json_get_int(row, "ctime", 0)));
        if (copy != 0)
                mark = move_with(mark, "copy_identity", json_object_new_int64(copy));
        return mark ? file_replace(j, &f, mark, err) : move_check_memory(-ENOMEM, err);
}

/* --- for others */

static int list_directory(Core *c, bool is_local, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = mark_directory(&c->paths, is_local, &dir);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        if (r < 0)
                return r == -ENOENT ? 0 : error_set(err, r, "can't list the moves: %s", fs_strerror(r));
        strlist_sort(&names);
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO(freep) char *path = NULL;
                AUTO_JSON *mark = NULL;

                r = move_check_memory(str_printf(&path, "%s/%s", dir, names.items[i]), err);
                if (r >= 0 && str_ends_with(path, ".json"))
                        r = mark_load(path, &mark, err);
                if (!mark)
                        continue;
                r = move_check_memory(json_push(rows, TAKE(mark)), err);
        }
        return r;
}

static int list(Core *c, void *rows, struct storaged_error *err)
{
        int r = list_directory(c, false, rows, err);

        return r < 0 ? r : list_directory(c, true, rows, err);
}

int job_move_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = json_object_new_array();
        int r = rows ? job_aside(j, list, rows, err) : move_check_memory(-ENOMEM, err);

        if (r >= 0)
                *ret = TAKE(rows);
        return r;
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_move_list(j, ret, err);
}

void move_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "moves", .run = list_run }, fn, userdata);
}

int job_move_delete_old(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *row = NULL, *mark = NULL;
        int r;

        if (!move_find_storage(j, volid, err))
                return err->code;
        r = move_call(j, VOLUME_STAT, volid, json_object_new_object(), &row, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = marks_read(j, volid, &mark, err);
        if (r >= 0 && (!is_moved(mark) || marks_is_stale(mark, row)))
                return error_set(err, -EINVAL, "volume '%s' was not left behind by a move, or has changed since",
                                 volid);
        if (r >= 0)
                r = job_guard(j, volid, NULL, GUARD_DISCARD, err);
        if (r >= 0 && json_get_bool(row, "protected", false)) /* its copy is protected now */
                r = move_call(j, VOLUME_SET_ATTRIBUTES, volid,
                              move_with(json_object_new_object(), "protected", json_object_new_boolean(false)), NULL,
                              err);
        return r < 0 ? r : move_do(j, VOLUME_FREE, volid, err);
}

static int unmark_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(file_deinit) MarkFile f = { 0 };
        const char *volid = data;
        int r = volid ? file_open(j, volid, true, &f, err) : move_check_memory(-ENOMEM, err);
        const Move *m;

        (void) ret;
        if (r < 0)
                return r;
        if (!f.mark)
                return error_set_param(err, -ENOENT, "volume", "volume '%s' is not marked", volid);
        m = move_find(volid);
        if (m && m->spec)
                return error_set(err, -EBUSY, "volume '%s' is being moved: stop the task instead", volid);
        if (!is_moved(f.mark) && !str_eq(json_get_string(f.mark, "node"), job_get_core(j)->node))
                r = node_check_gone(job_get_core(j), json_get_string(f.mark, "node"), err);
        return r < 0 ? r : file_replace(j, &f, NULL, err);
}

void move_unmark(Core *c, const char *volid, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) {
                          .name = "unmark", .id = volid, .run = unmark_run, .data = strdup(volid), .free_data = free },
                  fn, userdata);
}
