/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where a guest of this node can migrate to, in the form that Proxmox VE's clients expect. It changes nothing. */
#include "modules/migration/migration.h"

/*
 * Checks whether q->guest can migrate to q->target, or to each other node if that is NULL. Of the options, only
 * `with_local_disks` counts. *ret has the schema MigrationPreconditions in guests.answers.
 */
int job_migration_preconditions(Job *j, const MigrationRequest *q, json_object **ret, struct storaged_error *err);
