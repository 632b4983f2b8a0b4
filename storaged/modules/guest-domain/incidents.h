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
/* Notes that storaged has taken a hot-plugged disk away from the guest, for this reason. */
void incidents_note_removed_disk(Core *c, const char *guest, const char *slot, const char *reason);
/* Notes that a volume with the name of a qcow2 image was hot-plugged as raw, and has no qcow2 header. */
void incidents_note_missing_header(Core *c, const char *guest, const char *volid);
void incidents_report(Problems *list);
void incidents_end(Core *c);
