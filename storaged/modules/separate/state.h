/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The data of a separation: its request, its plan and its journal. The functions here do no I/O. The members are
 * explained in modules/separate/separate.answers. A zeroed struct is empty, unknown strings are NULL, and `rest` keeps
 * the JSON members that another release has written.
 */
#include "core/config/traits.h"
#include "core/job/steps.h"
#include "modules/separate/separate.h"
#include "wire/json-struct.h"

/* A volume that a guest of the node has on a shared storage. */
typedef struct SeparateVolume {
        char *volid, *content, *format;
        char *base; /* the base, if the volume is a linked clone */
        uint64_t vmid, size, snapshots;
        enum { ACTION_STAY, ACTION_MOVE, ACTION_COPY } action;
        bool has_vmid;
        bool is_live; /* a running guest has the volume open */
        /* For display only: the VMIDs of the guests that stay in the cluster and use the volume or a clone of it. */
        json_object *shared_with;
        char *target;   /* the volume's new id, set once it has moved or its copy has begun */
        char *returned; /* the volume's id after it has moved back */
        /* `is_kept`: the outdated copy of the volume was not deleted. It is valid only if `has_kept` is set. */
        bool has_kept, is_kept;
        json_object *rest;
} SeparateVolume;

typedef VEC(SeparateVolume) SeparateVolumes;

/* A storage, as it was defined before the separation changed it. */
typedef struct SeparateStorage {
        char *id, *type, *vg;
        char *nodes;    /* separated by commas; "" means all nodes */
        bool is_listed; /* storage.cfg allowed the leaving node to use the storage */
        bool has_shared_with, has_wwids;
        StrList shared_with;      /* the other nodes that may use the storage; set only in a plan */
        StrList wwids;            /* the LUNs of `vg` */
        char *released, *cut_off; /* how the storage was released and cut off, as text for people */
        bool is_by_hand;          /* the administrator has to revoke the node's access */
        json_object *rest;
} SeparateStorage;

typedef VEC(SeparateStorage) SeparateStorages;

/* The node's dedicated storage: a new one if it has a type, else an existing one. */
typedef struct SeparateTarget {
        char *storage, *type;
        char *wwid;              /* create its volume group on this LUN */
        json_object *properties; /* {key: text} for storage.cfg, without secrets */
} SeparateTarget;

/* The parameters of a command. */
typedef struct SeparateRequest {
        enum separate_phase phase;
        char *node, *user;
        SeparateTarget target; /* only for `plan` and `prepare` */
        json_object *secrets;  /* the new storage's secret properties, as {key: text} */
        bool has_bwlimit;
        uint64_t bwlimit; /* the bandwidth limit in KiB/s; 0 means unlimited */
} SeparateRequest;

/* --- the plan of a separation, with its blockers and warnings */

enum finding_code {
        FINDING_NO_QUORUM,
        FINDING_NODE_OFFLINE,
        FINDING_NODE_NOT_READY,
        FINDING_OTHER_SEPARATION,
        FINDING_AUTOMATIC_FENCING,
        FINDING_HA,
        FINDING_REPLICATION,
        FINDING_CEPH_DAEMON,
        FINDING_GUEST_LOCKED,
        FINDING_GUEST_NOT_MOVABLE,
        FINDING_GUEST_FILE,
        FINDING_MEDIA,
        FINDING_VOLUME_MISSING,
        FINDING_VOLUME_SHARED,
        FINDING_VOLUME_HELD,
        FINDING_MIGRATION,
        FINDING_SNAPSHOTS,
        FINDING_STORAGE_UNAVAILABLE,
        FINDING_STORAGE_UNPROVABLE,
        FINDING_STORAGE_UNMARKED,
        FINDING_TARGET_INVALID,
        FINDING_TARGET_UNREACHABLE,
        FINDING_TARGET_SHARED,
        FINDING_TARGET_CONTENT,
        FINDING_TARGET_FULL,
        FINDING_NO_SPARE_VOTE,
        FINDING_QDEVICE,
        FINDING_LEFT_BEHIND,
        FINDING_FULL_CLONE,
        FINDING_FOREIGN_DISK,
        FINDING_NOT_VERIFIED,
        FINDING_FENCING_IS_ON,
        FINDING_OTHER_CLIENTS,
        FINDING_CODE_MAX,
};

/*
 * A blocker or warning in a plan. Its code is a string, because a node with a later release may send codes that are
 * unknown here.
 */
typedef struct SeparateFinding {
        char *code, *text, *remedy;
        char *volid; /* the volume that the remedy applies to, or NULL */
} SeparateFinding;

typedef struct SeparateGuest {
        char *id, *name, *type;
        uint64_t vmid; /* 0 if the guest has no VMID */
        bool is_running;
} SeparateGuest;

typedef struct SeparateVotes {
        int64_t before, after, quorum, spare;
        bool has_device;
} SeparateVotes;

