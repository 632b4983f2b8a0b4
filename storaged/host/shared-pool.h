/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lends workers to storages, so that there can be more storages than processes. A borrower has its worker to itself
 * while it makes calls. Afterwards it keeps the worker until somebody else needs it, or needs its place in the pool.
 */
#include <sys/queue.h>

#include "host/worker.h"

typedef struct Lender Lender;
typedef struct LenderGroup LenderGroup;
typedef TAILQ_HEAD(BorrowerList, Borrower) BorrowerList;

/* Embedded in its owner, who fills in the first part. The callbacks get spec.userdata. */
typedef struct Borrower {
        WorkerSpec spec; /* `gone` must call borrower_drop() */
        bool is_pooled;  /* the plugin has STORAGED_PLUGIN_POOLED */
        /* The wait is over: there is a worker now, or `err` says why not. */
        void (*served)(void *userdata, const struct storaged_error *err);
        /* The idle worker was taken away. Must not call the lender. May be NULL. */
        void (*evicted)(void *userdata);

        Worker *worker; /* or NULL */
        LenderGroup *group;
        BorrowerList *list; /* the one that it is on, or NULL */
        TAILQ_ENTRY(Borrower) link;
        unsigned flags;
        uint64_t since_usec; /* on that list */
} Borrower;

enum {
        BORROW_URGENT = 1 << 0,  /* for a request: served before background work, and keeps its worker longer */
        BORROW_SUSPECT = 1 << 1, /* the call is likely to hang: it gets a new process, not one that others rely on */
};

enum { BORROWER_E_WAITING = 1 };

int lender_new(Lender **ret, WorkerPool *pool, sd_event *event);
/* All borrowers must have been dropped. */
Lender *lender_free(Lender *l);

/*
 * 0: b->worker is the caller's until borrower_rest(). BORROWER_E_WAITING: `served` is called later; asking again
 * meanwhile is fine. Else -errno with `err`.
 */
int borrower_acquire(Borrower *b, Lender *l, unsigned flags, struct storaged_error *err);
/* There is nothing more to do: stops waiting, or lets others have the worker. */
void borrower_rest(Borrower *b);
/* Stops waiting, or frees the worker. The borrower can be used again, or freed. */
void borrower_drop(Borrower *b);
