/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Help, generated from the table of commands. */
#include <stdio.h>

#include "cli/cli.h"

#define HELP_WORDS_MAX 4

/* --help, -help, -h, -? */
bool help_is_wanted(const char *word);
/*
 * Turns `pvesm lun scan X --help` into the words of `pvesm help lun scan X`, whatever else is in the line. Returns
 * their number, or 0 if nobody asks for help.
 */
int help_find(char **words, int n, char *ret[static HELP_WORDS_MAX]);
/* `pvesm help [COMMAND] [--verbose]`. Returns an exit code. */
int help_run(Cli *c);
/* Explains on stderr why verb_find() did not find a command; the arguments are what it took and returned. */
void help_refuse(int answer, const char *const *words, size_t n_words, size_t n_used, const StrBuf *names);
/* After a usage error of a command that is also a noun, as `snapshot`: its argument `word` may be a wrong action. */
void help_hint_action(const char *name, const char *word);
