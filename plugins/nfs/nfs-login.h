/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The SSH login that `pvesm fencing prepare` stores, with which a node runs the fence script on the NFS server. */
#include "common/fencing.h"
#include "nfs/nfs-link.h"

typedef struct NfsLogin {
        char *directory; /* has the key and the host keys as files, which ssh needs */
        char *name;      /* for messages */
        StrList argv;    /* ssh with its options and its destination */
} NfsLogin;

extern const struct storaged_property nfs_installer_params[];

/* Removes the login's files. */
void nfs_login_deinit(NfsLogin *login);
/* Prepares the storage's login. Returns 1, or 0 if the storage has none. */
int nfs_login_open(const struct storaged_host *host, const char *storage, NfsLogin *ret, STORAGED_ERR);
/* Sends a verb that changes the login's keys to the server, and answers with the JSON that the server has printed. */
int nfs_login_change_keys(const char *storage, const char *verb, const FencingCall *f, STORAGED_ERR);
/* Answers the action "fence-installer" with the host, and with the command and input that set the login up there. */
int nfs_login_answer_installer(const Link *l, const char *storage, const FencingCall *f);
