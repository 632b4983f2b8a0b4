/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Adds a disk to a running or stopped libvirt guest. */
#include "modules/guest-disk/edit.h"

/* Has either `volid`, or `storage` and `size`. The texts are borrowed. */
typedef struct AddSpec {
        const char *volid;
        const char *storage, *format; /* without a format, the disk gets one that allows snapshots */
        uint64_t size;
        const char *replaced; /* the disk whose place `volid` takes, or NULL */
        bool is_forced;       /* a copy of one of the guest's disks is attached like any other volume */
        bool is_dry_run;
        const char *user;
} AddSpec;

/* Returns {"disk", "volid"}. A dry run changes nothing, and returns {"warnings"}. */
int job_disk_add(Job *j, DiskEdit *e, const AddSpec *spec, json_object **ret, struct storaged_error *err);
