/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Copies a stopped libvirt guest of this node into a new guest with its own identity. The original does not change. */
#include "core/job/job.h"

/* The texts are borrowed. */
typedef struct CloneSpec {
        const char *guest; /* the original's name or UUID */
        const char *name;
        const char *user;
        const char *storage; /* NULL: each disk's own */
        const char *format;  /* NULL: the storage's default, or qcow2 if a disk was that */
        uint32_t vmid;       /* the number in the names of the volumes; 0: one that nobody uses */
        bool is_linked;      /* the disks are templates, and get linked clones instead of copies */
        bool is_dry_run;     /* nothing changes, and the result is {"warnings"} */
        int64_t bwlimit;     /* as in LimitSpec */
} CloneSpec;

/* Fails if this node can't make such a clone now, whatever the original is. Does no I/O. */
int guest_clone_check(Core *c, const CloneSpec *spec, struct storaged_error *err);
/*
 * Clones the guest, in a job with a task. Fails unless the user may use the disks' storages. The clone is left stopped.
 * *ret is {"name", "uuid", "disks": [{"slot", "volid"}]}.
 */
int job_guest_clone(Job *j, const CloneSpec *spec, json_object **ret, struct storaged_error *err);

/* Implements the hook check_guest_start: a guest does not start while it is being cloned. */
int clone_check_start(const Core *c, const char *uuid, struct storaged_error *err);
