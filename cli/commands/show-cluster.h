/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The cluster and the doctor's findings as text. */
#include "cli/cli.h"

void show_cluster(Cli *c, json_object *data); /* {"cluster", "storages", "conflicts"} */
void show_doctor(Cli *c, json_object *data);
void show_upgrade_check(Cli *c, json_object *data);
/* Prints a paragraph for each cause of the findings that are not "ok". Returns how many of them are problems. */
size_t show_causes(json_object *rows);
/* True for a warning or an error. */
bool finding_is_problem(json_object *row);
void show_nodes(Cli *c, json_object *data);
void show_node_states(Cli *c, json_object *data);
