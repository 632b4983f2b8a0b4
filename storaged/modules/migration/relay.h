/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Starts and stops storaged-relay, the process that carries a migration's data between the nodes.
 *
 * The relay works in RELAY_DIRECTORY/ID, which holds its sockets for libvirt and for the guest's memory. It runs as
 * long as the file `running` exists there.
 */
#include "modules/migration/journal.h"

/* The directory of the relays, as libvirt sees it. The path must be the same on both nodes. */
#define RELAY_DIRECTORY "/run/libvirt/storaged"

typedef struct RelaySpec {
        const char *peer;    /* the other node's certificate */
        const char *address; /* the target's address */
        unsigned port;       /* the target's port; set only on the source */
        unsigned uid, gid;   /* QEMU's user and group; set only on the target */
} RelaySpec;

/* Returns a path in the relay's directory, or NULL if memory is short. `file` begins with a slash, or is empty. */
char *relay_get_path(const Core *c, const Migration *m, const char *file);
/* This node's certificate; borrowed until the next wait. */
int relay_get_certificate(Core *c, const char **ret, struct storaged_error *err);
/* Starts the relay. `ret_port` may be NULL. */
int job_relay_start(Job *j, const Migration *m, const RelaySpec *spec, unsigned *ret_port, struct storaged_error *err);
/* Makes the relay refuse connections and end. Returns why the relay has failed, which the caller frees, or NULL. */
char *relay_stop(const Core *c, const Migration *m);
