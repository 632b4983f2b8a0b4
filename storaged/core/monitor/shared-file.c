/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/monitor/shared-file.h"

typedef struct SharedFile {
        const char *name;
        StrBuf *to;
        const char *text;
        size_t len;
        const Fence *fence;
} SharedFile;

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        const SharedFile *f = data;
        size_t len = 0;
        int r = str_printf(&path, "%s/%s", c->paths.cluster, f->name);

        if (r >= 0)
                r = fs_read_file(path, SHARED_FILE_MAX, &text, &len);
        if (r >= 0 || r == -ENOENT) {
                strbuf_add(f->to, text, len);
                r = strbuf_error(f->to);
        }
        return r < 0 ? error_set(err, r, "can't read %s/%s: %s", c->paths.cluster, f->name, fs_strerror(r)) : 0;
}

int job_shared_file_read(Job *j, const char *name, StrBuf *to, struct storaged_error *err)
{
        if (job_get_core(j)->is_stopping) /* a file system that hangs must not delay the stop */
                return error_set(err, -ECANCELED, "storaged is stopping");
        return job_aside(j, read_file, &(SharedFile) { .name = name, .to = to }, err);
}

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *dir = NULL;
        const SharedFile *f = data;
        int r = f->len > SHARED_FILE_MAX ? -EFBIG : str_printf(&path, "%s/%s", c->paths.cluster, f->name);

        if (r >= 0)
                r = str_printf(&dir, "%s/storaged", c->paths.priv);
        if (r >= 0)
                r = fs_mkdir_p(dir, 0700);
        if (r >= 0)
                r = fs_write_fenced(path, f->text, f->len, 0600, f->fence);
        return r < 0 ? error_set(err, r, "can't write %s/%s: %s", c->paths.cluster, f->name, fs_strerror(r)) : 0;
}

int job_shared_file_write(Job *j, const char *name, const ClusterLock *lock, const char *text, size_t len,
                          struct storaged_error *err)
{
        AUTO(fence_deinit) Fence fence = { 0 };
        int r = cluster_lock_prove(lock, &fence, err);

        return r < 0 ? r
                     : job_aside(j, write_file,
                                 &(SharedFile) { .name = name, .text = text, .len = len, .fence = &fence }, err);
}
