/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences nodes from a volume group by reservations on its LUNs. */
#include "common/fencing.h"
#include "lvm/lvm.h"

int lvm_fencing_act(Lvm *l, const FencingCall *f, STORAGED_ERR);
/* Registers this node's key, if it has one. A failure is only logged: the group works without, until a node is fenced.
 */
void lvm_fencing_register(const struct storaged_host *host, const Vg *v);
/* A LUN has left its group: removes the cluster's keys and reservation from it. */
void lvm_fencing_forget(const struct storaged_host *host, const char *device);
