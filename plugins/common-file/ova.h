/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An OVA is a tar archive of an appliance's description (.ovf) and its disks. */
#include <storaged/plugin.h>

/* Receives the name of an archive member. A non-zero result ends the listing, and ova_list() returns it. */
typedef int (*OvaMemberFn)(void *userdata, const char *name);

/*
 * Calls `fn` for each member. Returns -EINVAL if the file is not an archive, or contains links, devices, or unusual or
 * duplicate names.
 */
int ova_list(const struct storaged_host *host, int fd, OvaMemberFn fn, void *userdata, struct storaged_error *err);
/* Returns a file in memory with the first `max` bytes of the member. The file's offset is the number of bytes read. */
int ova_read(const struct storaged_host *host, int fd, const char *name, size_t max, struct storaged_error *err);
bool ova_is_description(const char *name);
/* Returns true for a name like ._disk.vmdk, which the tar of macOS adds for the extended attributes of disk.vmdk. */
bool ova_is_attributes(const char *name);
