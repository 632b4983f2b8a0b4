/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Adds, changes and removes resources, groups and rules. Lines that a change does not touch keep their bytes. Pure. */
#include <storaged/types.h>

#include "modules/ha-state/rules/policy.h"

typedef struct HaEdit {
        enum { HA_EDIT_ADD, HA_EDIT_SET, HA_EDIT_REMOVE } kind;
        enum ha_file file;
        const char *id;     /* of a resource with its type: vm:100 */
        const char *type;   /* may be NULL, except for a new rule */
        const char *digest; /* of the file as the caller has read it; or NULL */
        const struct storaged_pair *pairs;
        size_t n_pairs;
        const char *unset; /* keys to delete, separated by commas; or NULL */
        bool purges;       /* a removed resource also leaves the rules */
} HaEdit;

extern const char *const ha_file_nouns[HA_FILE_MAX]; /* as in the errors of Proxmox VE, which clients look for */

/*
 * `texts` are the files that `policy` was made of. Appends their new texts to `ret`; write those that differ in the
 * order of the files. Refuses a change of which a part would be ignored, but never the removal of a resource.
 */
int ha_edit_apply(const HaEdit *edit, char *const texts[HA_FILE_MAX], const HaPolicy *policy, StrBuf ret[HA_FILE_MAX],
                  struct storaged_error *err);
