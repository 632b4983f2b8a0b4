/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The tag of a volume that a move is still filling. On the original, the move's state in the cluster directory keeps
 * guests off such a volume. The tag is for an array's snapshot of the LUN, which does not have that state.
 *
 * A raw volume that a move is going to fill is not zeroed. Until the move has stored its state, a second tag keeps
 * everybody from the old data in it.
 */
#include "common-lvm/store.h"

#define INCOMPLETE_TAG "storaged-incomplete"
#define UNGUARDED_TAG "storaged-not-zeroed"

/* Creates such a raw volume, with both tags. */
int incomplete_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, STORAGED_ERR);
/* Fails with -EBUSY if the LV has the second tag. l->state must be current. */
int incomplete_refuse_unguarded(const Lvm *l, const char *name, STORAGED_ERR);

/* These three actions need the storage's lock. The first one removes the second tag. */
int incomplete_mark_guarded(Lvm *l, const char *volname, STORAGED_ERR);
int incomplete_mark(Lvm *l, const char *volname, STORAGED_ERR);
/* Also removes the tag from the snapshots, because a snapshot keeps the tags that its volume had. */
int incomplete_unmark(Lvm *l, const char *volname, STORAGED_ERR);
