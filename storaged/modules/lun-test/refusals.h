/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether a LUN may be tested. Nothing here writes to the LUN. */
#include "modules/lun-test/journal.h"

/* Refuses unless this side of the cluster has a majority, and all nodes of the test are online and can take part. */
int job_refusals_check_nodes(Job *j, const LunTest *t, struct storaged_error *err);
/* Sets the nodes of a new test with their keys, and checks them. `nodes` is the option of that name, or NULL. */
int job_refusals_choose_nodes(Job *j, LunTest *t, const char *nodes, struct storaged_error *err);
/* Checks that nobody uses the LUN, and that it is empty. Sets the devices and the array, and judges the LUN's facts. */
int job_refusals_check_lun(Job *j, LunTest *t, struct storaged_error *err);
