/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the secrets that this node stores, so that a report can be searched for them. */
#include "core/job/job.h"
#include "modules/report/redact.h"

/* After a failure, *secrets still has the values of the files that could be read. */
int job_read_stored_secrets(Job *j, Secrets *secrets, struct storaged_error *err);
