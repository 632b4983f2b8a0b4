/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The space that the backups of libvirt guests leave free, because their file system may also have sparse disks. */
#include <stdint.h>
#include <sys/param.h>

/* Returns a tenth of the file system's size, but at most 2 GiB. */
static inline uint64_t backup_reserve_get_bytes(uint64_t total)
{
        return MIN(UINT64_C(2) << 30, total / 10);
}
