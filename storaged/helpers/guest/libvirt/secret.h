/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <json-c/json.h>
#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <storaged/error.h>

bool secret_has_ceph_key(virConnect *connection, const char *usage);
/* Copies the key of client.USER from a keyring file into libvirt's secret `usage`, which must need no XML escaping. */
int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err);
/* Stores the secrets "storaged-STORAGE" that a domain refers to. `keyrings`: the directory with STORAGE.keyring. */
int secrets_store_ours(virConnect *connection, xmlDoc *domain, const char *keyrings, struct storaged_error *err);
/* Removes that of the storage, unless guests refer to it. Answers their names. */
int secret_remove_ours(virConnect *connection, const char *storage, json_object **ret, struct storaged_error *err);
/* -ENOKEY if the domain refers to a secret that libvirt does not have. */
int secrets_check(virConnect *connection, xmlDoc *domain, struct storaged_error *err);
