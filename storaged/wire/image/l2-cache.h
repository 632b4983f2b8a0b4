/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides which qcow2 layers of a guest may keep all their L2 tables in memory (decision 0112). Does no I/O. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define L2_CACHE_DEFAULT (UINT64_C(32) << 20)  /* QEMU's own limit for each layer */
#define L2_CACHE_GUEST_MAX (UINT64_C(4) << 30) /* the most that storaged adds to these limits for one guest */

/* In place of a cluster size. The results then hold for the layout with the most tables, and suffice for any other. */
#define L2_CACHE_ANY_CLUSTER 0

typedef struct L2CacheRequest {
        uint64_t image_bytes; /* the layer's virtual size */
        unsigned depth;       /* 0 for the top layer of a disk */
        uint64_t cluster;     /* the size of its clusters */
        bool is_granted;
} L2CacheRequest;

/* Returns the size of all L2 tables of an image that has a layout of thin disks, or QEMU's default layout. */
uint64_t l2_cache_get_size(uint64_t image_bytes, uint64_t cluster);
/* Returns by how much these tables exceed QEMU's default cache, or 0 if they fit. */
uint64_t l2_cache_get_extra(uint64_t image_bytes, uint64_t cluster);
/* Returns the extra memory that a guest's caches may take. `limit` is that of its control group, or UINT64_MAX. */
uint64_t l2_cache_get_budget(uint64_t node_memory, uint64_t guest_memory, uint64_t limit);
/* Sets `is_granted` for the layers that fit into the budget. Upper layers go first, as every request passes them. */
void l2_cache_grant(L2CacheRequest *requests, size_t n, uint64_t budget);

#define L2_CACHE_FILE_PREFIX 'f'
#define L2_CACHE_NAME_SIZE 18
/* Makes a short name for a disk that is a file, without touching the file. No device has such a name. */
void l2_cache_name_file(const char *path, char ret[static L2_CACHE_NAME_SIZE]);
