/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides what a backup and a restore do with a file of the cluster directory. storaged's own records have their rules
 * in the table of record kinds (core/job/record.h). The other files belong to Proxmox VE or to the administrator. These
 * functions do no I/O.
 */
#include "core/config/config.h"
#include "core/job/record.h"
#include "modules/guest/inventory.h"
#include "modules/guest/places.h"
#include "wire/tar.h"

#define BACKUP_LOCK_MAX 80
#define BACKUP_STORAGES "storage.cfg"

typedef struct BackupRule {
        enum record_restore restore;
        const RecordKind *kind; /* NULL if the file is not one of storaged's records */
        bool is_saved;          /* a backup includes the file */
        bool is_of_storage;     /* a restore of storage.cfg needs this file, too */
        bool is_guest;          /* the file is a guest's configuration, nodes/NODE/TYPE/VMID.conf */
        const char *reason;     /* why the file is left out */
} BackupRule;

/* Returns the rule for a file, whose path is relative to the cluster directory. */
BackupRule backup_get_rule(const char *file);
/* Returns the file's mode as on pmxcfs: 0600 for secrets, and 0640 otherwise. */
unsigned backup_get_mode(const char *file);
/*
 * Writes to `ret` the name of the cluster lock that protects changes to the file. Returns false if the file has no such
 * lock.
 */
bool backup_get_lock(const char *file, char ret[static BACKUP_LOCK_MAX]);

/* Returns false if the path leads out of the cluster directory, or has a control character. */
bool backup_is_valid_path(const char *file);
/*
 * Makes the archive's file names relative to the cluster directory, and sorts them with storage.cfg last. Returns
 * -EBADMSG if a name leads out of that directory, two names collide, or the archive is not a backup of that directory.
 */
int backup_check_archive(Tar *t, struct storaged_error *err);
/* Finds a file in an archive that has passed backup_check_archive(). Returns NULL if it is missing. */
const TarMember *backup_find(const Tar *t, const char *file);

enum restore_action { RESTORE_SAME, RESTORE_ADD, RESTORE_REPLACE, RESTORE_KEEP, RESTORE_SKIP };

typedef struct RestoreFacts {
        bool is_named;        /* the user has asked for the file, or for its directory */
        bool is_present;      /* there is such a file now */
        bool is_same;         /* the present file has the same content */
        bool is_damaged;      /* the file is damaged in the backup */
        bool has_storage;     /* the storage that the file belongs to is defined now */
        bool has_guest;       /* the file's guest has a configuration now, on any node */
        bool is_node_removed; /* the file is below nodes/NODE of a former member */
} RestoreFacts;

/* Decides what a restore does with one file. Sets *ret_reason if the result is RESTORE_KEEP or RESTORE_SKIP. */
enum restore_action restore_decide(const BackupRule *rule, const RestoreFacts *facts, const char **ret_reason);
/*
 * Compares a storage's current definition `now` with the backup's, `then`. Returns "type" or the name of a property if
 * the difference may harm a storage in use, and otherwise NULL. The caller must check the property `content` itself.
 * Adding missing properties to a broken definition counts as harmless.
 */
const char *restore_find_difference(const StorageConfig *now, const StorageConfig *then);
/*
 * Returns whether restoring the definition `then` would change the storage's rule for pruning backups. A change to
 * keeping all backups does not count.
 */
bool restore_changes_retention(const StorageConfig *now, const StorageConfig *then);
/* The content type that a storage must allow for the guest to start. */
uint32_t restore_get_needed_content(const Guest *g, const DiskRef *n);

typedef struct GuestObjections {
        StrBuf evidence; /* what shows that the guest's file is outdated */
        StrBuf unknown;  /* what could not be checked, and what to do */
} GuestObjections;

void guest_objections_deinit(GuestObjections *d);
/*
 * Checks a guest that is in the backup but has no configuration now. Returns true, and appends the evidence, if the
 * guest runs on another node or with other disks, or if another guest has one of its disks. `places` says where the
 * backup's storages keep their volumes.
 */
bool restore_find_conflict(const Guest *then, const Inventory *now, const Places *places, GuestObjections *ret);
/*
 * Appends a guest's configuration to *ret. A lock that a migration or backup had set in it is left out, because that
 * operation ended long ago.
 */
void restore_unlock_guest(const char *text, size_t len, StrBuf *ret);
