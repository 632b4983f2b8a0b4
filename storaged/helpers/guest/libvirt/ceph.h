/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How libvirt's guests reach an RBD storage. `args`: {"storage", "path": QEMU's URI of any of its volumes}. */
#include "helpers/guest/libvirt/domain.h"

/* -EOPNOTSUPP: a guest could not open its volumes. */
int ceph_check_storage(virConnect *connection, json_object *args, struct storaged_error *err);
/* Updates its secrets, if libvirt has any, and the stored disks that use them. Answers the names of changed guests. */
int ceph_renew_storage(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/* Defines a secret. `args`: {"name", "keyring", "user"}. It touches no domain, so the hook may wait for it. */
int ceph_provide_secret(virConnect *connection, json_object *args, struct storaged_error *err);
