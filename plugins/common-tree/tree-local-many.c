/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists many small directories of the local tree with a few helper threads, while the caller processes the entries.
 * Most of a listing's time is spent in the kernel, on one stat after the other, which can be done in parallel.
 *
 * A window of slots moves over the list of directories: directory i uses slot i % n_slots from when a thread starts to
 * read it until the caller has passed on its entries, in order. Any free thread reads the next directory; so does the
 * caller, if the directory that it needs next has not been started. So the caller only waits for a directory that is
 * just being read, and without helpers (one processor, few directories) it reads them all itself.
 *
 * Slots have buffers of a fixed size. If a directory doesn't fit, the slot keeps the first entries and the open
 * directory, and the caller reads the rest. Helpers allocate nothing, block all signals and exit before the call
 * returns. The lock protects `next`, `n_given`, `is_stopped` and the states of the slots. The content of a slot belongs
 * to the thread that reads it, then to the caller.
 */
#include "common-tree/tree-local.h"

#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "common/helpers.h"

#define SLOTS_MAX 32u
#define ROWS_SIZE ((size_t) 16 * 1024)
#define DIRS_PER_THREAD 4u /* for fewer a thread doesn't pay */

/* An entry in a slot; the next one follows the name, aligned. */
typedef struct Row {
        TreeAttr attr;
        char name[];
} Row;

#define ROW_ALIGN(n) (((n) + _Alignof(Row) - 1) & ~(_Alignof(Row) - 1))
#define ROW_MAX ROW_ALIGN(sizeof(Row) + TREE_NAME_MAX)

typedef struct Slot {
        bool is_full;    /* read, but not passed on yet */
        bool is_partial; /* `dir` is open and may have more entries */
        int error;       /* after the rows */
        size_t used;     /* of `rows` */
        LocalDir dir;
        _Alignas(Row) char rows[ROWS_SIZE];
} Slot;

typedef struct Reading {
        Tree *tree;
        TreeMany *many;
        int fd; /* of many->dir */
        size_t n_slots;
        Slot *slots;

        pthread_mutex_t lock;
        pthread_cond_t has_room; /* for helpers: the window has moved, or all is done */
        pthread_cond_t is_read;  /* for the caller: its next directory is read */
        size_t next;             /* first directory that no thread has taken */
        size_t n_given;          /* finished */
        unsigned n_resting;      /* helpers waiting for a free slot */
        atomic_bool is_stopped;  /* read without the lock between two entries */
} Reading;

static Slot *slot_of(Reading *rd, size_t index)
{
        return &rd->slots[index % rd->n_slots];
}

static bool has_next(const Reading *rd)
{
        return rd->next < rd->many->n && rd->next < rd->n_given + rd->n_slots && !rd->is_stopped;
}

/* Reads as much of the directory as fits into the slot. */
static void slot_read(Reading *rd, Slot *s, size_t index)
{
        int r = tree_local_dir_open(&s->dir, rd->tree, rd->fd, rd->many->names[index]);

        s->used = 0;
        s->is_partial = false;
        while (r >= 0 && !atomic_load_explicit(&rd->is_stopped, memory_order_relaxed)) {
                Row *row = (Row *) (s->rows + s->used);
                const char *name;
                size_t n;

                if (ROWS_SIZE - s->used < ROW_MAX) {
                        s->is_partial = true;
                        break;
                }
                r = tree_local_dir_next(&s->dir, &name, &row->attr);
                if (r <= 0)
                        break;
                n = strlen(name) + 1;
                if (n > TREE_NAME_MAX) { /* no Linux file system has such long names */
                        r = -ENAMETOOLONG;
                        break;
                }
                memcpy(row->name, name, n);
                s->used += ROW_ALIGN(offsetof(Row, name) + n);
        }
        s->error = r < 0 ? r : 0;
        if (!s->is_partial)
                tree_local_dir_close(&s->dir);
}

static int give_entry(void *userdata, const char *name, const TreeAttr *attr)
{
        TreeMany *many = userdata;

        return many->fn(many->userdata, many->n_listed, name, attr);
}

