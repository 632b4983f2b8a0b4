/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the host's own LVM away from guests' disks: the actions `doctor` and `guard`. */
#include "lvm/lvm.h"

/* True: it was one of these actions, and *ret is its result. */
bool guard_act(const struct storaged_host *host, const char *action, const struct storaged_config *args,
               storaged_json_fn fn, void *userdata, int *ret, STORAGED_ERR);
/* Whether LVM on this node uses a devices file that storaged created. */
bool guard_is_ours(const struct storaged_host *host);
/*
 * Adds the devices of a group to the devices file, or removes them. Does nothing if storaged did not create that file.
 */
void guard_follow(const struct storaged_host *host, const char *device, bool is_added);
/* Adds those that are missing, as after another node has created or extended the group. */
void guard_follow_group(const struct storaged_host *host, const Vg *v);
extern const struct storaged_property guard_params[];
