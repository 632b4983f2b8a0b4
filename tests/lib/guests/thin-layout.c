/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prints the layout that the LVM plugin gives a thin layer with the default step, as JSON.
 *
 *      thin-layout DISK_BYTES CLUSTER_BYTES
 *
 * If CLUSTER_BYTES is 0, the layer is the first of a new disk.
 */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lvm/share.h"
#include "wire/image/layout.h"

int main(int argc, char **argv)
{
        char options[LAYOUT_OPTIONS_SIZE];
        uint64_t bytes, cluster;

        if (argc != 3)
                errx(2, "usage: thin-layout DISK_BYTES CLUSTER_BYTES");
        bytes = strtoull(argv[1], NULL, 10);
        cluster = strtoull(argv[2], NULL, 10);
        if (cluster == 0)
                cluster = layout_choose_cluster(bytes);
        layout_print_options(cluster, options);
        printf("{\"cluster\":%" PRIu64 ",\"options\":\"%s\",\"table_coverage\":%" PRIu64 ",\"full_size\":%" PRIu64
               ",\"has_tables\":%d}\n",
               cluster, options, layout_get_table_coverage(cluster), layout_get_full_size(cluster, bytes),
               share_for_tables(cluster, bytes, (uint64_t) THIN_STEP_DEFAULT_MIB << 20) > 0);
        return 0;
}
