/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Processes that write to a disk without having opened it exclusively, as QEMU does. */

/* The id of a process that has the disk ("sda") or a partition of it open for writing; 0: none; or a negative errno. */
int writers_find(const char *disk);
