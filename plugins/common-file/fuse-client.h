/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Starts the daemon of a FUSE file system. The daemon must survive a restart of storaged, unless it only serves a
 * temporary test mount.
 */
#include <storaged/plugin.h>

typedef struct FuseClient {
        const char *type, *storage; /* used in the name of the client's systemd scope */
        const char *package;        /* the package that provides the program */
        const char *const *argv;    /* a command that mounts and then goes into the background */
        const char *path;           /* the mount point */
} FuseClient;

int fuse_client_start(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR);
