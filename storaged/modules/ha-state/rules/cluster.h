/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The model of the cluster from which HA makes its decisions. It consists of records and facts. Records are stored in
 * the cluster directory: all are written under one lock, and each write raises the record's version number. Facts are
 * what the deciding node has observed. Nodes, resources and storages are referred to by index. Times are on the
 * deciding node's monotonic clock, unless stated otherwise.
 */
#include "base/clock.h"
#include "core/nodes/proof-rules.h"
#include "modules/ha-state/rules/policy.h"

#define HA_QUORUM_CHECK_INTERVAL_USEC (250 * USEC_PER_MSEC)
/* A quorum check that is older than this no longer shows that the node is in the cluster. */
#define HA_QUORUM_CHECK_AGE_MAX_USEC (1500 * USEC_PER_MSEC)
#define HA_FENCES_PER_HOUR 3 /* a node that is fenced this often stays in maintenance */

enum ha_mode {
        HA_ARMED,
        HA_DISARMED_FREEZE, /* resources stay as they are */
        HA_DISARMED_IGNORE, /* resources may be started, stopped and moved by hand */
};

/* --- the stored record and the observed facts of each node */

enum ha_node_state {
        HA_NODE_NEW, /* the node has no record */
        HA_NODE_UP,
        HA_NODE_DOWN, /* the node starts and thaws no guest until it has rebooted */
        HA_NODE_LEFT, /* the node has shut down, and runs no guest */
};

enum ha_shutdown {
        HA_SHUTDOWN_NONE,
        HA_SHUTDOWN_FREEZE,
        HA_SHUTDOWN_FAILOVER,
        HA_SHUTDOWN_MIGRATE,
};

/* The kinds of evidence ("proof") that a guest no longer runs on its previous node, or can't write from there. */
enum ha_proof {
        HA_PROOF_NONE,
        HA_PROOF_WATCHDOG, /* the node has been lost for so long that it is paused or reset, or it was on standby */
        HA_PROOF_STORAGE,  /* all storages of the guest have fenced the node */
        HA_PROOF_POWER,    /* the power agent has reported `off` */
        HA_PROOF_CONFIRMED,
        HA_PROOF_REBOOT,
        HA_PROOF_LEFT,
        HA_PROOF_MAX,
};

typedef struct HaNodeRecord {
        uint64_t number;
        enum ha_node_state state;
        char boot_id[40];
        uint64_t boots;      /* the number of boots in which the node has joined */
        unsigned watchdog_s; /* the watchdog's timeout as its driver has set it, or 0 if disarmed */
        /* The watchdog is off, because the node runs no HA guest. The node must join HA again before it starts one. */
        bool is_on_standby;
        bool is_in_maintenance;
        enum ha_shutdown shutdown;
        bool is_freeze_brief;                  /* with HA_SHUTDOWN_FREEZE, the guests wait only for HA_REBOOT_S */
        bool is_evacuated;                     /* with HA_SHUTDOWN_MIGRATE, all movable guests have left */
        enum ha_proof proof;                   /* if the node is down: how it is known that the node runs no guests */
        uint64_t fences;                       /* the number of fences so far, which identifies the current fence */
        uint64_t fenced_s[HA_FENCES_PER_HOUR]; /* the Unix times of the last fences, the latest first */
} HaNodeRecord;

typedef struct HaNodeFacts {
        bool is_member;
        bool is_answering;      /* the node's storaged has joined in this boot, tried its storages, and reports */
        uint64_t lost_usec;     /* when the node last left the membership */
        uint64_t record_usec;   /* when the current version of the node's record was first read */
        bool is_fenced;         /* some storage has fenced the node, or a fence is under way */
        bool is_fence_complete; /* every storage that can fence the node has done so */
        bool is_fenced_by_hand; /* only an administrator may unfence the node */
        bool has_power_agent;
        bool has_other_guests; /* the node has guests outside HA that still reach their disks */
        bool is_idle;          /* the node is lost, and holds nothing on shared storages that others could need */
        bool has_locks;        /* the node has cluster locks from before it went down */
        uint64_t memory;       /* bytes for HA guests: the total, less what the host and other guests use */
        unsigned votes;
        /*
         * When the node last reported that its guests' disks are published, and when it was last a member. Both are
         * Unix times, or 0 if unknown.
         */
        uint64_t published_s, member_s;
} HaNodeFacts;

typedef struct HaStorage {
        const char *id;
        HaNodeSet active;
        /*
         * The nodes that the storage can fence, according to the nodes' records. Each node's guard relies on the same
         * list.
         */
        HaNodeSet can_fence;
        HaNodeSet fenced; /* the nodes that the storage is proven to reject */
} HaStorage;

/* --- the stored record and the observed facts of each HA resource */

/* The states of a resource, named as in Proxmox VE. */
enum ha_state {
        HA_STATE_NEW, /* the resource has no record */
        HA_STATE_STOPPED,
        HA_STATE_STARTED,
        HA_STATE_REQUEST_STOP,
        HA_STATE_MIGRATE,
        HA_STATE_RELOCATE,
        HA_STATE_FENCE,
        HA_STATE_RECOVERY,
        HA_STATE_FREEZE,
        HA_STATE_ERROR,
        HA_STATE_IGNORED,
        HA_STATE_MAX,
};

