/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports the libvirt guests whose file systems storaged has not been able to thaw. The snapshot or backup that has
 * frozen a guest keeps trying, also after a restart of storaged, so this list is only kept in memory.
 */
#include "core/job/job.h"
#include "core/problem/problem.h"
#include "wire/guest.h"

/*
 * Returns 1 if the guest's agent is connected, else 0. Ask before a freeze: afterwards, an agent that has crashed
 * looks like one that was never installed.
 */
int job_guest_has_agent(Job *j, const Guest *g, struct storaged_error *err);

/* Notes the result of an attempt to thaw. `run` has the guest's "id", and the "pid" and "started" of its QEMU. */
void frozen_note(const Core *c, json_object *run, bool may_be_frozen);
void problems_of_frozen_guests(Problems *list);

/* Logs why a guest was not frozen, if the helper's answer to a freeze has a reason. */
void frozen_log_failure(Job *j, json_object *answer);
