/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reports damage that libvirt may have done to a guest's data, where storaged could only notice it afterwards. */
#include "core/problem/problem.h"

#define GUEST_DATA_ALARM "guest-data"

/* Notes that the guest has run on this node and on `other_node` at the same time. */
void incidents_note_double_run(Core *c, const char *guest, const char *other_node);
/*
 * For a guest that another node has taken over with the definition `recorded`. Notes an incident if this node's own
 * definition shows that the guest had switched to another image before.
 */
void incidents_check_takeover(Core *c, const char *guest, const char *recorded);
void incidents_report(Problems *list);
void incidents_end(Core *c);
