/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Internal declarations for the claim-*.c files. A Claim is a request to acquire or release a volume for a guest. A
 * ClaimView is the volume's state as the request has read it while holding the volume's lock.
 */
#include "base/clock.h"
#include "core/nodes/proof.h"
#include "core/volume/records.h"
#include "modules/guest-claim/claim-rules.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest/inventory.h"

/* The total time for which a request to acquire a volume waits for a dead node and its locks. */
#define CLAIM_WAIT_USEC (180 * USEC_PER_SEC)

typedef struct Claim {
        Core *core;
        VolumeCall call; /* the requested call; this struct owns its strings and arguments */
        ClaimOptions options;
        char *storage, *volid, *user, *peer;
        bool is_shared;   /* the volume's storage is shared */
        bool is_unleased; /* the volume needs no lease, because it is a template or is not a disk */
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

/* --- reading a volume's state under its lock, and acting on that state (claim-view.c) */
void claim_view_deinit(ClaimView *v);
/* Takes the volume's lock, then reads the records and the guests' configurations. */
int claim_view_open(Job *j, const Claim *c, ClaimView *ret, struct storaged_error *err);
/* Runs an operation on the volume, with borrowed `args`. If there is a view `v`, the operation takes over its lock. */
int claim_run(Job *j, const Claim *c, ClaimView *v, enum volume_op op, json_object *args, struct storaged_error *err);
/*
 * Runs the named step of VOLUME_HANDOVER, the operation that passes a volume between nodes, without further arguments.
 */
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
/*
 * Commits or aborts the volume's undecided migration ticket, unless a guest is running on the node that would have to
 * give up the volume.
 */
int claim_decide_ticket(Job *j, const Claim *c, ClaimView *v, struct storaged_error *err);

/* --- acquiring a volume (claim-acquire.c); `data` is the Claim */
int claim_activate(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_handoff(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_prepare_rollback(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_before_takeover(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_before_change(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* --- keeping two guests of one node off the same disk (claim-guest.c) */

/* Returns -EBUSY if a guest other than the requesting one is running on the volume on this node. */
int claim_admit_guest(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* --- tracking recent activations (claim-recent.c). "The caller" below is the process in the claim's argument "pid". */

/* Records that the requesting process is about to open the volume. */
void claim_note_activation(const Claim *c);
/* Forgets the requesting process's recent activations of the volume, because that process no longer needs it. */
void claim_forget_activations(const Claim *c);
/* Returns whether a process other than the requesting one is starting `guest` on the volume. */
bool claim_is_starting(const Claim *c, uint64_t guest);
/*
 * Returns whether the deactivation has to wait, because a process other than the requesting one is about to open the
 * volume.
 */
bool claim_must_postpone(const Claim *c);
/* Deactivates the volume once no process is about to open it any more. 0 or -ENOMEM. */
int claim_postpone_deactivation(const Claim *c);

/* --- releasing a volume (claim-release.c) */

int claim_deactivate(Job *j, void *data, json_object **ret, struct storaged_error *err);
/* Starts a separate request (a Claim) to deactivate a volume, and waits for the result. */
int job_claim_deactivate(Job *j, const char *volid, const ClaimOptions *options, struct storaged_error *err);
int claim_release(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* --- turning a volume into a shared disk, and back (claim-share.c) */
int claim_share(Job *j, void *data, json_object **ret, struct storaged_error *err);
int claim_unshare(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* --- taking a volume over from a lost node (claim-takeover.c) */

enum { CLAIM_E_WAIT = 1 };

/*
 * Finds or gets the proof that the volume's other holders can't write, and sets *ret_word for the takeover. Returns
 * CLAIM_E_WAIT, with the reason in `err`, if a proof may still come by itself. Don't hold the volume's lock.
 */
int claim_prove_holders_gone(Job *j, const Claim *c, const VolumeRecords *v, enum proof_word *ret_word,
                             struct storaged_error *err);
