/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new connection gets new file handles, so only the mount itself shows that the kernel's are stale. Its request may
 * queue behind the guests' writes, or wait for the kernel to reconnect, so a thread makes it.
 */
#include "common-file/mount-probe.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define PATIENCE_MS 300u
#define NS_PER_MS 1000000L
#define NS_PER_S 1000000000L

struct MountProbe {
        pthread_t thread;
        atomic_int n_users; /* the thread may outlive the storage */
        int error;
        bool wants_space;
        struct statvfs space;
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
        struct statx x;

        p->error = statx(AT_FDCWD, p->path, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &x) < 0 ? errno : 0;
        if (p->error == 0 && p->wants_space && statvfs(p->path, &p->space) < 0)
                p->error = errno;
        probe_unref(p);
        return NULL;
}

static MountProbe *probe_begin(const char *path, bool wants_space)
{
        MountProbe *p = calloc(1, sizeof(*p) + strlen(path) + 1);

        if (!p)
                return NULL;
        memcpy(p->path, path, strlen(path) + 1);
        p->wants_space = wants_space;
        atomic_init(&p->n_users, 2);
        if (pthread_create(&p->thread, NULL, probe_run, p) == 0)
                return p;
        free(p);
        return NULL;
}

int mount_probe(MountProbe **probe, const char *path, unsigned wait_ms, struct statvfs *ret_space)
{
        struct timespec end;
        int r;

        if (!*probe)
                *probe = probe_begin(path, ret_space != NULL);
        if (!*probe)
                return -ENOMEM;
        (void) clock_gettime(CLOCK_MONOTONIC, &end);
        end.tv_nsec += (long) (wait_ms % 1000) * NS_PER_MS;
        end.tv_sec += (time_t) (wait_ms / 1000) + end.tv_nsec / NS_PER_S;
        end.tv_nsec %= NS_PER_S;
        if (pthread_clockjoin_np((*probe)->thread, NULL, CLOCK_MONOTONIC, &end) != 0)
                return -EINPROGRESS;
        r = -(*probe)->error;
        if (r == 0 && ret_space)
                *ret_space = (*probe)->space;
        probe_unref(*probe);
        *probe = NULL;
        return r;
}

bool mount_is_stale(MountProbe **probe, const char *path)
{
        return mount_probe(probe, path, *probe ? 0 : PATIENCE_MS, NULL) == -ESTALE;
}

void mount_probe_drop(MountProbe **probe)
{
        if (!*probe)
                return;
        (void) pthread_detach((*probe)->thread);
        probe_unref(*probe);
        *probe = NULL;
}
