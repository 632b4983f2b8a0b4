/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/backup-name.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static bool ends_extension(char c)
{
        return c == '\0' || c == '.';
}

int backup_name_log(const char *archive, char *ret, size_t size)
{
        static const char *const kinds[] = { ".vma", ".tar", ".tgz" };
        const char *cut = NULL;

        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
                for (const char *p = strrchr(archive, '/') ?: archive; (p = strstr(p, kinds[i])); p++)
                        if ((!cut || p > cut) && ends_extension(p[4]))
                                cut = p;
        if (!cut || (size_t) (cut - archive) + sizeof(".log") > size)
                return -EINVAL;
        (void) snprintf(ret, size, "%.*s.log", (int) (cut - archive), archive);
        return 0;
}
