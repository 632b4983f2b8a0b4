/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Passes a file to a storage's worker while it arrives. The worker keeps it only after upload_pipe_commit(). */
#include "core/core.h"

typedef struct UploadPipe UploadPipe;

typedef struct UploadPipeSpec {
        const char *storage, *content, *filename, *user;
        uint64_t expected;                /* bytes, for the task's progress; 0: unknown */
        void (*on_space)(void *userdata); /* the pipe is no longer full */
        void *userdata;
        json_object *partial; /* the arguments of the resumable upload that this continues, or NULL */
} UploadPipeSpec;

/* Creates a pipe, and starts the upload's task. */
int upload_pipe_new(UploadPipe **ret, Core *c, const UploadPipeSpec *spec, struct storaged_error *err);
/* Aborts the upload. */
UploadPipe *upload_pipe_free(UploadPipe *p);
DEFINE_CLEANUP(UploadPipe *, upload_pipe_free)

/*
 * Sends data to the worker, and buffers what the worker can't take yet. If the worker has failed, the data is dropped,
 * and the upload's task reports the reason.
 */
void upload_pipe_write(UploadPipe *p, const char *data, size_t len);
/* Tells whether the writer should wait for `on_space` before it writes more. */
bool upload_pipe_is_full(const UploadPipe *p);
/*
 * Returns the worker's error if it has refused the upload before the first byte, or a resumable upload at any point.
 * Otherwise returns NULL.
 */
const struct storaged_error *upload_pipe_get_refusal(const UploadPipe *p);
/*
 * Tells the worker that the file is complete and valid, and takes ownership of the pipe. Replies with the task's UPID,
 * or with the task's result if `is_sync` is set.
 */
void upload_pipe_commit(UploadPipe *p, bool is_sync, reply_fn fn, void *userdata);
