/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The alarms that this node's problems raise. docs/monitoring.md lists them. */
#include "core/job/job.h"
#include "core/monitor/ledger.h"

typedef struct Findings {
        Report report;               /* without `found`, which is one of these: */
        json_object *local, *shared; /* for each ledger */
        bool is_quorate;
        int n_left_out; /* for the caller */
        json_object *suspects;
} Findings;

void findings_deinit(Findings *f);
/* `f` is zeroed. A problem is only found when every round has seen it for the configured delay. */
int job_alarm_checks_run(Job *j, Findings *f, struct storaged_error *err);
