/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Simulates a cluster on a virtual clock, for HA's scenario tests and its random simulator. The simulation covers
 * Corosync, watchdogs, storages, power agents and guests.
 *
 * All HA decisions are made by the real code in storaged/modules/ha-state/rules, from configuration files that the real
 * parser reads. The invariants are checked against the guests that actually run and write, not against HA's records of
 * them.
 */
#include "modules/ha-state/rules/agent.h"
#include "modules/ha-state/rules/command.h"
#include "modules/ha-state/rules/guard.h"

#define WORLD_NODES 16
#define WORLD_STORAGES 8
#define TICK HA_QUORUM_CHECK_INTERVAL_USEC
#define SECONDS(n) ((uint64_t) (n) * USEC_PER_SEC)
#define FOR_EVER UINT64_MAX

/* Deliberate bugs that the simulator must catch. Each mutant leaves out one safeguard. */
enum mutant {
        MUTANT_NONE,
        MUTANT_NO_WAIT,       /* the manager does not wait for the watchdog */
        MUTANT_NO_PAUSE,      /* the guard feeds the watchdog without having paused the guests */
        MUTANT_CACHED_QUORUM, /* the guard trusts Corosync's last report instead of checking the quorum */
        MUTANT_THAW_UNASKED,  /* the guard resumes guests as soon as a quorum check passes */
        MUTANT_NO_NUMBER,     /* the manager writes a decision although HA's records have changed since */
        MUTANT_TIMERS_FIRST,  /* the manager counts time up to now, not up to its last quorum check */
        MUTANT_STALE_THAW,    /* the guard ignores the age of storaged's request to resume */
        MUTANT_NO_FENCE,      /* the manager only waits, instead of requiring that the storage has fenced the node */
        MUTANT_NO_RESET,      /* the guard feeds the watchdog although a storage can't fence */
        MUTANT_UNGUARDED,     /* the manager assumes that the guard pauses a guest which the guard does not know */
        MUTANT_NO_TARGET,     /* the manager forgets that the guest of a lost node was migrating */
        MUTANT_ANY_QUORUM,    /* the guard takes a forced quorum for a majority */
        /* The following mutants endanger no data, but keep guests from running. */
        MUTANT_ALL_FIT,       /* the manager ignores the checks of whether a node can run a guest */
        MUTANT_ENDLESS_ORDER, /* a start that hangs holds up the later ones for ever */
        MUTANT_NO_PROXY,      /* no other node records that a node with a full disk has joined HA */
        MUTANT_ALL_VOTES,     /* a majority also needs the votes of the nodes that are confirmed off */
        MUTANT_MAX,
};

/* The faults of a node. Each fault lasts until the time given to world_set_fault(). */
enum fault {
        FAULT_ISOLATED,
        FAULT_COROSYNC_HANGS,
        FAULT_GUARD_STALLS,
        FAULT_STORAGED_STALLS,
        FAULT_STORAGED_DEAD,
        FAULT_MANAGER_STALLS, /* the manager stalls between making a decision and writing it */
        FAULT_MANAGER_STOPPED,
        FAULT_EVENTS_LATE,
        FAULT_ANSWERS_LOST,
        FAULT_FILES_FAIL,
        FAULT_PAUSE_FAILS,
        FAULT_FENCE_FAILS,
        FAULT_POWER_AGENT_FAILS,
        /*
         * Quorum is forced on the node. Only its guard sees that, because the simulation has just one copy of the
         * cluster's files.
         */
        FAULT_QUORUM_FORCED,
        FAULT_STARTS_HANG,
        FAULT_DISK_FULL, /* the node's storaged does not answer, and needs another node to join HA */
        FAULT_MAX,
};

/* The instance of a guest on one node. */
typedef struct Copy {
        enum ha_copy state; /* RUNNING from the beginning of a start */
        bool is_paused, is_guarded, is_defined;
        bool may_resume; /* the migration's source has reported that its instance of the guest has ended */
        enum ha_reach reach;
        uint64_t started_usec;
        enum ha_step work; /* the step that is in progress */
        uint64_t work_order, work_due;
        int work_phase, work_target;
        HaReport report;
} Copy;

