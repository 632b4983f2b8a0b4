/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Replaces a thin layer by another LV with the same content. Nobody may have either open. */
#include "lvm/layers/layer.h"

/* The name for a new LV that is to replace a layer of the volume. replace_reconcile() removes it if it never does. */
void replace_name_copy(STORAGED_VOL, char ret[static LVM_NAME_MAX]);
/* `heir` gets the name and the time of the layer `name`, which is removed. */
int replace_layer(Lvm *l, STORAGED_VOL, const char *name, const char *heir, STORAGED_ERR);
/* The same, but it leaves the removal to replace_reconcile(). QEMU may have the heir open. */
int replace_swap(Lvm *l, STORAGED_VOL, const char *name, const char *heir, STORAGED_ERR);
/* Removes a layer that nothing is based on, and returns its space to the array. */
int replace_drop(Lvm *l, STORAGED_VOL, const char *name, STORAGED_ERR);

/* The part of chain_settle() for these. */
int replace_reconcile(Lvm *l, STORAGED_VOL, bool may_write, STORAGED_ERR);
/* The part of chain_repair(): gives volumes their names back. */
void replace_repair(Lvm *l);
