/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Small text files of the node, which are read and replaced as a whole. */
#include <stddef.h>

/*
 * Free *ret; it is NULL if the file doesn't exist. -EFBIG: more than `max` bytes; -EISDIR; -EINVAL: not a regular file.
 */
int text_read(const char *path, size_t max, char **ret);
/* Replaces the file (mode 0644) and syncs it; `text` NULL removes it. On failure the old file stays. */
int text_write(const char *path, const char *text);
/* Replaces it with mode 0600, the only one that the cluster directory allows below priv. */
int text_write_private(const char *path, const char *text);
