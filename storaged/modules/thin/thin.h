/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin disks: volumes that start small, and that this node extends while its guests write (docs/howto/thin.md). */
#include "core/job/background-task.h"

extern const BackgroundTask thin_background_task;
/* Frees the watcher's state. Call this after the jobs have ended, and before guest_agents_end(). */
void thin_end_watch(Core *c);
/* Whether this node's watcher knows that a running guest's volume is within its usual bound (rules.h). */
bool thin_has_used_lead(const Core *c, const char *storage, const char *volname);

/* What the watcher has seen of the programs, other than guests, that write to a volume. */
enum thin_writing {
        THIN_WRITER_NONE,
        THIN_WRITER_OPEN,
        THIN_WRITER_CLOSED,
};

enum thin_writing thin_get_writing(const Core *c, const char *storage, const char *volname);
/* Makes the watcher forget the volume's earlier writers. */
void thin_expect_writer(Core *c, const char *storage, const char *volname);

struct Problems;
void problems_of_thin_disks(struct Problems *list);
/*
 * Returns the number of LVM changes in progress, which storaged waits for before it stops. A worker that was killed
 * during a change would leave the volume group's writer lock behind, and might leave the guest's device suspended.
 */
unsigned thin_count_changes(const Core *c);
