/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/boot-id.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/str.h"
#include "base/try.h"

int boot_id_read(char ret[static BOOT_ID_SIZE])
{
        AUTO(freep) char *text = NULL;

        TRY(fs_read_file("/proc/sys/kernel/random/boot_id", 64, &text, NULL));
        (void) snprintf(ret, BOOT_ID_SIZE, "%.*s", (int) strcspn(text, "\n"), text);
        return 0;
}
