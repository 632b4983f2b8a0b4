/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The callbacks that run the commands for realms, passwords and second factors, and print their results. */
#include "cli/cli.h"

int run_ticket(Cli *c); /* asks for the password if it is left out */
void show_ticket(Cli *c, json_object *data);
int run_passwd(Cli *c);
int run_tfa_add(Cli *c);
int run_tfa_delete(Cli *c);
int run_tfa_list(Cli *c);
void show_realms(Cli *c, json_object *data);
void show_realm(Cli *c, json_object *data);
void show_factors(Cli *c, json_object *data);
void show_new_factor(Cli *c, json_object *data);
