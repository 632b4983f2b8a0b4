/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* FNV-1a, to notice that texts have changed without keeping them. Not for security. */
#include <stdint.h>

#define FINGERPRINT_INIT UINT64_C(0xcbf29ce484222325)

/* Adds a text to the hash. NULL counts as "". */
static inline uint64_t fingerprint_add(uint64_t hash, const char *text)
{
        const unsigned char *p = (const unsigned char *) (text ? text : "");

        do
                hash = (hash ^ *p) * UINT64_C(0x100000001b3);
        while (*p++);
        return hash;
}
