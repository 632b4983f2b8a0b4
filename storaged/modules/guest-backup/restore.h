/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Brings a guest back from its backup, onto new volumes. Nothing that exists is changed. */
#include "core/job/job.h"

/* The texts are borrowed. */
typedef struct RestoreSpec {
        const char *volid; /* the backup */
        const char *storage;
        const char *user;
        const char *name;   /* another name also gives the guest a new identity; NULL: the guest's own */
        const char *disks;  /* only these slots, separated by commas; NULL: all. Needs `is_disks_only` */
        const char *format; /* NULL: the storage's default, or qcow2 if a disk was that */
        uint32_t vmid;      /* the number in the names of the volumes; 0: one that nobody uses */
        bool is_disks_only; /* the guest is not defined */
        bool is_dry_run;    /* nothing changes, and the result is {"warnings"} */
        int64_t bwlimit;    /* as in LimitSpec */
} RestoreSpec;

/* Fails if this node can't make such a restore now, whatever the backup contains. Does no I/O. */
int guest_restore_check(Core *c, const RestoreSpec *spec, struct storaged_error *err);
/* Restores the guest, in a job with a task. The guest is left stopped. *ret is {"name"?, "uuid"?, "disks": [{"slot",
 * "volid"}]}. */
int job_guest_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err);
