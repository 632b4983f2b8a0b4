/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/*
 * Starts libvirt's guests with autostart, once for each boot, in the order of `guest policy`. libvirt tries that
 * itself, but too early: there is no quorum yet, or a storage is not active. Its hook leaves such a guest to this
 * background task.
 */
extern const BackgroundTask autostart_background_task;

/* -EBUSY if the guest's turn has not come yet. */
int autostart_check(const Core *c, const char *name, struct storaged_error *err);
/* Notes that libvirt's hook has refused the guest with this error. */
void autostart_note_refusal(const Core *c, const char *name, int code);
/*
 * Has the background task start the guest once there is quorum. The service libvirt-guests, for example, tries a start
 * only once.
 */
int autostart_enqueue(Core *c, const char *uuid, struct storaged_error *err);
/*
 * Removes a guest, given by name or UUID, from the queue of starts that wait for quorum. Called when the guest has
 * started or is told to stop.
 */
void autostart_cancel(const Core *c, const char *guest);
