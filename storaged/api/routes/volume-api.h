/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The handlers of routes that are one operation on a volume, which the route's `op` names. */
#include "api/request.h"
#include "core/volume/volume.h"

/* Passes the parameters that have an `arg` to core. The volume is the parameter `volume` or a part of the path. */
void volume_handle(Request *r);
/* The same for a storage as a whole, without a volume. */
void volume_handle_storage(Request *r);
/* For handlers that check something first. Takes `args`; NULL: out of memory. */
void volume_handle_args(Request *r, enum volume_op op, const char *volname, json_object *args);
void volume_handle_resize(Request *r);

/* Adds or removes a snapshot, or resizes, on a volume that no guest runs on. */
void volume_handle_without_guest(Request *r);

/* content-api.c: whether the request's storage takes a file with that content type and name. */
int content_check_target(const Request *r, const char *content, const char *name, struct storaged_error *err);
extern const char *const upload_contents[], *const checksum_algorithms[];

#define VOLUME_PARAM               \
        { .name = "volume",        \
          .flags = PARAM_REQUIRED, \
          .complete = "volume",    \
          .description = "Volume id: STORAGE:NAME. The API also takes the name alone." }
#define SYNC_PARAM               \
        { .name = "sync",        \
          .type = PARAM_BOOLEAN, \
          .description = "Wait for completion and return the result, not the task." }
#define IF_UNUSED_PARAM          \
        { .name = "if-unused",   \
          .type = PARAM_BOOLEAN, \
          .arg = "if-unused",    \
          .description = "Refuse if the configuration of a stopped guest names the volume." }
#define BWLIMIT_MAX (INT64_C(1) << 40)
#define BWLIMIT_TEXT "Bandwidth limit in KiB/s; 0: none. Default: from storage.cfg and datacenter.cfg."
#define BWLIMIT_PARAM            \
        { .name = "bwlimit",     \
          .type = PARAM_INTEGER, \
          .min = 0,              \
          .max = BWLIMIT_MAX,    \
          .arg = "bwlimit",      \
          .description = BWLIMIT_TEXT }
/* Sets r->upload, before the body arrives. `length`: that of the body, or 0. */
int content_begin_upload(Request *r, uint64_t length, struct storaged_error *err);
/* The arguments for the worker of a request that sends the rest of a resumable upload, before its body is read. */
int transfer_make_rest_args(const Request *r, const char *filename, json_object **ret, struct storaged_error *err);

#define RECLAIM_PARAM            \
        { .name = "reclaim",     \
          .type = PARAM_BOOLEAN, \
          .description = "If another node holds the volume but does not use it, release it there first." }
