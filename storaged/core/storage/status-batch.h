/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gets the status of many storages with one call to one worker, for types whose storages share a pool of workers. */
#include "core/storage/storage.h"
#include "host/shared-pool.h"

typedef struct StatusBatch StatusBatch;

/* One storage's request for its status. The owner embeds the entry, and sets `start`, `done` and `userdata`. */
typedef struct StatusBatchEntry {
        json_object *start; /* the storage's arguments from storage_start_args(); borrowed */
        /*
         * Receives the borrowed status. If `status` is NULL, the batch has no result, and the requester must query this
         * storage separately.
         */
        void (*done)(void *userdata, json_object *status);
        void *userdata;

        StatusBatch *batch; /* NULL: not waiting for an answer */
        TAILQ_ENTRY(StatusBatchEntry) link;
        int index; /* the entry's position in the running call, or -1 if it is not sent yet */
} StatusBatchEntry;

/* Finds or adds the batch for this type in `*list`. Returns NULL if it can't be created. */
StatusBatch *status_batch_get(StatusBatch **list, Core *c, SharedPool *shared_pool, const Type *type);
/* Frees all batches. Their entries must have been answered or cancelled. */
void status_batch_free_all(StatusBatch **list);

/*
 * Queues an entry, whose `done` is called later. Returns false without queuing it if `s` is NULL, or if the batch's
 * running call is overdue.
 */
bool status_batch_add(StatusBatch *s, StatusBatchEntry *e);
/* Removes an entry without calling its `done`. Returns whether the entry was waiting. */
bool status_batch_cancel(StatusBatchEntry *e);
