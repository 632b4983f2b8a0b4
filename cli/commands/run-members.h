/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The commands of pvecm that need more than one API call. */
#include "cli/cli.h"

int run_join(Cli *c);
int run_keygen(Cli *c);
int run_leave(Cli *c);
int run_nodes(Cli *c);
int run_qdevice_setup(Cli *c);
int run_quorum(Cli *c);
int run_removal(Cli *c); /* follows the task, or prints the warnings of a dry run */
int run_updatecerts(Cli *c);