typedef struct HaRecord {
        uint64_t number;
        /*
         * Identifies the manager's current order, which is its instruction to the owner node. The number changes
         * whenever the owner has something new to do, and the owner's report repeats it.
         */
        uint64_t order;
        enum ha_state state;
        int owner; /* the guest's node; any node index here is HA_NONE if that node was removed */
        /*
         * The target node of a move. A migration's target is kept in the state `fence`, because the guest may be
         * running there.
         */
        int target;
        int wish; /* the target that a command has requested, until the move begins */
        int home; /* the node that the guest has left because of maintenance */
        /*
         * The owner's boot count when the manager gave its order. An order to start is void after the owner's reboot.
         */
        uint64_t boots;
        int origin;             /* the node from which the guest has failed over, until the guest runs again */
        int rescued_from;       /* the source of the last failover, for display; valid if rescued_fence is set */
        uint64_t rescued_fence; /* the fence count of rescued_from at that failover, or 0 if there was none */
        /*
         * When the guest's last node last published its disks, and when that node was lost. Changes in between may be
         * unknown (KnownLayers in newest.h). Both are cleared when the guest runs again.
         */
        uint64_t published_s, lost_s;
        HaNodeSet tried; /* the nodes where a start of the guest, or its evacuation to them, has failed */
        /*
         * The nodes in `tried` on which a check had predicted the failure. Each gets another try once it passes the
         * check.
         */
        HaNodeSet lacking;
        unsigned restarts, relocations, failed_moves;
        int stop_timeout_s;            /* the timeout of a stop command, or HA_NONE for the default */
        bool is_requested_target_live; /* the command was migrate, not relocate */
        bool is_commanded;             /* a command has requested the current move */
        bool is_evacuating;            /* `failed_moves` currently counts attempts to leave a node in maintenance */
        bool is_queued;                /* the guest has a node, and waits for its turn to start */
        bool is_guarded;     /* the owner has confirmed that it has the guest, and that its guard would pause it */
        bool is_released;    /* HA does not control the guest at present */
        bool is_unstoppable; /* the guest has survived a kill */
        /* The guest was stopped at `lost_s`, so it was not switching to a copy of a disk. */
        bool was_stopped_at_loss;
} HaRecord;

#define HA_RECORD_INIT                                                                                    \
        (HaRecord)                                                                                        \
        {                                                                                                 \
                .owner = HA_NONE, .target = HA_NONE, .wish = HA_NONE, .home = HA_NONE, .origin = HA_NONE, \
                .stop_timeout_s = HA_NONE                                                                 \
        }

enum ha_outcome {
        HA_OUTCOME_NONE,
        HA_OUTCOME_RUNNING,
        HA_OUTCOME_STOPPED, /* the guest does not run on this node */
        HA_OUTCOME_ENDED,   /* the guest has ended although nobody stopped it */
        HA_OUTCOME_FAILED,  /* the start, stop or move has failed; a migration's target will never resume the guest */
        HA_OUTCOME_BLOCKED, /* a start has to wait, as for a dead node's file lock */
        HA_OUTCOME_MOVED,   /* the migration's target has resumed the guest */
};

/* The owner node's answer to an order of the HA manager, such as to start the guest. */
typedef struct HaReport {
        uint64_t order;
        enum ha_outcome outcome;
        uint64_t usec;     /* when the deciding node first saw this outcome */
        uint64_t ran_usec; /* how long the guest ran, with HA_OUTCOME_ENDED */
} HaReport;

/* Whether a running guest still reaches its disks, after its node has lost a storage. */
enum ha_reach {
        HA_REACH_OK,
        HA_REACH_FAILS, /* I/O fails with errors, so the node can release the disks */
        HA_REACH_STUCK, /* writes may hang in the node's kernel, or the disks' locks can't be released */
};

typedef struct HaFacts {
        HaReport report;
        enum ha_reach reach;
        uint64_t cut_off_usec; /* since when the guest has lacked its disks while another node has the storages, or 0 */
        uint64_t order_usec;   /* when the record was first read with its present `order` and `is_queued`, or 0 */
        /*
         * The node on which the guest was found, or HA_NONE. This is the answering node that runs the guest. If there
         * is none, it is the only node that defines the guest. A definition may be a leftover, so it is ignored if a
         * node that does not answer may hold the guest's volumes.
         */
        int found_on;
        const int *storages;
        size_t n_storages;
        size_t n_optional; /* the number of storages at the list's end that a start does not need */
        uint64_t memory;   /* the guest's memory size in bytes */
        bool can_migrate;
        bool has_block_job;       /* a block job, such as a backup, prevents a migration */
        bool is_tied;             /* some of the guest's data exist only on its owner */
        uint64_t start_order;     /* lower values start first; UINT64_MAX if none is set */
        HaNodeSet name_conflicts; /* the nodes where libvirt would refuse the guest because its name is taken */
        /* The nodes where a check predicts a failed start. A check can be wrong, so each node gets one try. */
        HaNodeSet unfit;
} HaFacts;

