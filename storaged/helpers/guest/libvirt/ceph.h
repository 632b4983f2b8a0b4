/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How libvirt's guests reach an RBD storage. `args`: {"storage", "path": QEMU's URI of any of its volumes}. */
#include "helpers/guest/libvirt/domain.h"

/* Returns -EOPNOTSUPP if a guest of libvirt could not open the storage's volumes. */
int ceph_check_storage(virConnect *connection, json_object *args, struct storaged_error *err);
/*
 * Updates the storage's secrets, if libvirt has any, and the defined disks that use them. Returns the names of the
 * changed guests.
 */
int ceph_renew_storage(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/* Defines a secret. `args`: {"name", "keyring", "user"}. It touches no domain, so the hook may wait for it. */
int ceph_provide_secret(virConnect *connection, json_object *args, struct storaged_error *err);
