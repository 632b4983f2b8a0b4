/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One blocking HTTPS request to a server that is known by its certificate's fingerprint: a node that is to be joined.
 */
#include <stdatomic.h>

#include "cluster/https-files.h"

typedef struct PinnedCall {
        const char *host, *port;
        const char *fingerprint; /* NULL: only find it out, and send nothing */
        const char *request;     /* head and body */

        char found[HTTPS_FINGERPRINT_SIZE];
        int status;
        StrBuf body; /* the caller's to free */
} PinnedCall;

/* `call` is a PinnedCall. Gives up when `is_ending` is set. */
int pinned_call(void *call, atomic_bool *is_ending, struct storaged_error *err);
