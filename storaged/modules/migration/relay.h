/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Starts and ends a migration's storaged-relay. It works in RELAY_DIRECTORY/ID, which has its sockets for libvirt and
 * for the memory, and runs while the file `running` exists there. That has the guest's UUID, for the hook of 0.3.0.
 */
#include "modules/migration/journal.h"

/* As libvirt sees it; it must be the same on both nodes. */
#define RELAY_DIRECTORY "/run/libvirt/storaged"

typedef struct RelaySpec {
        const char *peer;    /* the other node's certificate */
        const char *address; /* of the target */
        unsigned port;       /* only on the source */
        unsigned uid, gid;   /* of QEMU, only on the target */
} RelaySpec;

/* `file` begins with a slash, or is empty. The caller frees it; NULL: out of memory. */
char *relay_get_path(const Core *c, const Migration *m, const char *file);
/* This node's certificate; borrowed until the next wait. */
int relay_get_certificate(Core *c, const char **ret, struct storaged_error *err);
/* ret_port may be NULL. */
int job_relay_start(Job *j, const Migration *m, const RelaySpec *spec, unsigned *ret_port, struct storaged_error *err);
/* From now on it accepts no connection, and it ends in a moment. Returns why it has failed, or NULL; free that. */
char *relay_stop(const Core *c, const Migration *m);
