/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Moves an image file or a device that is not a volume. Its absolute path takes the place of a volume id, and it has
 * neither a move state nor a lease. A disk inside an OVA appliance is named /PATH/NAME.ova/MEMBER.
 */
#include "modules/move/move.h"
#include "modules/move/source.h"

/*
 * Resolves the sources of a request into `sources`, and points spec->volumes at that list:
 *   - the path of a volume becomes the volume's id;
 *   - an appliance becomes its disks;
 *   - an upload becomes its path, if the request has a VMID;
 *   - the id of a file or device that was named by hand becomes its path.
 * If there are files and the request has no VMID, a VMID is chosen.
 */
int move_file_complete(Job *j, MoveSpec *spec, StrList *sources, struct storaged_error *err);
/*
 * Finds the guest that has the disk `name`. Returns the VMID that appears in the names of that guest's other disks, or
 * 0 if there is none.
 */
uint32_t move_find_vmid(Core *c, const Inventory *guests, const char *name);
/* Chooses the lowest VMID that no guest, volume or permission uses. */
int move_choose_vmid(Job *j, uint32_t *ret, struct storaged_error *err);
/* Like move_choose_vmid(), but the VMID is higher than `last`. */
int move_choose_vmid_after(Job *j, uint32_t last, uint32_t *ret, struct storaged_error *err);

/* Collects the facts about a file, as source_read() does for a volume. ret->volid gets the path that the guest uses. */
int move_file_read(Job *j, const char *path, Source *ret, struct storaged_error *err);
/* Reads the ctime of a file into *ret. */
int move_file_stat(Job *j, const char *path, VolumeStat *ret, struct storaged_error *err);
/* Finds the guest that uses the file now, on any node. */
int move_file_find_use(Job *j, const char *path, GuestUse *ret, struct storaged_error *err);
/* Removes the file, unless a process, a guest or another image still needs it. */
int move_file_remove(Job *j, const char *path, struct storaged_error *err);
