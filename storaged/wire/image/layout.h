/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The layout of the qcow2 images that storaged creates on LVM (decision 0112). All of them have subclusters, so the
 * size of a cluster determines the rest. All sizes are in bytes, and no function does I/O.
 */
#include <stdint.h>

#define LAYOUT_CLUSTER_MIN \
        (UINT64_C(128) << 10) /* also the size of all disks that releases before 0.6.0 have created */
#define LAYOUT_CLUSTER_MAX (UINT64_C(1) << 20)
#define LAYOUT_SMALL_DISK_MAX (UINT64_C(1) << 40) /* disks up to this size have the smallest clusters */
#define LAYOUT_OPTIONS_SIZE 64

/* Returns the cluster size for a new thin disk. */
uint64_t layout_choose_cluster(uint64_t disk_bytes);
/* Returns the largest cluster size that any release has given to a disk of this size. */
uint64_t layout_get_largest_cluster(uint64_t disk_bytes);
/*
 * Returns the cluster size for a further layer of a disk, a layer's replacement or a linked clone. `found` comes from
 * the header of the existing layer. The result differs from it only if another program has created that layer.
 */
uint64_t layout_inherit_cluster(uint64_t found, uint64_t disk_bytes);

/* Writes the options with which qemu-img creates or measures such an image. */
void layout_print_options(uint64_t cluster, char ret[static LAYOUT_OPTIONS_SIZE]);
/* Returns how much of the disk one L2 table maps. The table itself takes one cluster. */
uint64_t layout_get_table_coverage(uint64_t cluster);
/* Returns the size of all L2 tables. */
uint64_t layout_get_tables_size(uint64_t cluster, uint64_t disk_bytes);
/* Returns the size of an image in which every cluster is allocated, without bitmaps and internal snapshots. */
uint64_t layout_get_full_size(uint64_t cluster, uint64_t disk_bytes);
