/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the kernel's counters periodically, as often as their readers need them. */
#include "core/job/background-task.h"

extern const BackgroundTask sampler_background_task;

/* Notes that somebody runs `top`. For a while, the node takes samples more often, and lists its guests' disks. */
void sampler_note_watcher(Core *c);
/* Notes that somebody reads the metrics. For a while, the node lists its guests' disks. */
void sampler_note_scrape(Core *c);
