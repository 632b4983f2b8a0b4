/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The server, by SSH: its commands, and the LUNs of its target. */
#include "common-san/target.h"
#include "common-zfs/store.h"
#include "zfs/table.h"

typedef struct Server {
        Zfs zfs;
        Target *target;
        Portal portal;
        const char *base; /* of its devices */
        unsigned group;
        char attached[LIO_WWID_MAX]; /* by the last `attach` */
} Server;

/* For ZfsAccess. */
int server_run(Zfs *z, const char *const *argv, char **ret, STORAGED_ERR);
int server_read_file(Zfs *z, const char *path, char **ret, STORAGED_ERR);

int server_read_table(Server *s, Table *ret, STORAGED_ERR);
/* Gives the volume a LUN, unless it has one. Returns its number. */
int server_add_lun(Server *s, const char *name, char ret_wwid[static LIO_WWID_MAX], STORAGED_ERR);
int server_remove_lun(Server *s, const Backstore *b, const char *full, STORAGED_ERR);
/* -EBUSY if the server has mounted the volume, or exports it in another way. `b`: its backstore, or NULL. */
int server_check_ours(Server *s, const Backstore *b, const char *full, STORAGED_ERR);
/* -EOPNOTSUPP unless its target is LIO. */
int server_check_provider(const Server *s, STORAGED_ERR);
