/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists one large directory in batches. While helper threads stat the names of one batch, the calling thread delivers
 * the previous batch and reads the names of the next; then it joins in the stat calls. Each entry is written only by
 * the thread that has claimed its index, and is read only after the helpers were joined.
 */
#include "common-tree/tree-local.h"

#include <stdatomic.h>
#include <string.h>

#include "common/helpers.h"

#define BATCH_MAX 1024u
#define ENTRIES_PER_THREAD 64u /* fewer entries are not worth a thread */

typedef struct Entry {
        const char *name;
        TreeAttr attr;
        int error;
} Entry;

typedef struct Batch {
        int fd, attr_flags;
        size_t n;
        atomic_size_t next; /* first entry that no thread has taken */
        Entry entries[BATCH_MAX];
        char names[BATCH_MAX * 48];
} Batch;

/*
 * Fills the batch with names. Returns 1 if there may be more, 0 at the end, or -errno. After an error, the names that
 * were read are still valid.
 */
static int batch_read(Batch *b, LocalDir *d)
{
        size_t used = 0;

        b->fd = d->fd;
        b->attr_flags = d->attr_flags;
        b->next = 0;
        while (b->n < BATCH_MAX && sizeof(b->names) - used >= TREE_PATH_MAX) {
                const char *name;
                int r = tree_local_dir_next(d, &name, NULL);
                size_t size;

                if (r <= 0)
                        return r;
                size = strlen(name) + 1;
                if (size > TREE_PATH_MAX)
                        return -ENAMETOOLONG;
                b->entries[b->n++].name = memcpy(b->names + used, name, size);
                used += size;
        }
        return 1;
}

static void *batch_stat(void *userdata)
{
        Batch *b = userdata;

        for (size_t i; (i = atomic_fetch_add(&b->next, 1)) < b->n;)
                b->entries[i].error = tree_local_attr(b->fd, b->entries[i].name, b->attr_flags, &b->entries[i].attr);
        return NULL;
}

/* Passes the batch's entries to `fn`, and empties the batch. */
static int batch_give(Batch *b, TreeEntryFn fn, void *userdata, int *error)
{
        int r = 0;

        for (size_t i = 0; i < b->n && r == 0 && *error == 0; i++) {
                const Entry *e = &b->entries[i];

                if (e->error == 0)
                        r = fn(userdata, e->name, &e->attr);
                else if (e->error != -ENOENT) /* skip an entry that was removed meanwhile */
                        *error = e->error;
        }
        b->n = 0;
        return r;
}

int tree_local_dir_finish(LocalDir *d, TreeEntryFn fn, void *userdata, int *ret_error)
{
        AUTO(freep) Batch *batches = calloc(2, sizeof(*batches));
        int r = 0, error = 0, more;

        if (!batches) {
                *ret_error = -ENOMEM;
                return 0;
        }
        more = batch_read(&batches[0], d);
        for (bool turn = false; r == 0 && error == 0 && batches[0].n + batches[1].n > 0; turn = !turn) {
                Batch *current = &batches[turn], *other = &batches[!turn];
                Helpers helpers;

                helpers_start(&helpers, helpers_count(current->n / ENTRIES_PER_THREAD), batch_stat, current);
                r = batch_give(other, fn, userdata, &error);
                if (r == 0 && more > 0)
                        more = batch_read(other, d);
                (void) batch_stat(current);
                helpers_join(&helpers);
        }
        if (error == 0 && more < 0)
                error = more;
        *ret_error = error;
        return r;
}
