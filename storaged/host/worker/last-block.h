/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Searches a disk backwards for data. */
#include "host/worker/disk.h"

/*
 * Finds the last block that is not zero, and that the map `skipped` does not have. Returns 1 with its content in
 * `buffer` and its offset in *ret, 0 if there is none, or the error of reading.
 */
int last_block_find(Disk *d, const uint8_t *skipped, size_t block, uint8_t *buffer, uint64_t *ret);