typedef struct SeparatePlan {
        char *node;
        VEC(SeparateGuest) guests;
        SeparateVolumes volumes;
        SeparateStorages storages;
        StrList ha, replication;
        VEC(SeparateFinding) blockers, warnings;
        uint64_t bytes;   /* the bytes to move or copy */
        uint64_t needed;  /* the space that the volumes need on the target; 0 if the node has not reported it */
        bool has_domains; /* disks of libvirt's guests are among the volumes */
        /* The vote counts are set. False if a problem with the cluster has ended the planning early. */
        bool has_votes;
        SeparateVotes votes;
        char *storage, *type; /* the target's id and type */
        bool has_avail, has_estimate;
        uint64_t avail, rate, seconds;
        bool is_incomplete; /* a finding was lost for lack of memory, so the plan must not pass */
        json_object *rest;
} SeparatePlan;

/*
 * The result of testing a node's access to a storage: the reply to the worker's call "try", or the reason why that call
 * failed.
 */
typedef struct SeparateProbe {
        char *kind, *id;
        enum { PROBE_UNMARKED, PROBE_FILE_WRITTEN, PROBE_FILE_FOUND } mark;
        bool has_avail;
        uint64_t avail;
        int64_t code; /* a positive errno */
        char *reason, *warning;
} SeparateProbe;

/* --- the journal, which records the progress of a separation */

/* The steps of a separation, in the order in which they run. steps.c has their table. */
enum separate_step {
        STEP_CHECK,
        STEP_STORAGE,
        STEP_EXCLUSIVE,
        STEP_MOVE,
        STEP_UNUSED,
        STEP_NODES,
        STEP_RELEASE,
        STEP_CUT_OFF,
        STEP_VERIFY,
        STEP_REVERIFY,
        STEP_MEMBERS,
        STEP_QDEVICE,
        STEP_VOTE,
        /* Tells the node to leave. This step commits the separation: once it has begun, there is no way back. */
        STEP_LEAVE,
        STEP_LOCAL,
        STEP_NODE_TREE,
        STEP_NODE_STORAGES,
        STEP_DELNODE,
        STEP_KEYS,
        STEP_TREE,
        STEP_STORAGES,
        STEP_OLD_VOLUMES,
        STEP_MAX,
};

/* The bits of Step.flags for the steps of a separation. */
enum {
        STEP_PHASE_MASK = 0xff, /* the enum separate_phase of the command that runs the step */
        STEP_REPEATED = 1 << 8, /* the command runs the step again even if it is done, as its result may be outdated */
        STEP_ON_NODE = 1 << 9,  /* the leaving node runs the step by itself, after it was told to leave */
};

enum step_state { STEP_PENDING, STEP_RUNNING, STEP_FAILED, STEP_DONE };

typedef struct StepOutcome {
        enum step_state state; /* STEP_PENDING also stands for a step that was undone */
        int64_t time;
        char *found; /* what the step has found, in one sentence, or why it has failed */
        json_object *rest;
} StepOutcome;

#define SEPARATION_VERSION 1
#define PROOF_UNMAPPED "the LUN is not mapped"

/* The result of one test of whether a node can access a storage. */
typedef struct SeparateProof {
        char *storage, *node;
        enum { SIDE_CLUSTER, SIDE_NODE } side;
        bool is_owner; /* the node must reach the storage; otherwise it must be refused */
        char *tried, *result;
        bool is_ok;
        char *remedy;
        json_object *rest;
} SeparateProof;

typedef struct SeparateLogLine {
        int64_t time;
        char *text;
        json_object *rest;
} SeparateLogLine;

typedef struct SeparateNotes {
        bool is_exclusive; /* a test has shown that only the leaving node reaches the target storage */
        json_object *rest;
} SeparateNotes;

typedef struct Separation {
        uint32_t version;
        char *node; /* the node that leaves */

        /* The following members hold the parameters and findings of the command `prepare`. */
        SeparateTarget target;
        bool has_secrets, has_bwlimit;
        uint64_t bwlimit, n_guests, bytes;
        int64_t started;

        /* The following members describe the command that ran last. */
        enum separate_phase phase;
        enum { SEPARATION_NEW, SEPARATION_RUNNING, SEPARATION_FAILED, SEPARATION_WAITING, SEPARATION_DONE } state;
        char *error, *runner, *upid;
        int64_t time;

        StepOutcome steps[STEP_MAX];
        SeparateVolumes volumes;
        SeparateStorages storages; /* the storages that stay with the cluster */
        VEC(SeparateProof) proof;  /* the results of the storage access tests in the last verification */
        VEC(SeparateLogLine) log;
        SeparateNotes notes;
        bool has_rejoined; /* the node has rejoined the cluster; set only in the node's copy of the journal */
        json_object *other_steps, *rest;

        /* The following members are not stored. */
        const SeparateRequest *request; /* the running command's request; NULL on the leaving node */
        bool is_alone;                  /* this is the leaving node, so only its own copy of the journal is written */
        /* The command ends here, because the administrator has to run Proxmox VE's commands next. */
        bool awaits_administrator;
        char found[512]; /* what the running step has found */
} Separation;

/* --- findings.c: adding blockers and warnings to a plan */

