/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Unfinished uploads and downloads, and the space that they will still take. */
#include "common-file/filestore.h"

/*
 * Whether `bytes` more fit into the directory of `content`, beside what other unfinished files will still take; else
 * -ENOSPC. `own`: the path of the file that needs them. `ret_room` may be NULL.
 */
int partial_check_room(FileStore *fs, STORAGED_VOL, const char *own, uint64_t bytes, uint64_t *ret_room,
                       struct storaged_error *err);
