/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Events, history, metrics and alarms: the state that they share, and how the other rooms report to them. */
#include "core/job/duty.h"
#include "core/monitor/alarms.h"
#include "core/monitor/delivery.h"
#include "core/monitor/events.h"
#include "core/monitor/history.h"
#include "core/monitor/holders.h"
#include "core/monitor/lun-watch.h"
#include "core/monitor/notify-config.h"
#include "core/monitor/relay.h"
#include "core/monitor/rounds.h"
#include "core/problem/problem.h"

struct Monitor {
        Core *core;
        uint64_t start_usec; /* CLOCK_MONOTONIC */
        NotifyConfig config;
        bool is_config_known;
        StorageWatch storages;
        LunWatch luns;
        DeadHolders holders;
        const ProblemCheck *checks;
        Events events;
        Relay relay;
        History history;
        Rounds rounds;
        Alarms alarms;
        Delivery delivery;
};

/* Sets Core.monitor. storaged-notify is expected beside the worker. */
int monitor_open(Core *c, const char *worker_path, const ProblemCheck *checks);
/* After the jobs and the links to other nodes have ended; before tasks and locks are freed. */
void monitor_close(Core *c);

/* -EOPNOTSUPP without Core.monitor. */
int monitor_check(const Core *c, struct storaged_error *err);

/* Passes the daemon's events on to the parts of monitoring. */
extern const Duty monitor_duty;

/* A reply_fn for calls that are made for their side effect. */
void monitor_ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err);
