/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks permissions on the guest in the parameter `guest`. The parameter may be a name or a UUID, but the ACLs are on
 * the guest's id.
 */
#include "api/permission.h"
#include "core/job/job.h"

/* Makes the part of the permission check that does not need to find the guest. */
int guest_permit(const Request *r, Privileges any, struct storaged_error *err);
/*
 * Finds the guest, on the route's node or else in the cluster, and fails unless the caller has one of the privileges on
 * it. *ret is the name or id under which the route must use the guest. The caller frees it.
 */
int job_guest_permit(Job *j, const Request *r, Privileges any, char **ret, struct storaged_error *err);
/*
 * Tells whether the caller may see a row of a list of guests. VM.Audit shows a guest's configuration, and so the names
 * of its disks. The disks on storages that the caller may not see are removed from the row.
 */
bool guest_row_is_shown(const Request *r, json_object *guest);
