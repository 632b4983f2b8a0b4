/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* `run` and `show` of the commands for tasks. */
#include "cli/cli.h"

/* Lists the tasks, including the running ones. */
int run_tasks(Cli *c);
/* Makes the call of a command whose <upid> may be a short id. */
int run_on_task(Cli *c);
/* Prints the tasks as a table that fits the terminal. For scripts and with --full, the table has the full UPIDs. */
void show_tasks(Cli *c, json_object *data);
