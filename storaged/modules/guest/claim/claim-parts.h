/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the files of a claim: its request, and what it knows while it holds the volume's lock. */
#include "base/clock.h"
#include "core/volume/records.h"
#include "modules/guest/claim/claim-rules.h"
#include "modules/guest/claim/claim.h"
#include "modules/guest/inventory.h"

#define CLAIM_WAIT_USEC (180 * USEC_PER_SEC) /* how long a claim waits in all for a dead node and its locks */

typedef struct Claim {
        Core *core;
        VolumeCall call; /* its texts and args are owned */
        ClaimOptions options;
        char *storage, *volid, *user, *peer;
        bool is_shared;   /* the volume's storage is shared */
        bool is_unleased; /* the volume takes no lease, because it is a template or no disk */
        uint64_t begin_usec;
        struct storaged_error refusal; /* the error of the first attempt, if there was one */
        reply_fn fn;
        void *userdata;
} Claim;

typedef struct ClaimView {
        ClusterLock *lock; /* NULL once the lock has been passed on to a call */
        VolumeRecords *records;
        Inventory configs;
} ClaimView;

/* claim-view.c */
void claim_view_deinit(ClaimView *v);
/* Takes the volume's lock, then reads the records and the guests' configurations. */
int claim_view_open(Job *j, const Claim *c, ClaimView *ret, struct storaged_error *err);
/* Runs an operation on the volume, with borrowed `args`. If there is a view `v`, the operation takes over its lock. */
int claim_run(Job *j, const Claim *c, ClaimView *v, enum volume_op op, json_object *args, struct storaged_error *err);
/* A step of VOLUME_HANDOVER without further arguments. */
int claim_run_step(Job *j, const Claim *c, ClaimView *v, const char *step, struct storaged_error *err);
/*
 * Posts to a route of the volume's storage on another node. `target` may be NULL. Returns -EBUSY if the node refuses,
 * and -EHOSTDOWN if it does not answer.
 */
int claim_ask(Job *j, const Claim *c, const char *node, const char *verb, const char *target,
              struct storaged_error *err);
/* -EBUSY if a guest on `node` is running on the volume. */
int claim_check_unused(Job *j, const Claim *c, const char *node, struct storaged_error *err);
enum ticket_guest claim_locate(const Inventory *configs, const Ticket *t);
/* Commits or aborts the prepared ticket, unless a guest is running on the node that would have to leave. */
int claim_decide_ticket(Job *j, const Claim *c, ClaimView *v, struct storaged_error *err);

/* claim-acquire.c; `data` is the claim. */
int claim_activate(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_handoff(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_prepare_rollback(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_before_change(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* claim-guest.c */

/* -EBUSY if another guest than the one that the claim names is running on the volume on this node. */
int claim_admit_guest(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* claim-recent.c; the caller is the process that the claim's argument "pid" names. */

/* Notes that the caller is about to open the volume. 0 or -ENOMEM. */
int claim_note_activation(const Claim *c);
/* The caller is done with the volume. */
void claim_forget_activations(const Claim *c);
/* Whether another process than the caller is starting that guest on the volume. */
bool claim_is_starting(const Claim *c, uint64_t guest);
/* Whether the deactivation has to wait, because another process than the caller is about to open the volume. */
bool claim_must_postpone(const Claim *c);
/* Deactivates the volume once no process is about to open it any more. 0 or -ENOMEM. */
int claim_postpone_deactivation(const Claim *c);

/* claim-release.c */

int claim_deactivate(Job *j, void *data, json_object **ret, struct storaged_error *err);
/* Deactivates a volume in a claim of its own, and waits for the result. */
int job_claim_deactivate(Job *j, const char *volid, const ClaimOptions *options, struct storaged_error *err);
int claim_release(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* claim-share.c */
int claim_share(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_unshare(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* claim-ha.c: tells whether Proxmox VE's HA has fenced the node. An unreadable file proves nothing. */
enum ha_verdict job_claim_judge_ha(Job *j, const char *node);
