/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Binds ("pins") the name of a volume group to one UUID on certain LUNs. The UUID and the LUNs form the group's
 * "record" (wire/vg-record.h), which a VgPin keeps in memory and in files.
 */
#include <storaged/plugin.h>

#include "wire/vg-record.h"

typedef struct VgPin {
        const struct storaged_host *host; /* NULL: the record is only in memory */
        /*
         * The storage's id; borrowed. NULL stands for any storage of this node that uses a volume group of the
         * requested name.
         */
        const char *storage;
        /*
         * A comma-separated list of WWIDs or devices. It selects the volume group if several have the same name and
         * there is no record yet. Borrowed.
         */
        const char *wanted;
        bool is_shared;
        bool may_save; /* set once the storage is activated, so that merely trying a storage writes no files */
        bool is_saved;
        VgRecord record;
} VgPin;

/*
 * Loads the volume group's record (its UUID and LUNs) from the files. Returns 1 if that has replaced a different record
 * in memory, and 0 if the record is unchanged or absent.
 */
int pin_load(VgPin *p, const char *vg, STORAGED_ERR);
/*
 * Replaces the record with `now`, which describes the same group with all its devices, and takes ownership of it. Saves
 * any change; a failure to save is only logged.
 */
void pin_follow(VgPin *p, VgRecord *now);
/*
 * Reads the record (UUID and LUNs) that another storage of this node has saved for the volume group `vg`. *ret stays
 * empty if there is none.
 */
void pin_read_sibling(const VgPin *p, const char *vg, const char *uuid, VgRecord *ret);
/* Reads the record that a removed storage had for the group with that UUID, whatever the group was called then. */
void pin_read_former(const VgPin *p, const char *uuid, VgRecord *ret);
/*
 * Returns whether the storage p->storage is shared and has no lock manager. If p->storage is NULL, every storage on a
 * volume group named `vg` is considered.
 */
bool pin_is_shared_without_locks(const VgPin *p, const char *vg);
/* Saves the record that is in memory, and overwrites whatever the files contain. */
int pin_save(VgPin *p, STORAGED_ERR);
