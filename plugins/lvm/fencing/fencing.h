/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences nodes from a volume group by reservations on its LUNs. */
#include "common/fencing.h"
#include "lvm/fencing/reservation.h"
#include "lvm/lvm.h"

int lvm_fencing_act(Lvm *l, const FencingCall *f, STORAGED_ERR);
/*
 * Registers this node's key, if it has one and the group gets keys. A failure is only logged, because the key is not
 * needed until a node is fenced.
 */
void lvm_fencing_register(const Lvm *l);
/* Removes the cluster's keys and reservation from a LUN that has left its group. */
void lvm_fencing_forget(const struct storaged_host *host, const char *device);

/* --- the same steps on a single LUN without a volume group, for the test of an array */

enum lun_fencing_step {
        LUN_FENCING_REGISTER, /* registers the key, as a node does that the cluster has admitted */
        LUN_FENCING_PROBE,    /* the dry run of a fence */
        LUN_FENCING_FENCE,    /* reserves the LUN, removes the keys of all nodes that don't stay, and confirms that */
        LUN_FENCING_TRY,      /* the trial write */
        LUN_FENCING_RELEASE,
};

typedef struct LunFencing {
        const struct storaged_host *host;
        const char *name; /* of the LUN, for messages */
        uint64_t key;
        const char *staying; /* "NODE=KEY," for each node that is not fenced */
        bool tells_multipathd;
        /* results */
        unsigned n_accepted, n_refused; /* the paths of the trial write */
        bool is_not_aborted;            /* the LUN lacks PREEMPT AND ABORT */
} LunFencing;

/* Reads the state of `lun`, whose paths are set, and runs one step on it. */
int lvm_fencing_run_step(LunFencing *f, enum lun_fencing_step step, Reservation *lun, STORAGED_ERR);
/* Makes multipathd forget the key that it was told for a map. */
void lvm_fencing_untell_multipathd(const struct storaged_host *host, const char *map);
