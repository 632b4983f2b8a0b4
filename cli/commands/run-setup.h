/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The commands that set a site up, and the report with which they end. */
#include "cli/cli.h"

/* The option of a command that ends with the report only on a terminal. */
#define P_REPORT                 \
        { .name = "human",       \
          .type = PARAM_BOOLEAN, \
          .flags = PARAM_LOCAL,  \
          .text = "End with the state of all nodes, as on a terminal." }

int run_add_storage(Cli *c);
int run_fencing_prepare(Cli *c);
/* Prints an answer of /cluster/readiness. */
void show_readiness(Cli *c, json_object *data);
/*
 * Prints the state of all nodes, and what would prevent a start or a failover, for one storage or for the cluster. It
 * follows a change that was made, so its own failure is only a warning.
 */
void setup_report(Cli *c, const char *storage);
