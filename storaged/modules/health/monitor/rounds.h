/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The periodic work of a node: it refreshes every status and evaluates the alarms. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Rounds {
        uint64_t begun_usec; /* when the last periodic check began */
        uint64_t next_usec;  /* when the next one is due; 0 if it is due now */
        unsigned n_refreshing;
        struct JobCall *call;  /* set while a periodic check waits for the storages */
        uint64_t scraped_usec; /* until then the metrics count as being in use */
        bool were_requested;   /* somebody has asked for a round since the daemon's start */
} Rounds;

/* Returns whether the daemon has just started, and its first round still waits. */
bool rounds_are_held_back(const Monitor *m);
/* Notes that somebody has read the metrics. */
void rounds_note_scrape(Monitor *m);
/* Schedules a round. While the rounds are held back, it only reads notifications.cfg and the alarms. */
void rounds_wake(Monitor *m);
/* Schedules a whole round, also just after the daemon's start. */
void rounds_request(Monitor *m);
/* Like rounds_request(), but starts at once, or right after the checks that are running now. */
void rounds_begin(Monitor *m);

/* Whether a change of this node's problems matters at once, because an alarm is open, or somebody follows the events.
 */
bool rounds_are_followed(const Monitor *m);
/*
 * Has the problems checked again within a second, if rounds_are_followed(). Unlike a round, this waits for no storage.
 * Call it after any change that may begin or end a problem.
 */
void rounds_recheck(Monitor *m);

/* Schedules the storage's inspection: its health checks, and the count of its volumes. */
void rounds_request_inspection(Monitor *m, const char *id);
/*
 * Notes that the storage's state or its reason has changed, which makes an inspection due. That waits for the next
 * round, unless a client follows the events, or guests may have no access to the storage.
 */
void rounds_note_new_state(Monitor *m, const char *id);
/*
 * Records the findings that a user has just got from the storage's plugin, so that the status does not contradict them.
 */
void rounds_note_findings(Monitor *m, const char *id, json_object *findings);
