/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One writer at a time for the metadata of a shared volume group that has no lock manager. */
#include "common-lvm/cmd.h"

typedef struct VgWriter {
        int fd;     /* holds this node's flock */
        char *mark; /* its path, while it may exist */
} VgWriter;

#define VG_WRITER_INIT ((VgWriter) { .fd = -EBADF })

/* Hangs for as long as a command of LVM would. It needs no report, and leaves errors to the change that follows. */
void vg_writer_await(const VgRecord *record, const char *vg);
/* Waits until nobody holds that lock file of LVM. */
void vg_writer_await_lock(const char *path);
/* Whether changes of the group need a mark. */
bool vg_writer_is_needed(const LvmCmd *c);
/* -EROFS: the cluster may be split, and the other side would not see a mark. */
int vg_writer_check(const LvmCmd *c, const char *action, struct storaged_error *err);
/* Before a command that changes the group. Does nothing for other groups. -EBUSY: another node may be writing. */
int vg_writer_begin(VgWriter *w, const LvmCmd *c, const char *action, struct storaged_error *err);
/* After the command. */
void vg_writer_deinit(VgWriter *w);
