/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * HA's admission check, also called the gate. An HA guest may start or resume only on the node that HA's stored records
 * assign it to, and only while that node's view of the records is current.
 */
#include "core/job/job.h"
#include "modules/ha-state/rules/agent.h"
#include "wire/guest.h"

/*
 * Checks whether a guest may run on this node. `name` is the id of a resource, or the name of a domain. Returns 0 also
 * if HA does not manage the guest, and -EPERM if the records or the guard forbid it. Any other error means that the
 * answer is not known now. For an incoming migration, the guard's refusal is -EAGAIN.
 */
int job_ha_gate(Job *j, const char *name, enum ha_entry entry, struct storaged_error *err);
/* Checks whether a guest of the inventory may resume here. A systemd unit is identified by its volumes. */
int job_ha_gate_resume(Job *j, const Guest *g, struct storaged_error *err);
