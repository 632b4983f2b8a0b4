/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The daemon of a FUSE file system, which must survive a restart of storaged, unless it serves a trial. */
#include <storaged/plugin.h>

typedef struct FuseClient {
        const char *type, *storage; /* for the name of its scope */
        const char *package;        /* that has the program */
        const char *const *argv;    /* mounts, then goes into the background */
        const char *path;           /* where */
} FuseClient;

int fuse_client_start(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR);
