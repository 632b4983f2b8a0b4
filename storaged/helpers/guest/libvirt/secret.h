/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <json-c/json.h>
#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <storaged/error.h>

/* Stores the current key in the storage's secrets that belong to `user`. Returns how many secrets the storage has. */
int secrets_renew(virConnect *connection, const char *storage, const char *keyring, const char *user,
                  struct storaged_error *err);
/* Copies the disks' Ceph users from the stored definition into a running guest's XML. Returns 1 if the XML changed. */
int secrets_follow_definition(virDomain *domain, xmlDoc *running, struct storaged_error *err);
/* Copies the key of client.USER from a keyring file into libvirt's secret `usage`. */
int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err);
/*
 * Stores in libvirt each of storaged's secrets that the domain refers to. The keys come from the files STORAGE.keyring
 * in the directory `keyrings`.
 */
int secrets_store_ours(virConnect *connection, xmlDoc *domain, const char *keyrings, struct storaged_error *err);
/* Removes the storage's secrets, except those that guests refer to. Returns the names of those guests. */
int secret_remove_ours(virConnect *connection, const char *storage, json_object **ret, struct storaged_error *err);
/* -ENOKEY if the domain refers to a secret that libvirt does not have. */
int secrets_check(virConnect *connection, xmlDoc *domain, struct storaged_error *err);
/* Returns the secrets that a definition refers to, as a new array of {"uuid"?, "usage"?, "type"?}. */
json_object *secrets_list_needed(xmlDoc *domain);
