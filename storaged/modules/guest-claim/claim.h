/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A claim acquires or releases a volume for a guest, and clears the leases and migration tickets that block it. Guest
 * managers leave those behind: Proxmox VE often does not deactivate a volume, reports a migration only to the target
 * node, and never reports the outcome. A claim derives the real state from the guests' configurations.
 */
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/problem/problem.h"
#include "core/volume/ticket.h"
#include "core/volume/volume.h"

enum claim_kind {
        CLAIM_CALL,    /* run the VolumeCall's own operation, which the other kinds ignore */
        CLAIM_RELEASE, /* deactivate the volume at another node's request, unless this node needs it */
        /*
         * On the source node of a migration: acquire the volume, and write a migration ticket for the target node
         * `peer`.
         */
        CLAIM_HANDOFF,
        CLAIM_SHARE, /* the volume becomes a shared disk */
        CLAIM_UNSHARE,
        CLAIM_PREPARE_ROLLBACK, /* clear or report what would prevent a rollback, while the guest still runs */
};

typedef struct ClaimOptions {
        enum claim_kind kind;
        /* Clear the leases that block the volume. Templates and content other than disks then get no lease. */
        bool reclaim;
        bool if_lapsed;          /* for CLAIM_RELEASE: release only a lease that this node may no longer need */
        bool even_if_configured; /* CLAIM_RELEASE: also if a stopped guest of this node has the volume */
        bool settle;             /* for VOLUME_DEACTIVATE: first commit or abort the migration's ticket */
        const char *peer;        /* VOLUME_ACTIVATE: the source of the guest's migration; or NULL */
        uint64_t guest; /* VOLUME_ACTIVATE: the VMID that is about to use the volume; 0: not known to be a start */
} ClaimOptions;

/*
 * Like volume_call(), but first clears the stale leases and migration tickets that block the volume. Copies all
 * arguments.
 */
void claim_call(Core *c, const VolumeCall *call, const ClaimOptions *options, reply_fn fn, void *userdata);
/* Lists the shared disks of a storage as [{"volume"}]. */
int job_claim_list_shared(Job *j, const char *storage, json_object **ret, struct storaged_error *err);

/* Finds out where the guest of a migration ticket is now, from the configurations that name the ticket's volume. */
int job_claim_locate(Job *j, const Ticket *t, enum ticket_guest *ret, struct storaged_error *err);
/* Reports the guests of this node that can't start, because a lost node may still write to one of their disks. */
void problems_of_blocked_starts(Problems *list);
