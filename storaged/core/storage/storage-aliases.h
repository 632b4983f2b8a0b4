/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Aliases are storages that have the same volumes under different ids. Either their definitions show that, or one
 * storage sees a file that the other has written. A shared storage remains an alias after its removal, since its leases
 * remain.
 */
#include "core/config/cluster-file.h"
#include "core/config/config.h"

/*
 * Appends the storage's own id and its aliases (other ids for the same data). Defined storages come first, in the order
 * of storage.cfg, and then the removed ones. Never accesses a storage. Returns 0 or -ENOMEM.
 */
int storage_aliases_list(Core *c, const char *storage, StrList *ret);
/*
 * Returns `storage` itself or, if that storage was removed, the id of another storage with the same data that this node
 * can use. The result is valid only until the calling job next waits.
 */
const char *storage_aliases_find_successor(Core *c, const char *storage);
/*
 * Appends the other shared storages that may be aliases of this one, because the comparison of their directories is
 * still outstanding. That is the case if either storage was empty or did not answer. Never accesses a storage.
 */
void storage_aliases_list_undecided(Core *c, const char *storage, StrList *ret);
/*
 * Like storage_aliases_list_undecided(), but only the storages that have never answered together with this one, so that
 * nothing at all is known about the pair.
 */
void storage_aliases_list_unseen(Core *c, const char *storage, StrList *ret);
/* Whether two storages name the same pool, but reach their cluster in different ways. Only its id tells more. */
bool storage_aliases_are_namesakes(const StorageConfig *a, const StorageConfig *b);
/* Compares the storages now, and waits at most a few seconds for the result. */
int job_storage_aliases_compare(Job *j, struct storaged_error *err);
/* Tells whether the previous storage with this id kept its data in another place. */
bool storage_aliases_id_was_elsewhere(Core *c, const StorageConfig *s);
/*
 * Updates the record of storage aliases (several ids for the same data) if it lacks this storage. Waits at most a few
 * seconds for the update.
 */
int job_storage_aliases_update(Job *j, const char *storage, struct storaged_error *err);

extern const ClusterFileType storage_aliases_file;
extern const BackgroundTask storage_aliases_background_task;
