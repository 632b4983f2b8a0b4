/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The commands that list and show guests. */
#include "cli/cli.h"

void show_guests(Cli *c, json_object *data);
void show_guest(Cli *c, json_object *data);
int run_guest_list(Cli *c);
int run_guest_show(Cli *c);
