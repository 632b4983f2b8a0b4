/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The callbacks that run the commands for users, tokens, groups, roles, ACLs and pools, and print their results. */
#include "cli/cli.h"

int run_acl_delete(Cli *c);
int run_token_permissions(Cli *c);

void show_acls(Cli *c, json_object *data);
void show_groups(Cli *c, json_object *data);
void show_permissions(Cli *c, json_object *data);
void show_resource_pools(Cli *c, json_object *data);
void show_role(Cli *c, json_object *data);
void show_roles(Cli *c, json_object *data);
void show_token_secret(Cli *c, json_object *data);
void show_tokens(Cli *c, json_object *data);
void show_users(Cli *c, json_object *data);
