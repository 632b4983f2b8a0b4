/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The gate: an HA guest starts or resumes only on the node that the records name, and only while they are current. */
#include "core/job/job.h"
#include "modules/ha-state/rules/agent.h"
#include "wire/guest.h"

/*
 * `name` is the id of a resource, or the name of a domain. 0 also if HA does not manage it. -EPERM: the records or
 * the guard forbid it; another error: it can't be told now. To an incoming copy, the guard's refusal is -EAGAIN.
 */
int job_ha_gate(Job *j, const char *name, enum ha_entry entry, struct storaged_error *err);
/* HA_ENTRY_RESUME for a guest of the inventory. A unit is known by its volumes. */
int job_ha_gate_resume(Job *j, const Guest *g, struct storaged_error *err);