/* Adds a blocker or a warning, with its remedy. */
void finding_add(SeparatePlan *plan, enum finding_code code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Replaces the remedy of the blocker that was added last. */
void finding_set_remedy(SeparatePlan *plan, const char *remedy);
/* Moves the blocker that was added last to the front, so that a command reports it. */
void finding_put_first(SeparatePlan *plan);
/* Returns -EBUSY if the plan has a blocker, with the first blocker as the error message. */
int findings_check(const SeparatePlan *plan, struct storaged_error *err);

/* --- state.c: querying and updating the state of a separation, without I/O */

/* Returns the step's entry in the table of a separation's steps (steps.c). */
const Step *separate_step_get(enum separate_step step);
/* The command that runs the step. */
enum separate_phase separate_step_get_phase(enum separate_step step);

/* Whether the node was told to leave. */
bool separation_is_committed(const Separation *s);
/* Returns true if the latest command, s->phase, has to run the step on this side (the cluster or the leaving node). */
bool separation_wants_step(const Separation *s, enum separate_step step);
/* Returns the first unfinished step of this side (the cluster or the leaving node), or STEP_MAX. */
enum separate_step separation_find_next(const Separation *s);
/*
 * Returns the name of the command that the user should run next, or NULL if this side (the cluster or the leaving node)
 * has finished the separation.
 */
const char *separation_get_advice(const Separation *s);
/* Refuses a command that is out of order, or that names another target. */
int separation_check_request(const Separation *s, const SeparateRequest *request, struct storaged_error *err);
/*
 * Returns true if the command `isolate` has repeated the verification of the storages, and has reached the last step
 * before the node is told to leave.
 */
bool separation_is_about_to_commit(const Separation *s);
/* Returns the first storage access test that has failed in the last verification, or NULL. */
const SeparateProof *separation_find_failed_proof(const Separation *s);
/* Whether the last verification has found that the node no longer has the storage's LUNs. */
bool separation_is_unmapped(const Separation *s, const char *storage);
/* The bytes of all volumes that move or are copied. */
uint64_t separation_count_bytes(const Separation *s);
/* The bytes that the last command has transferred, not counting the volume `current`. */
uint64_t separation_count_done(const Separation *s, const SeparateVolume *current);

/* Makes the step pending. */
void separation_forget_step(Separation *s, enum separate_step step);
/* Marks the step's result as outdated, so that the step's command has to run next. The step can still be undone. */
void separation_repeat_step(Separation *s, enum separate_step step);
/*
 * Resets the step that told the node to leave, and all later steps. Call this when the node has rejoined the cluster.
 */
void separation_withdraw_commit(Separation *s);
/*
 * Replaces the volumes that have no target yet with the volumes of a new plan, which are moved out of `planned`.
 * Returns 0 or -ENOMEM.
 */
int separation_update_volumes(Separation *s, SeparateVolumes *planned);

/* The row of that storage, or NULL. */
const SeparateStorage *separate_storages_find(const SeparateStorages *rows, const char *id);
/*
 * Returns true if two probes have reached the same storage: `seen` has found the test file that `written` has created,
 * or reports the same storage identity.
 */
bool probe_is_same(const SeparateProbe *written, const SeparateProbe *seen);
/* Whether the probe has succeeded or was refused. Any other failure, such as a timeout, proves nothing. */
bool probe_is_conclusive(const SeparateProbe *probe);
/*
 * Returns true if the node has mounted the storage by itself, but root was denied access, as with NFS's root_squash.
 * Other users may still have access.
 */
bool probe_is_squashed(const SeparateProbe *probe, const struct storaged_traits *traits);

/* --- state-json.c: converting the structs to and from JSON, and freeing them */

extern const char *const separate_phases[SEPARATE_ABORT + 1];
extern const JsonField separate_request_fields[], separate_plan_fields[], separate_storage_fields[],
        separate_probe_fields[];
extern const JsonField listed_volume_fields[]; /* a row of a storage's content, as a SeparateVolume */

/* These free the members and zero them. */
void separate_volume_deinit(SeparateVolume *v);
void separate_volumes_deinit(SeparateVolumes *rows);
void separate_storages_deinit(SeparateStorages *rows);
void separate_probe_deinit(SeparateProbe *probe);
void separate_plan_deinit(SeparatePlan *plan);
void separate_proof_deinit(SeparateProof *proof);
void step_outcome_deinit(StepOutcome *outcome);
void separation_deinit(Separation *s);

/* Removes the oldest line of s->log. */
void separation_shorten_log(Separation *s);

/* Parses a separation's journal into *ret, which must be empty. Fails with -EBADMSG or -ENOMEM. */
int separation_from_json(json_object *journal, Separation *ret);
/* Returns the separation's journal as a new JSON reference, or NULL if out of memory. */
json_object *separation_to_json(const Separation *s);
/*
 * Returns the steps as the API shows them, as a new reference, or NULL if out of memory. Pass NULL as `s` to list the
 * steps for a plan.
 */
json_object *separation_steps_to_json(const Separation *s);
