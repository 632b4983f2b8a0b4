/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An OVA is a tar archive of an appliance's description (.ovf) and its disks. */
#include <storaged/plugin.h>

/* Receives the name of a member. A non-zero result ends the listing and is returned by it. */
typedef int (*OvaMemberFn)(void *userdata, const char *name);

/* -EINVAL: it is no archive, has links or devices, or a name that is unusual or used twice. */
int ova_list(const struct storaged_host *host, int fd, OvaMemberFn fn, void *userdata, struct storaged_error *err);
/* Returns a file in memory with the first `max` bytes of the member; its offset is their number. */
int ova_read(const struct storaged_host *host, int fd, const char *name, size_t max, struct storaged_error *err);
bool ova_is_description(const char *name);
/* As ._disk.vmdk, which the tar of macOS adds for the extended attributes of disk.vmdk. */
bool ova_is_attributes(const char *name);
