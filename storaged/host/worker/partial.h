/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles the partial file of an upload or download that arrives in several steps. The plugin keeps the file on the
 * storage (`partial` in plugin.h), and the worker writes the data into it.
 */
#include "base/digest.h"
#include "host/worker/call.h"

typedef struct Partial {
        Call *call;
        struct storaged_partial_spec spec;
        char key[DIGEST_SHA1_HEX];
        char volname[STORAGED_VOLNAME_MAX];
        int lock_fd, fd;
        uint64_t bytes;      /* the file's size when it was opened */
        uint64_t total;      /* the final size, as a download has last reported it */
        uint64_t free_space; /* by how many bytes the file could grow at the last partial_reserve() */
} Partial;

#define PARTIAL_INIT                            \
        (Partial)                               \
        {                                       \
                .lock_fd = -EBADF, .fd = -EBADF \
        }

/*
 * Locks the partial file that the call's arguments name. `role` distinguishes several files of one call. Returns -EBUSY
 * if another call has the lock.
 */
int partial_init(Partial *p, Call *c, const char *role);
void partial_deinit(Partial *p);
/* Closes the partial file, and has the plugin carry out `step` on it. */
int partial_step(Partial *p, enum storaged_partial_step step, struct storaged_error *err);
/* Opens the file with the step OPEN, CREATE or OPEN_VOLUME. p->fd is negative if there is no such file. */
int partial_open(Partial *p, enum storaged_partial_step step);
/* Reserves space for the open file's final size, which is 0 if unknown. Returns -ENOSPC if the file won't fit. */
int partial_reserve(Partial *p, uint64_t bytes, struct storaged_error *err);
/* Removes a partial file of any user. Returns -EBUSY if a call on this node is using the file. */
int partial_remove(Call *c, const char *key);
/* Compares the open file with the argument "checksum", if there is one. -EBADMSG: they differ. */
int partial_verify(Partial *p);
/* Turns the file into a volume with the step PUBLISH or REPLACE, and replies with the volume. */
int partial_publish(Partial *p, enum storaged_partial_step step);
/* Removes the partial file, and leaves the call's error unchanged. */
void partial_discard(Partial *p);
