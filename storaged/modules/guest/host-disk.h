/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which of this node's disks a guest's path leads to. */
#include <stdbool.h>

/*
 * Sets *name to the kernel's name of the disk behind a path in /dev. The path may be the disk itself, a partition, or a
 * device-mapper device on it. *name stays unchanged if there is no such device.
 */
void host_disk_find(const char *root, const char *path, char **name);
/*
 * Sets *id, which must be NULL, to a text that identifies the device on every node. Leaves *id alone if there is no
 * such text.
 */
void host_disk_identify(const char *root, const char *path, char **id);
/* Whether the device at a path in /dev or /run is the device `name`, such as dm-3, or is built on it. */
bool host_disk_is_built_on(const char *root, const char *path, const char *name);
