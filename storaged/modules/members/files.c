/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and writes the files of a node's membership without blocking the event loop. */
#include "modules/members/files.h"

#include <errno.h>
#include <libgen.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "wire/config/coroconf.h"
#include "wire/error-objects.h"

#define FILE_SIZE_MAX (1u << 20)
#define TIMEOUT_S 60
#define RACE_TRIES 3

typedef struct FileAccess {
        const char *path;
        const void *data;
        char **ret;
        size_t *len;
        mode_t mode;
        const Fence *fence;
        StrList *names;
} FileAccess;

char *member_path(const Core *c, const char *file)
{
        char *path = NULL;

        path = xasprintf("%s%s", c->paths.root, file);
        return path;
}

bool member_file_exists(const Core *c, const char *file)
{
        AUTO(freep) char *path = member_path(c, file);
        struct stat st;

        return path && lstat(path, &st) == 0;
}

int member_file_rename(const Core *c, const char *from, const char *to, struct storaged_error *err)
{
        AUTO(freep) char *source = member_path(c, from), *target = member_path(c, to);
        int r;

        if (!source || !target)
                return error_oom(err);
        r = rename(source, target) < 0 ? -errno : fs_fsync_dir_of(target);
        return r < 0 ? error_set(err, r, MSG(CANNOT_RENAME, "can't rename %s to %s: %s"), source, target, strerror(-r))
                     : 0;
}

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        FileAccess *a = data;
        int r = fs_read_file(a->path, FILE_SIZE_MAX, a->ret, a->len);

        (void) c;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), a->path, fs_strerror(r)) : 0;
}

int job_member_read(Job *j, const char *file, char **ret, size_t *ret_len, struct storaged_error *err)
{
        AUTO(freep) char *path = member_path(job_get_core(j), file);
        FileAccess a = { .path = path, .ret = ret, .len = ret_len };

        return path ? job_in_io_thread(j, read_file, &a, err) : error_oom(err);
}

int job_member_read_optional(Job *j, const char *file, char **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_member_read(j, file, ret, NULL, &why);

        return r < 0 && r != -ENOENT ? error_quote(err, r, &why, "%s", why.text) : 0;
}

int job_member_read_conf(Job *j, const char *file, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(job_member_read(j, file, &text, NULL, err));
        return coroconf_parse(text, ret, err);
}

static int list_dir(Core *c, void *data, struct storaged_error *err)
{
        FileAccess *a = data;
        int r = fs_list_dir(a->path, a->names);

        (void) c;
        return r < 0 && r != -ENOENT ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), a->path, fs_strerror(r))
                                     : 0;
}

int job_member_list(Job *j, const char *dir, StrList *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = member_path(job_get_core(j), dir);

        return path ? job_in_io_thread(j, list_dir, &(FileAccess) { .path = path, .names = ret }, err) : error_oom(err);
}

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        const FileAccess *a = data;
        AUTO(freep) char *copy = xstrdup(a->path);
        int r = fs_mkdir_p(dirname(copy), 0755);

        (void) c;
        if (r >= 0 && a->data)
                r = fs_write_fenced(a->path, a->data, *a->len, a->mode, a->fence);
        else if (r >= 0 && (r = fs_unlink_fenced(a->path, a->fence)) >= 0)
                r = fs_fsync_dir_of(a->path);
        return r < 0 ? error_set(err, r, "can't %s %s: %s", a->data ? "write" : "remove", a->path, fs_strerror(r)) : 0;
}

int job_member_write(Job *j, const char *file, const void *data, size_t len, mode_t mode, const ClusterLock *lock,
                     struct storaged_error *err)
{
        AUTO(freep) char *path = member_path(job_get_core(j), file);
        AUTO(fence_deinit) Fence fence = { 0 };
        FileAccess a = { .path = path, .data = data, .len = &len, .mode = mode, .fence = lock ? &fence : FENCE_NONE };

        if (!path)
                return error_oom(err);
        TRY(cluster_lock_prove(lock, &fence, err));
        return job_in_io_thread(j, write_file, &a, err);
}

int job_member_remove_dir(Job *j, const char *dir, struct storaged_error *err)
{
        AUTO(freep) char *path = member_path(job_get_core(j), dir);
        const char *argv[] = { "rm", "-rf", "--one-file-system", "--", path, NULL };

        if (!path)
                return error_oom(err);
        /* rm fails if this daemon publishes a record in the directory meanwhile, so try again. */
        for (int tries = 1; tries < RACE_TRIES; tries++) {
                AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;

                TRY(job_run(j, argv, TIMEOUT_S, &result, err));
                if (result.status == 0)
                        return 0;
        }
        return job_run(j, argv, TIMEOUT_S, NULL, err);
}

int job_member_find(Job *j, const char *const *tests, char **ret, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        const char *argv[18] = { "find", job_get_core(j)->paths.cluster, "-ignore_readdir_race" };
        size_t n = 3;
        int r;

        while (*tests)
                argv[n++] = *tests++;
        argv[n++] = "-print0";
        argv[n] = "-quit";
        /* find fails if a lock's directory vanishes while find enters it, so try again. */
        for (int tries = 0; tries < RACE_TRIES; tries++) {
                proc_result_deinit(&result);
                r = job_run(j, argv, TIMEOUT_S, &result, err);
                if (r < 0 || result.status == 0)
                        break;
        }
        if (r >= 0 && result.status != 0)
                return error_set(err, -EIO, "%s", result.last_error);
        if (r >= 0 && result.out_len > 0)
                *ret = TAKE(result.out);
        return r;
}

int job_member_remove_records(Job *j, const RecordKind *kind, const char *name, struct storaged_error *err)
{
        const Paths *p = &job_get_core(j)->paths;
        AUTO(freep) char *path = NULL;
        int r = !name && strchr(kind->path, '*') ? record_directory(p, kind, &path) : record_path(p, kind, name, &path);

        if (r < 0)
                return r == -EINVAL ? error_set(err, r, MSG(INVALID_NAME_RECORD, "invalid name '%s' of a record"), name)
                                    : error_oom(err);
        return job_member_remove_dir(j, path + strlen(p->root), err);
}
