/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The names of the devices through which a restore reads a LUN's copy: the prefix, an id, a dash, and the number of the
 * layer. The id begins with that of the restore, and ends with the number of the volume.
 */
#include <stdbool.h>
#include <string.h>

#define LUN_COPY_DEVICE_PREFIX "storaged-lun-copy-"
#define LUN_COPY_RESTORE_DIGITS 16
#define LUN_COPY_ID_MAX 32

static inline bool lun_copy_is_id(const char *id)
{
        return strlen(id) >= LUN_COPY_RESTORE_DIGITS && id[strspn(id, "0123456789abcdef")] == '\0';
}
