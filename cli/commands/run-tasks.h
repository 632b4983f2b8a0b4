/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The callbacks that run the commands for tasks and print their results. */
#include "cli/cli.h"

/* Lists the tasks, including the running ones. */
int run_tasks(Cli *c);
/* Makes the API call of a command that takes a task ID. The argument <upid> may be the full ID or its short hash. */
int run_on_task(Cli *c);
/* Prints the tasks as a table that fits the terminal. For scripts and with --full, the table has the full UPIDs. */
void show_tasks(Cli *c, json_object *data);
