/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * During a live migration, both nodes have a copy of the guest: a QEMU process with its memory. These functions look at
 * the copy on this node, and end its part in the migration. They serve the guests of Proxmox VE and of libvirt alike.
 */
#include "modules/guest/inventory.h"

enum migrating_copy {
        MIGRATING_COPY_NONE,     /* no guest on this node has the volume open */
        MIGRATING_COPY_INCOMING, /* it waits for its memory, or receives it */
        MIGRATING_COPY_RECEIVED, /* it is paused, and has never used its disks */
        MIGRATING_COPY_IN_USE,   /* it runs or has run, and is not being sent */
        MIGRATING_COPY_SENDING,
        MIGRATING_COPY_SENT, /* its migration has stopped it, so the target's copy may have run */
};

/* The copy that uses a volume. A zeroed struct stands for none. */
typedef struct MigratingCopy {
        Inventory guests;
        const Guest *guest; /* points into `guests` */
        enum migrating_copy state;
} MigratingCopy;

void migrating_copy_deinit(MigratingCopy *copy);
/* Finds the copy that has the volume, and fills the zeroed *ret. Fails if the copy's state can't be read. */
int job_migrating_copy_find(Job *j, const char *volid, bool is_source, MigratingCopy *ret, struct storaged_error *err);
/* Cancels the outgoing migration. Returns 1 if the guest is now certain to stay on this node, and else 0. */
int job_migrating_copy_cancel(Job *j, const MigratingCopy *copy, struct storaged_error *err);
/* Ends the copy's process. It may still have its disks open for a moment afterwards. */
int job_migrating_copy_end(Job *j, const MigratingCopy *copy, struct storaged_error *err);
