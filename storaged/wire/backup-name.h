/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files that belong to a backup. Pure. */
#include <stddef.h>

/* The path of its log: that of the archive without its extensions, plus .log. -EINVAL: it has none that fits. */
int backup_name_log(const char *archive, char *ret, size_t size);

/* A move imports a backup, like any file that is no disk, under a name with this prefix. Its plugin then renames it. */
#define MOVED_FILE_PREFIX "storaged-move-"
