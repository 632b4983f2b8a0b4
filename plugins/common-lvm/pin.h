/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pins the name of a volume group to one UUID on certain LUNs. The pin keeps the group's record (wire/vg-record.h) in
 * memory and in files.
 */
#include <storaged/plugin.h>

#include "wire/vg-record.h"

typedef struct VgPin {
        const struct storaged_host *host; /* NULL: the record is only in memory */
        const char *storage;              /* borrowed; NULL means any storage of this node on a group of that name */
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
 * Reads the record from its files. Returns 1 if it has replaced a different record in memory, and 0 if it is unchanged
 * or absent.
 */
int pin_load(VgPin *p, const char *vg, STORAGED_ERR);
/*
 * Replaces the record with `now`, which describes the same group with all its devices, and takes ownership of it. Saves
 * any change; a failure to save is only logged.
 */
void pin_follow(VgPin *p, VgRecord *now);
/* Reads the record that another storage of this node has for that group. *ret stays empty if there is none. */
void pin_read_sibling(const VgPin *p, const char *vg, const char *uuid, VgRecord *ret);
/* Reads the record that a removed storage had for the group with that UUID, whatever the group was called then. */
void pin_read_former(const VgPin *p, const char *uuid, VgRecord *ret);
/*
 * Whether the pin's storage is shared and has no lock manager. A pin without a storage considers every storage on a
 * group of that name.
 */
bool pin_is_shared_without_locks(const VgPin *p, const char *vg);
/* Saves the record that is in memory, and overwrites whatever the files contain. */
int pin_save(VgPin *p, STORAGED_ERR);
