/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The options that the commands had in earlier releases. An abbreviation that worked there keeps its meaning. */
#include "cli/verb.h"

typedef struct ReleasedCommand {
        const char *program;
        const char *words;   /* "task list" */
        const char *options; /* "limit source", without those that all commands have */
} ReleasedCommand;

/* Generated from tests/data/old-commands.txt, oldest release first. Ends with program NULL. */
extern const ReleasedCommand released_commands[];

/*
 * Returns the option of `verb` that the abbreviation (of `len` bytes) meant in an earlier release. Returns NULL if it
 * never had a meaning. The caller frees the name.
 */
char *released_expand_option(const Verb *verb, const char *abbreviation, size_t len);
