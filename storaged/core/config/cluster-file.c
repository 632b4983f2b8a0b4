/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps parsed copies of files in the cluster directory, such as user.cfg.
 *
 * A file is read again when a change is reported. Each request that uses a file also checks its size and time, because
 * a revoked permission must be gone for the very next request. That check has a short timeout (base/guard.h).
 *
 * If a file can't be read, its last content stays in force, and we retry each second.
 */
#include "core/config/cluster-file.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/textfile.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/config/oversize.h"
#include "core/job/aside.h"

#define FILE_SIZE_MAX (16u << 20)

typedef struct ClusterFile {
        const ClusterFileType *type;
        Core *core;
        char *path;
        void *value;
        char digest[DIGEST_SHA1_HEX]; /* the digest of the text from which `value` was parsed */
        FsSeen seen;
        int error;         /* the result of the last read */
        bool is_checked;   /* the file was checked for changes since the last request began */
        bool is_reading;   /* a read runs in the background */
        bool is_overtaken; /* the result of the background read may already be out of date */
} ClusterFile;

struct ClusterFiles {
        size_t n_files;
        ClusterFile files[16];
};

/*
 * The data that a thread reads from a file or writes to it. It has its own copy of the path, because a hung thread may
 * outlive the ClusterFile.
 */
typedef struct Content {
        Aside work;
        ClusterFile *file;
        char *path, *text;
        size_t len;
        FsSeen seen;
        Fence fence;
        int r;
} Content;

static Content *content_free(Content *x)
{
        if (x->text)
                explicit_bzero(x->text, x->len);
        fence_deinit(&x->fence);
        free(x->text);
        free(x->path);
        free(x);
        return NULL;
}
DEFINE_CLEANUP(Content *, content_free)

static Content *content_new(ClusterFile *f)
{
        Content *x = xcalloc(1, sizeof(*x));

        x->file = f;
        x->path = xstrdup(f->path);
        return x;
}

static ClusterFile *find_file(const Core *c, const ClusterFileType *type)
{
        size_t i = 0;

        while (i < c->files->n_files && c->files->files[i].type != type)
                i++;
        assert(i < c->files->n_files);
        return &c->files->files[i];
}

/* --- reading and parsing a file when it has changed */

static void read_in_background(ClusterFile *f);

static int parse_content(ClusterFile *f, const Content *x)
{
        const char *text = x->text ? x->text : "";
        char digest[DIGEST_SHA1_HEX];
        void *value = NULL, *before = f->value;

        digest_sha1_hex(text, x->len, digest);
        if (str_eq(digest, f->digest))
                return 0;
        TRY(f->type->parse(text, x->len, &value));
        f->value = value;
        (void) memcpy(f->digest, digest, sizeof(digest));
        if (f->type->changed)
                f->type->changed(f->core, before, value);
        if (before)
                f->type->free(before);
        return 0;
}

static void put_in_force(const Content *x)
{
        ClusterFile *f = x->file;
        int r = x->r < 0 ? x->r : parse_content(f, x);

        (void) oversize_note(f->type->name, x->r, FILE_SIZE_MAX, NULL);
        if (r < 0 && r != f->error)
                log_error("can't read %s: %s%s", f->path, fs_strerror(r),
                          f->value ? "; its last content stays in force" : "");
        f->error = r;
        f->seen = x->seen;
        f->is_overtaken = true;
        if (r < 0)
                background_task_schedule(f->core, &cluster_files_background_task, USEC_PER_SEC);
}

static int content_read(Core *c, void *data, struct storaged_error *err)
{
        Content *x = data;

        (void) c;
        x->r = fs_look(x->path, &x->seen); /* stat before reading, so that a change during the read is noticed later */
        if (x->r >= 0)
                x->r = fs_read_file(x->path, FILE_SIZE_MAX, &x->text, &x->len);
        if (x->r == -ENOENT)
                x->r = 0;
        return x->r < 0 ? error_set(err, x->r, MSG(CANNOT_READ, "can't read %s: %s"), x->path, fs_strerror(x->r)) : 0;
}

