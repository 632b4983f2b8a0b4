/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Starts and stops monitoring (events, history, metrics and alarms), and passes the daemon's events on to it. */
#include "core/job/background-task.h"
#include "modules/health/monitor/alarms.h"
#include "modules/health/monitor/changes.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/history.h"
#include "modules/health/monitor/holders.h"
#include "modules/health/monitor/relay.h"
#include "modules/health/monitor/rounds.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/san/lun/lun-watch.h"

/* Starts monitoring. The program storaged-notify must be in the same directory as `worker_path`. */
int monitor_open(Core *c, const char *worker_path, const ProblemCheck *checks, describe_guests_fn describe_guests);
/*
 * Ends monitoring. Call this after the jobs and the links to other nodes have ended, and before tasks and locks are
 * freed.
 */
void monitor_close(Core *c);

/* Fails with -EOPNOTSUPP if this process does no monitoring. */
int monitor_check(const Core *c, struct storaged_error *err);

/* Passes the daemon's events on to the parts of monitoring. */
extern const BackgroundTask monitor_background_task;
