/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The decisions of fencing, as pure functions. `fenced` is the record of core/nodes/fenced.h. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

typedef struct AutomaticFacts {
        unsigned watchdog_s, gone_after_s;
        uint64_t stall_usec;      /* how long Corosync may deliver no message after a node has failed */
        const char *split_option; /* the option of corosync.conf that lets both sides of a split be quorate, or NULL */
        bool has_ha;
} AutomaticFacts;

/* Fills in the defaults of watchdog-timeout and fence-delay, where they are 0. */
void fencing_fill_defaults(bool has_ha, uint64_t stall_usec, unsigned *watchdog_s, unsigned *delay_s);

/* Whether `fencing: auto` is safe. If not, `ret_why` says what to do. */
bool fencing_may_be_automatic(const AutomaticFacts *f, char *ret_why, size_t size);

typedef struct WatchdogFacts {
        unsigned timeout_s;
        bool is_fenced, is_majority;
        uint64_t quorum_check_age_usec; /* the age of the last round trip through Corosync */
        uint64_t files_age_usec;        /* the time since the cluster file system last reported quorum */
} WatchdogFacts;

/* How often a node with a watchdog of that timeout checks its cluster file system. */
uint64_t fencing_get_probe_interval_usec(unsigned timeout_s);
/* Returns why the watchdog must not be fed, as words that follow "this node"; or NULL. */
const char *fencing_judge_watchdog(const WatchdogFacts *f);

/*
 * Returns whether the record of fences explains why the LUNs of a volume group are reserved. If not, a part of the
 * cluster that this node has not heard from has reserved them, and may have fenced this node.
 */
bool fencing_explains_reservation(json_object *fenced, const char *vg);

typedef struct AwaitedFacts {
        bool is_member, is_online;
        bool has_left_cleanly; /* the node held no volume and was in no lockspace when it left Corosync */
        const char *state;     /* the node's state in the record of fences; or NULL */
        size_t n_groups;       /* the number of volume groups from which the node is fenced */
} AwaitedFacts;

enum awaited_verdict {
        AWAITED_WAIT, /* let DLM keep waiting, because the node may still write */
        AWAITED_TELL, /* tell DLM that the node is fenced, since the node holds no lock */
        /*
         * Tell DLM that the node is fenced only if the volume groups confirm the fence, and DLM is used for nothing
         * else.
         */
        AWAITED_BY_GROUPS,
        AWAITED_IF_UNUSED, /* tell DLM that the node is fenced only if DLM locks nothing at all */
};

/* What to do about a node for whose fencing DLM waits. */
enum awaited_verdict fencing_judge_awaited(const AwaitedFacts *f);

typedef struct KeeperFacts {
        bool is_online, is_fenced, has_watchdog;
        bool is_author; /* this member has made the fence */
        bool is_silent; /* its storaged does not answer */
} KeeperFacts;

/* Which of the members, sorted by id, checks a fence and repeats it. Returns `n` if none does. */
size_t fencing_pick_keeper(const KeeperFacts *members, size_t n);

typedef struct RetryFacts {
        const char *state;
        bool is_automatic, is_online;
        bool has_failed_storage; /* a storage of a type that can fence has failed */
} RetryFacts;

/* Whether a fence that is unfinished or has failed is repeated automatically. */
bool fencing_wants_retry(const RetryFacts *f);

/* Whether it is normal that a storage refuses writes. `options`: those of its mount, or NULL. */
bool fencing_may_be_read_only(uint32_t contents, const char *options);

typedef struct RescueFacts {
        bool is_fenced, is_online;
        bool is_named; /* the administrator says that the node is powered off */
} RescueFacts;

/*
 * Returns the index of the first member that keeps a fenced node from unfencing itself, or `n` if there is none. An
 * online member is returned in preference to an offline one.
 */
size_t fencing_find_rescue_obstacle(const RescueFacts *members, size_t n);

/* Whether the storages have to refuse a node in this state of the record of fences. `state` may be NULL. */
bool fencing_is_in_force(const char *state);

/* Whether it is time for the alarm about a fence that the storage will end at `end_s`. 0 means that it never will. */
bool fencing_ends_soon(uint64_t end_s, uint64_t now_s);
/* The time until a fence is checked again. It is short around `end_s`, because the node can write from then on. */
uint64_t fencing_get_recheck_usec(uint64_t end_s, uint64_t now_s);

/* Returns whether a probe's error code shows that the storage can't fence. Other errors may be temporary. */
bool fencing_is_refusal(int code);
