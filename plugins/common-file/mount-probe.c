/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libnfs gets new file handles with each connection, so only the mount itself shows that the kernel's are stale. Its
 * request may queue behind the guests' writes, or wait for the kernel to reconnect, so a thread makes it.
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

#define PATIENCE_NS 300000000L
#define NS_PER_S 1000000000L

struct StaleProbe {
        pthread_t thread;
        atomic_int n_users; /* the thread may outlive the storage */
        int error;
        char path[];
};

static void probe_unref(StaleProbe *p)
{
        if (atomic_fetch_sub(&p->n_users, 1) == 1)
                free(p);
}

static void *probe_run(void *probe)
{
        StaleProbe *p = probe;
        struct statx x;

        p->error = statx(AT_FDCWD, p->path, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &x) < 0 ? errno : 0;
        probe_unref(p);
        return NULL;
}

static StaleProbe *probe_begin(const char *path)
{
        StaleProbe *p = calloc(1, sizeof(*p) + strlen(path) + 1);

        if (!p)
                return NULL;
        memcpy(p->path, path, strlen(path) + 1);
        atomic_init(&p->n_users, 2);
        if (pthread_create(&p->thread, NULL, probe_run, p) == 0)
                return p;
        free(p);
        return NULL;
}

bool mount_is_stale(StaleProbe **probe, const char *path)
{
        struct timespec end;
        bool is_stale;

        (void) clock_gettime(CLOCK_MONOTONIC, &end);
        if (!*probe) {
                *probe = probe_begin(path);
                end.tv_sec += (end.tv_nsec + PATIENCE_NS) / NS_PER_S;
                end.tv_nsec = (end.tv_nsec + PATIENCE_NS) % NS_PER_S;
        }
        if (!*probe || pthread_clockjoin_np((*probe)->thread, NULL, CLOCK_MONOTONIC, &end) != 0)
                return false;
        is_stale = (*probe)->error == ESTALE;
        probe_unref(*probe);
        *probe = NULL;
        return is_stale;
}

void stale_probe_drop(StaleProbe **probe)
{
        if (!*probe)
                return;
        (void) pthread_detach((*probe)->thread);
        probe_unref(*probe);
        *probe = NULL;
}
