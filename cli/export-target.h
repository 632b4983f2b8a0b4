/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Opens what `pvesm export` writes to. Opening it changes nothing. */
#include "cli/cli.h"
#include "cli/output-file.h"

typedef struct ExportTarget {
        int fd;              /* for the stream */
        bool is_overwritten; /* `fd` is an existing regular file, which must be emptied when the data arrives */
        OutputFile file;     /* the new regular file behind `fd`; its `path` is NULL for other targets */
} ExportTarget;

#define EXPORT_TARGET_INIT                             \
        (ExportTarget)                                 \
        {                                              \
                .fd = -EBADF, .file = OUTPUT_FILE_INIT \
        }

/* Opens a path, or standard output for "-". Refuses the command's own volume. Returns 0 or an exit code. */
int export_target_open(Cli *c, const char *name, ExportTarget *t);
/* Call it when the stream is complete. Returns 0 or an exit code. */
int export_target_commit(ExportTarget *t);
void export_target_deinit(ExportTarget *t);
