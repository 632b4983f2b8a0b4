/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences nodes from a volume group by reservations on its LUNs. */
#include "common/fencing.h"
#include "lvm/lvm.h"

int lvm_fencing_act(Lvm *l, const FencingCall *f, STORAGED_ERR);
/*
 * Registers this node's key, if it has one and the group gets keys. A failure is only logged, because the key is not
 * needed until a node is fenced.
 */
void lvm_fencing_register(const Lvm *l);
/* Removes the cluster's keys and reservation from a LUN that has left its group. */
void lvm_fencing_forget(const struct storaged_host *host, const char *device);
