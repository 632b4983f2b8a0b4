/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A hash table with string keys. Its entries are embedded in the values, so adding one can't fail. Zeroed is empty. */
#include <stddef.h>

typedef struct StrMapEntry {
        struct StrMapEntry *next;
        const char *key;
        void *value;
} StrMapEntry;

typedef struct StrMap {
        StrMapEntry **buckets;
        StrMapEntry *first; /* the only bucket while there are no others */
        size_t n, n_buckets;
} StrMap;

/* Does not touch the entries. */
void strmap_deinit(StrMap *m);
/* The key must be new. It is borrowed, like the entry, until it is removed. */
void strmap_add(StrMap *m, StrMapEntry *entry, const char *key, void *value);
void strmap_remove(StrMap *m, StrMapEntry *entry);
/* NULL if there is no such key, or if `key` is NULL. */
void *strmap_get(const StrMap *m, const char *key);
