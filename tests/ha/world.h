/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A cluster on a virtual clock, for the scenarios and the simulator. It has Corosync, watchdogs, storages, power agents
 * and guests. Every decision in it is made by storaged/modules/ha-state/rules, from configuration files that the real
 * parser reads. The invariants are checked against what truly runs and writes, not against the records.
 */
#include "modules/ha-state/rules/agent.h"
#include "modules/ha-state/rules/command.h"
#include "modules/ha-state/rules/guard.h"

#define WORLD_NODES 16
#define WORLD_STORAGES 8
#define TICK HA_QUORUM_CHECK_INTERVAL_USEC
#define SECONDS(n) ((uint64_t) (n) * USEC_PER_SEC)
#define FOR_EVER UINT64_MAX

/* Each leaves out one safeguard. */
enum mutant {
        MUTANT_NONE,
        MUTANT_NO_WAIT,       /* the manager does not wait for the watchdog */
        MUTANT_NO_PAUSE,      /* the guard feeds without having paused the guests */
        MUTANT_CACHED_QUORUM, /* it takes Corosync's last word for a pulse */
        MUTANT_THAW_UNASKED,  /* it thaws as soon as it has a pulse */
        MUTANT_NO_NUMBER,     /* a decision is written although the records have changed */
        MUTANT_TIMERS_FIRST,  /* the manager counts up to now, not up to its pulse */
        MUTANT_STALE_THAW,    /* the guard does not ask how old storaged's word is */
        MUTANT_NO_FENCE,      /* the wait stands in for the storage's proof */
        MUTANT_NO_RESET,      /* the guard feeds although a storage can't fence */
        MUTANT_UNGUARDED,     /* the manager trusts the guard with a guest that it does not know */
        MUTANT_NO_TARGET,     /* it forgets that the guest of a lost node was migrating */
        MUTANT_ANY_QUORUM,    /* the guard takes a forced quorum for a majority */
        /* These only keep guests down. */
        MUTANT_ALL_FIT,       /* the manager ignores the nodes' checks */
        MUTANT_ENDLESS_ORDER, /* a start that hangs holds up the later ones for ever */
        MUTANT_NO_PROXY,      /* no other node writes the join of one whose disk is full */
        MUTANT_ALL_VOTES,     /* a majority also needs the votes of the nodes that are confirmed off */
        MUTANT_MAX,
};

/* Each lasts until a time. */
enum fault {
        FAULT_ISOLATED,
        FAULT_COROSYNC_HANGS,
        FAULT_GUARD_STALLS,
        FAULT_STORAGED_STALLS,
        FAULT_STORAGED_DEAD,
        FAULT_MANAGER_STALLS, /* between a decision and its writes */
        FAULT_MANAGER_STOPPED,
        FAULT_EVENTS_LATE,
        FAULT_ANSWERS_LOST,
        FAULT_FILES_FAIL,
        FAULT_PAUSE_FAILS,
        FAULT_FENCE_FAILS,
        FAULT_POWER_AGENT_FAILS,
        FAULT_QUORUM_FORCED, /* only its guard sees that: the world has one copy of the files */
        FAULT_STARTS_HANG,
        FAULT_DISK_FULL, /* its storaged does not answer, and joins through another node */
        FAULT_MAX,
};

/* A guest on one node. */
typedef struct Copy {
        enum ha_copy state; /* RUNNING from the beginning of a start */
        bool is_paused, is_guarded, is_defined;
        bool may_resume; /* the source has said that its copy is gone */
        enum ha_reach reach;
        uint64_t started_usec;
        enum ha_step work; /* under way */
        uint64_t work_order, work_due;
        int work_phase, work_target;
        HaReport report;
} Copy;

typedef struct Failing {
        unsigned times, count; /* so many tries fail, then one succeeds, and so on */
} Failing;

typedef struct WorldGuest {
        char id[64]; /* without "vm:" */
        bool is_configured;
        enum ha_request request;
        char options[256]; /* further lines of its section */
        int index;         /* in the policy, or HA_NONE */

        int storages[WORLD_STORAGES];
        HaFacts facts; /* with the last report that was heard */
        HaRecord record;
        HaStatus status;
        Copy copies[WORLD_NODES];

        Failing starts, moves;
        int fails_on;       /* HA_NONE: on all nodes */
        HaNodeSet refusing; /* where no migration arrives, although no check shows that */
        bool is_unstoppable;
        unsigned blocked_starts;
        uint64_t last_start_usec;
} WorldGuest;

/* What a storaged has heard from Corosync. */
typedef struct View {
        HaNodeSet members, undelivered; /* nodes that have left since */
        bool has_lost_quorum;           /* likewise */
        uint64_t lost_usec[WORLD_NODES], quorum_check_usec;
} View;

typedef struct Manager {
        uint64_t since_usec; /* 0: it is not the manager */
        uint64_t seen_changes, wake_usec;
        uint64_t numbers[WORLD_NODES], read_usec[WORLD_NODES];
        struct Pending *pending; /* decided, and not yet written */
} Manager;

