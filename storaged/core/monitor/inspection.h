/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The expensive questions to each storage: its health checks, and the number of its volumes. */
#include "core/job/duty.h"

typedef struct Monitor Monitor;

/* Inspects the storages that are due. */
extern const Duty inspection_duty;

/* Soon inspects the storages that are due, if the node is monitored. */
void inspection_request(Monitor *m);
