/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The answer to GET /metrics while it is written. A module adds its metrics with `add_metrics` in its descriptor, and
 * lists them in docs/reference/monitoring.md. Leave out an unknown value; never report it as zero.
 */
#include "base/str.h"
#include "core/core.h"

#define METRICS_LABELS(...) ((const char *const[]) { __VA_ARGS__, NULL })

typedef struct MetricsPage {
        Core *core;
        const char *user;    /* the page must show only what this user may see */
        bool is_openmetrics; /* selects OpenMetrics instead of Prometheus' text format 0.0.4 */
        StrBuf *text;
        const char *family; /* the name of the current metric family; borrowed */
} MetricsPage;

/*
 * Begins a metric family. `name` lacks the prefix "storaged_". A counter's name ends in _total, which OpenMetrics does
 * not count as part of the family's name.
 */
void metrics_begin_family(MetricsPage *p, const char *name, const char *help);
/* Appends a sample with the label `node` to the current family. `labels` is METRICS_LABELS(name, value, …) or NULL. */
void metrics_add_sample(MetricsPage *p, const char *const *labels, double value);
