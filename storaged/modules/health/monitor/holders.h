/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The volumes that no guest can get, because the node that holds them is offline or has left the cluster. */
#include "base/vec.h"
#include "core/job/job.h"
#include "core/volume/ticket.h"

typedef struct Monitor Monitor;

typedef struct DeadHolder {
        char node[NODE_NAME_MAX], storage[STORAGE_ID_MAX];
        char volume[VOLID_MAX]; /* one of the volumes that the node holds */
        unsigned n_volumes;
        bool is_member;
} DeadHolder;

typedef struct DeadLease {
        char node[NODE_NAME_MAX];
        char *volume, *file; /* `file` is the end of the name of the lease's file */
        bool is_member;
        bool needs_recheck; /* the lease has to be read again */
} DeadLease;

typedef struct DeadHolders {
        VEC(DeadHolder) found; /* the summary of `leases` for each node and storage */
        VEC(DeadLease) leases;
        unsigned changes, changes_read; /* counts of membership changes; all leases are read when the two differ */
        unsigned n_scans;               /* the number of scans that are under way */
        StrList changed;                /* the leases that have changed during those scans */
} DeadHolders;

/* Frees the last result. */
void dead_holders_deinit(DeadHolders *h);
/* Schedules reading all leases. */
void dead_holders_request(Monitor *m);
/* Schedules a check whether one lease was taken over. `name` is the path of a lease, or the name of a volume. */
void dead_holders_recheck(Monitor *m, const char *name);
/* Reads the leases now. After a failure, the last result stays. */
void job_dead_holders_read(Job *j);

/* Whether the members have changed since the leases were read. */
bool dead_holders_are_unknown(const Monitor *m);
