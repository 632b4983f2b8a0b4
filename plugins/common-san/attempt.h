/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Runs an "attempt", such as a login at one portal, in a background process that outlives the call and the worker. This
 * way a dead portal delays nothing, and iscsiadm is not killed with the worker, which would leave its database locked.
 *
 * The process locks a file and writes its result there, so all workers of a storage see the same state.
 */
#include "common-san/target.h"

typedef struct Attempt {
        bool is_running;
        uint64_t end_usec; /* when the last attempt has ended; 0 if none has */
        int code;
        char cause[STORAGED_ERROR_TEXT];
} Attempt;

/*
 * Does the work of an attempt, such as a login, in a background process. It must not call the functions of struct
 * storaged_host.
 */
typedef int (*attempt_fn)(const Target *t, const Portal *p, STORAGED_ERR);

/* Runs `fn` for the portal in a background process, unless such a process is running for the portal already. */
int attempt_begin(const Target *t, const Portal *p, attempt_fn fn, STORAGED_ERR);
void attempt_read(const Target *t, const Portal *p, Attempt *ret);
/* Waits until all background processes that attempt_begin() has started for the target have ended. */
void attempt_wait_all(const Target *t);
/* Waits for other storages that log in at this portal. Returns a descriptor to close, or an error. */
int attempt_lock_portal(const Target *t, const Portal *p, STORAGED_ERR);
