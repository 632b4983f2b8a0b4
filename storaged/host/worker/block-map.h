/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A map with one bit for each block of a disk. Pure. */
#include <stddef.h>
#include <stdint.h>

/* Returns an empty map for a disk of `size` bytes, which the caller frees; or NULL if memory is short. */
uint8_t *block_map_new(uint64_t size, size_t block);
void block_map_set(uint8_t *map, uint64_t index);
bool block_map_has(const uint8_t *map, uint64_t index);
/* Returns the first index after `index` whose bit differs from that of `index`, or else `end`. */
uint64_t block_map_find_run_end(const uint8_t *map, uint64_t index, uint64_t end);
/* Counts the bits that are set before `end`. */
uint64_t block_map_count(const uint8_t *map, uint64_t end);
