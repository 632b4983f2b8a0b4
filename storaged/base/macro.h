/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shorthands that every module needs. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <storaged/error.h>

#include "base/message.h"

/* The size that a struct would have if `member` were its last one, without padding at its end. */
#define SIZE_UP_TO(type, member) (offsetof(type, member) + sizeof(((type *) NULL)->member))
#define ELEMENTSOF(array) (sizeof(array) / sizeof((array)[0]))

/* Says "out of memory" in `err`, and returns -ENOMEM. */
static inline int error_oom(struct storaged_error *err)
{
        (void) error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return -ENOMEM;
}

/* Replaces an owned string with a copy of `text`, which may be NULL. Returns 0, or -ENOMEM without a change. */
static inline int str_set(char **member, const char *text)
{
        char *copy = text ? strdup(text) : NULL;

        if (text && !copy)
                return -ENOMEM;
        free(*member);
        *member = copy;
        return 0;
}
