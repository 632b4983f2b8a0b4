/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Commands that need more than one API call, or prepare their arguments: `run` in the table of commands. */
#include "cli/cli.h"

/* Replaces the arguments that name a file by its content, and asks for passwords. 0 or an exit code. */
int run_take_secrets(Cli *c);

int run_add(Cli *c);
int run_withdraw(Cli *c); /* set and remove: also warns of the guests that lose the storage */
int run_alloc(Cli *c);    /* this and run_resize() also tell a terminal the size */
int run_resize(Cli *c);
int run_cluster_status(Cli *c);
int run_config_check(Cli *c);
int run_doctor(Cli *c);
int run_export(Cli *c);
int run_extractconfig(Cli *c);
int run_free(Cli *c);
int run_help(Cli *c);
int run_import(Cli *c);
int run_info(Cli *c);
int run_list(Cli *c);
int run_migrate(Cli *c);
int run_notes(Cli *c);
int run_prune(Cli *c);
int run_quiet_task(Cli *c); /* like run_task(), but of the log it shows only the warnings */
int run_task(Cli *c);       /* makes the API call, follows its task, shows the result */
int run_upload(Cli *c);
int run_warned(Cli *c); /* makes the API call, prints warnings in its answer to stderr */
/* Prints the member `warnings` of an answer to stderr. */
void run_print_warnings(json_object *data);
/* Prints the answer of a dry run. Returns CLI_FOUND unless it has passed. */
int run_show_trial(Cli *c, json_object *verdict);
/* Sets --node, unless it was given, to that of the guest. */
int run_find_guest(Cli *c);
