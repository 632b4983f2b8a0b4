/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tables of `pvesm top`. */
#include "cli/cli.h"

bool top_has_table(const char *name);
/* Prints all rows. Notes about missing figures go to standard error. */
void show_top(Cli *c, json_object *data);
/* Prints the notes, and as many of each table's first rows as fit into `n_lines`. */
void show_top_within(Cli *c, json_object *data, size_t n_lines);
