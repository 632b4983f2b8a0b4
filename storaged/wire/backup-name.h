/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files that belong to a backup. Pure. */
#include <stddef.h>

/*
 * Builds the path of a backup's log: the archive's path without its extensions, plus .log. Returns -EINVAL if the
 * archive has no known extension, or the result does not fit.
 */
int backup_name_log(const char *archive, char *ret, size_t size);

/*
 * The prefix under which a move imports a file that is not a disk, such as a backup. The plugin then renames the file.
 */
#define MOVED_FILE_PREFIX "storaged-move-"
