/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Stops another node's task whose operation lock has become void, so that it closes the volume. QEMU can't open an
 * image for writing while such a task reads it.
 */
#include "core/job/job.h"

/* Asks the node to stop the task, in the background. A failure is ignored, because the task fails at its end anyway. */
void voided_task_stop(Core *c, const char *volid, const char *node, const char *upid);
/*
 * Waits until the tasks that this node is stopping for the volume have ended. The time limits count from `since_usec`,
 * so that they apply to all volumes of a guest together. Don't hold the volume's lock, which a task may need to end.
 */
int job_voided_tasks_wait(Job *j, const char *volid, uint64_t since_usec, struct storaged_error *err);
