/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The tag of a volume that a move is still filling. On the original, the move's state in the cluster directory keeps
 * guests off such a volume. The tag is for an array's snapshot of the LUN, which does not have that state.
 */
#include "common-lvm/store.h"

#define INCOMPLETE_TAG "storaged-incomplete"

/* These two actions need the storage's lock. */
int incomplete_mark(Lvm *l, const char *volname, STORAGED_ERR);
/* Also removes the tag from the snapshots, because a snapshot keeps the tags that its volume had. */
int incomplete_unmark(Lvm *l, const char *volname, STORAGED_ERR);
