/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Pins a name to one volume group on certain LUNs: keeps its record (wire/vg-record.h), in memory and in files. */
#include <storaged/plugin.h>

#include "wire/vg-record.h"

typedef struct VgPin {
        const struct storaged_host *host; /* NULL: the record is only in memory */
        const char *storage;              /* borrowed; NULL: any storage of this node on a group of that name */
        const char *wanted; /* borrowed: WWIDs or devices, with commas, to choose among groups without a record */
        bool is_shared;
        bool may_save; /* the storage was activated; a trial leaves nothing behind */
        bool is_saved;
        VgRecord record;
} VgPin;

/* Reads the record. 1: it differs from the one in memory, and has replaced it; 0: it doesn't, or there is none. */
int pin_load(VgPin *p, const char *vg, STORAGED_ERR);
/* Takes over `now`, a complete group that the record admits. Saves what has changed; a failure is only logged. */
void pin_follow(VgPin *p, VgRecord *now);
/* The record that another storage of this node has for a group of that name and UUID; else *ret stays empty. */
void pin_read_sibling(const VgPin *p, const char *vg, const char *uuid, VgRecord *ret);
/* The same for a storage that was removed, whatever the group was called then. */
void pin_read_former(const VgPin *p, const char *uuid, VgRecord *ret);
/* Whether the storage, or without one any storage on a group of that name, is shared and has no lock manager. */
bool pin_is_shared_without_locks(const VgPin *p, const char *vg);
/* Writes the record in memory, whatever the files contain. */
int pin_save(VgPin *p, STORAGED_ERR);
