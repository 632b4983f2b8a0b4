/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A move's source may be an image or a device that is no volume. Its absolute path stands in place of a volume id, and
 * it has neither a mark nor a lease. A disk inside an appliance is /PATH/NAME.ova/MEMBER.
 */
#include "modules/move/move.h"
#include "modules/move/source.h"

/*
 * Replaces the request's volumes with `sources`, which it fills: a volume's path becomes its id, an appliance its
 * disks, and an upload its path if the request has a VMID. So does the id of a file or device that was named by hand.
 * For files it chooses a VMID, if there is none.
 */
int move_file_complete(Job *j, MoveSpec *spec, StrList *sources, struct storaged_error *err);
/* That of the other disks of the guest that has this one, or 0. */
uint32_t move_find_vmid(Core *c, const Inventory *guests, const char *name);
/* The lowest number that neither a guest, a volume nor a permission has. */
int move_choose_vmid(Job *j, uint32_t *ret, struct storaged_error *err);

/* As source_read(). ret->volid is the path by which its guest knows it. */
int move_file_read(Job *j, const char *path, Source *ret, struct storaged_error *err);
/* As move_stat(), but only its ctime. */
int move_file_stat(Job *j, const char *path, VolumeStat *ret, struct storaged_error *err);
/* As move_find_use(). */
int move_file_find_use(Job *j, const char *path, GuestUse *ret, struct storaged_error *err);
/* Refuses if anything still needs it. */
int move_file_remove(Job *j, const char *path, struct storaged_error *err);
