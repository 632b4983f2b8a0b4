/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The periodic work of a monitored node: it refreshes every status and evaluates the alarms. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Rounds {
        uint64_t begun_usec; /* when the last periodic check began */
        unsigned n_refreshing;
        struct JobCall *call;  /* set while a periodic check waits for the storages */
        uint64_t scraped_usec; /* until then the metrics count as being in use */
} Rounds;

/*
 * Returns whether anybody uses the results of the periodic checks. If not, the node runs no checks and has no timer for
 * them.
 */
bool rounds_are_wanted(const Monitor *m);
/* Notes that somebody has read the metrics. */
void rounds_note_scrape(Monitor *m);
/*
 * Schedules reading notifications.cfg and the alarms. The monitoring checks then run too, if anybody uses their
 * results.
 */
void rounds_request(Monitor *m);
/* Like rounds_request(), but starts at once, or right after the checks that are running now. */
void rounds_begin(Monitor *m);

/*
 * Returns whether the storage's health checks run even on a node that is not monitored, because the storage's state
 * depends on their result.
 */
bool rounds_always_inspect(const Core *c, const StorageConfig *s);
/* Schedules the storage's inspection (its health checks and the count of its volumes), if one is due. */
void rounds_request_inspection(Monitor *m, const char *id);
/*
 * Records the findings that a user has just got from the storage's plugin, so that the status does not contradict them.
 */
void rounds_note_findings(Monitor *m, const char *id, json_object *findings);
