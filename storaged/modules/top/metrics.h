/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Provides the I/O of disks, LUNs and paths as counters for Prometheus. */
#include "api/metrics-page.h"

void top_add_metrics(MetricsPage *page);
