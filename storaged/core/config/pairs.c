/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Vectors of keys and values that own their strings. */
#include "core/config/pairs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/str.h"

static void pair_free(const struct storaged_pair *pair)
{
        free((char *) pair->key);
        if (pair->value)
                explicit_bzero((char *) pair->value, strlen(pair->value));
        free((char *) pair->value);
}

int pairs_add(Pairs *p, const char *key, const char *value)
{
        struct storaged_pair pair = { xstrdup(key), xstrdup(value) };

        VEC_APPEND(p, pair);
        return 0;
}

const char *pairs_get(const Pairs *p, const char *key)
{
        for (size_t i = 0; i < p->n; i++)
                if (str_eq(p->items[i].key, key))
                        return p->items[i].value;
        return NULL;
}

void pairs_deinit(Pairs *p)
{
        for (size_t i = 0; i < p->n; i++)
                pair_free(&p->items[i]);
        VEC_DEINIT(p);
}
