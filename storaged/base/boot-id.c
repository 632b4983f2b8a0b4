/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/boot-id.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/str.h"

int boot_id_read(char ret[static BOOT_ID_SIZE])
{
        AUTO(freep) char *text = NULL;
        int r = fs_read_file("/proc/sys/kernel/random/boot_id", 64, &text, NULL);

        if (r < 0)
                return r;
        (void) snprintf(ret, BOOT_ID_SIZE, "%.*s", (int) strcspn(text, "\n"), text);
        return 0;
}
