/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Unfinished uploads and downloads, and the space that they will still take. */
#include "common-file/filestore.h"

/*
 * Checks that `bytes` more fit into the volume's directory, after subtracting what other unfinished files will still
 * take. Returns -ENOSPC otherwise. `own` is the path of the growing file. `ret_free_bytes` may be NULL.
 */
int partial_check_free_space(FileStore *fs, STORAGED_VOL, const char *own, uint64_t bytes, uint64_t *ret_free_bytes,
                             struct storaged_error *err);
