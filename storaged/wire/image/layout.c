/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the cluster size of a qcow2 image, and derives the sizes of its tables.
 *
 * QEMU checks that a write hits none of the image's L2 tables, by comparing it with each of them. Clusters of twice the
 * size need a quarter of the tables, but a scattered write then takes twice the space, and a flush writes twice the
 * metadata. So a disk gets the smallest clusters that keep its tables few.
 */
#include "wire/image/layout.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define L1_ENTRY_BYTES 8
#define L2_ENTRY_BYTES 16 /* with subclusters */
#define REFCOUNT_BYTES 2
#define REFCOUNT_TABLE_ENTRY_BYTES 8
#define SPARE_CLUSTERS 4 /* the header, and what rounding may add */

/* With this many tables, the check takes about a tenth of QEMU's time for a write. */
#define TABLES_MAX 1024

uint64_t layout_choose_cluster(uint64_t disk_bytes)
{
        uint64_t cluster = LAYOUT_CLUSTER_MIN;

        while (cluster < LAYOUT_CLUSTER_MAX && disk_bytes > TABLES_MAX * layout_get_table_coverage(cluster))
                cluster *= 2;
        return cluster;
}

uint64_t layout_get_largest_cluster(uint64_t disk_bytes)
{
        if (disk_bytes <= LAYOUT_SMALL_DISK_MAX)
                return LAYOUT_CLUSTER_MIN;
        /* Release 0.6.0 has given such a disk half as many tables. */
        return layout_choose_cluster(2 * MIN(disk_bytes, UINT64_MAX / 2));
}

uint64_t layout_inherit_cluster(uint64_t found, uint64_t disk_bytes)
{
        const uint64_t largest = layout_get_largest_cluster(disk_bytes);

        return MAX(LAYOUT_CLUSTER_MIN, MIN(found, largest));
}

void layout_print_options(uint64_t cluster, char ret[static LAYOUT_OPTIONS_SIZE])
{
        (void) snprintf(ret, LAYOUT_OPTIONS_SIZE, "cluster_size=%" PRIu64 "k,extended_l2=on", cluster >> 10);
}

uint64_t layout_get_table_coverage(uint64_t cluster)
{
        return cluster / L2_ENTRY_BYTES * cluster;
}

uint64_t layout_get_tables_size(uint64_t cluster, uint64_t disk_bytes)
{
        return howmany(disk_bytes, layout_get_table_coverage(cluster)) * cluster;
}

uint64_t layout_get_full_size(uint64_t cluster, uint64_t disk_bytes)
{
        const uint64_t n_data = howmany(disk_bytes, cluster);
        const uint64_t n_l2 = howmany(n_data * L2_ENTRY_BYTES, cluster);
        const uint64_t n_l1 = howmany(n_l2 * L1_ENTRY_BYTES, cluster);
        const uint64_t n_counted = n_data + n_l2 + n_l1 + SPARE_CLUSTERS;
        /* One more block of reference counts is for these blocks themselves. */
        const uint64_t n_blocks = howmany(n_counted * REFCOUNT_BYTES, cluster) + 1;
        const uint64_t n_refcount_table = howmany(n_blocks * REFCOUNT_TABLE_ENTRY_BYTES, cluster);

        return (n_counted + n_blocks + n_refcount_table) * cluster;
}
