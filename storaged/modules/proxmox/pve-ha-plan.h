/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Predicts what Proxmox VE's HA does with the guests of a node that fails. */
#include "core/job/job.h"

/* *ret has the members "summary" and "failures" of /cluster/ha/plan. A guest's "to" may name several nodes. */
int job_pve_ha_plan(Job *j, json_object **ret, struct storaged_error *err);
