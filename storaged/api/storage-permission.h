/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks permissions for defining storages, filters their definitions, and removes a deleted storage's ACLs. */
#include "api/request.h"

int storage_permit_paths(const Request *r, struct storaged_error *err);
#define PERMIT_DEFINITION                                                     \
        PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, storage_permit_paths, \
                   "only root@pam may use a system directory")

/* Like storage_permit_paths(), but follows this node's symbolic links. Calls `then` with the request. */
void storage_permit_links(Request *r, reply_fn then);

/*
 * Returns a storage's definition as a row for GET /storage. The result is a new reference, or NULL if memory is short.
 */
json_object *storage_to_listed_row(const Request *r, const StorageConfig *s);
/* Like request_on_reply(); first removes the ACLs and pool memberships of the request's storage. */
void request_on_storage_removed(void *userdata, const Reply *reply, const struct storaged_error *err);
