/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the marks of changes to volume groups (plugins/common-lvm/writer.c) whose writers can no longer write. */
#include "core/job/background-task.h"

typedef struct WriterFacts {
        bool is_online;
        bool is_fenced;   /* a LUN of the group has proved it */
        bool is_removed;  /* from the cluster */
        bool is_off;      /* its power agent or the administrator says so */
        bool was_reset;   /* its watchdog's time is up, as our HA or that of Proxmox VE has shown */
        bool is_physical; /* so its watchdog's clock can't be paused */
} WriterFacts;

/* Pure. Of another node; how long it has been away proves nothing. */
bool vg_writer_is_gone(const WriterFacts *f);

extern const BackgroundTask vg_writers_background_task;
