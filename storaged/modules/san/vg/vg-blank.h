/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The check that a LUN is blank, before a volume group is created on it or extended to it. */
#include "core/job/job.h"

/*
 * Has `node` read the LUN, and refuses it if it may be in use although it has no known signature. `lun` is a row of
 * job_luns() that has passed vg_check_lun(). `wipe` is as in VgCall; "unknown" skips the check.
 */
int job_vg_check_blank(Job *j, json_object *lun, const char *node, const char *wipe, struct storaged_error *err);
