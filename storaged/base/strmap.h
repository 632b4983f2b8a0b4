/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A hash table with string keys. The entries are embedded in the values, so adding can't fail. A zeroed map is empty.
 */
#include <stddef.h>

typedef struct StrMapEntry {
        struct StrMapEntry *next;
        const char *key;
        void *value;
} StrMapEntry;

typedef struct StrMap {
        StrMapEntry **buckets;
        StrMapEntry *first; /* serves as the only bucket until the bucket array is allocated */
        size_t n, n_buckets;
} StrMap;

/* Frees the buckets, and does not touch the entries. */
void strmap_deinit(StrMap *m);
/* Adds a value under a key that must be new. The key and the entry are borrowed until the entry is removed. */
void strmap_add(StrMap *m, StrMapEntry *entry, const char *key, void *value);
void strmap_remove(StrMap *m, StrMapEntry *entry);
/* Returns the key's value, or NULL if there is no such key or `key` is NULL. */
void *strmap_get(const StrMap *m, const char *key);
