/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Takes unsafe disks away from the libvirt guest into which they were hot-plugged (decision 0100). */
#include "core/problem/problem.h"

/* Checks the guest's disks in the background, without waiting for the work on any other guest. */
void removal_check_guest(Core *c, const char *name);
/* Call this when libvirt has rewritten the guest's status file. Checks the guest if its disks have changed. */
void removal_note_status(Core *c, const char *name);
/* Continues the work on the guest that an earlier storaged has begun, if there is any. */
void removal_continue(Core *c, const char *name);
/* Forgets a guest that has ended. */
void removal_forget(Core *c, const char *name);
/* Whether a disk is being taken away from the guest. */
bool removal_is_under_way(const Core *c, const char *name);
/* Reports the guests from which an unsafe disk could not be taken away. */
void problems_of_removals(Problems *list);
/* Frees the state. Call this after the jobs have ended. */
void removals_end(Core *c);
