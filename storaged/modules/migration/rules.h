/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides the outcome of a migration, its network and the names of its sockets. Does no I/O. */
#include "modules/guest/domain/domain.h"
#include "modules/migration/migration.h"

/* What the source knows about an online migration. */
typedef struct SourceFacts {
        bool has_succeeded; /* libvirt's call, or its files, show that the migration has succeeded */
        bool is_migrating;
        bool is_active;
        enum domain_end end;
} SourceFacts;

enum source_verdict { VERDICT_WAIT, VERDICT_HAND_OVER, VERDICT_ABORT };

enum source_verdict migration_judge(const SourceFacts *f);
/* Returns whether to boot a guest again that ran before its migration, but has now ended for the reason `end`. */
bool migration_restarts(enum domain_end end);

/* Counts the host devices that a guest's definition passes through. `xml` must be formatted as libvirt prints it. */
size_t migration_count_host_devices(const char *xml);

/* A socket's name of this size fits into a sockaddr_un, after RELAY_DIRECTORY and the migration's id. */
#define MIGRATION_SOCKET_SIZE 68

/* Builds the name of a socket in the relay's directory. `use` says what the socket carries: "memory" or "disks". */
void migration_name_socket(const char *guest, const char *use, char ret[static MIGRATION_SOCKET_SIZE]);

typedef struct MigrationRoute {
        bool is_secure;
        const char *network; /* borrowed; NULL for the cluster's own network */
} MigrationRoute;

/* Chooses the network and the encryption. `options` is datacenter.cfg. Fails with -EINVAL. */
int migration_choose_route(const MigrationRequest *request, json_object *options, MigrationRoute *ret,
                           struct storaged_error *err);
/*
 * Finds the one address in `addresses` that belongs to `network`; *ret is borrowed. Returns -EADDRNOTAVAIL unless
 * exactly one address does.
 */
int migration_choose_address(const StrList *addresses, const char *network, const char **ret,
                             struct storaged_error *err);
