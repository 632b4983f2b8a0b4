/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The LVs that take space but are not listed, because a node has not finished creating or removing them. */
#include "lvm/lvm.h"

#define REMOVING_TAG "storaged-removing/" /* + the node that wipes the LV */

/*
 * Lists them as [{"lv", "node", "work"}]. The work is "wipe" or "clean-up" if this node can finish it now by that
 * action, and is missing if another node or a running process has the LV.
 */
int leftovers_list(Lvm *l, json_object **ret, STORAGED_ERR);
/* Makes the leftovers of `node` this node's. The caller has the storage's lock, and proof that `node` is off. */
int leftovers_adopt(Lvm *l, const char *node, STORAGED_ERR);
/* Reports them for `health`; l->state must be current. */
int leftovers_find(Lvm *l, storaged_finding_fn fn, void *userdata);
