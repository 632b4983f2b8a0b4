/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files next to a backup: notes, protection, log. `rel` is the archive's path. */
#include "common-file/filestore.h"

#define NOTES_SUFFIX ".notes"
#define PROTECTED_SUFFIX ".protected"
#define NOTES_MAX (64u * 1024)

int notes_stat(FileStore *fs, const char *rel, const char *suffix, TreeAttr *ret);
/* Reads at most `max` bytes; free *ret. */
int notes_read(FileStore *fs, const char *rel, size_t max, char **ret);
/* Removes notes and log of a deleted archive; ignores errors. */
void notes_remove_sidecars(FileStore *fs, const char *rel);
