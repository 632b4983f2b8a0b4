/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the decisions of high availability see of a cluster. Records are in the cluster directory: all are written under
 * one lock, and each write raises the record's number. Facts are what the deciding node has observed. Nodes, resources
 * and storages are indexes; times are those of that node's monotonic clock, unless they say otherwise.
 */
#include "base/clock.h"
#include "modules/ha-state/rules/policy.h"

#define HA_QUORUM_CHECK_INTERVAL_USEC (250 * USEC_PER_MSEC)
/* An older pulse no longer shows that a node is in the cluster. */
#define HA_QUORUM_CHECK_AGE_MAX_USEC (1500 * USEC_PER_MSEC)
#define HA_FENCES_PER_HOUR 3 /* after so many, a node stays in maintenance */

enum ha_mode {
        HA_ARMED,
        HA_DISARMED_FREEZE, /* resources stay as they are */
        HA_DISARMED_IGNORE, /* they may be started, stopped and moved by hand */
};

/* --- nodes */

enum ha_node_state {
        HA_NODE_NEW, /* it has no record */
        HA_NODE_UP,
        HA_NODE_DOWN, /* it starts and thaws nothing until it has rebooted */
        HA_NODE_LEFT, /* it has shut down: no guest runs there */
};

enum ha_shutdown {
        HA_SHUTDOWN_NONE,
        HA_SHUTDOWN_FREEZE,
        HA_SHUTDOWN_FAILOVER,
        HA_SHUTDOWN_MIGRATE,
};

/* Why the old copy of a guest does not run, or can't write. */
enum ha_proof {
        HA_PROOF_NONE,
        HA_PROOF_WATCHDOG, /* its node has been out for so long that it is paused or reset, or was on standby */
        HA_PROOF_STORAGE,  /* all its storages have fenced the node */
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
        uint64_t boots;      /* counts the boot ids */
        unsigned watchdog_s; /* as the driver has set it; 0: not armed */
        bool is_on_standby;  /* it is not armed because it runs no HA guest, and starts none before it has joined again
                              */
        bool is_in_maintenance;
        enum ha_shutdown shutdown;
        bool is_freeze_brief;                  /* HA_SHUTDOWN_FREEZE: the guests wait for HA_REBOOT_S only */
        bool is_evacuated;                     /* HA_SHUTDOWN_MIGRATE: what can be moved has been */
        enum ha_proof proof;                   /* while it is down: that its guests do not run */
        uint64_t fences;                       /* counts them, and so identifies the current one */
        uint64_t fenced_s[HA_FENCES_PER_HOUR]; /* the last ones, in seconds since 1970; the latest first */
} HaNodeRecord;

typedef struct HaNodeFacts {
        bool is_member;
        bool is_answering;      /* its storaged has joined in this boot, has tried its storages, and reports */
        uint64_t lost_usec;     /* when it was last reported to have left the membership */
        uint64_t record_usec;   /* when its record was first read with the present number */
        bool is_fenced;         /* on any storage, or a fence is under way */
        bool is_fence_complete; /* on all storages that can fence */
        bool is_fenced_by_hand; /* so only an administrator unfences it */
        bool has_power_agent;
        bool has_other_guests; /* outside HA, which still reach their disks */
        bool is_idle;          /* it is lost, and holds nothing on the shared storages that another node could need */
        bool has_locks;        /* cluster locks, made before it went down */
        uint64_t memory;       /* bytes for HA guests: all, less the host's and those of other guests */
        unsigned votes;
        /* Since 1970; 0: not known. When it last said that the cluster knows its guests' disks, and was last a member.
         */
        uint64_t published_s, member_s;
} HaNodeFacts;

typedef struct HaStorage {
        const char *id;
        HaNodeSet active;
        HaNodeSet can_fence; /* by each node's own record, which its guard also goes by */
        HaNodeSet fenced;    /* the storage has proved that it refuses them */
} HaStorage;

/* --- resources */

/* The names are those of Proxmox VE. */
enum ha_state {
        HA_STATE_NEW, /* it has no record */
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
        uint64_t order; /* changes whenever the owner has something new to do; its report repeats it */
        enum ha_state state;
        int owner;              /* like the other nodes here, HA_NONE if it is no longer in the cluster */
        int target;             /* of a move. In `fence`: of a migration, so the guest may run there */
        int wish;               /* where a command sends it, until that move begins */
        int home;               /* the node that it left for maintenance */
        uint64_t boots;         /* the owner's, when the order was given: a start order ends with that boot */
        int origin;             /* the node from which it has failed over, until it runs again */
        int rescued_from;       /* the same, but it stays. Only for display, and valid with: */
        uint64_t rescued_fence; /* `fences` of that node at the time; 0: it has never failed over */
        /* Until it runs again, what its last node may have failed to publish: see KnownLayers in guest/newest.h. */
        uint64_t published_s, lost_s;
        HaNodeSet tried;   /* where it has failed to start, or to arrive when it had to leave its node */
        HaNodeSet lacking; /* those of them that were unfit then, and get another try once they are fit */
        unsigned restarts, relocations, failed_moves;
        int stop_timeout_s;            /* of a command; HA_NONE: the default */
        bool is_requested_target_live; /* the command was migrate, not relocate */
        bool is_commanded;             /* the move under way */
        bool is_evacuating;            /* failed_moves counts moves off a node in maintenance */
        bool is_queued;                /* it has its node, and waits for its turn to start */
        bool is_guarded;     /* the owner has confirmed that it has the guest, and that its guard would pause it */
        bool is_released;    /* HA leaves it alone */
        bool is_unstoppable; /* it has survived a kill */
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
        HA_OUTCOME_STOPPED, /* it does not run here */
        HA_OUTCOME_ENDED,   /* it ran, and nobody has stopped it */
        HA_OUTCOME_FAILED,  /* the start, stop or move; after a migration: the target will never resume it */
        HA_OUTCOME_BLOCKED, /* a start has to wait, as for a dead node's file lock */
        HA_OUTCOME_MOVED,   /* the target has resumed it */
};

