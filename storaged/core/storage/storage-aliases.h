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
 * Appends the storage's own id and the ids of its aliases: first the defined ones, in the order of storage.cfg, then
 * the removed ones. Never touches a storage. Returns 0 or -ENOMEM.
 */
int storage_aliases_list(Core *c, const char *storage, StrList *ret);
/*
 * Returns the id itself or, for a removed storage, the id of an alias that this node can use. The result is borrowed
 * until the next wait.
 */
const char *storage_aliases_find_successor(Core *c, const char *storage);
/* Tells whether the previous storage with this id kept its data in another place. */
bool storage_aliases_id_was_elsewhere(Core *c, const StorageConfig *s);
/* Updates the record of aliases if it lacks this storage. Waits for the update for some seconds at most. */
int job_storage_aliases_update(Job *j, const char *storage, struct storaged_error *err);

extern const ClusterFileType storage_aliases_file;
extern const BackgroundTask storage_aliases_background_task;