typedef struct Failing {
        unsigned times, count; /* `times` attempts fail, then one succeeds, and the pattern repeats */
} Failing;

typedef struct WorldGuest {
        char id[64]; /* without "vm:" */
        bool is_configured;
        enum ha_request request;
        char options[256]; /* further lines of the guest's section in resources.cfg */
        int index;         /* the guest's index in the policy, or HA_NONE */

        int storages[WORLD_STORAGES];
        HaFacts facts; /* includes the last report that the manager has received */
        HaRecord record;
        HaStatus status;
        Copy copies[WORLD_NODES];

        Failing starts, moves;
        int fails_on;       /* the node on which starts and moves fail; HA_NONE means all nodes */
        HaNodeSet refusing; /* the nodes to which migrations fail, although no check shows that */
        bool is_unstoppable;
        unsigned blocked_starts;
        uint64_t last_start_usec;
} WorldGuest;

/* The membership and quorum that Corosync has reported to a node's storaged. */
typedef struct View {
        HaNodeSet members, undelivered; /* `undelivered` has the nodes whose loss is not reported yet */
        bool has_lost_quorum;           /* a loss of quorum is not reported yet */
        uint64_t lost_usec[WORLD_NODES], quorum_check_usec;
} View;

typedef struct Manager {
        uint64_t since_usec; /* when the node became the manager; 0 if it is not the manager */
        uint64_t seen_changes, wake_usec;
        uint64_t numbers[WORLD_NODES], read_usec[WORLD_NODES];
        struct Pending *pending; /* the decision that has not been written yet */
} Manager;

typedef struct NodeJob {
        uint64_t due, fences; /* `due` is 0 if there is no job */
        int manager;
        enum ha_action_kind kind;
} NodeJob;

typedef struct WorldNode {
        char name[64];
        uint64_t memory;
        bool has_power_agent;
        HaNodeRecord record;

        bool is_on;
        uint64_t boot_usec; /* when the node finishes booting; 0 if it stays off */
        unsigned boots;
        uint64_t faults[FAULT_MAX], deaf_until[WORLD_NODES];
        bool stalls_after_join; /* the node stalls and is isolated when it next asks to resume guests */

        HaNodeSet ring;
        bool is_whole, had_quorum, is_called_quorate; /* `is_called_quorate` is Corosync's last report */
        /* Since when the node's Corosync ring has been working, and when the node last lacked quorum. */
        uint64_t whole_usec, out_usec;
        View view;

        HaGuard guard;
        uint64_t fed_usec, asked_usec;
        bool has_joined, has_locks;
        bool shuts_down, reboots;
        uint64_t stopping_usec;
        Manager manager;
        NodeJob fence, power;

        bool was_fenced;
        unsigned resets;
} WorldNode;

typedef struct World {
        WorldNode nodes[WORLD_NODES];
        int n_nodes;
        VEC(WorldGuest) guests; /* all guests of the simulation; fixed after world_begin() */
        HaStorage storages[WORLD_STORAGES];
        int n_storages;

        StrBuf groups, rules; /* the texts of groups.cfg and rules.cfg */
        enum ha_shutdown_policy shutdown_policy;
        enum ha_mode mode;
        unsigned watchdog_s, fence_delay_s;
        uint64_t detect_usec, power_agent_usec;
        bool stay_off;             /* nodes stay off after they were fenced or reset */
        bool are_watchdogs_broken; /* if set, only a storage that can fence protects the data */
        bool is_quorum_lowered;    /* `pvecm expected 1` was run on the last node */
        enum mutant mutant;
        bool is_verbose;

        const char *names[WORLD_NODES];
        HaConfig config;
        HaPolicy policy;
        uint64_t config_version;
        struct Snapshot *scratch;

        uint64_t now, reform_usec, cold_start_usec;
        uint64_t changes, changed_usec;
        unsigned failovers, moves;
        int broken;          /* the first invariant that was broken, or 0 */
        char complaint[256]; /* describes how the invariant was broken */
} World;

/* The cluster as a node sees it. */
typedef struct Snapshot {
        HaCluster cluster;
        HaNodeRecord nodes[WORLD_NODES];
        HaNodeFacts node_facts[WORLD_NODES];
        HaStorage storages[WORLD_STORAGES];
        HaRecord *records;
        HaFacts *facts;
} Snapshot;

