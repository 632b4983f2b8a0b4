/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds stray devices: open devices that map extents which the metadata does not give to their volume. `pvmove` on
 * another node and `vgcfgrestore` leave such devices. Their guests write to space that LVM would hand out again.
 *
 * All functions need l->state to have been read, but not to be current, and don't change it.
 */
#include "common-lvm/extents.h"
#include "common-lvm/store.h"

/* Returns 1 if the device maps extents that are not its volume's, whether it is open or not. */
int stray_is_outdated(Lvm *l, const char *name, STORAGED_ERR);
/*
 * Appends the names of this node's stray devices to `ret_open`. `ret_closed` gets the volumes whose stray device was
 * closed without a repair. For `ret_moves`, see stray_record_update().
 */
int stray_list(Lvm *l, StrList *ret_open, StrList *ret_closed, json_object *ret_moves, STORAGED_ERR);
/* Reads the newest metadata from the LUNs. */
int stray_read_map(const Lvm *l, ExtentMap **ret, STORAGED_ERR);
/* Call this before extents are allocated. Returns -EUCLEAN while any node lists a volume of the group. */
int stray_refuse_allocation(Lvm *l, STORAGED_ERR);
/* Returns -EUCLEAN if a stray device has written data of the LV that a new device on this node would not show. */
int stray_refuse_activation(Lvm *l, const char *name, STORAGED_ERR);
