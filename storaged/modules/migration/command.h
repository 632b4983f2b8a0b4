/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest migrate` and `guest migrate-all`. A guest under HA is left to its manager. */
#include "modules/migration/migration.h"
#include "wire/guest.h"

typedef int (*migration_permit_fn)(Core *c, const char *user, const Guest *guest, struct storaged_error *err);

/* Starts the task that migrates one guest, and replies with its UPID. Copies the request. */
void migration_start(Core *c, const MigrationRequest *request, reply_fn fn, void *userdata);
/*
 * A task for each guest, in the order of `guest policy`. request->guest is a list with commas, or NULL for all libvirt
 * guests. `max_workers` at a time; 0: as datacenter.cfg says, else one. The result: [{"guest", "upid"?, "error"?}].
 */
void migration_start_all(Core *c, const MigrationRequest *request, unsigned max_workers, migration_permit_fn permit,
                         reply_fn fn, void *userdata);
