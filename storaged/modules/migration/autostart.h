/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/*
 * Starts the libvirt guests that have autostart set, once for each boot, in the order of `guest policy`. libvirt tries
 * to start them itself, but too early, when there is no quorum yet or a storage is not active. libvirt's hook refuses
 * such a start, and leaves the guest to this background task.
 */
extern const BackgroundTask autostart_background_task;

/* Returns -EBUSY if the guest has to wait for its turn in the autostart order. */
int autostart_check(const Core *c, const char *name, struct storaged_error *err);
/* Notes that libvirt's hook has refused the guest with this error. */
void autostart_note_refusal(const Core *c, const char *name, int code);
/*
 * Queues the guest to be started once there is quorum. This is needed because a caller such as the service
 * libvirt-guests tries a start only once.
 */
int autostart_enqueue(Core *c, const char *uuid, struct storaged_error *err);
/*
 * Removes a guest, given by name or UUID, from the queue of starts that wait for quorum. Called when the guest has
 * started or is told to stop.
 */
void autostart_cancel(const Core *c, const char *guest);
