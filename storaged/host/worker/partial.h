/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A file that arrives in several steps. The plugin keeps it on the storage (`partial` in plugin.h); the host fills it.
 */
#include "base/digest.h"
#include "host/worker/call.h"

typedef struct Partial {
        Call *call;
        struct storaged_partial_spec spec;
        char key[DIGEST_SHA1_HEX];
        char volname[STORAGED_VOLNAME_MAX];
        int lock_fd, fd;
        uint64_t bytes; /* when it was opened */
        uint64_t total; /* as a download has last reported it */
        uint64_t room;  /* by how much it could grow at partial_reserve() */
} Partial;

#define PARTIAL_INIT                            \
        (Partial)                               \
        {                                       \
                .lock_fd = -EBADF, .fd = -EBADF \
        }

/* The file that the call's arguments name; `role` tells apart several of one call. -EBUSY: another call has it. */
int partial_init(Partial *p, Call *c, const char *role);
void partial_deinit(Partial *p);
/* Closes the file and calls the plugin. */
int partial_step(Partial *p, enum storaged_partial_step step, struct storaged_error *err);
/* step: OPEN, CREATE or OPEN_VOLUME. p->fd is negative if there is no such file. */
int partial_open(Partial *p, enum storaged_partial_step step);
/* The open file will have `bytes`; 0: unknown. -ENOSPC: they don't fit. */
int partial_reserve(Partial *p, uint64_t bytes, struct storaged_error *err);
/* Removes anybody's file. -EBUSY: a call on this node has it. */
int partial_remove(Call *c, const char *key);
/* Compares the open file with the argument "checksum", if there is one. -EBADMSG: they differ. */
int partial_verify(Partial *p);
/* step: PUBLISH or REPLACE. Replies with the volume. */
int partial_publish(Partial *p, enum storaged_partial_step step);
/* After a failure; the call's error stays as it is. */
void partial_discard(Partial *p);
