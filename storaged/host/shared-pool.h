/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lends workers to storages, so that there can be more storages than processes. A borrower has its worker to itself
 * while it makes calls. Afterwards it keeps the worker until somebody else needs it, or needs its place in the pool.
 */
#include <sys/queue.h>

#include "host/worker.h"

typedef struct SharedPool SharedPool;
typedef struct SharedPoolGroup SharedPoolGroup;
typedef TAILQ_HEAD(PoolClientList, PoolClient) PoolClientList;

/* Embedded in its owner, who fills in the first part. The callbacks get spec.userdata. */
typedef struct PoolClient {
        WorkerSpec spec; /* `gone` must call pool_client_drop() */
        bool is_pooled;  /* the plugin has STORAGED_PLUGIN_POOLED */
        /* The wait is over: there is a worker now, or `err` says why not. */
        void (*served)(void *userdata, const struct storaged_error *err);
        /* The idle worker was taken away. Must not call the lender. May be NULL. */
        void (*evicted)(void *userdata);

        Worker *worker; /* or NULL */
        SharedPoolGroup *group;
        PoolClientList *list; /* the one that it is on, or NULL */
        TAILQ_ENTRY(PoolClient) link;
        unsigned flags;
        uint64_t since_usec; /* on that list */
} PoolClient;

enum {
        BORROW_URGENT = 1 << 0,  /* for a request: served before background work, and keeps its worker longer */
        BORROW_SUSPECT = 1 << 1, /* the call is likely to hang: it gets a new process, not one that others rely on */
};

enum { POOL_CLIENT_E_WAITING = 1 };

int shared_pool_new(SharedPool **ret, WorkerPool *pool, sd_event *event);
/* All borrowers must have been dropped. */
SharedPool *shared_pool_free(SharedPool *l);

/*
 * 0: b->worker is the caller's until pool_client_rest(). POOL_CLIENT_E_WAITING: `served` is called later; asking again
 * meanwhile is fine. Else -errno with `err`.
 */
int pool_client_acquire(PoolClient *b, SharedPool *l, unsigned flags, struct storaged_error *err);
/* There is nothing more to do: stops waiting, or lets others have the worker. */
void pool_client_rest(PoolClient *b);
/* Stops waiting, or frees the worker. The borrower can be used again, or freed. */
void pool_client_drop(PoolClient *b);
