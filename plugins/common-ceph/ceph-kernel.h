/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parameters for the kernel's clients of Ceph. Must be connected. */
#include "common-ceph/ceph-cluster.h"

/* Loads the module "rbd" or "ceph". Call it first: without one of them, the kernel takes no key. */
int ceph_kernel_load(CephCluster *c, const char *module, STORAGED_ERR);
/* Adds the key of the cluster's user to this process's keyring, as "client.USER". */
int ceph_kernel_give_key(CephCluster *c, STORAGED_ERR);
/* "A:PORT,A:PORT"; *ret_is_v2: the kernel must use the v2 protocol. -EINVAL: they are names, not addresses. */
int ceph_kernel_monitors(CephCluster *c, char *ret, size_t size, bool *ret_is_v2, STORAGED_ERR);
