/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The state that the parts of monitoring share. This header includes none of the parts, so the includes of each part
 * show which others it uses. Code outside monitoring includes monitor.h.
 */
#include "core/problem/problem.h"
#include "modules/health/monitor/notify-config.h"

/* Appends what became of the guests of an offline node. */
typedef void (*describe_guests_fn)(Job *j, const char *lost, StrBuf *text);

typedef struct Monitor {
        Core *core;
        uint64_t start_usec; /* when monitoring started, on CLOCK_MONOTONIC */
        NotifyConfig config;
        bool is_config_known;
        const ProblemCheck *checks;
        describe_guests_fn describe_guests;
        json_object *lun_fingerprints; /* by WWID, for lun-events.h; or NULL */

        /* The parts of monitoring; none is NULL. */
        struct StorageWatch *storages; /* the last known state of each storage (storage-watch.h) */
        struct LunWatch *luns;         /* the last known state of each LUN, borrowed from the module `san` */
        struct DeadHolders *holders;   /* the leases of offline nodes (holders.h) */
        struct Events *events;         /* the event log and its listeners (events.h) */
        struct Changes *changes;       /* the changes that wait to be announced (changes.h) */
        struct Relay *relay;           /* the exchange of events with other nodes (relay.h) */
        struct History *history;       /* the storages' usage over time (history.h) */
        struct Rounds *rounds;         /* the periodic checks (rounds.h) */
        struct Alarms *alarms;         /* the open alarms (alarms.h) */
        struct Delivery *delivery;     /* the sending of notifications (delivery.h) */
} Monitor;

/* A reply_fn for calls that are made for their side effect. */
static inline void monitor_ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}
