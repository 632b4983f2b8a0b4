/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The part of a LUN that `pvesm lun test` writes to. The daemon and the LVM plugin share this layout. A written block
 * carries a stamp: the test's id, the block's number, and a mark that tells one write from the next.
 */

#define LUN_TEST_BLOCK_SIZE 4096u
#define LUN_TEST_AREA_OFFSET (16u << 20)
#define LUN_TEST_AREA_BLOCKS 4096u
#define LUN_TEST_EDGE_SIZE (1u << 20) /* this much of the LUN's start and of its end must be empty, too */
#define LUN_TEST_SIZE_MIN (LUN_TEST_AREA_OFFSET + LUN_TEST_AREA_BLOCKS * LUN_TEST_BLOCK_SIZE + LUN_TEST_EDGE_SIZE)

#define LUN_TEST_NODES_MAX 64u
#define LUN_TEST_PATHS_MAX 32u /* of one node */

/* The numbers of the first blocks of the area's parts. */
#define LUN_TEST_PATH_BLOCKS 0u      /* LUN_TEST_PATHS_MAX blocks for each node: one for each path */
#define LUN_TEST_STREAM_BLOCKS 2048u /* one for each node, which it writes continuously */
#define LUN_TEST_WATCH_BLOCKS 2112u  /* the same while the test is held */
#define LUN_TEST_SIGNAL_BLOCK 2176u  /* its mark tells the nodes to end their streams */
#define LUN_TEST_FENCED_BLOCKS 2560u /* one for each path of the fenced node */
#define LUN_TEST_RANGE_BLOCKS 3072u  /* the rest of the area, of which parts are discarded and zeroed */

/* What a read returns for a block without a stamp. */
#define LUN_TEST_MARK_ZEROES 0
#define LUN_TEST_MARK_FOREIGN (-1)
/* A stream counts up from its first mark, so the first marks of two rounds are this far apart. */
#define LUN_TEST_MARKS_PER_ROUND 1000000
