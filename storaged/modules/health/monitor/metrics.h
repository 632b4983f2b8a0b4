/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's metrics for Prometheus. docs/monitoring.md lists them. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct MetricsQuery {
        bool is_openmetrics; /* selects OpenMetrics instead of Prometheus' text format 0.0.4 */
        bool (*may_see)(void *userdata, const char *storage);
        void *userdata;
} MetricsQuery;

/* Appends the metrics that are already known to `to`, without waiting. Returns 0 or -ENOMEM. */
int metrics_format(Monitor *m, const MetricsQuery *query, StrBuf *to);
