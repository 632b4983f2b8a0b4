/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The overview of `pvesm help` and `pveum help`. The rows of the commands say where they appear in it. */
#include <stdio.h>

#include "cli/verb.h"

#define OVERVIEW_COLUMN 12 /* where the text after a subject or a group begins */

/* A line of the short help. */
typedef struct EverydayTask {
        const char *title;
        const char *commands; /* their names, with commas; NULL: the title is a heading */
} EverydayTask;

/* Ends with a NULL title. */
extern const EverydayTask everyday_tasks[];

void overview_print_everyday(FILE *f);
/* Prints the first words of all commands, by subject. */
void overview_print_pvesm(FILE *f);
void overview_print_pveum(FILE *f);

/* Returns the first subject whose name begins with `word`, or SUBJECT_NONE. */
enum subject overview_find_subject(const char *word);
/* Returns the subject of the command's first word, or SUBJECT_NONE if that word has a line of its own. */
enum subject overview_get_subject(const Verb *v);
