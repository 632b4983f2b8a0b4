/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* `run` and `show` of the commands for tasks. */
#include "cli/cli.h"

/* Lists running tasks, too. */
int run_tasks(Cli *c);
/* Makes the call of a command whose <upid> may be a short id. */
int run_on_task(Cli *c);
/* For people a table that fits the terminal; for scripts and with --full one with the UPIDs. */
void show_tasks(Cli *c, json_object *data);
