/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks permissions on the guest in the parameter `guest`. The parameter may be a name or a UUID, but the ACLs are on
 * the guest's id.
 */
#include "api/permission.h"

typedef void (*guest_handler_fn)(Request *r, const char *guest);

/* Makes the part of the permission check that does not need to find the guest. */
int guest_permit(const Request *r, Privileges any, struct storaged_error *err);
/*
 * Finds the guest, on the route's node or else in the cluster. Calls `handler` if the caller has one of the privileges
 * on it, and fails the request otherwise.
 */
void guest_handle_if_permitted(Request *r, Privileges any, guest_handler_fn handler);
