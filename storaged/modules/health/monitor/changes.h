/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Announces the changes that have no event with data of their own, and has the problems checked again after them. A
 * change is known by the file in the cluster directory that records it.
 */
#include "core/job/background-task.h"

typedef struct Monitor Monitor;

enum change_topic {
        CHANGE_GUESTS,
        CHANGE_HA,
        CHANGE_FENCING,
        CHANGE_BACKUP_JOBS,
        CHANGE_WORK,
        CHANGE_PROBLEMS,
        CHANGE_TOPIC_MAX,
};

typedef struct Changes {
        /* The topics that wait to be announced, and those among them that only this node knows of. */
        bool is_due[CHANGE_TOPIC_MAX], is_own[CHANGE_TOPIC_MAX];
        sd_event_source *timer;
} Changes;

/* Announces a change on this node to the listeners of all nodes. */
void changes_announce(Monitor *m, enum change_topic topic);
void changes_deinit(Changes *changes);

extern const BackgroundTask changes_background_task;
