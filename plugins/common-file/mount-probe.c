/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects stale mounts by sending a request through the mount. A separate connection can't detect them, because it gets
 * new file handles. A thread makes the request, because it may queue behind the guests' writes or wait for a
 * reconnection.
 */
#include "common-file/mount-probe.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"

#define PATIENCE_MS 300u
#define NS_PER_MS 1000000L
#define NS_PER_S 1000000000L

struct MountProbe {
        pthread_t thread;
        atomic_int n_users; /* a reference count, as the thread may outlive the storage */
        int error;
        bool wants_space, is_nested;
        MountAnswer answer;
        uint64_t begin_usec;
        char below[PATH_MAX]; /* a subdirectory that may be another file system, or "" */
        char path[];
};

static void probe_unref(MountProbe *p)
{
        if (atomic_fetch_sub(&p->n_users, 1) == 1)
                free(p);
}

static void *probe_run(void *probe)
{
        MountProbe *p = probe;
        struct statx x, dir;

        p->error = statx(AT_FDCWD, p->path, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &x) < 0 ? errno : 0;
        if (p->error == 0 && p->below[0] &&
            statx(AT_FDCWD, p->below, AT_STATX_FORCE_SYNC | AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS, &dir) == 0)
                p->is_nested = dir.stx_dev_major != x.stx_dev_major || dir.stx_dev_minor != x.stx_dev_minor;
        if (p->error == 0 && p->wants_space && statvfs(p->path, &p->answer.space) < 0)
                p->error = errno;
        p->answer.usec = now_usec() - p->begin_usec;
        probe_unref(p);
        return NULL;
}

static MountProbe *probe_begin(const char *path, const char *dir, bool wants_space)
{
        MountProbe *p = xcalloc(1, sizeof(*p) + strlen(path) + 1);

        memcpy(p->path, path, strlen(path) + 1);
        p->wants_space = wants_space;
        p->begin_usec = now_usec();
        if (dir)
                (void) snprintf(p->below, sizeof(p->below), "%s/%s", path, dir);
        atomic_init(&p->n_users, 2);
        if (pthread_create(&p->thread, NULL, probe_run, p) == 0)
                return p;
        free(p);
        return NULL;
}

static int probe_wait(MountProbe **probe, unsigned wait_ms, MountAnswer *ret, bool *ret_is_nested)
{
        struct timespec end;
        int r;

        if (!*probe)
                return -ENOMEM;
        (void) clock_gettime(CLOCK_MONOTONIC, &end);
        end.tv_nsec += (long) (wait_ms % 1000) * NS_PER_MS;
        end.tv_sec += (time_t) (wait_ms / 1000) + end.tv_nsec / NS_PER_S;
        end.tv_nsec %= NS_PER_S;
        if (pthread_clockjoin_np((*probe)->thread, NULL, CLOCK_MONOTONIC, &end) != 0)
                return -EINPROGRESS;
        r = -(*probe)->error;
        if (r == 0 && ret)
                *ret = (*probe)->answer;
        if (r == 0 && ret_is_nested)
                *ret_is_nested = (*probe)->is_nested;
        probe_unref(*probe);
        *probe = NULL;
        return r;
}

int mount_probe(MountProbe **probe, const char *path, unsigned wait_ms, MountAnswer *ret)
{
        if (!*probe)
                *probe = probe_begin(path, NULL, true);
        return probe_wait(probe, wait_ms, ret, NULL);
}

bool mount_probe_is_overdue(const MountProbe *probe)
{
        return probe && now_usec() - probe->begin_usec > MOUNT_SILENCE_S * USEC_PER_SEC;
}

int mount_check(MountProbe **probe, const char *path, const char *dir, bool *is_nested)
{
        unsigned wait_ms = *probe ? 0 : PATIENCE_MS;
        int r;

        if (!*probe)
                *probe = probe_begin(path, dir, false);
        r = probe_wait(probe, wait_ms, NULL, is_nested);
        if (mount_probe_is_overdue(*probe))
                return -ETIMEDOUT;
        return r == -ESTALE ? r : 0;
}

void mount_probe_drop(MountProbe **probe)
{
        if (!*probe)
                return;
        (void) pthread_detach((*probe)->thread);
        probe_unref(*probe);
        *probe = NULL;
}
