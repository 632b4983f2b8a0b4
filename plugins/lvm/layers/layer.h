/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A layer is one LV of a qcow2 volume: the volume's own LV, or a snapshot's. Functions that change the group refresh
 * l->state.
 */
#include "common-lvm/unfinished.h"
#include "common/bitmaps.h"
#include "lvm/thin.h"

/* Marks a snapshot that is being deleted by committing its child into it. Its original content is lost. */
#define DELETING_TAG "storaged-deleting"
#define LOOSE_TAG "storaged-loose" /* a snapshot that QEMU had open, so it could not be trimmed yet */
/* the prefix of the tag on a snapshot that an overlay was merged into; the overlay's UUID follows */
#define MERGED_TAG "storaged-merged/"
#define RENAMED_TAG "storaged-renamed/" /* the prefix of the tag on a renamed snapshot; its old name follows */
#define LAYER_NEW_PREFIX "new-" /* + a volume's name: the overlay that becomes the volume at the end of a snapshot */

/* Whether there is a tag that begins with `prefix`; `ret` gets its rest, or "". `lv` may be NULL. */
bool layer_get_tag(const VgLv *lv, const char *prefix, char ret[static LVM_NAME_MAX]);
/* Returns the image's virtual size as recorded in a tag of the LV, or 0. */
uint64_t layer_get_size(const VgLv *lv);
bool layer_is_of(const VgLv *lv, const char *volume);
/* Whether the named LV exists and has the tag. */
bool layer_has_tag(const Lvm *l, const char *name, const char *tag);
bool layer_is_thin(const Lvm *l, const char *name);

/* Runs lvchange with the formatted options, so that they take effect in a single update of LVM's metadata. */
int layer_change(Lvm *l, const char *name, STORAGED_ERR, const char *fmt, ...) __attribute__((format(printf, 4, 5)));
int layer_rename(Lvm *l, const char *from, const char *to, STORAGED_ERR);
/*
 * Makes room for the LV's image to have the virtual size `bytes`. A thin LV gets a new limit for its growth; any other
 * LV is extended.
 */
int layer_allow_size(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);
/* Calls thin_trim() and only logs a failure. Use it after an operation that has already succeeded. */
void layer_trim(Lvm *l, const char *name, uint64_t spare);

/*
 * The l2-cache-entry-size for a qemu-img that scans the image. By default, qemu-img reads the tables of a large image
 * in pieces of 4 KiB, one at a time.
 */
uint64_t layer_get_table_bytes(const Lvm *l, const char *name);
/*
 * Builds a file name for qemu-img that opens the image with a suitable l2-cache-entry-size. With `is_alone`, the
 * backing file is left out.
 */
void layer_name_for_scan(const Lvm *l, const char *name, bool is_alone, char ret[static PATH_MAX]);
/* Returns the cluster size for a new disk. `most` is an upper limit, or 0. */
uint64_t layer_choose_cluster(const Lvm *l, uint64_t bytes, uint64_t most);
/*
 * Writes an empty image to an active LV. A large thin image gets all its L2 tables at once. `backing` is another LV, or
 * "". `cluster` comes from layer_choose_cluster() or layout_inherit_cluster().
 */
int layer_format(Lvm *l, const char *name, const char *backing, uint64_t bytes, uint64_t cluster, STORAGED_ERR);
/*
 * Empties an overlay that nobody has open, so that it shows its backing file. Its clusters leak, and its bitmaps become
 * invalid.
 */
int layer_empty(Lvm *l, const char *name, STORAGED_ERR);
/*
 * Names another backing file in the image's header, without copying data. Both backing files must have the same
 * content.
 */
int layer_set_backing(Lvm *l, const char *name, const char *backing, STORAGED_ERR);
/* The call's bandwidth limit in bytes a second, or 0. */
uint64_t layer_get_rate(const Lvm *l);
/* Runs a qemu-img that may take hours, if possible without the storage's lock. */
int layer_copy(Lvm *l, const char *const *argv, const char *action, const char *name, STORAGED_ERR);
/*
 * The functions of common/bitmaps.h for active LVs. No process is started for an image whose header shows no bitmaps.
 */
bool layer_has_bitmaps(const Lvm *l, const char *name);
int layer_drop_bitmaps(Lvm *l, const char *name, enum bitmaps_choice which, STORAGED_ERR);
int layer_copy_bitmaps(Lvm *l, const char *from, const char *to, STORAGED_ERR);
int layer_raise_bitmaps(Lvm *l, const char *lower, const char *to, uint64_t end_usec, STORAGED_ERR);
