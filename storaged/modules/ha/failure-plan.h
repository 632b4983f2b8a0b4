/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Predicts the effects of a node's failure, and summarizes in one sentence whether the cluster is ready for it. */
#include "core/job/job.h"

/*
 * Predicts the joint failure of the nodes in `failing`, or of each node in turn if that is NULL. *ret gets an HaOutlook
 * of modules/ha/ha.answers.
 */
int job_ha_failure_plan(Job *j, const char *failing, json_object **ret, struct storaged_error *err);
