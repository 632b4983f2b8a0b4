/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The expensive questions to each storage: its health checks, and the number of its volumes. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Inspection {
        sd_event_source *timer;
        bool is_running, is_requested;
} Inspection;

/* Soon inspects the storages that are due, if the node is monitored. */
void inspection_request(Monitor *m);
/* The same at once, or after the inspection that is running. */
void inspection_begin(Monitor *m);
