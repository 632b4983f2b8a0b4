/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest migrate` and `guest migrate-all`. A guest under HA is left to its manager. */
#include "modules/migration/migration.h"
#include "wire/guest.h"

typedef int (*migration_permit_fn)(Core *c, const char *user, const Guest *guest, struct storaged_error *err);

/* Starts the task that migrates one guest, and replies with its UPID. Copies the request. */
void migration_start(Core *c, const MigrationRequest *request, reply_fn fn, void *userdata);
/*
 * Starts a migration task for each guest, in the order of `guest policy`. request->guest is a comma-separated list, or
 * NULL for all libvirt guests. At most `max_workers` tasks run at a time; 0 means the limit in datacenter.cfg, or else
 * one. The result is [{"guest", "upid"?, "error"?}].
 */
void migration_start_all(Core *c, const MigrationRequest *request, unsigned max_workers, migration_permit_fn permit,
                         reply_fn fn, void *userdata);
