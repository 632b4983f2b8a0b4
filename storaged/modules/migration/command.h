/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest migrate` and `guest migrate-all`. A guest under HA is left to its manager. */
#include "api/request.h"
#include "modules/migration/migration.h"
#include "wire/guest.h"

typedef int (*migration_permit_fn)(Core *c, const char *user, const Guest *guest, struct storaged_error *err);

/* Checks the request, turns the job into a task, and migrates one guest. */
int job_migration_run_one(Job *j, const MigrationRequest *request, struct storaged_error *err);
/*
 * Checks the request, turns the job into a task, and starts a migration task for each guest, in the order of `guest
 * policy`. request->guest is a comma-separated list, or NULL for all libvirt guests. At most `max_workers` tasks run at
 * a time; 0 means the limit in datacenter.cfg, or else one. *ret is [{"guest", "upid"?, "error"?}]. The strings of
 * `request` must belong to `origin`, which each of the tasks keeps alive.
 */
int job_migration_run_all(Job *j, Request *origin, const MigrationRequest *request, unsigned max_workers,
                          migration_permit_fn permit, json_object **ret, struct storaged_error *err);
