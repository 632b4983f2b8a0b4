/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Shares worker processes between storages, so that there can be more storages than processes. A client has its worker
 * to itself while it makes calls. Afterwards it keeps the idle worker until another client needs that worker, or needs
 * room in the pool for a new one.
 */
#include <sys/queue.h>

#include "host/worker.h"

typedef struct SharedPool SharedPool;
typedef struct SharedPoolGroup SharedPoolGroup;
typedef TAILQ_HEAD(PoolClientList, PoolClient) PoolClientList;

/*
 * A client of the pool of workers. The struct is embedded in its owner, which sets the members up to and including the
 * callbacks. Callbacks get spec.userdata.
 */
typedef struct PoolClient {
        WorkerSpec spec; /* how to start a worker; its callback `gone` must call pool_client_drop() */
        bool is_pooled;  /* the plugin has STORAGED_PLUGIN_POOLED */
        /* Called when the wait is over: the client has a worker now, or `err` says why not. */
        void (*served)(void *userdata, const struct storaged_error *err);
        /* Called when the idle worker was taken away. The callback must not call the pool, and may be NULL. */
        void (*evicted)(void *userdata);

        Worker *worker; /* NULL while the client has no worker */
        SharedPoolGroup *group;
        PoolClientList *list; /* the list that the client is on, or NULL */
        TAILQ_ENTRY(PoolClient) link;
        unsigned flags;
        uint64_t since_usec; /* when the client was put on `list` */
} PoolClient;

enum {
        /*
         * The call is for a user's request. The client is served before background work, and keeps its worker longer.
         */
        POOL_CLIENT_URGENT = 1 << 0,
        POOL_CLIENT_SUSPECT =
                1 << 1, /* the call is likely to hang: it gets a new process, not one that others rely on */
};

enum { POOL_CLIENT_E_WAITING = 1 };

int shared_pool_new(SharedPool **ret, WorkerPool *pool, sd_event *event);
/* Frees the pool. All clients must have been dropped. */
SharedPool *shared_pool_free(SharedPool *l);

/*
 * Gets a worker. Returns 0 if b->worker is the caller's until pool_client_release(). Returns POOL_CLIENT_E_WAITING if
 * `served` will be called later; asking again meanwhile is fine. Otherwise returns -errno and sets `err`.
 */
int pool_client_acquire(PoolClient *b, SharedPool *l, unsigned flags, struct storaged_error *err);
/* Marks the client as idle: it stops waiting, or lets other clients have its worker. */
void pool_client_release(PoolClient *b);
/* Stops waiting, or frees the worker. The client can then be used again, or freed. */
void pool_client_drop(PoolClient *b);
