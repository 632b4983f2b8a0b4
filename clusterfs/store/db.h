/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The tree on this node's disk: one SQLite file with one writer at a time. Changes are collected; while one batch is
 * committed, the next one grows (group commit). A batch that fails is reported, kept, and retried with the next one:
 * the file may be out of date, but is never wrong.
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "clusterfs/store/history.h"
#include "clusterfs/store/tree.h"

typedef struct Db Db;

/*
 * Opens or creates <dir>/clusterfs.db. `full`: a commit is on disk when it returns; otherwise it survives the process,
 * but not a power failure. A damaged file is refused with -EUCLEAN and advice.
 */
int db_open(const char *dir, bool full, Db **ret, struct storaged_error *err);
/* Commits what is pending (one attempt) and ends the thread. */
Db *db_free(Db *db);
DEFINE_CLEANUP(Db *, db_free)

/* Reads everything; *ret_tree is the caller's. -EUCLEAN: the rows contradict each other. */
int db_load(Db *db, Tree **ret_tree, History *ret_history, struct storaged_error *err);
/*
 * Renames a damaged file to clusterfs.db.damaged-<time> and creates a new one from the rows that are readable.
 * *ret_rows: their number. The tree then counts as older than that of any other node.
 */
int db_recover(const char *dir, uint64_t *ret_rows, struct storaged_error *err);

/* These add to the pending batch. If memory runs out, the batch fails. */
void db_put(Db *db, const Node *n, bool content);
void db_drop(Db *db, const Node *n);
void db_state(Db *db, uint64_t index, const History *h);
void db_term(Db *db, Term t);
/* Records what was removed where, to tell a removal made alone from one that others made, too. */
void db_removed(Db *db, const char *path, Version v);
/* Deletes all terms and removals, before another node's tree is stored. */
void db_clear_history(Db *db);
/* Deletes all objects, before they are stored again. */
void db_wipe(Db *db);

/* The number of the pending batch: changes so far are durable once it has been committed. */
uint64_t db_ticket(const Db *db);
/* Commits the pending batch, or starts to, unless the last one has not been finished. See db_finish(). */
void db_flush(Db *db);
/* Readable when a batch has ended that was not committed at once. */
int db_fd(const Db *db);
/* The result of batch *ret_ticket, 0 or -errno; -EAGAIN: none has ended. A failed batch is pending again. */
int db_finish(Db *db, uint64_t *ret_ticket);
/* The -errno of the last batch; 0: only the pending changes are missing in the file. */
int db_error(const Db *db);
size_t db_n_pending(const Db *db);
/* Discards the pending batch, to return to what the file holds. */
void db_discard(Db *db);
bool db_is_idle(const Db *db);

/* Calls fn for each recorded removal, oldest first. */
int db_each_removed(Db *db, int (*fn)(void *userdata, const char *path, Version v), void *userdata);
