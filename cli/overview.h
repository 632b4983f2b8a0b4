/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The overview of `pvesm help` and `pveum help`. The rows of the commands say where they appear in it. */
#include <stdio.h>

#include "cli/verb.h"

#define OVERVIEW_COLUMN 12 /* where the text after a subject or a group begins */

void overview_print_pvesm(FILE *f);
void overview_print_pveum(FILE *f);

/* Returns the first subject whose name begins with `word`, or SUBJECT_NONE. */
enum subject overview_find_subject(const char *word);
/* Returns the subject of the command's first word, or SUBJECT_NONE if that word has a line of its own. */
enum subject overview_get_subject(const Verb *v);
