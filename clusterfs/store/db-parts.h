/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Internals of the database, for db*.c only. */
#include <pthread.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/vec.h"
#include "clusterfs/store/db.h"

enum item_kind {
        ITEM_PUT,
        ITEM_MOVE,
        ITEM_DROP,
        ITEM_STATE,
        ITEM_TERM,
        ITEM_REMOVED,
        ITEM_CLEAR,
        ITEM_WIPE,
        ITEM_KINDS
};

typedef struct Item {
        enum item_kind kind;
        uint64_t ino, parent;
        Version version;
        int64_t mtime;
        uint32_t writer;
        uint8_t type;
        char *name; /* for a removal: its path */
        Content *content;
        uint64_t index, quorate_index;
        bool is_local;
        Term term;
} Item;

#define LOG_LIMIT_PAGES 60000 /* 234 MiB: from here on commits wait for the thread, which empties the log first */

typedef struct Batch {
        VEC(Item) items;
        int error; /* -ENOMEM from collecting it */
} Batch;

struct Db {
        sqlite3 *sql;
        sqlite3 *checkpoint_sql; /* the thread's */
        bool is_full;
        sqlite3_stmt *begin, *commit, *stmt[ITEM_KINDS];
        pthread_t thread;
        bool has_thread;
        pthread_mutex_t mutex; /* guards running, is_done, result, stop, is_ending_log, is_committing, wal_* */
        pthread_cond_t cond;
        Batch pending, running;
        bool is_busy, is_done, stop;   /* busy: a batch is running, or has ended and db_finish() was not called */
        bool by_thread, is_ending_log; /* who commits the running batch; the thread commits the next one */
        bool is_committing;            /* the main thread is */
        int result, error;
        int wal_pages, wal_carried; /* pages in the log, and those of them already in the database, when last checked */
        uint64_t ticket;            /* of `pending` */
        int fd;
};

/* db.c */
int db_refuse_damaged(const char *path, const char *why, struct storaged_error *err);
int db_connect(const char *path, bool full, Db **ret, struct storaged_error *err);

/* db-write.c */
int db_errno(int code);
int db_batch_write(Db *db, const Batch *b);
int db_on_wal(void *userdata, sqlite3 *sql, const char *name, int pages);
void *db_writer(void *userdata);
