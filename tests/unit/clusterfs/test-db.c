/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: no-lost-write */
/* Tests that clusterfs/db never commits while a checkpoint restarts SQLite's write-ahead log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <ftw.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterfs/store/db-parts.h"

static atomic_bool is_committing, has_met;
static atomic_uint n_restarts;

int __real_db_batch_write(Db *db, const Batch *b);
int __wrap_db_batch_write(Db *db, const Batch *b);
int __wrap_db_batch_write(Db *db, const Batch *b)
{
        int r;

        is_committing = true;
        r = __real_db_batch_write(db, b);
        (void) usleep(200); /* lengthens the commit, so that a checkpoint that does not wait overlaps it */
        is_committing = false;
        return r;
}

int __real_sqlite3_wal_checkpoint_v2(sqlite3 *sql, const char *name, int mode, int *ret_log, int *ret_done);
int __wrap_sqlite3_wal_checkpoint_v2(sqlite3 *sql, const char *name, int mode, int *ret_log, int *ret_done);
int __wrap_sqlite3_wal_checkpoint_v2(sqlite3 *sql, const char *name, int mode, int *ret_log, int *ret_done)
{
        int r;

        if (mode == SQLITE_CHECKPOINT_PASSIVE)
                return SQLITE_OK; /* skips passive checkpoints, so that the log grows until it is restarted */
        has_met = has_met || is_committing;
        r = __real_sqlite3_wal_checkpoint_v2(sql, name, mode, ret_log, ret_done);
        has_met = has_met || is_committing;
        n_restarts++;
        return r;
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *ftw)
{
        (void) st, (void) kind, (void) ftw;
        return remove(path);
}

static void finish(Db *db)
{
        uint64_t ticket = 0;

        while (!db_is_idle(db)) {
                db_flush(db);
                while (db_finish(db, &ticket) < 0)
                        (void) usleep(100);
        }
}

static void no_commit_meets_the_end_of_a_log(void **state)
{
        char dir[] = "/dev/shm/clusterfs-db-XXXXXX";
        struct storaged_error err = STORAGED_ERROR_INIT;
        Content *c = content_new(OP_FILE_MAX);
        Node n = { .ino = 2, .type = NODE_FILE, .name = (char *) "f", .content = c };
        Db *db = NULL;

        (void) state;
        assert_non_null(c);
        memset(c->data, 'x', c->size);
        assert_non_null(mkdtemp(dir));
        assert_int_equal(db_open(dir, false, &db, &err), 0);
        for (unsigned i = 0; i < 2000 && n_restarts < 3; i++) {
                db_put(db, &n, true);
                finish(db);
        }
        db = db_free(db);
        (void) content_unref(c);
        (void) nftw(dir, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
        assert_true(n_restarts >= 3);
        assert_false(has_met);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(no_commit_meets_the_end_of_a_log) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
