/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Adds, changes and removes resources, groups and rules, without I/O. Untouched lines keep their bytes. */
#include <storaged/types.h>

#include "modules/ha-state/rules/policy.h"

typedef struct HaEdit {
        enum { HA_EDIT_ADD, HA_EDIT_SET, HA_EDIT_REMOVE } kind;
        enum ha_file file;
        const char *id;     /* the section's id; a resource's id includes its type, as in vm:100 */
        const char *type;   /* may be NULL, except for a new rule */
        const char *digest; /* the digest of the file that the caller has read, or NULL */
        const struct storaged_pair *pairs;
        size_t n_pairs;
        const char *unset;    /* keys to delete, separated by commas; or NULL */
        bool purges;          /* removing a resource also removes it from the rules */
        bool accepts_softdog; /* a new resource may rely on softdog alone */
} HaEdit;

extern const char *const ha_file_nouns[HA_FILE_MAX]; /* each file's noun in Proxmox VE's errors, which clients match */

/*
 * Applies an edit to `texts`, the files from which `policy` was made, and appends each file's new text to its buffer in
 * `ret`. The caller writes the changed files in the order of that array. An edit is refused if HA would ignore a part
 * of it, but the removal of a resource is never refused for that reason.
 */
int ha_edit_apply(const HaEdit *edit, char *const texts[HA_FILE_MAX], const HaPolicy *policy, StrBuf ret[HA_FILE_MAX],
                  struct storaged_error *err);
