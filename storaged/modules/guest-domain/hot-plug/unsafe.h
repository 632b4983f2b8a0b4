/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the disks of a running libvirt guest that a hot plug should not have given to it. */
#include "core/job/job.h"
#include "modules/guest-domain/hot-plug/rules.h"
#include "wire/guest.h"

enum unsafe_stage {
        UNSAFE_WRITABLE,
        UNSAFE_AWAITED, /* the disk is cut off, and the guest is being asked to give its device up */
        UNSAFE_KEPT,    /* the disk is cut off, and the guest has not given its device up in time */
};

typedef struct UnsafeDisk {
        char *slot, *path; /* identify the disk in the running guest */
        char *volid;
        char *holder; /* the node that holds the volume; NULL if the fault is the disk's format */
        enum unsafe_stage stage;
} UnsafeDisk;

typedef VEC(UnsafeDisk) UnsafeDisks;

void unsafe_disk_deinit(UnsafeDisk *d);
/* Says why the disk is unsafe. The caller frees the text. */
char *unsafe_disk_explain(const UnsafeDisk *d);
/*
 * Appends the guest's unsafe disks that the list lacks. `g` comes from libvirt's status file. libvirt is asked only if
 * a disk is suspect.
 */
int job_unsafe_disks_find(Job *j, const Guest *g, UnsafeDisks *list, struct storaged_error *err);
