/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Only the node that has a volume active may change it. So such commands are sent to that node. */
#include "cli/cli.h"

/*
 * Sets the option --node to the other online node that holds the command's volume, unless the command line names a
 * node. Without such a node, or if the storage hangs there, nothing changes, and the command itself reports what is
 * wrong. Returns 0 or an exit code.
 */
int holder_choose_node(Cli *c);
