/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Replaces the command name `pvesm` in outgoing messages and advice. The source always calls our command `pvesm`, but
 * on Proxmox VE that name is taken. Pure; fuzzed.
 */
#include <stdbool.h>

#include "base/str.h"

#define COMMAND_NAME "pvesm"
#define COMMAND_NAME_BESIDE_PVE "storagectl"

/* The first words of all commands, with a space before and after each. The build generates it: cli/cli.mk. */
extern const char command_words[];

/* Quickly tests whether the text has the command's name. If not, there is nothing to replace. */
bool command_name_occurs(const char *text, size_t len);
/*
 * Appends the JSON text to `b`, and replaces the command's name in the members that hold storaged's own sentences. With
 * `has_help`, that includes the members called "description".
 */
void command_name_replace(StrBuf *b, const char *json, size_t len, bool has_help);
/* Replaces the command's name in one of storaged's sentences, which is cut off if it outgrows its `size` bytes. */
void command_name_replace_in_place(char *text, size_t size);
/* Returns `word` for use in a suggested command, or `placeholder` if a shell or pvesm would not take it as a name. */
const char *command_name_argument(const char *word, const char *placeholder);