static void background_run(Aside *work)
{
        (void) content_read(work->core, work->userdata, NULL); /* the result is also stored in the Content */
}

static void background_done(Aside *work)
{
        AUTO(content_freep) Content *x = work->userdata;

        x->file->is_reading = false;
        if (x->file->is_overtaken)
                read_in_background(x->file);
        else
                put_in_force(x);
}

static void read_in_background(ClusterFile *f)
{
        Content *x;

        f->is_overtaken = f->is_reading;
        if (f->is_reading || f->core->is_stopping)
                return;
        x = content_new(f);
        f->is_reading = true;
        x->work = (Aside) { .run = background_run, .done = background_done, .userdata = x };
        aside_begin(f->core, &x->work);
}

static void check_file(ClusterFile *f)
{
        AUTO(content_freep) Content *x = NULL;
        FsSeen now;

        /* Skip the check without quorum, because the cluster file system can't change then. */
        if (f->value && guard_covers(f->path) && !membership_is_quorate(f->core->members))
                return;
        if (file_cache_glance(f->path, &now) < 0 || (f->value && memcmp(&now, &f->seen, sizeof(now)) == 0))
                return;
        x = content_new(f);
        x->seen = now;
        x->r = fs_glance_file(x->path, FILE_SIZE_MAX, &x->text, &x->len);
        if (x->r == -ENOENT)
                x->r = 0;
        if (x->r != -ETIMEDOUT)
                put_in_force(x);
        else if (!f->is_reading)
                read_in_background(f);
}

const void *cluster_file_get(Core *c, const ClusterFileType *type)
{
        ClusterFile *f;

        if (!c->files)
                return NULL;
        f = find_file(c, type);
        if (!f->is_checked) {
                f->is_checked = true;
                check_file(f);
        }
        return f->value;
}

const void *cluster_file_refresh(Core *c, const ClusterFileType *type)
{
        if (c->files)
                find_file(c, type)->is_checked = false;
        return cluster_file_get(c, type);
}

void cluster_files_check(Core *c)
{
        for (size_t i = 0; c->files && i < c->files->n_files; i++)
                (void) cluster_file_get(c, c->files->files[i].type);
}

void cluster_files_expire(Core *c)
{
        for (size_t i = 0; c->files && i < c->files->n_files; i++)
                c->files->files[i].is_checked = false;
}

static void cluster_files_changed(Core *c, const char *name)
{
        for (size_t i = 0; c->files && i < c->files->n_files; i++)
                if (!name || str_eq(name, c->files->files[i].type->name))
                        read_in_background(&c->files->files[i]);
}

static void on_file(Core *c, const BackgroundEvent *e)
{
        cluster_files_changed(c, e->path);
}

static int read_failed(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        (void) data, (void) err;
        for (size_t i = 0; i < c->files->n_files; i++)
                if (c->files->files[i].error < 0)
                        read_in_background(&c->files->files[i]);
        return 0;
}

const BackgroundTask cluster_files_background_task = { "read", "cluster files", .files = WATCHED_FILES("*"),
                                                       .on_event = on_file, .run = read_failed };

int cluster_files_open(Core *c, const ClusterFileType *const *types)
{
        c->files = c->files ?: xcalloc(1, sizeof(*c->files));
        for (; *types; types++) {
                ClusterFile *f = &c->files->files[c->files->n_files++];

                assert(c->files->n_files <= ELEMENTSOF(c->files->files));
                *f = (ClusterFile) { .type = *types, .core = c };
                f->path = xasprintf("%s/%s", c->paths.cluster, f->type->name);
                if (!c->is_passive && !c->is_late)
                        read_in_background(f);
        }
        return 0;
}

void cluster_files_close(Core *c)
{
        for (size_t i = 0; c->files && i < c->files->n_files; i++) {
                ClusterFile *f = &c->files->files[i];

                if (f->value)
                        f->type->free(f->value);
                free(f->path);
        }
        free(TAKE(c->files));
}

/* --- locking, editing and writing a file from a job */

