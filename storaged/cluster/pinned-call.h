/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes one blocking HTTPS request to a node that is known by its certificate's fingerprint, to join its cluster. */
#include <stdatomic.h>

#include "cluster/https-files.h"

typedef struct PinnedCall {
        const char *host, *port;
        const char *fingerprint; /* if NULL, the call only fetches the fingerprint, and sends nothing */
        const char *request;     /* the HTTP request, with headers and body */

        char found[HTTPS_FINGERPRINT_SIZE];
        int status;
        StrBuf body; /* the answer's body, which the caller frees */
} PinnedCall;

/* Makes the request in `call`, which is a PinnedCall. Gives up when `is_ending` is set. */
int pinned_call(void *call, atomic_bool *is_ending, struct storaged_error *err);
