/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storage property `zero-new-space`, which the daemon and the plugins for LVM read. */
#include "base/str.h"

#define ZERO_NEW_SPACE_PROPERTY "zero-new-space"

/* Its row in a plugin's table of properties. */
#define ZERO_NEW_SPACE_ROW                                                                                      \
        { .name = ZERO_NEW_SPACE_PROPERTY,                                                                      \
          .type = STORAGED_PROPERTY_BOOLEAN,                                                                    \
          .dflt = "1",                                                                                          \
          .description = "Zero the space of new and enlarged raw volumes. With 0, guests can read the data of " \
                         "earlier ones." }

/* `value` is that of the property, or NULL if it is not set. */
static inline bool zero_new_space_is_on(const char *value)
{
        return !str_eq(value, "0");
}
