/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Permissions on the guest in the parameter `guest`. That may be a name or a UUID, but the ACLs are on its id. */
#include "api/permission.h"

typedef void (*guest_handler_fn)(Request *r, const char *guest);

/* What can be decided without finding the guest. */
int guest_permit(const Request *r, Privileges any, struct storaged_error *err);
/*
 * Finds the guest, on the route's node or else in the cluster. Calls `handler` if the caller has one of the privileges
 * on it, and fails the request otherwise.
 */
void guest_handle_if_permitted(Request *r, Privileges any, guest_handler_fn handler);
