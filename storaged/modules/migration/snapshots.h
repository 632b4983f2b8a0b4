/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Carries libvirt's snapshots of a guest to the target. Their data is in the guest's disks, but libvirt keeps their
 * descriptions on the node, and refuses to migrate a guest that has any. So the source stores the descriptions in its
 * journal and takes them off the guest. The node that ends up with the guest puts them back.
 */
#include "modules/migration/journal.h"
#include "modules/migration/migration.h"

/* Reads the guest's snapshots into `m`, and fails if they can't go along. */
int job_migration_read_snapshots(Job *j, const MigrationRequest *request, Migration *m, struct storaged_error *err);
/* Whether the snapshots fit into a request to the target. */
bool migration_can_send_snapshots(const Migration *m);
/*
 * Removes the snapshots' descriptions from libvirt. The migration's journal, which keeps them, must already be stored.
 */
int job_migration_detach_snapshots(Job *j, Migration *m, struct storaged_error *err);
/*
 * Defines the snapshots from the migration's journal in libvirt again, in addition to any that the guest has. Can be
 * repeated.
 */
int job_migration_attach_snapshots(Job *j, const Migration *m, struct storaged_error *err);
