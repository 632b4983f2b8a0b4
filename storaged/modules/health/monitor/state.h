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
        uint64_t start_usec; /* CLOCK_MONOTONIC */
        NotifyConfig config;
        bool is_config_known;
        const ProblemCheck *checks;
        describe_guests_fn describe_guests;

        /* The parts of monitoring; none is NULL. */
        struct StorageWatch *storages; /* storage-watch.h */
        struct LunWatch *luns;         /* lun-watch.h */
        struct DeadHolders *holders;   /* holders.h */
        struct Events *events;         /* events.h */
        struct Relay *relay;           /* relay.h */
        struct History *history;       /* history.h */
        struct Rounds *rounds;         /* rounds.h */
        struct Alarms *alarms;         /* alarms.h */
        struct Delivery *delivery;     /* delivery.h */
} Monitor;

/* A reply_fn for calls that are made for their side effect. */
static inline void monitor_ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}