/* --- world.c: building and running the simulated cluster. Running out of memory ends the program. */

/* Creates an empty world with the default timeouts. */
World *world_new(void);
World *world_free(World *w);
DEFINE_CLEANUP(World *, world_free)
/* Adds a node, which is powered off. */
WorldNode *world_add_node(World *w, const char *name);
/* Adds a guest that is neither configured nor defined on a node. The pointer is valid until the next call. */
WorldGuest *world_add_guest(World *w, const char *id);
/* Sets the guest up as if it had been added to HA on `node` before the cluster was powered off. */
void world_enroll(World *w, WorldGuest *g, int node);
/* Completes the world's setup. Call this once, before the first tick. */
void world_begin(World *w);
/* Regenerates and parses the HA configuration, after a guest's settings have changed. */
void world_configure(World *w);
void world_tick(World *w);
/*
 * Advances the clock until the cluster stops changing. If that takes too long, reports a violation of invariant 5, by
 * which a cluster without faults must come to rest.
 */
void world_reconcile(World *w);

/* Records that something has changed in the world, and prints the message in verbose mode. */
__attribute__((format(printf, 2, 3))) void world_note(World *w, const char *format, ...);
bool world_has_fault(const World *w, int node, enum fault fault);
void world_set_fault(World *w, int node, enum fault fault, uint64_t until_usec);
void world_power_on(World *w, int node);
void world_power_off(World *w, int node);
void world_shut_down(World *w, int node, bool reboots);
bool world_is_quorate(const World *w, HaNodeSet set);
/* Returns the number of votes that the node's guard, agent and manager require. */
uint32_t world_get_majority(const World *w, int node);
/* Whether the node can read and write the cluster's files. */
bool world_has_files(const World *w, int node);
/* Whether the storaged of `node` answers that of `asker`. */
bool world_answers(const World *w, int node, int asker);
void *world_alloc(size_t n, size_t size);

/* --- world-agent.c: simulating each node's guard, agent and guests */

void world_run_guard(World *w, int node);
void world_run_agent(World *w, int node);
/* Simulates a crash of the guest's process. */
void world_crash_guest(World *w, WorldGuest *g);
/* Makes the node on which `victim` runs lose that guest's first storage for good. */
void world_lose_storage(World *w, const WorldGuest *victim, enum ha_reach reach);
/* Moves a guest without HA, but subject to HA's start check. Returns false if the move is refused. */
bool world_move_by_hand(World *w, WorldGuest *g, int node);
/* Returns the node on which the guest executes, or HA_NONE. */
int world_find_running(const World *w, const WorldGuest *g);

/* --- world-manager.c: simulating the HA manager */

void world_run_manager(World *w, int node);
void world_run_jobs(World *w, int node);
/* Ends the node's manager, after it has written `n_writes` records of its pending decision. */
void world_end_manager(World *w, int node, unsigned n_writes);
/* The node that is the manager and can work, or HA_NONE. */
int world_find_manager(const World *w);
/* Returns the cluster as the node sees it, for a command. The result is valid until the next call. */
const HaCluster *world_look(World *w, int node);
/* Writes and frees a decision that a command has made from the result of the last world_look(). */
void world_write(World *w, HaDecision *d);
void world_free_snapshot(Snapshot *s);

/* --- world-check.c: checking the invariants */

__attribute__((format(printf, 3, 4))) void world_break(World *w, int invariant, const char *format, ...);
/* Checks invariants 1 and 2: a volume has one writer, and a guest executes on one node. */
void world_check_copies(World *w);
/* Checks invariant 3 when the guest begins to execute on `node`: only its owner may start it. */
void world_check_entry(World *w, const WorldGuest *g, int node);
/* Checks invariant 4 when a manager marks `node` as down: only a lost or stuck node may be fenced. */
void world_check_fence(World *w, int node);
/* Checks invariant 7 when the time for a recovery is up: the guest runs again if a node can take it. */
void world_check_recovered(World *w, const WorldGuest *g);
/*
 * Checks invariant 5: each guest is as requested, and obeys the rules. `is_healed` means all nodes are on, without
 * faults.
 */
void world_check_rest(World *w, bool is_healed);
