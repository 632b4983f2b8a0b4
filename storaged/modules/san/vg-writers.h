/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the writer locks of volume groups (plugins/common-lvm/writer.c) whose writers can no longer write. */
#include "core/job/background-task.h"

typedef struct WriterFacts {
        bool is_online;
        bool is_fenced;  /* a LUN of the volume group has confirmed that it rejects the node's writes */
        bool is_removed; /* the node was removed from the cluster */
        bool is_off;     /* the node's power agent or the administrator says that it is off */
        /* Our HA or that of Proxmox VE has shown that the node's watchdog has expired, which resets the node. */
        bool was_reset;
        bool is_physical; /* the node is a physical machine; a virtual machine's watchdog could be paused */
} WriterFacts;

/* Whether another node certainly can't write any more. How long it has been away proves nothing. Pure. */
bool vg_writer_is_gone(const WriterFacts *f);

extern const BackgroundTask vg_writers_background_task;
