/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Coordinates storaged with Proxmox VE on nodes where Proxmox VE manages multipath. There, Proxmox VE owns the
 * multipath maps and the list of WWIDs, which it derives from multipath.cfg. docs/dev/luns.md describes the
 * handover.
 */
#include "core/job/background-task.h"
#include "modules/san/multipath/multipath-entries.h"

#define MULTIPATH_FILE "multipath.cfg"
#define MULTIPATH_OVERRIDES_FILE "multipath-overrides.conf"
#define MULTIPATH_EXTRAS_FILE "multipath-storaged.cfg" /* storaged's own keys, out of Proxmox VE's reach */
#define MULTIPATH_LOCK_NAME "file-multipath_cfg"       /* locks MULTIPATH_FILE and MULTIPATH_EXTRAS_FILE */

/* Whether Proxmox VE manages multipath on any node, or on every node. An offline node counts. */
bool multipath_pve_is_anywhere(const Core *c);
bool multipath_pve_is_everywhere(const Core *c);

/* Reads one of the cluster's multipath files; a missing file is empty. The caller frees *ret. */
int job_multipath_read(Job *j, const char *name, char **ret, size_t *ret_len, struct storaged_error *err);
/* Reads and parses one of the cluster's multipath files; see multipath_entries_parse(). */
int job_multipath_read_entries(Job *j, const char *name, const StrList *old_luns, MultipathEntries *ret,
                               struct storaged_error *err);
/* Replaces the file while `lock` is held. */
int job_multipath_write(Job *j, const char *name, const char *text, size_t len, const ClusterLock *lock,
                        struct storaged_error *err);

/* Takes the lock under which Proxmox VE wipes a LUN or creates a group on it. Without Proxmox VE, *ret stays NULL. */
int job_lock_lun_with_pve(Job *j, const char *wwid, ClusterLock **ret, struct storaged_error *err);
/*
 * The storage whose managed-multipath gives the LUN a map on that node, or NULL. `view` is the LUN as the node sees it.
 */
const StorageConfig *multipath_find_mapping_storage(const Config *config, json_object *view, const char *node);
/*
 * Fails with -EBUSY if Proxmox VE would give the LUN a new map while it is being removed. `lun` is its row of
 * job_luns(). `is_unmapped` says that the array has already taken the LUN away.
 */
int job_multipath_check_removal(Job *j, json_object *lun, bool is_unmapped, struct storaged_error *err);

/*
 * Converts the entries of earlier releases (multipath-migrate.c). Wake it whenever the configuration was applied on a
 * node where Proxmox VE manages multipath.
 */
extern const BackgroundTask multipath_migrate_background_task;
