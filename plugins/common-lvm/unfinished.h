/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* LVs that are still being created, or removed. */
#include "common-lvm/store.h"

#define REMOVED_PREFIX "del-" /* of an LV that waits to be zeroed */
#define UNFINISHED_TAG "storaged-unfinished/"
#define UNFINISHED_TAG_MAX 192
#define UNFINISHED_FREE_TAG "storaged-freeing" /* its snapshots go first, so unfinished_clean() leaves it */
/* Releases up to 0.2.0 take an LV with this tag for another node's unfinished one: they neither use nor remove it. */
#define UNFINISHED_FOR_OLD_TAG "before-0.3:storaged-unfinished/"

bool unfinished_is(const VgLv *lv);
/* Whether a dead process of this node has left it. */
bool unfinished_is_left(const Lvm *l, const VgLv *lv);
/* The tag for this process; the tag of an LV, "" if it has none. */
void unfinished_tag(const Lvm *l, char ret[static UNFINISHED_TAG_MAX]);
void unfinished_tag_of(const VgLv *lv, char ret[static UNFINISHED_TAG_MAX]);
/* The tag for a process of this node that has ended. */
void unfinished_tag_as_left(const Lvm *l, char ret[static UNFINISHED_TAG_MAX]);
/* Marks a volume as unfinished, because it is being removed. */
int unfinished_begin(Lvm *l, const char *name, STORAGED_ERR);
/*
 * Like lvm_make(), but adds the tag of this process. `image_of`: for a qcow2 image, the name of its volume; the LV is
 * then larger than `bytes`. Else NULL.
 */
int unfinished_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, const char *image_of, STORAGED_ERR);
/* Removes the tag: now it is a volume. */
int unfinished_end(Lvm *l, const char *name, STORAGED_ERR);
/* The same for a raw LV that has the activation-skip flag only because it was unfinished. */
int unfinished_end_skipped(Lvm *l, const char *name, STORAGED_ERR);
/* Passes the LVs that dead processes of this node have left to `discard`; *ret_n: how many. */
int unfinished_clean(Lvm *l, int (*discard)(Lvm *l, const char *name, STORAGED_ERR), size_t *ret_n, STORAGED_ERR);
