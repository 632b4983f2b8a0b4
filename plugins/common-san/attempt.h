/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Runs an attempt, such as a login at one portal, in a background process that outlives the call and the worker. A dead
 * portal must not delay anything, and a killed iscsiadm would leave its database locked. The process locks a file and
 * writes its result there, so all workers of a storage see the same state.
 */
#include "common-san/target.h"

typedef struct Attempt {
        bool is_running;
        uint64_t end_usec; /* when the last attempt has ended; 0 if none has */
        int code;
        char cause[STORAGED_ERROR_TEXT];
} Attempt;

/* Does the work of an attempt, in its own process. Must not call the host's functions. */
typedef int (*attempt_fn)(const Target *t, const Portal *p, STORAGED_ERR);

/* Starts an attempt on the portal, unless an attempt is running already. */
int attempt_begin(const Target *t, const Portal *p, attempt_fn fn, STORAGED_ERR);
void attempt_read(const Target *t, const Portal *p, Attempt *ret);
/* Waits until none of the target's attempts is running. */
void attempt_wait_all(const Target *t);
/* Waits for other storages that log in at this portal. Returns a descriptor to close, or an error. */
int attempt_lock_portal(const Target *t, const Portal *p, STORAGED_ERR);
