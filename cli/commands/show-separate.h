/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Prints the plan and the status of a node's separation from the cluster as text. */
#include "cli/cli.h"

void show_separate_plan(Cli *c, json_object *plan);
void show_separate_proof(Cli *c, json_object *status);
/* Prints the status of one separation, or an array of statuses. */
void show_separate_status(Cli *c, json_object *data);
