/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The body of an upload (multipart/form-data). Its file is passed to the storage while it arrives, and its checksum is
 * computed. For plugins that need a complete file, it is spooled to <lib>/upload instead. The file is discarded with
 * the Upload, unless it was handed over.
 */
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "api/params.h"
#include "base/paths.h"
#include "core/volume/upload-pipe.h"

typedef struct Upload Upload;

/* The file begins. `spec` has its name, the expected size, and `content` if that came before it. */
typedef int (*upload_open_fn)(void *userdata, UploadPipeSpec *spec, UploadPipe **ret, struct storaged_error *err);

int upload_new_streamed(Upload **ret, uint64_t length, upload_open_fn open_pipe, void *userdata);
/* With a spool file. `length`: the Content-Length, or 0. -ENOSPC if there is not enough space for it. */
int upload_new(Upload **ret, const Paths *paths, uint64_t length, struct storaged_error *err);
Upload *upload_free(Upload *u);
DEFINE_CLEANUP(Upload *, upload_free)
/* Removes spool files that a killed daemon has left. */
void upload_clean_spool(const Paths *paths);

/* A piece of a part's content, from libmicrohttpd's post processor. file_name is NULL for a plain field. */
void upload_take(Upload *u, const char *name, const char *file_name, const char *data, uint64_t offset, size_t len);
/* Records the first failure; later pieces are dropped. `param` may be NULL. */
void upload_fail(Upload *u, int code, const char *param, const char *text);
/* The body is complete: adds its fields and `filename` to `params`, or returns the first failure. */
int upload_finish(Upload *u, Params *params, struct storaged_error *err);
/* -EINVAL if the file has another checksum. */
int upload_verify(const Upload *u, const char *algorithm, const char *checksum, struct storaged_error *err);
/* The storage is slower than the client: wait for the pipe's `on_space`. */
bool upload_is_full(const Upload *u);
/* Whether the body had other parts than the file. */
bool upload_has_fields(const Upload *u);
/* The first failure, or NULL. */
const struct storaged_error *upload_get_error(const Upload *u);
/* Hands the pipe over; NULL if the file was spooled. */
UploadPipe *upload_take_pipe(Upload *u);
/* The path of the spool file, or NULL. Borrowed. */
const char *upload_get_path(const Upload *u);
/* From now on the caller has to remove the file. */
void upload_hand_over(Upload *u);
