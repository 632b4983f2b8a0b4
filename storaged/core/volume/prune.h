/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which backups to keep, and removing the others. */
#include "core/job/job.h"

typedef struct PruneRule {
        bool keep_all;
        uint64_t last, hourly, daily, weekly, monthly, yearly;
} PruneRule;

/* text: "keep-last=3,keep-daily=7". If all numbers are 0, all backups are kept. */
int prune_rule_parse(const char *text, PruneRule *ret, struct storaged_error *err);

typedef struct PruneBackup {
        const char *volid; /* borrowed */
        const char *group; /* "qemu/100"; NULL: not a name by vzdump */
        int64_t ctime;     /* of the name, local time */
        bool is_protected;
        const char *mark; /* out: "keep", "remove", "protected", "renamed" */
        bool is_doubtful; /* it may be damaged or misdated, so it ages like the others, but takes the place of none */
} PruneBackup;

/* Marks all. Depends on nothing but its arguments and the local time zone. */
void prune_mark(const PruneRule *rule, PruneBackup *backups, size_t n);

typedef struct PruneCall {
        const char *storage;
        const char *rule; /* NULL: the storage's prune-backups */
        const char *type; /* "qemu", "lxc", "libvirt" or NULL */
        uint32_t vmid;    /* 0: all */
        bool is_dry_run;
        const char *user;
        json_object *backups; /* only these backups, as rows of a listing; or NULL. Borrowed */
        bool is_part;         /* of the job's task, so the job does not become one */
} PruneCall;

/*
 * Checks the call, turns the job into a task, and removes the backups that the rule does not keep. A dry run has no
 * task, and writes an array of {volid, type, vmid, ctime, mark} to job_get_text().
 */
int job_prune(Job *j, const PruneCall *call, struct storaged_error *err);
