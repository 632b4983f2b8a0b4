/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <json-c/json.h>
#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <storaged/error.h>

/* For each call: whether the cluster has a node of 0.4.0, which knows only the shared name of a storage's secret. */
void secrets_share_names(bool is_shared);
/* The name for a disk that gets this login now. The caller frees it; NULL: out of memory. */
char *secret_choose_name(const char *storage, const char *user);
/* Gives the key to the storage's secrets that belong to that user. Returns how many secrets the storage has. */
int secrets_renew(virConnect *connection, const char *storage, const char *keyring, const char *user,
                  struct storaged_error *err);
/* Gives the disks of a running guest's XML the users of its stored definition. 1: the XML has changed. */
int secrets_follow_definition(virDomain *domain, xmlDoc *running, struct storaged_error *err);
/* Copies the key of client.USER from a keyring file into libvirt's secret `usage`. */
int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err);
/* Stores those of our secrets that a domain refers to. `keyrings`: the directory with STORAGE.keyring. */
int secrets_store_ours(virConnect *connection, xmlDoc *domain, const char *keyrings, struct storaged_error *err);
/* Removes the storage's secrets, except those that guests refer to. Answers their names. */
int secret_remove_ours(virConnect *connection, const char *storage, json_object **ret, struct storaged_error *err);
/* -ENOKEY if the domain refers to a secret that libvirt does not have. */
int secrets_check(virConnect *connection, xmlDoc *domain, struct storaged_error *err);
