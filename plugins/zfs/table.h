/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parses the table of LIO's disks from the server's configfs. These functions do no I/O, and are fuzzed. */
#include "common-zfs/dataset.h"

#define LIO_WWID_MAX 34
#define LIO_LUNS 16384u

/*
 * A script that prints the table. $1 is the portal group, iscsi/TARGET/tpgt_N. The last line proves that the table is
 * complete.
 */
#define TABLE_SCRIPT                                                                            \
        "cd /sys/kernel/config/target && test -d \"$1\" || exit 0; "                            \
        "grep -sH '' core/*/*/udev_path core/*/*/wwn/company_id core/*/*/wwn/vpd_unit_serial; " \
        "find */*/tpgt_*/lun -maxdepth 2 -ignore_readdir_race -type l -printf '%h %l\\n' && echo end"

typedef struct Backstore {
        const char *key; /* the path in configfs below core/, such as iblock_0/NAME */
        const char *name, *device;
        unsigned company;
        char wwid[LIO_WWID_MAX]; /* "" if the backstore has no serial number */
        int lun;                 /* the LUN number in our portal group, or -1 */
        bool is_foreign;         /* the backstore is also exported elsewhere, or not as a block device */
} Backstore;

typedef struct Table {
        Backstore *items;
        size_t n, size;
        char *text;
        bool is_taken[LIO_LUNS];
} Table;

/* Parses t->text in place. Returns -ENODEV if there is no such portal group, or -EBADMSG for a malformed table. */
int table_parse(Table *t, const char *group);
void table_deinit(Table *t);
/* Finds the backstore of the volume `full`. Its device may be in the directory `base` or in the usual directories. */
const Backstore *table_find(const Table *t, const char *base, const char *full);
bool table_has_wwid(const Table *t, const char *wwid);
/*
 * Returns a free LUN number, or -ENOSPC. `seed` varies the choice, so that numbers are seldom reused and a node's stale
 * path rarely leads to a new disk.
 */
int table_pick_lun(const Table *t, unsigned seed);
