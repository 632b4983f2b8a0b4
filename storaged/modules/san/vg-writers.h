/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the writer locks of volume groups (plugins/common-lvm/writer.c) whose writers can no longer write. */
#include "core/job/background-task.h"

typedef struct WriterFacts {
        bool is_online;
        bool is_fenced;   /* a LUN of the group has confirmed the fence */
        bool is_removed;  /* the node was removed from the cluster */
        bool is_off;      /* the node's power agent or the administrator says that it is off */
        bool was_reset;   /* its watchdog's time is up, as our HA or that of Proxmox VE has shown */
        bool is_physical; /* the node is no virtual machine, whose watchdog could be paused */
} WriterFacts;

/* Whether another node certainly can't write any more. How long it has been away proves nothing. Pure. */
bool vg_writer_is_gone(const WriterFacts *f);

extern const BackgroundTask vg_writers_background_task;
