/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks permissions for defining storages, filters their definitions, and removes a deleted storage's ACLs. */
#include "api/request.h"

int storage_permit_paths(const Request *r, struct storaged_error *err);
#define PERMIT_DEFINITION                                                     \
        PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, storage_permit_paths, \
                   "only root@pam may use a system directory")

/* Like storage_permit_paths(), but follows this node's symbolic links. */
int job_permit_storage_links(Job *j, const Request *r, struct storaged_error *err);

/*
 * Returns a storage's definition as a row for GET /storage. The result is a new reference, or NULL if memory is short.
 */
json_object *storage_to_listed_row(const Request *r, const StorageConfig *s);
/* Removes the ACLs and pool memberships of a storage whose definition has just been removed. */
int job_forget_storage_rights(Job *j, const char *id, struct storaged_error *err);
