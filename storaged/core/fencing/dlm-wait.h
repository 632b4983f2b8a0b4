/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Ends DLM's wait for the fencing of nodes that are fenced, or that were removed while they held no lock. */
#include "core/job/job.h"

/* Whether dlm_controld runs on this node. */
bool dlm_wait_is_possible(const Core *c);
/* Returns for how many nodes DLM was waiting. */
int job_dlm_wait_end(Job *j, struct storaged_error *err);
