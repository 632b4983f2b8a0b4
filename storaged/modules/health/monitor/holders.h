/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The volumes that no guest can get, because the node that holds them is offline or has left the cluster. */
#include "base/vec.h"
#include "core/job/job.h"
#include "core/volume/ticket.h"

typedef struct Monitor Monitor;

typedef struct DeadHolder {
        char node[NODE_NAME_MAX], storage[STORAGE_ID_MAX];
        char volume[VOLID_MAX]; /* one of them */
        unsigned n_volumes;
        bool is_member;
} DeadHolder;

typedef struct DeadLease {
        char node[NODE_NAME_MAX];
        char *volume, *file; /* the end of its file's name */
        bool is_member;
        bool is_doubted; /* it has to be read again */
} DeadLease;

typedef struct DeadHolders {
        VEC(DeadHolder) found; /* counted from: */
        VEC(DeadLease) leases;
        unsigned changes, changes_read; /* of the members, after which all leases have to be read */
        unsigned n_scans;               /* under way */
        StrList changed;                /* meanwhile */
} DeadHolders;

/* Frees the last result. */
void dead_holders_deinit(DeadHolders *h);
/* Soon reads all leases. */
void dead_holders_request(Monitor *m);
/* Soon looks whether this one was taken over. `name`: the path of a lease, or the name of a volume. */
void dead_holders_recheck(Monitor *m, const char *name);
/* Reads them now. After a failure the last result stays. */
void job_dead_holders_read(Job *j);

/* The members have changed since they were read. */
bool dead_holders_are_unknown(const Monitor *m);
