/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's metrics for Prometheus. docs/reference/monitoring.md lists them. */
#include "api/metrics-page.h"

/* Adds the metrics of the storages, the LUNs' paths, the daemon and the cluster. */
void metrics_add_health(MetricsPage *p);
/* Writes the metrics that all modules already know, without waiting. Returns 0 or -ENOMEM. */
int metrics_format(MetricsPage *p);
