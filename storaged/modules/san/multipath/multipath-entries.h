/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * multipath.cfg as a list of entries, for a cluster in which Proxmox VE reads and rewrites that file. Parsing accepts
 * any key, because Proxmox VE may know more of them than storaged. Pure; fuzzed.
 */
#include "base/str.h"
#include "base/vec.h"

typedef struct MultipathEntry {
        char *header;     /* the entry's first line */
        char *wwid;       /* NULL: the defaults, or a section that is not understood */
        StrList comments; /* above the header */
        StrList lines;    /* "key value" or a comment, without the indentation */
} MultipathEntry;

typedef struct MultipathEntries {
        VEC(MultipathEntry) list;
        StrList comments; /* below the last entry */
        bool is_misread;  /* Proxmox VE would understand the parsed text differently than storaged has done */
} MultipathEntries;

void multipath_entries_deinit(MultipathEntries *e);
/*
 * Parses the file into `e`, which starts zeroed, and needs multipath_entries_deinit() even after a failure. `old_luns`,
 * which may be NULL, are the WWIDs that storaged used to apply. Their other spellings are corrected, because Proxmox VE
 * takes a WWID literally.
 */
int multipath_entries_parse(MultipathEntries *e, const char *bytes, size_t len, const StrList *old_luns);
/* The file in Proxmox VE's layout, with all keys and comments. The caller frees it; NULL: out of memory. */
char *multipath_entries_to_text(const MultipathEntries *e);

/* The entry of a LUN in any spelling, or for a `wwid` of NULL the defaults. Valid until an entry is added; or NULL. */
MultipathEntry *multipath_entries_find(const MultipathEntries *e, const char *wwid);
/* Like multipath_entries_find(), but appends the entry if it is missing. */
MultipathEntry *multipath_entries_ensure(MultipathEntries *e, const char *wwid);
/* Returns the borrowed value of a key, or NULL. `entry` may be NULL. */
const char *multipath_entry_get(const MultipathEntry *entry, const char *key);
/* Sets a key. Returns 1 if that is a change, 0 if the key had this value, or -ENOMEM. */
int multipath_entry_set(MultipathEntry *entry, const char *key, const char *value);

/* Whether Proxmox VE accepts an entry for that WWID. */
bool multipath_is_pve_wwid(const char *wwid);

/* --- storaged's own keys: the defaults, and the settings of a LUN that Proxmox VE deletes when it writes the file */

/*
 * Copies the keys that only storaged understands from `file` (multipath.cfg) into `extras` (multipath-storaged.cfg).
 * Returns 1 if `extras` has changed, 0 if not, or -ENOMEM.
 */
int multipath_entries_copy_own(const MultipathEntries *file, MultipathEntries *extras);
/* Removes storaged's own keys. Returns true if there were any. */
bool multipath_entries_drop_own(MultipathEntries *file);
/* Appends those keys of `extras` that `file` lacks, as sections that the plugin can parse after the file's text. */
void multipath_entries_write_missing(const MultipathEntries *file, const MultipathEntries *extras, StrBuf *to);
/* Appends a line for each LUN: its WWID, then the words "alias" and "no_path_retry" if its entry sets them. */
void multipath_entries_summarize(const MultipathEntries *file, StrBuf *to);
