/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes the metadata servers flush their journals, which they may delay for up to five seconds. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include <cephfs/libcephfs.h>

typedef struct CephNudge {
        pthread_mutex_t lock;
        rados_t rados;      /* borrowed; NULL: not started */
        const char *subdir; /* borrowed */
        struct ceph_mount_info *session;
        pthread_t thread;
        bool has_thread;
        atomic_bool is_done;
} CephNudge;

#define CEPH_NUDGE_INIT { .lock = PTHREAD_MUTEX_INITIALIZER }

/* Must be called before cephfs_nudge_ask(). `rados` and `subdir` must stay valid until cephfs_nudge_end(). */
void cephfs_nudge_begin(CephNudge *n, rados_t rados, const char *subdir);
/* Starts a flush and returns at once, unless one is already running. For any thread. */
void cephfs_nudge_ask(CephNudge *n);
/* Waits for the running flush. This has no timeout, so call it under a watch. */
void cephfs_nudge_end(CephNudge *n);
