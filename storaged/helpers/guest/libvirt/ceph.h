/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Gives libvirt's guests access to an RBD storage. `args` is {"storage", "path": QEMU's URI of any volume on the
 * storage}.
 */
#include "helpers/guest/libvirt/domain.h"

/* Returns -EOPNOTSUPP if a guest of libvirt could not open the storage's volumes. */
int ceph_check_storage(virConnect *connection, json_object *args, struct storaged_error *err);
/*
 * Updates the storage's secrets, if libvirt has any, and the defined disks that use them. Returns the names of the
 * changed guests.
 */
int ceph_renew_storage(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/*
 * Defines a libvirt secret for a Ceph key. `args` is {"name", "keyring", "user"}. The call touches no domain, so
 * storaged's libvirt hook can safely wait for it.
 */
int ceph_provide_secret(virConnect *connection, json_object *args, struct storaged_error *err);
