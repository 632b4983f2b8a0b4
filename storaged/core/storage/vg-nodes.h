/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which nodes use a volume group. The others are bystanders: work on the group does not depend on them. */
#include "base/str.h"
#include "core/core.h"

/* Appends the ids of the storages on the group. */
int vg_list_storages(const Config *config, const char *vg, StrList *ret, struct storaged_error *err);
/*
 * Returns whether the node may use the volume group. It may if any storage on the group, even a disabled storage, lists
 * the node. Any node may use a group that has no storages.
 */
bool vg_is_used_on(const Config *config, const char *vg, const char *node);
/*
 * Checks that each node name in the list `users`, which may be NULL, is a cluster member, and otherwise returns
 * -EINVAL. A typing mistake would leave the intended node unchecked.
 */
int vg_check_node_names(const Core *c, const char *users, struct storaged_error *err);
/*
 * Appends the cluster members that don't use the volume group. `users` lists the nodes that do use it. If `users` is
 * NULL, those nodes are taken from the definitions of the group's storages.
 */
int vg_list_bystanders(const Core *c, const char *vg, const char *users, StrList *ret, struct storaged_error *err);
/* Appends the members that are not in `except`, this node first. */
int vg_list_other_members(const Core *c, const StrList *except, StrList *ret, struct storaged_error *err);
