/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The writer lock, which lets one node at a time change the metadata of a shared volume group that has no lock manager.
 */
#include "common-lvm/cmd.h"

typedef struct VgWriter {
        int fd;          /* holds this node's flock */
        char *lock_file; /* the path of this node's lock file in the cluster directory, while that file may exist */
} VgWriter;

#define VG_WRITER_INIT ((VgWriter) { .fd = -EBADF })

/*
 * Waits until LVM's local lock is free and the group's LUNs answer, as a command of LVM would. Errors are left for the
 * following change to report.
 */
void vg_writer_await(const VgRecord *record, const char *vg);
/* Waits until no process holds a lock on LVM's lock file `path`. */
void vg_writer_await_lock(const char *path);
/* Whether changes of the group need the writer lock. */
bool vg_writer_is_needed(const LvmCmd *c);
/* Fails with -EROFS if the cluster may be split, because the other side would not see this node's writer lock. */
int vg_writer_check(const LvmCmd *c, const char *action, struct storaged_error *err);
/*
 * Takes the writer lock before a command changes the group, if the group needs one. Returns -EBUSY if another node may
 * be writing.
 */
int vg_writer_begin(VgWriter *w, const LvmCmd *c, const char *action, struct storaged_error *err);
/* Releases the writer lock after the command. */
void vg_writer_deinit(VgWriter *w);
