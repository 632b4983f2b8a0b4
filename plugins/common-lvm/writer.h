/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One writer at a time for the metadata of a shared volume group that has no lock manager. */
#include "common-lvm/cmd.h"

typedef struct VgWriter {
        int fd;     /* holds this node's flock */
        char *mark; /* its path, while it may exist */
} VgWriter;

#define VG_WRITER_INIT ((VgWriter) { .fd = -EBADF })

/* Before a command that changes the group. Does nothing for other groups. -EBUSY: another node may be writing. */
int vg_writer_begin(VgWriter *w, const LvmCmd *c, const char *action, struct storaged_error *err);
/* After the command. */
void vg_writer_deinit(VgWriter *w);
