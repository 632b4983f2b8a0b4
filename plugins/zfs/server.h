/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs commands on the ZFS server over SSH, and manages the LUNs of its target. */
#include "common-san/target.h"
#include "common-zfs/store.h"
#include "zfs/table.h"

typedef struct Server {
        Zfs zfs;
        Target *target;
        Portal portal;
        const char *base; /* the directory of the volumes' devices on the server */
        unsigned group;
        char attached[LIO_WWID_MAX]; /* the WWID of the LUN that was attached last */
} Server;

/* The ZfsAccess callbacks `run` and `read_file`. */
int server_run(Zfs *z, const char *const *argv, char **ret, STORAGED_ERR);
int server_read_file(Zfs *z, const char *path, char **ret, STORAGED_ERR);

int server_read_table(Server *s, Table *ret, STORAGED_ERR);
/* Exports the volume as a LUN, unless it is exported already. Returns the LUN's number. */
int server_add_lun(Server *s, const char *name, char ret_wwid[static LIO_WWID_MAX], STORAGED_ERR);
int server_remove_lun(Server *s, const Backstore *b, const char *full, STORAGED_ERR);
/* Returns -EBUSY if the server has mounted the volume, or exports it in another way. `b` is its backstore, or NULL. */
int server_check_ours(Server *s, const Backstore *b, const char *full, STORAGED_ERR);
/* Returns -EOPNOTSUPP unless the server's iSCSI provider is LIO. */
int server_check_provider(const Server *s, STORAGED_ERR);
