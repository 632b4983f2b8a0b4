/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The periodic work of a monitored node: it refreshes every status and evaluates the alarms. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Rounds {
        uint64_t begun_usec; /* when the last round began */
        unsigned n_refreshing;
        struct JobCall *call;  /* set while the round waits for the storages */
        uint64_t scraped_usec; /* until then the metrics count as being in use */
} Rounds;

/* Whether anybody uses the results. If not, the node has no timer and stays silent. */
bool rounds_are_wanted(const Monitor *m);
/* Notes that somebody has read the metrics. */
void rounds_note_scrape(Monitor *m);
/* Reads notifications.cfg and the alarms soon, and makes a round if one is wanted. */
void rounds_request(Monitor *m);
/* Like rounds_request(), but at once, or right after the round that is running. */
void rounds_begin(Monitor *m);

/* Whether the storage is inspected even on a node that is not monitored, because its state depends on the result. */
bool rounds_always_inspect(const Core *c, const StorageConfig *s);
/* Inspects that storage soon, if it is due. */
void rounds_request_inspection(Monitor *m, const char *id);
/*
 * Records the findings that a user has just got from the storage's plugin, so that the status does not contradict them.
 */
void rounds_note_findings(Monitor *m, const char *id, json_object *findings);
