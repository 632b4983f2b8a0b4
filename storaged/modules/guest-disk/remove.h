/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes a disk from a running or stopped libvirt guest. */
#include "modules/guest-disk/edit.h"

typedef struct RemoveSpec {
        bool frees;         /* the volume is destroyed, too */
        bool is_forced;     /* even a mounted disk is removed */
        unsigned timeout_s; /* how long a running guest may take to give the disk up */
} RemoveSpec;

/* `disk` belongs to e->guest, and is no longer valid afterwards. */
int job_disk_remove(Job *j, DiskEdit *e, const DiskRef *disk, const RemoveSpec *spec, struct storaged_error *err);
