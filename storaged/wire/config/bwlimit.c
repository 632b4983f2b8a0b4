/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/config/bwlimit.h"

#include <errno.h>
#include <stdlib.h>

#include "base/str.h"
#include "base/try.h"

#define KIB_MAX 1e15

static int parse_rate(const char *text, uint64_t *ret)
{
        char *end;
        double kib = strtod(text, &end);
        bool is_number = text[0] >= '0' && text[0] <= '9' && !*end;

        if (!is_number || kib > KIB_MAX)
                return -EINVAL;
        /* A tiny limit must not be rounded to 0, which means unlimited. */
        *ret = kib > 0 && kib * 1024 < 1 ? 1 : (uint64_t) (kib * 1024);
        return 0;
}

int bwlimit_find(const char *text, const char *operation, uint64_t *ret)
{
        AUTO(strlist_deinit) StrList pairs = STRLIST_INIT;
        const char *own = NULL, *fallback = NULL;

        TRY(strlist_split(&pairs, text ? text : "", ", "));
        for (size_t i = 0; i < pairs.n; i++) {
                char *value = pairs.items[i];
                const char *key = strsep(&value, "=");

                if (!value)
                        return -EINVAL;
                if (str_eq(key, operation))
                        own = value;
                else if (str_eq(key, "default"))
                        fallback = value;
        }
        return own || fallback ? parse_rate(own ? own : fallback, ret) : -ENOENT;
}

bool bwlimit_is_valid(const char *text)
{
        AUTO(strlist_deinit) StrList pairs = STRLIST_INIT;
        bool is_valid = strlist_split(&pairs, text, ", ") >= 0;

        for (size_t i = 0; is_valid && i < pairs.n; i++) {
                char *value = pairs.items[i];
                const char *key = strsep(&value, "=");
                uint64_t rate;

                is_valid = value && parse_rate(value, &rate) >= 0 &&
                           (str_eq(key, "clone") || str_eq(key, "default") || str_eq(key, "migration") ||
                            str_eq(key, "move") || str_eq(key, "restore"));
        }
        return is_valid;
}
