/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The disks that LIO has, from the server's configfs. Pure; fuzzed. */
#include "common-zfs/dataset.h"

#define LIO_WWID_MAX 34
#define LIO_LUNS 16384u

/* $1 is the portal group, iscsi/TARGET/tpgt_N. The last line proves that the table is complete. */
#define TABLE_SCRIPT                                                                            \
        "cd /sys/kernel/config/target && test -d \"$1\" || exit 0; "                            \
        "grep -sH '' core/*/*/udev_path core/*/*/wwn/company_id core/*/*/wwn/vpd_unit_serial; " \
        "find */*/tpgt_*/lun -maxdepth 2 -ignore_readdir_race -type l -printf '%h %l\\n' && echo end"

typedef struct Backstore {
        const char *key; /* iblock_0/NAME */
        const char *name, *device;
        unsigned company;
        char wwid[LIO_WWID_MAX]; /* or "" */
        int lun;                 /* in our portal group; or -1 */
        bool is_foreign;         /* it is exported elsewhere, too, or not as a block device */
} Backstore;

typedef struct Table {
        Backstore *items;
        size_t n, size;
        char *text;
        bool is_taken[LIO_LUNS];
} Table;

/* Parses t->text in place. -ENODEV: no such group; -EBADMSG. */
int table_parse(Table *t, const char *group);
void table_deinit(Table *t);
/* `base`: a directory of devices, besides the usual ones. */
const Backstore *table_find(const Table *t, const char *base, const char *full);
bool table_has_wwid(const Table *t, const char *wwid);
/* A free number, or -ENOSPC. They are spread by `seed`, so that an old path rarely leads to a new disk. */
int table_pick_lun(const Table *t, unsigned seed);
