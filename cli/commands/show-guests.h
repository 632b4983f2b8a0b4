/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The commands that list and show guests. */
#include "cli/cli.h"

void show_guests(Cli *c, json_object *data);
void show_guest(Cli *c, json_object *data);
int run_guest_list(Cli *c);
int run_guest_show(Cli *c);
/* Returns the table cell for a disk's source: its volume, or its path if it has no volume. */
const char *cell_disk_source(json_object *row, char buf[OUTPUT_CELL_SIZE]);
