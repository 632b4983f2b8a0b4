/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Copies, moves and removes the dirty bitmaps of qcow2 images, from which backup tools make incremental backups. A
 * bitmap must be in the image that the guest writes to, or be removed. A bitmap left in a snapshot would look valid,
 * but lack all later writes.
 *
 * The functions take each image as a `json:` name without a backing file. The image must not be in use. `rel` names it
 * in error messages.
 */
#include "common/qemu-img.h"

enum bitmaps_choice {
        /* The bitmaps that a crash has broken. They are useless, and QEMU refuses to resize their image. */
        BITMAPS_BROKEN,
        BITMAPS_ALL,
};

int bitmaps_drop(const ImageDir *dir, const char *image, enum bitmaps_choice which, const char *rel, STORAGED_ERR);
/*
 * Merges the intact bitmaps of `from` into the image `to`, which has the same size. Adds the bitmaps that `to` lacks.
 */
int bitmaps_copy(const ImageDir *dir, const char *from, const char *to, const char *rel, STORAGED_ERR);
/*
 * Moves the bitmaps of a lower layer into the bitmaps of the same name in `to`. Other bitmaps of the layer are dropped,
 * and so is a bitmap of `to` that can't be completed. Returns -ETIME after `end_usec`, and a later call continues.
 * Returns -EBUSY if `to` is in use or was open during a crash.
 */
int bitmaps_raise(const ImageDir *dir, const char *lower, const char *to, const char *rel, uint64_t end_usec,
                  STORAGED_ERR);
/* Warns the administrator that `action` has discarded the volume's bitmaps. */
void bitmaps_warn_of_end(const ImageDir *dir, const char *volname, const char *action);
