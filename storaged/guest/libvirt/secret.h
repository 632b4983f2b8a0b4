/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <libvirt/libvirt.h>
#include <storaged/error.h>

/* Copies the key of client.USER from a keyring file into libvirt's secret `usage`, which must need no XML escaping. */
int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err);
