/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shorthands that every room needs. */
#include <errno.h>

#include <storaged/error.h>

#define ELEMENTSOF(array) (sizeof(array) / sizeof((array)[0]))

/* Says "out of memory" in `err`, and returns -ENOMEM. */
static inline int error_oom(struct storaged_error *err)
{
        (void) error_set(err, -ENOMEM, "out of memory");
        return -ENOMEM;
}
