/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which nodes use a volume group. The others are bystanders: work on the group does not depend on them. */
#include "base/str.h"
#include "core/core.h"

/* Appends the ids of the storages on the group. */
int vg_list_storages(const Config *config, const char *vg, StrList *ret, struct storaged_error *err);
/* Whether a storage on the group lists the node, even a disabled one. Any node may use a group without storages. */
bool vg_is_used_on(const Config *config, const char *vg, const char *node);
/*
 * Checks that each node name in the list `users`, which may be NULL, is a cluster member, and otherwise returns
 * -EINVAL. A typing mistake would leave the intended node unchecked.
 */
int vg_check_node_names(const Core *c, const char *users, struct storaged_error *err);
/* Appends the members that don't use the group. `users` lists the group's nodes; without it, the storages decide. */
int vg_list_bystanders(const Core *c, const char *vg, const char *users, StrList *ret, struct storaged_error *err);
/* Appends the members that are not in `except`, this node first. */
int vg_list_other_members(const Core *c, const StrList *except, StrList *ret, struct storaged_error *err);
