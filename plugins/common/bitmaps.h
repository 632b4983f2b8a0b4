/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The dirty bitmaps of qcow2 images, from which backup tools make their increments. A bitmap must be in the image that
 * is written to, or nowhere: one that stays behind in a snapshot looks valid, and lacks all later writes.
 *
 * An image is given as a `json:` name without a backing file, and must not be in use. `rel` is for error messages.
 */
#include "common/qemu-img.h"

enum bitmaps_choice {
        BITMAPS_BROKEN, /* by a crash. They are useless, and QEMU refuses to resize an image that has one */
        BITMAPS_ALL,
};

int bitmaps_drop(const ImageDir *dir, const char *image, enum bitmaps_choice which, const char *rel, STORAGED_ERR);
/* Merges the sound bitmaps into those of `to`, which has the same size, and adds those that it lacks. */
int bitmaps_copy(const ImageDir *dir, const char *from, const char *to, const char *rel, STORAGED_ERR);
/*
 * Moves the bitmaps of a lower layer into those of the same name in `to`. Others are dropped, and so is a bitmap of
 * `to` that can't be completed. -ETIME after `end_usec`: a later call continues. -EBUSY: `to` is in use or has crashed.
 */
int bitmaps_raise(const ImageDir *dir, const char *lower, const char *to, const char *rel, uint64_t end_usec,
                  STORAGED_ERR);
/* Tells the administrator that `action` has ended the volume's bitmaps. */
void bitmaps_warn_of_end(const ImageDir *dir, const char *volname, const char *action);
