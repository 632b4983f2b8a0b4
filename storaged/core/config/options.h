/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The cluster's options in datacenter.cfg. storaged only reads them. */
#include "core/job/duty.h"
#include "core/job/job.h"

/* A missing file has no options. */
int job_read_options(Job *j, json_object **ret, struct storaged_error *err);
/* The same for work that is done aside: it blocks. */
int options_read(Core *c, json_object **ret, struct storaged_error *err);
/* Logs what is ignored in datacenter.cfg. Nothing else would read that file before it is needed. */
extern const Duty options_duty;