/* Passes the directory's entries to the caller's function; non-zero stops the listing. */
static int slot_give(TreeMany *many, Slot *s)
{
        int r = 0;

        for (size_t at = 0; r == 0 && at < s->used;) {
                const Row *row = (const Row *) (s->rows + at);

                r = many->fn(many->userdata, many->n_listed, row->name, &row->attr);
                at += ROW_ALIGN(offsetof(Row, name) + strlen(row->name) + 1);
        }
        if (r == 0 && s->is_partial)
                r = tree_local_dir_finish(&s->dir, give_entry, many, &s->error);
        if (r == 0 && s->error && !tree_is_no_directory(s->error))
                r = s->error;
        return r;
}

/* Takes and reads the next directory. Call with the lock held; it is released meanwhile. */
static void read_next(Reading *rd)
{
        size_t index = rd->next++;
        Slot *s = slot_of(rd, index);

        assert(!s->is_full && index < rd->n_given + rd->n_slots); /* the slot is free */
        (void) pthread_mutex_unlock(&rd->lock);
        slot_read(rd, s, index);
        (void) pthread_mutex_lock(&rd->lock);
        s->is_full = true;
        if (index == rd->n_given)
                (void) pthread_cond_signal(&rd->is_read);
}

static void *helper_main(void *userdata)
{
        Reading *rd = userdata;

        (void) pthread_mutex_lock(&rd->lock);
        while (!rd->is_stopped && rd->next < rd->many->n) {
                if (has_next(rd)) {
                        read_next(rd);
                        continue;
                }
                rd->n_resting++;
                (void) pthread_cond_wait(&rd->has_room, &rd->lock);
                rd->n_resting--;
        }
        (void) pthread_mutex_unlock(&rd->lock);
        return NULL;
}

/* Processes all directories in order. Call without the lock. */
static int give_all(Reading *rd)
{
        TreeMany *many = rd->many;
        int r = 0;

        (void) pthread_mutex_lock(&rd->lock);
        while (many->n_listed < many->n) {
                Slot *s = slot_of(rd, many->n_listed);

                while (!s->is_full) {
                        if (has_next(rd))
                                read_next(rd);
                        else
                                (void) pthread_cond_wait(&rd->is_read, &rd->lock);
                }
                (void) pthread_mutex_unlock(&rd->lock);
                r = slot_give(many, s);
                tree_local_dir_close(&s->dir);
                (void) pthread_mutex_lock(&rd->lock);
                s->is_full = false;
                if (r != 0)
                        break;
                rd->n_given = ++many->n_listed;
                /* wake them for half a window of work, not for each directory */
                if (rd->n_resting > 0 && rd->next - rd->n_given <= rd->n_slots / 2)
                        (void) pthread_cond_broadcast(&rd->has_room);
        }
        rd->is_stopped = true;
        (void) pthread_cond_broadcast(&rd->has_room);
        (void) pthread_mutex_unlock(&rd->lock);
        return r;
}

static int read_all(Reading *rd, unsigned n_helpers)
{
        Helpers helpers;
        int r;

        (void) pthread_mutex_init(&rd->lock, NULL); /* these three cannot fail on Linux */
        (void) pthread_cond_init(&rd->has_room, NULL);
        (void) pthread_cond_init(&rd->is_read, NULL);
        helpers_start(&helpers, n_helpers, helper_main, rd);
        r = give_all(rd);
        helpers_join(&helpers);
        (void) pthread_cond_destroy(&rd->is_read);
        (void) pthread_cond_destroy(&rd->has_room);
        (void) pthread_mutex_destroy(&rd->lock);
        return r;
}

int tree_local_list_many(Tree *t, TreeMany *many)
{
        AUTO(closep) int fd = -EBADF;
        unsigned n_helpers = helpers_count(many->n / DIRS_PER_THREAD);
        Reading rd = { .tree = t, .many = many, .n_slots = n_helpers ? SLOTS_MAX : 1 };
        int r;

        if (many->n == 0)
                return 0;
        fd = tree_local_openat(t, many->dir, O_PATH | O_DIRECTORY, 0);
        if (fd < 0)
                return tree_is_no_directory(fd) ? 0 : fd;
        rd.fd = fd;
        rd.slots = calloc(rd.n_slots, sizeof(*rd.slots));
        if (!rd.slots)
                return -ENOMEM;
        for (size_t i = 0; i < rd.n_slots; i++)
                rd.slots[i].dir.fd = -EBADF;
        r = read_all(&rd, n_helpers);
        for (size_t i = 0; i < rd.n_slots; i++) /* read ahead, but not needed */
                tree_local_dir_close(&rd.slots[i].dir);
        free(rd.slots);
        return r;
}
