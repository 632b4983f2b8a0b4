/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The task of a failover. It only watches the manager: it shows both proofs for each guest, and when each part ended.
 */
#include "modules/ha/view.h"

/* Takes the news of a decision that is in force. Without memory, a failover goes on without its task. */
void ha_failover_tasks_follow(Core *c, const HaView *v, const HaDecision *d);
/* Ends all tasks, with that error. NULL: there are no resources any more. */
void ha_failover_tasks_end(const char *why);
