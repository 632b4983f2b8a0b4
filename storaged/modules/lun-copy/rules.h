/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The decisions of a restore from a LUN's copy. They do no I/O. */
#include "modules/guest/inventory.h"
#include "modules/lun-copy/copy.h"

/* Whether a LUN of the inventory (modules/san/lun/lun.h) has a copy of a storage's volume group. */
bool lun_is_copy(json_object *lun);
/* Fills *ret from an array of such LUNs. Refuses an original, a LUN that is no copy, and LUNs that don't go together.
 */
int lun_copy_from_luns(json_object *luns, LunCopy *ret, struct storaged_error *err);
/* Takes the answer of the action copy-identify. Refuses LUNs that were copied at different times. */
int lun_copy_take_identity(LunCopy *copy, json_object *identity, struct storaged_error *err);

/* Turns the answer of the action copy-list into a new object that has each volume's row under its name. */
json_object *lun_copy_index_volumes(json_object *listing);
/* Whether two such rows are the same disk. A name is reused when a disk or a VMID is. `now` may be NULL. */
bool lun_copy_is_same_disk(json_object *copied, json_object *now);
/*
 * Returns a text if the copied disk may be an earlier one with the same name, or NULL. The caller frees it. Where the
 * original can't be read, `was_given_up` decides: the name was freed or renamed after the copy was made.
 */
char *lun_copy_doubt_identity(json_object *copied, json_object *now, bool was_given_up);
/* Returns the VMID in a volume's name, or 0. */
uint32_t lun_copy_get_vmid(const char *volume);
/*
 * Builds the name by which QEMU opens the layers that the action copy-map has answered, from the one with the index
 * `first` down. Each backing file is named, so that no header can lead QEMU to the original. The caller frees the name.
 */
char *lun_copy_make_qemu_name(json_object *layers, size_t first, size_t n);

/* Whether a guest's reference is a disk that the copy can have: one that the guest writes to, on the original group. */
bool lun_copy_may_have(const LunCopy *copy, const DiskRef *disk);
/* Refuses to replace the disks of a guest that may run, or that needs the old disks for more than its next start. */
int lun_copy_check_replace(const LunCopy *copy, const Inventory *guests, const Guest *g, const char *here,
                           struct storaged_error *err);
