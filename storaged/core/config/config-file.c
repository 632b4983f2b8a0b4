/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storage.cfg as a file. Each request looks whether its time has changed, and changes that other nodes make are
 * reported (cluster/watch.h); then it is read again. If it can't be read, the last configuration stays in force and it
 * is tried again each second.
 *
 * Only jobs write it. On a cluster file system that takes messages to all nodes and waits for their disks, so a thread
 * writes while the event loop goes on. After a timeout the job fails, and the thread no longer replaces the file.
 */
#include "core/config/config-file.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/digest.h"
#include "base/fs-parts.h"
#include "base/guard.h"
#include "base/ignored.h"
#include "base/log.h"
#include "base/message.h"
#include "base/offload.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/oversize.h"
#include "core/config/schema.h"
#include "core/job/aside.h"
#include "core/job/background-task.h"
#include "core/module.h"

#define CONFIG_SIZE_MAX (16u << 20)
#define CONFIG_MODE 0640
#define REREAD_USEC USEC_PER_SEC
#define WRITE_TIMEOUT_USEC (10 * USEC_PER_SEC)
#define END_WAIT_USEC USEC_PER_SEC

/* --- reading */

typedef struct Reading {
        Aside work;
        FsSeen seen;
        char *text;
        size_t len;
        int r;
        uint64_t turn; /* Core.config_turn at its start */
        config_read_fn fn;
        void *userdata;
} Reading;

static void reading_run(Aside *work)
{
        Reading *x = work->userdata;
        const char *path = work->core->paths.config;

        x->r = fs_look(path, &x->seen); /* first, so that a change while it is read is noticed later */
        if (x->r >= 0)
                x->r = fs_read_file(path, CONFIG_SIZE_MAX, &x->text, &x->len);
}

static int reading_take(Core *c, const Reading *x, struct storaged_error *err)
{
        AUTO(config_freep) Config *next = NULL;
        IgnoredLines ignored = { 0 };
        const char *text = x->text ? x->text : "";
        char digest[DIGEST_SHA1_HEX];
        int r;

        c->config_turn++;
        c->is_config_old = x->r < 0 && x->r != -ENOENT;
        r = oversize_note("storage.cfg", x->r, CONFIG_SIZE_MAX, err);
        if (r < 0)
                return r;
        if (c->is_config_old)
                return error_set(err, x->r, MSG(CANNOT_READ, "can't read %s: %s"), c->paths.config, fs_strerror(x->r));
        c->config_seen = x->seen;
        c->is_config_unknown = false;
        digest_sha1_hex(text, x->len, digest);
        if (c->config && str_eq(digest, c->config->digest))
                return 0;
        r = config_parse(c->schema, text, x->len, &next);
        if (r < 0) {
                c->is_config_old = true;
                return error_set(err, r, "can't read %s: " MSG(OUT_OF_MEMORY, "out of memory"), c->paths.config);
        }
        (void) config_free(c->config);
        c->config = TAKE(next);
        for (size_t i = 0; i < c->config->n_warnings; i++)
                (void) ignored_add(&ignored, c->config->warnings[i].line, "%s", c->config->warnings[i].text);
        ignored_report("storage.cfg", &ignored);
        MODULES_NOTIFY(config_changed, c);
        return 0;
}

int config_reload(Core *c, struct storaged_error *err)
{
        Reading x = { .work.core = c };
        int r;

        x.work.userdata = &x;
        reading_run(&x.work);
        r = reading_take(c, &x, err);
        free(x.text);
        return r;
}

static void reading_done(Aside *work)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Reading *x = work->userdata;
        Core *c = work->core;
        int r;

        /* Another reading has ended meanwhile and may be newer than this one. */
        if (x->turn != c->config_turn && !c->is_stopping) {
                free(x->text);
                x->text = NULL;
                x->turn = c->config_turn;
                aside_begin(c, work);
                return;
        }
        r = reading_take(c, x, &err);
        x->fn(x->userdata, r < 0 ? &err : NULL);
        free(x->text);
        free(x);
}

void config_read_begin(Core *c, config_read_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Reading *x = calloc(1, sizeof(*x));

        if (!x) {
                (void) error_set(&err, -ENOMEM, "can't read %s: " MSG(OUT_OF_MEMORY, "out of memory"), c->paths.config);
                fn(userdata, &err);
                return;
        }
        x->turn = c->config_turn;
        x->fn = fn;
        x->userdata = userdata;
        x->work = (Aside) { .run = reading_run, .done = reading_done, .userdata = x };
        aside_begin(c, &x->work);
}

void config_freshen(Core *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        FsSeen now;

        /* If the file system does not answer, the last configuration stays in force. */
        if (fs_glance(c->paths.config, &now) < 0)
                return;
        if ((c->is_config_old || memcmp(&now, &c->config_seen, sizeof(now)) != 0) && config_reload(c, &err) < 0)
                log_error("%s", err.text);
}

int config_check_known(const Core *c, struct storaged_error *err)
{
        if (!c->is_config_unknown)
                return 0;
        return error_set(err, -ETIMEDOUT,
                         MSG(CLUSTER_FS_NOT_ANSWERED,
                             "the cluster file system at %s has not answered since storaged started on node '%s', so "
                             "the storages are not known yet: see systemctl status clusterfs (or pve-cluster); if its "
                             "package was removed, install storaged-clusterfs again"),
                         c->paths.cluster, c->node);
}

