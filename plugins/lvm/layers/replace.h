/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Replaces a thin layer by another LV with the same content. Nobody may have either open. */
#include "lvm/layers/layer.h"

/* the prefix of a replacement's tag; the name that the LV will get follows */
#define REPLACEMENT_TAG "storaged-becomes/"
#define REPLACEMENT_PREFIX "storaged-copy-" /* + a volume's name: a new LV that will replace one of its layers */

/*
 * Builds the name for a new LV that will replace a layer of the volume. If the replacement never happens,
 * replace_reconcile() removes that LV.
 */
void replace_name_copy(STORAGED_VOL, char ret[static LVM_NAME_MAX]);
/* Gives the LV `replacement` the name and the creation time of the layer `name`, and removes that layer. */
int replace_layer(Lvm *l, STORAGED_VOL, const char *name, const char *replacement, STORAGED_ERR);
/* Like replace_layer(), but leaves the removal to replace_reconcile(). QEMU may have the replacement open. */
int replace_swap(Lvm *l, STORAGED_VOL, const char *name, const char *replacement, STORAGED_ERR);
/* Removes a layer that nothing is based on, and returns its space to the array. */
int replace_drop(Lvm *l, STORAGED_VOL, const char *name, STORAGED_ERR);

/* Finishes or undoes an interrupted replacement of one of the volume's layers. */
int replace_reconcile(Lvm *l, STORAGED_VOL, bool may_write, STORAGED_ERR);
/* Gives each volume of the group its name back, if an interrupted replacement has left it without one. */
void replace_repair(Lvm *l);
