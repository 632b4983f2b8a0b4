/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Declarations that only the files of the module `migration` share. */
#include "core/volume/migrate.h"
#include "core/volume/volume.h"
#include "modules/guest/inventory.h"
#include "modules/migration/journal.h"
#include "modules/migration/migration.h"
#include "wire/guest.h"

/* --- parts.c: functions for both the source and the target */

/*
 * Returns the callbacks that HA has registered. Without them, returns defaults that manage no guest and allow every
 * resume.
 */
const GuestManager *migration_get_manager(void);
/* -EBUSY if this node has a part in another migration of the guest. */
int migration_check_alone(const Core *c, const char *name, struct storaged_error *err);
/* Whether the migration's other node was removed from the cluster. */
bool migration_has_lost_peer(const Core *c, const Migration *m);
/*
 * Asks the target to run the step `op` (see receive.h). `more` has additional arguments, and is borrowed. `more` and
 * `ret` may be NULL.
 */
int job_migration_ask(Job *j, const Migration *m, const char *op, json_object *more, json_object **ret,
                      struct storaged_error *err);
/*
 * Prepares, commits or aborts the migration tickets of all the guest's volumes. A ticket is skipped if it already has
 * the opposite outcome, if its lease is gone, or if it belongs to a later migration.
 */
int job_migration_decide(Job *j, const Migration *m, enum migrate_op op, struct storaged_error *err);
/* Resumes this node's copy, unless it runs or an I/O error has paused it. */
int job_migration_resume(Job *j, const Migration *m, struct storaged_error *err);
/*
 * Waits a limited time for the committed or aborted migration tickets to be removed. Returns MIGRATE_E_UNSETTLED if
 * some are left.
 */
int job_migration_await_disks(Job *j, const Migration *m, struct storaged_error *err);
/* Returns the volume's storage, borrowed until the next wait, or NULL if `volid` is NULL or on no storage. */
const StorageConfig *migration_find_storage(const Core *c, const char *volid);
int job_migration_on_volume(Job *j, const char *volid, bool is_activation, struct storaged_error *err);
/*
 * Handles a guest that has stopped during its migration: starts it afresh, or releases its disks. Call this on the node
 * that ends up with the guest. `ret_is_active` may be NULL.
 */
int job_migration_revive(Job *j, const Migration *m, bool *ret_is_active, struct storaged_error *err);

/* --- check.c: the source's checks before a migration */

int migration_check_target(const Core *c, const char *target, struct storaged_error *err);
/* Reads this node's guests into `guests`, and points *ret to the guest called `name`. */
int job_migration_find(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err);
/* Checks that nothing on this node prevents the guest's migration, and fills the zeroed journal *ret. */
int job_migration_check_guest(Job *j, const Guest *g, const MigrationRequest *request, Migration *ret,
                              struct storaged_error *err);
/* Calls job_migration_find() and job_migration_check_guest(). */
int job_migration_check(Job *j, const MigrationRequest *request, Migration *ret, struct storaged_error *err);
/* Fills `args` with what the target node needs to know, and asks that node whether it can run the guest. */
int job_migration_check_far(Job *j, Migration *m, const MigrationRequest *request, json_object *args,
                            struct storaged_error *err);

/*
 * --- send.c, receive.c: continuing a migration from the background task, under the journal's lock. The result is 0
 * once the journal is gone, and otherwise BACKGROUND_E_AGAIN or an error.
 */

int job_send_continue(Job *j, Migration *m, struct storaged_error *err);
int job_receive_continue(Job *j, Migration *m, struct storaged_error *err);
/*
 * Returns whether the target can end its part: it is still waiting for the guest, but the source has finished or given
 * up. The journal's lock is not needed.
 */
bool job_receive_is_over(Job *j, const Migration *m);
/* Ends the target's part without asking the source. */
int job_receive_end(Job *j, Migration *m, struct storaged_error *err);

/* --- migration.c: scheduling the background task */

/* Lets the background task continue the migration `id` whenever no other job works on it. */
void migration_watch(Core *c, const char *id);
