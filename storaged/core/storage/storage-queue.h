/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The calls that wait for a storage's worker; the head is the one that runs. Each is finished exactly once, by
 * queued_finish() or queue_fail(), which call its `done`.
 */
#include "core/storage/storage.h"

typedef struct Queued {
        struct Queued *next;
        StorageCall call; /* its op, args and fd are the caller's: use the copies below */
        char *op;
        json_object *args;
        int fd;
} Queued;

typedef struct Queue {
        Queued *head, **tail;
} Queue;

void queue_init(Queue *q);
/* Copies the call with its op, args and fd; NULL: out of memory. */
Queued *queued_new(const StorageCall *call);
void queue_push(Queue *q, Queued *item);
/* Before all others; `is_calling`: after the head, which is running. */
void queue_push_front(Queue *q, Queued *item, bool is_calling);
/*
 * If the head and at least one other call are activations that have not joined a batch yet, makes them all one batch.
 * Returns the arguments of "prepare_activations" for it as a new reference, or else NULL.
 */
json_object *queue_form_batch(Queue *q);
/* The caller must finish it. NULL: the queue is empty. */
Queued *queue_pop(Queue *q);
/* Frees it and calls its `done` with the rest, as worker_done_fn describes. */
void queued_finish(Queued *item, const char *body, size_t len, const struct storaged_error *err);
/* Finishes all of them with `err`, but not those that their `done` adds. */
void queue_fail(Queue *q, const struct storaged_error *err);