/* The owner's answer to an order. */
typedef struct HaReport {
        uint64_t order;
        enum ha_outcome outcome;
        uint64_t usec;     /* when this outcome was first heard of */
        uint64_t ran_usec; /* HA_OUTCOME_ENDED: for how long */
} HaReport;

/* Whether a running guest still reaches its disks, after its node has lost a storage. */
enum ha_reach {
        HA_REACH_OK,
        HA_REACH_FAILS, /* with errors, so its node can release them */
        HA_REACH_STUCK, /* writes may wait in its node's kernel, or its locks can't be released */
};

typedef struct HaFacts {
        HaReport report;
        enum ha_reach reach;
        uint64_t cut_off_usec; /* since when it has not, while another node has had its storages; or 0 */
        uint64_t order_usec;   /* when its record was first read with the present order and place in the queue; or 0 */
        /*
         * The answering node where it runs. Else the only one where it is defined, unless a silent node may hold its
         * volumes: a definition may be an old one. Else HA_NONE.
         */
        int found_on;
        const int *storages;
        size_t n_storages;
        size_t n_optional; /* it starts without so many at their end */
        uint64_t memory;   /* bytes */
        bool can_migrate;
        bool has_block_job;       /* such as a backup, during which it does not migrate */
        bool is_tied;             /* some of its data are only on its owner */
        uint64_t start_order;     /* lower ones start first; UINT64_MAX if it has none */
        HaNodeSet name_conflicts; /* where another domain has its name, so that libvirt would refuse it */
        HaNodeSet
                unfit; /* where a check has found that it would not start. A check can be wrong, so each gets one try */
} HaFacts;

typedef struct HaCluster {
        const HaPolicy *policy;
        enum ha_mode mode;
        bool may_overcommit;     /* memory */
        unsigned max_migrations; /* from one node, unless a command asks for more; 0: no limit */
        unsigned fence_delay_s;
        unsigned quorum;       /* the votes that it takes */
        unsigned device_votes; /* of a quorum device */

        const HaNodeRecord *nodes; /* one for each of policy->nodes, like the facts */
        const HaNodeFacts *node_facts;
        const HaRecord *records; /* one for each of policy->resources; HA_RECORD_INIT if there is none */
        const HaFacts *facts;
        const HaStorage *storages;

        uint64_t now_usec;
        uint64_t wall_usec; /* since 1970 */
        /* This node's last pulse with quorum. `node_facts` must reflect every change of the membership before it. */
        uint64_t quorum_check_usec;
        uint64_t manager_usec;    /* since when this node has been the manager, with quorum and without a break */
        uint64_t cold_start_usec; /* when quorum came about among nodes that had all just booted; 0: it did not */
} HaCluster;

/* --- why a resource is not as requested */

enum ha_reason {
        HA_REASON_NONE,
        HA_REASON_NO_QUORUM,
        HA_REASON_NOT_FOUND,
        HA_REASON_DISARMED,
        HA_REASON_MISTYPED,
        /* `subject` is a node */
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
        /* `subject` is a storage */
        HA_REASON_MAY_WRITE,
        HA_REASON_STORAGE,
        /* `subject` is a resource */
        HA_REASON_APART,
        HA_REASON_TOGETHER,
        HA_REASON_START_ORDER,
        /* no subject */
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
        uint64_t until_usec; /* the end of a wait; 0: not known */
} HaStatus;

extern const char *const ha_state_names[HA_STATE_MAX];
extern const char *const ha_proof_names[HA_PROOF_MAX];
extern const char *const ha_reason_names[HA_REASON_MAX];

/* The reason as a clause for people; "" if there is none. Returns `buf`. */
const char *ha_status_describe(const HaCluster *c, int resource, HaStatus status, char *buf, size_t size);
/* The owner's answer to the record's present order. */
enum ha_outcome ha_get_outcome(const HaRecord *r, const HaFacts *f);
/* Whether the node stops its guests because it shuts down. */
bool ha_node_is_stopping(const HaNodeRecord *n);
/* Whether time alone shows that no HA guest runs on the node once it is down. */
bool ha_node_is_guarded(const HaNodeRecord *n);
/* Whether the loss of that node would hold up the resource until it is fenced. */
bool ha_waits_for_node(const HaRecord *r, const HaNodeRecord *n, int node);
/* Whether the node is up, and can be given work. */
bool ha_node_is_online(const HaNodeRecord *n, const HaNodeFacts *f);
/* The manager among the nodes that are `alive`, or HA_NONE. `claiming`: those that say that they are it. */
int ha_elect(HaNodeSet alive, HaNodeSet fenced, HaNodeSet claiming);
/* Marks the node down, without a proof yet. The caller raises the number. */
void ha_node_set_down(HaNodeRecord *n);