typedef struct NodeJob {
        uint64_t due, fences; /* due 0: there is none */
        int manager;
        enum ha_action_kind kind;
} NodeJob;

typedef struct WorldNode {
        char name[64];
        uint64_t memory;
        bool has_power_agent;
        HaNodeRecord record;

        bool is_on;
        uint64_t boot_usec; /* when it comes up; 0: it stays off */
        unsigned boots;
        uint64_t faults[FAULT_MAX], deaf_until[WORLD_NODES];
        bool stalls_after_join; /* and is cut off again: the next time that it asks for a thaw */

        HaNodeSet ring;
        bool is_whole, had_quorum, is_called_quorate; /* the last: what Corosync has last said */
        uint64_t whole_usec, out_usec;                /* since when its ring works; when it was last without quorum */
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
        VEC(WorldGuest) guests; /* all that ever exist; fixed after world_begin() */
        HaStorage storages[WORLD_STORAGES];
        int n_storages;

        StrBuf groups, rules; /* the files */
        enum ha_shutdown_policy shutdown_policy;
        enum ha_mode mode;
        unsigned watchdog_s, fence_delay_s;
        uint64_t detect_usec, power_agent_usec;
        bool stay_off;             /* nodes that were fenced or reset */
        bool are_watchdogs_broken; /* then only a storage that can fence promises anything */
        bool is_quorum_lowered;    /* by `pvecm expected 1` on the last node */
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
        char complaint[256]; /* how */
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

/* --- world.c. Running out of memory ends the program. */

/* With the default times, and nothing in it. */
World *world_new(void);
World *world_free(World *w);
DEFINE_CLEANUP(World *, world_free)
/* It is off. */
WorldNode *world_add_node(World *w, const char *name);
/* It is not yet configured, nor defined anywhere. The pointer is valid until the next call. */
WorldGuest *world_add_guest(World *w, const char *id);
/* As if it had been added to HA on that node, before the cluster was switched off. */
void world_enroll(World *w, WorldGuest *g, int node);
/* Call it once, before the first tick. */
void world_begin(World *w);
/* Writes and reads the configuration again, after a change of a guest's. */
void world_configure(World *w);
void world_tick(World *w);
/* Ticks until nothing happens any more; breaks invariant 5 if that takes too long. */
void world_reconcile(World *w);

/* Something has happened. */
__attribute__((format(printf, 2, 3))) void world_note(World *w, const char *format, ...);
bool world_has_fault(const World *w, int node, enum fault fault);
void world_set_fault(World *w, int node, enum fault fault, uint64_t until_usec);
void world_power_on(World *w, int node);
void world_power_off(World *w, int node);
void world_shut_down(World *w, int node, bool reboots);
bool world_is_quorate(const World *w, HaNodeSet set);
/* The votes that guard, agent and manager of that node ask for. */
uint32_t world_get_majority(const World *w, int node);
/* Whether it can read and write the cluster's files. */
bool world_has_files(const World *w, int node);
/* Whether the storaged of `node` answers that of `asker`. */
bool world_answers(const World *w, int node, int asker);
void *world_alloc(size_t n, size_t size);

/* --- world-agent.c */

void world_run_guard(World *w, int node);
void world_run_agent(World *w, int node);
/* The guest's process ends by itself. */
void world_crash_guest(World *w, WorldGuest *g);
/* The node loses the first storage of the guest that runs there, for good. */
void world_lose_storage(World *w, const WorldGuest *victim, enum ha_reach reach);
/* Without HA, but through the gate. False: it was refused. */
bool world_move_by_hand(World *w, WorldGuest *g, int node);
/* The node on which it executes, or HA_NONE. */
int world_find_running(const World *w, const WorldGuest *g);

/* --- world-manager.c */

void world_run_manager(World *w, int node);
void world_run_jobs(World *w, int node);
/* It may have written a part of its decision. */
void world_end_manager(World *w, int node, unsigned n_writes);
/* The node that is the manager and can work, or HA_NONE. */
int world_find_manager(const World *w);
/* For commands. Valid until the next call. */
const HaCluster *world_look(World *w, int node);
/* Writes the decision of a command about the last world_look(), and frees it. */
void world_write(World *w, HaDecision *d);
void world_free_snapshot(Snapshot *s);

/* --- world-check.c */

__attribute__((format(printf, 3, 4))) void world_break(World *w, int invariant, const char *format, ...);
/* Invariants 1 and 2. */
void world_check_copies(World *w);
/* Invariant 3: the guest begins to execute on that node. */
void world_check_entry(World *w, const WorldGuest *g, int node);
/* Invariant 4: a manager has just decided to mark it down. */
void world_check_fence(World *w, int node);
/* Invariant 7, for a guest whose time is up. */
void world_check_recovered(World *w, const WorldGuest *g);
/* Invariant 5, and that the rules hold. `is_healed`: all nodes are on, without faults. */
void world_check_rest(World *w, bool is_healed);
