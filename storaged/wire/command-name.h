/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Messages and advice are written with our command as `pvesm`. Beside Proxmox VE that name is taken, so it is replaced
 * on the way out. Pure; fuzzed.
 */
#include <stdbool.h>

#include "base/str.h"

#define COMMAND_NAME "pvesm"
#define COMMAND_NAME_BESIDE_PVE "storagectl"

/* A quick test; false: there is nothing to replace. */
bool command_name_occurs(const char *text, size_t len);
/*
 * Appends the JSON text to `b`, with the name replaced in the members that hold sentences of ours. `has_help`: members
 * called "description" are among them.
 */
void command_name_replace(StrBuf *b, const char *json, size_t len, bool has_help);
/* For advice that may be pasted: `word`, or `placeholder` if a shell or pvesm would read more than a name into it. */
const char *command_name_argument(const char *word, const char *placeholder);
