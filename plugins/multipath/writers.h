/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Processes that write to a disk without having opened it exclusively, as QEMU does. */

/*
 * Returns the id of a process that has the disk ("sda") or one of its partitions open for writing. Returns 0 if there
 * is none, or a negative errno.
 */
int writers_find(const char *disk);
