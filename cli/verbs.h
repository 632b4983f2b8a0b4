/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the tables of commands (verbs-*.c). Others use verb.h. */
#include "cli/verb.h"

#define NODE CLI_NODE
#define STORAGE NODE "/storage/{storage}"
#define P_BWLIMIT { .name = "bwlimit", .type = PARAM_KIB }
#define P_HUMAN                  \
        { .name = "human",       \
          .type = PARAM_BOOLEAN, \
          .flags = PARAM_LOCAL,  \
          .text = "Print sizes with units, as 1.5 GiB. Default: only on a terminal." }
#define P_END { 0 }

/*
 * Each file cli/commands/verbs-NAME.c defines `const CommandTable NAME_commands[]`, with `_` for `-`. The array ends
 * with { 0 }. The Makefile finds the file by itself.
 */
typedef struct CommandTable {
        unsigned programs;    /* enum program_id: the programs that have these commands */
        const Verb *verbs;    /* ends with name NULL; or NULL */
        const Alias *aliases; /* the same */
        bool is_basic;        /* help and the manual have these commands first; others follow by the file's name */
} CommandTable;
