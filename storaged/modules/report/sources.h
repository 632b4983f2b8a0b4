/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The sources of a support report. Each function works through a fixed list, so whatever is new in storaged stays out
 * until somebody adds it. A source that fails becomes a file with an error. The functions fail only if the job ends.
 */
#include "core/job/record.h"
#include "modules/report/report.h"

/* Adds the folders cluster/ and nodes/NAME/, from the answers of all nodes. */
int job_report_add_cluster(Job *j, Report *report, struct storaged_error *err);
/* Adds what only this node can read. That needs no running daemon, so `storaged --once` can do it. */
int job_report_add_local(Job *j, Report *report, struct storaged_error *err);
/* Adds records.json with the listed records of this place. `folder` may be NULL. */
int job_report_add_records(Job *j, Report *report, enum record_place place, const char *folder,
                           struct storaged_error *err);
