/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Turns changes of volumes, tasks, locks and members into events. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Changes {
        StrList tasks; /* UPIDs with news */
        bool have_locks_changed;
        sd_event_source *timer;
} Changes;

void changes_init(Monitor *m);
void changes_deinit(Monitor *m);
/* `volname` is "" if the action concerns the whole storage. */
void changes_report_volume(Monitor *m, const char *storage, const char *action, const char *volname);
void changes_report_members(Monitor *m);
