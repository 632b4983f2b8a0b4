/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses guests while one of their disks must not be used, and tells resume.c when they may continue. There are two
 * causes. A LUN has no path, and multipath is about to fail its I/O, so that the guests would lose their cached data.
 * Or `pvmove` on another node moves a disk, which this node's device does not follow.
 */
#include "modules/guest/inventory.h"

/* Tells which multipath maps have no usable path now, by their kernel names (dm-3). */
void outage_note_dead_maps(Core *c, const StrList *maps);
/* Tells which volumes of the storage this node must not write to because of pvmove. */
void outage_note_moved_volumes(Core *c, const char *storage, const StrList *volids);
/* Begins to pause each running guest that has a disk on one of these maps. It does not wait for the pauses. */
int job_outage_pause_on_maps(Job *j, const StrList *maps, struct storaged_error *err);
/* Begins to pause the guests that have the volume. Returns 1 if it has guests, and all of them stand still already. */
int job_outage_pause_on_volume(Job *j, const char *volid, struct storaged_error *err);
/*
 * Sets `is_paused_for_outage` of the guests in this node's inventory, and forgets the pauses that have ended.
 * `read_usec` is when the reading of that inventory began.
 */
int outage_mark_guests(Core *c, Inventory *guests, uint64_t read_usec, struct storaged_error *err);
/* Fails while the cause of the guest's pause lasts, or is not known since storaged's start. */
int outage_check_ended(const Core *c, const Guest *g, struct storaged_error *err);
