/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Twins are storages that have the same volumes under different ids. Their definitions may show that, or one of them
 * sees a file that the other has written. A shared storage remains a twin after its removal, since its leases remain.
 */
#include "core/config/cluster-file.h"
#include "core/config/config.h"

/*
 * Appends the storage's own id and those of its twins: first the defined ones, in the order of storage.cfg, then the
 * removed ones. It never touches a storage. 0 or -ENOMEM.
 */
int storage_aliases_list(Core *c, const char *storage, StrList *ret);
/* The id itself, or if that storage was removed, the id of a twin that this node can use. Borrowed until a wait. */
const char *storage_aliases_find_successor(Core *c, const char *storage);
/* Whether the last storage with this id had another source. */
bool storage_aliases_id_was_elsewhere(Core *c, const StorageConfig *s);
/* Brings the record up to date if it lacks that storage. After some seconds it stops waiting for that. */
int job_storage_aliases_update(Job *j, const char *storage, struct storaged_error *err);

extern const ClusterFileType storage_aliases_file;
extern const BackgroundTask storage_aliases_background_task;
