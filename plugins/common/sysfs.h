/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads attributes of sysfs below a directory. This may hang if a device is dead, so only use it in a worker. */
#include <stddef.h>
#include <stdint.h>

/* How "ifacename" begins for an iSCSI session whose plugin scans single LUNs itself. No storage id begins like that. */
#define SYSFS_MANUAL_IFACE "storaged-_"

/* The trimmed attribute, truncated to `size`. Returns its length, or -errno (then `ret` is ""). */
int sysfs_text(int dir, const char *name, char *ret, size_t size);
/* Reads raw bytes; returns their number, or -errno. */
int sysfs_bytes(int dir, const char *name, uint8_t *ret, size_t size);
/* A decimal number; `dflt` if there is none. */
uint64_t sysfs_number(int dir, const char *name, uint64_t dflt);
/* The last component of a symbolic link's target; -errno. */
int sysfs_link_name(int dir, const char *name, char *ret, size_t size);
/* Called for each entry of a directory that doesn't begin with a dot. Non-zero stops the listing and is returned. */
typedef int (*sysfs_fn)(void *userdata, int dir, const char *name, uint64_t inode);
/* -ENOENT if there is no such directory. */
int sysfs_each(int dir, const char *path, sysfs_fn fn, void *userdata);
