/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table uses chained buckets and FNV-1a. The hash has no secret seed, so an untrusted party must not add keys. */
#include "base/strmap.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static StrMapEntry **bucket_of(StrMap *m, const char *key)
{
        uint32_t hash = 2166136261u;

        if (!m->buckets)
                return &m->first;
        for (; *key; key++)
                hash = (hash ^ (unsigned char) *key) * 16777619u;
        return &m->buckets[hash % m->n_buckets];
}

static void insert_chain(StrMap *m, StrMapEntry *chain)
{
        while (chain) {
                StrMapEntry *e = chain, **bucket = bucket_of(m, e->key);

                chain = e->next;
                e->next = *bucket;
                *bucket = e;
        }
}

static void grow(StrMap *m)
{
        StrMap larger = { .n = m->n, .n_buckets = m->n * 2 + 1 };

        larger.buckets = calloc(larger.n_buckets, sizeof(*larger.buckets));
        if (!larger.buckets)
                return; /* keep the old buckets; the table still works, with longer chains */
        insert_chain(&larger, m->first);
        for (size_t i = 0; i < m->n_buckets; i++)
                insert_chain(&larger, m->buckets[i]);
        free(m->buckets);
        *m = larger;
}

void strmap_deinit(StrMap *m)
{
        free(m->buckets);
        *m = (StrMap) { 0 };
}

void strmap_add(StrMap *m, StrMapEntry *entry, const char *key, void *value)
{
        if (m->n > m->n_buckets)
                grow(m);
        *entry = (StrMapEntry) { .key = key, .value = value };
        insert_chain(m, entry);
        m->n++;
}

void strmap_remove(StrMap *m, StrMapEntry *entry)
{
        for (StrMapEntry **at = bucket_of(m, entry->key); *at; at = &(*at)->next)
                if (*at == entry) {
                        *at = entry->next;
                        m->n--;
                        return;
                }
}

void *strmap_get(const StrMap *m, const char *key)
{
        for (const StrMapEntry *e = key ? *bucket_of((StrMap *) m, key) : NULL; e; e = e->next)
                if (strcmp(e->key, key) == 0)
                        return e->value;
        return NULL;
}
