/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds stray devices: open devices that map extents which the metadata does not give to their volume. `pvmove` on
 * another node and `vgcfgrestore` leave such devices. Their guests write to space that LVM would hand out again.
 *
 * All functions need l->state to have been read, but not to be current, and don't change it.
 */
#include "common-lvm/store.h"

/* Returns 1 if the device maps extents that are not its volume's, whether it is open or not. */
int stray_is_outdated(Lvm *l, const char *name, STORAGED_ERR);
/* Appends the names of this node's stray devices. */
int stray_list(Lvm *l, StrList *ret, STORAGED_ERR);
/* Call this before extents are allocated. Returns -EUCLEAN while any node has a stray device in the group. */
int stray_refuse_allocation(Lvm *l, STORAGED_ERR);
/* Returns -EUCLEAN if another node has a stray device for the LV, and so has data that this node would not see. */
int stray_refuse_activation(Lvm *l, const char *name, STORAGED_ERR);
