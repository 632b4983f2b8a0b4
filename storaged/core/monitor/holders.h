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

typedef struct DeadHolders {
        VEC(DeadHolder) found;
        StrList leases;   /* their names. An offline node gets no new ones, so only these need to be read again */
        unsigned changes; /* of the members, after which all have to be read */
} DeadHolders;

/* Frees the last result. */
void dead_holders_deinit(DeadHolders *h);
/* Soon reads the leases, and again from time to time while there are such volumes. */
void dead_holders_request(Monitor *m);
/* Soon looks whether the known ones were taken over. */
void dead_holders_recheck(Monitor *m);
/* Reads them now. After a failure the last result stays. */
void job_dead_holders_read(Job *j);