/* --- reading again after a failure */

static int reread(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        int r = c->is_config_old || c->is_late ? job_read_config(j, err) : 0;

        (void) data;
        if (r >= 0 && c->is_late)
                MODULES_NOTIFY(cluster_answered, c);
        return r;
}

static const BackgroundTask reread_background_task = { "read", "storage.cfg", .run = reread,
                                                       .retry_first_usec = REREAD_USEC, .retry_max_usec = REREAD_USEC };

void config_read_later(Core *c)
{
        background_task_schedule(c, &reread_background_task, REREAD_USEC);
}

static void on_config_read(void *call, const struct storaged_error *err)
{
        job_call_done(call, NULL, err);
}

int job_read_config(Job *j, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "reading storage.cfg");

        if (!call)
                return err->code;
        config_read_begin(job_get_core(j), on_config_read, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

/* --- writing */

typedef struct Writing {
        OffloadJob work;
        Core *core;
        JobCall *call; /* NULL once it was answered */
        char *path, *text;
        Fence fence;
        int r;
        _Atomic bool is_left; /* nobody waits any longer: the thread must not replace the file */
        sd_event_source *timer;
} Writing;

static Writing *writing_free(Writing *w)
{
        if (!w)
                return NULL;
        (void) sd_event_source_disable_unref(w->timer);
        fence_deinit(&w->fence);
        free(w->path);
        free(w->text);
        free(w);
        return NULL;
}
DEFINE_CLEANUP(Writing *, writing_free)

static void answer(Writing *w, int r)
{
        struct storaged_error err = { .size = sizeof(err), .code = r };

        if (w->core->writing == w)
                w->core->writing = NULL;
        w->timer = sd_event_source_disable_unref(w->timer);
        if (w->call)
                job_call_done(TAKE(w->call), NULL, r < 0 ? &err : NULL);
}

static void writing_run(OffloadJob *work)
{
        Writing *w = work->userdata;

        w->r = guard_check_mounted();
        if (w->r >= 0)
                w->r = cluster_lock_check_fence(&w->fence, NULL);
        if (w->r >= 0)
                w->r = fs_plain_write(w->path, w->text, strlen(w->text), CONFIG_MODE, &w->fence, &w->is_left);
}

static void writing_done(OffloadJob *work)
{
        Writing *w = work->userdata;

        answer(w, w->r);
        (void) writing_free(w);
}

static int on_timeout(sd_event_source *source, uint64_t usec, void *userdata)
{
        Writing *w = userdata;

        (void) source, (void) usec;
        w->is_left = true; /* writing_done() frees it when the thread returns */
        answer(w, -ETIMEDOUT);
        return 0;
}

static int writing_begin(Core *c, const char *text, const ClusterLock *lock, JobCall *call)
{
        AUTO(writing_freep) Writing *w = calloc(1, sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        *w = (Writing) { .work = { .run = writing_run, .done = writing_done, .userdata = w }, .core = c };
        w->path = strdup(c->paths.config);
        w->text = strdup(text);
        if (!w->path || !w->text)
                return -ENOMEM;
        r = cluster_lock_prove(lock, &w->fence, NULL);
        if (r >= 0)
                r = sd_event_add_time_relative(c->event, &w->timer, CLOCK_MONOTONIC, WRITE_TIMEOUT_USEC, 0, on_timeout,
                                               w);
        if (r >= 0 && !c->writes)
                r = offload_new(&c->writes, c->event);
        if (r >= 0)
                r = offload_submit(c->writes, &w->work);
        if (r < 0)
                return r;
        assert(!c->writing); /* the lock allows one at a time */
        w->call = call;
        c->writing = TAKE(w);
        return 0;
}

static int write_at_once(const Core *c, const char *text, const ClusterLock *lock)
{
        AUTO(fence_deinit) Fence fence = { 0 };
        int r = cluster_lock_check(lock, NULL);

        if (r >= 0)
                r = cluster_lock_prove(lock, &fence, NULL);
        return r < 0 ? r : fs_write_fenced(c->paths.config, text, strlen(text), CONFIG_MODE, &fence);
}

int job_write_config(Job *j, const char *text)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        JobCall *call = job_call_new(j, &err, "writing storage.cfg");
        Core *c = job_get_core(j);
        bool is_guarded = guard_covers(c->paths.config);

        if (!call)
                return err.code;
        err.code = is_guarded ? writing_begin(c, text, job_get_lock(j), call) : write_at_once(c, text, job_get_lock(j));
        if (!is_guarded || err.code < 0)
                job_call_done(call, NULL, &err);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, &err);
}

void config_file_end(Core *c)
{
        Writing *w = c->writing;
        bool hangs;

        if (w)
                w->is_left = true;
        hangs = offload_end(c->writes, END_WAIT_USEC);
        c->writes = NULL;
        if (!w)
                return;
        answer(w, hangs ? -ETIMEDOUT : w->r);
        if (!hangs)
                (void) writing_free(w);
}