typedef struct HaCluster {
        const HaPolicy *policy;
        enum ha_mode mode;
        bool may_overcommit;     /* guests may be placed on a node without enough free memory */
        unsigned max_migrations; /* parallel migrations from one node, or 0 for no limit; commands may exceed it */
        unsigned fence_delay_s;
        unsigned quorum;       /* the votes that a quorum needs */
        unsigned device_votes; /* the votes of a quorum device */

        const HaNodeRecord *nodes; /* like node_facts, this has one entry for each of policy->nodes */
        const HaNodeFacts *node_facts;
        const HaRecord *records; /* one for each of policy->resources; HA_RECORD_INIT if there is none */
        const HaFacts *facts;
        const HaStorage *storages;

        uint64_t now_usec;
        uint64_t wall_usec; /* the current time since 1970 */
        /* When this node last confirmed its quorum. `node_facts` must reflect all earlier membership changes. */
        uint64_t quorum_check_usec;
        uint64_t manager_usec;    /* since when this node has been the manager, with quorum and without a break */
        uint64_t cold_start_usec; /* when freshly booted nodes formed the quorum, or 0 if there was no such start */
} HaCluster;

/* --- the reasons why a resource is not in its requested state */

enum ha_reason {
        HA_REASON_NONE,
        HA_REASON_NO_QUORUM,
        HA_REASON_NOT_FOUND,
        HA_REASON_DISARMED,
        HA_REASON_MISTYPED,
        /* For these reasons, HaStatus.subject is a node. */
        HA_REASON_NODE_LOST,
        HA_REASON_NODE_SILENT,
        HA_REASON_NODE_SHUT_DOWN,
        HA_REASON_NAME_CONFLICT,
        HA_REASON_UNFIT,
        HA_REASON_CUT_OFF,
        HA_REASON_NODE_NEEDED,
        HA_REASON_MAY_RUN,
        HA_REASON_NO_WATCHDOG,
        HA_REASON_UNGUARDED,
        /* For these reasons, HaStatus.subject is a storage. */
        HA_REASON_MAY_WRITE,
        HA_REASON_STORAGE,
        /* For these reasons, HaStatus.subject is a resource. */
        HA_REASON_APART,
        HA_REASON_TOGETHER,
        HA_REASON_START_ORDER,
        /* These reasons don't use HaStatus.subject. */
        HA_REASON_NO_NODE,
        HA_REASON_RULE,
        HA_REASON_PRIORITY,
        HA_REASON_MEMORY,
        HA_REASON_IN_PROGRESS,
        HA_REASON_BLOCKED,
        HA_REASON_RETRY,
        HA_REASON_START_FAILED,
        HA_REASON_STOP_FAILED,
        HA_REASON_MOVE_FAILED,
        HA_REASON_MAX,
};

typedef struct HaStatus {
        enum ha_reason reason;
        int subject;
        uint64_t until_usec; /* when the wait ends, or 0 if that is unknown */
} HaStatus;

/* The object that a status's reason is about. */
typedef struct HaSubject {
        const char *kind; /* "node", "storage", "resource" or "rule"; NULL if the reason has no subject */
        const char *name;
} HaSubject;

extern const char *const ha_state_names[HA_STATE_MAX];
extern const char *const ha_proof_names[HA_PROOF_MAX];
extern const char *const ha_reason_names[HA_REASON_MAX];

HaSubject ha_status_get_subject(const HaCluster *c, int resource, HaStatus status);
/* Writes the status's reason to `buf` as a readable clause, or "" if there is no reason. Returns `buf`. */
const char *ha_status_describe(const HaCluster *c, int resource, HaStatus status, char *buf, size_t size);
/* Returns the outcome that the owner node has reported for the manager's current order. */
enum ha_outcome ha_get_outcome(const HaRecord *r, const HaFacts *f);
/* Whether the node stops its guests because it shuts down. */
bool ha_node_is_stopping(const HaNodeRecord *n);
/* Returns whether waiting is enough to prove that a node that is down runs no HA guest, without fencing it. */
bool ha_node_is_guarded(const HaNodeRecord *n);
/*
 * Translates a node's record for proof_judge(). `can_be_fenced` says whether the node had recorded that the storages in
 * question can fence it; its watchdog has then not reset it.
 */
Evidence ha_node_get_evidence(const HaNodeRecord *n, bool can_be_fenced);
/* Whether the loss of that node would hold up the resource until it is fenced. */
bool ha_waits_for_node(const HaRecord *r, const HaNodeRecord *n, int node);
/* Whether the node is up, and can be given work. */
bool ha_node_is_online(const HaNodeRecord *n, const HaNodeFacts *f);
/* Chooses the manager among the `alive` nodes, or returns HA_NONE. The `claiming` nodes say that they are manager. */
int ha_elect(HaNodeSet alive, HaNodeSet fenced, HaNodeSet claiming);
/*
 * Marks the node as down, without any evidence yet that its guests have stopped. The caller raises the record's version
 * number.
 */
void ha_node_set_down(HaNodeRecord *n);
