/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Remembers the cluster's guests as they were when this node last had a majority.
 *
 * If both sides of a split have quorum, each can give the same disk to one of its guests, unseen by the other. Only the
 * configurations from before the split are known to both. The record is kept only in clusters that can split like that.
 */
#include "core/job/background-task.h"
#include "modules/guest/inventory.h"

extern const BackgroundTask agreed_guests_background_task;

/* Appends the remembered guests. Appends nothing if this node has never recorded them. */
int job_add_agreed_guests(Job *j, Inventory *ret, struct storaged_error *err);
/*
 * Whether this node has created the disk's volume, under any of its ids, since it lost the majority. The other side
 * refuses such a volume. A restart of storaged forgets these volumes.
 */
bool agreed_guests_is_created_here(const Core *c, const DiskRef *disk);