static Content *content_new_for(const Core *c, const ClusterFileType *type)
{
        Content *x;

        if (type->parse)
                return content_new(find_file(c, type));
        x = xcalloc(1, sizeof(*x));
        x->path = xasprintf("%s/%s", c->paths.cluster, type->name);
        return x;
}

int job_lock_file(Job *j, const ClusterFileType *type, ClusterLock **ret, struct storaged_error *err)
{
        if (!job_get_core(j)->locks)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CHANGING_NEEDS_RUNNING_STORAGED, "changing %s needs a running storaged"),
                                 type->name);
        return job_lock(j, type->lock, false, LOCK_WAIT_BRIEF_USEC, ret, err);
}

int job_read_file(Job *j, const ClusterFileType *type, char **ret, size_t *ret_len, struct storaged_error *err)
{
        AUTO(content_freep) Content *x = content_new_for(job_get_core(j), type);
        int r;

        r = job_in_io_thread(j, content_read, x, err);
        (void) oversize_note(type->name, r, FILE_SIZE_MAX, err);
        if (r < 0)
                return r;
        if (!x->text)
                x->text = xstrdup("");
        *ret = TAKE(x->text);
        if (ret_len)
                *ret_len = x->len;
        return 0;
}

static int content_write(Core *c, void *data, struct storaged_error *err)
{
        const Content *x = data;
        AUTO(freep) char *directory = xstrndup(x->path, (size_t) (strrchr(x->path, '/') - x->path));
        bool is_private = str_skip(x->path, c->paths.priv);
        int r = 0;

        TRY(cluster_lock_check_fence(&x->fence, err));
        if (is_private)
                r = fs_mkdir_p(directory, 0700);
        if (r >= 0)
                r = fs_write_fenced(x->path, x->text, x->len, is_private ? 0600 : 0640, &x->fence);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), x->path, fs_strerror(r)) : 0;
}

int job_write_file(Job *j, const ClusterFileType *type, const ClusterLock *lock, const char *text,
                   struct storaged_error *err)
{
        AUTO(content_freep) Content *x = content_new_for(job_get_core(j), type);

        x->text = xstrdup(text);
        x->len = strlen(text);
        if (x->len > FILE_SIZE_MAX)
                return error_set(err, -EFBIG, MSG(LARGER_THAN_BYTES, "%s would be larger than %u bytes"), x->path,
                                 FILE_SIZE_MAX);
        TRY(cluster_lock_prove(lock, &x->fence, err));
        TRY(job_in_io_thread(j, content_write, x, err));
        if (!x->file)
                return 0;
        x->seen.bytes = UINT64_MAX; /* an impossible size, so that the next check rereads the file */
        put_in_force(x);
        return 0;
}

/* An edit keeps the lines that it can't read. If they have a NUL byte, writing would cut the file off there. */
static int refuse_nul_byte(const ClusterFileType *type, const char *text, struct storaged_error *err)
{
        unsigned line = 1;

        for (const char *p = text; *p; p++)
                line += *p == '\n';
        return error_set(err, -EBADMSG, "%s: " TEXTFILE_NUL_MESSAGE, type->name, line);
}

int job_edit_file(Job *j, const ClusterFileType *type, cluster_file_edit_fn edit, void *data,
                  struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf next = STRBUF_INIT;
        AUTO(freep) char *text = NULL;
        ClusterLock *lock = NULL;
        size_t len = 0;
        int r = job_lock_file(j, type, &lock, err);

        strbuf_adds(&next, "");
        if (r >= 0)
                r = job_read_file(j, type, &text, &len, err);
        if (r >= 0)
                r = edit(j, text, len, data, &next, err);
        if (r == -ENOMEM || (r >= 0 && strbuf_error(&next) < 0))
                r = error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r >= 0 && (next.len != len || memcmp(next.data, text, len) != 0))
                r = strlen(next.data) < next.len ? refuse_nul_byte(type, text, err)
                                                 : job_write_file(j, type, lock, next.data, err);
        (void) cluster_lock_release(lock);
        return r;
}
