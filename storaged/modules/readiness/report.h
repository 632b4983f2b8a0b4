/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reports the state of all nodes, and what would keep a guest from starting or from failing over. */
#include "core/job/job.h"

/*
 * Returns a Readiness of readiness.answers. If `storage` is NULL, the report covers all shared storages, and has the
 * doctor's warnings and errors, too.
 */
int job_readiness_report(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
/* Like the report on all storages, but also has the doctor's findings that are only information. */
int job_readiness_report_with_hints(Job *j, json_object **ret, struct storaged_error *err);
