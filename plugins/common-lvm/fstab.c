/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/alloc.h"
#include "common-lvm/fstab.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>

#include <storaged/cleanup.h>

static void drop_quotes(char *text)
{
        char *to = text;

        for (const char *from = text; *from; from++)
                if (*from != '"')
                        *to++ = *from;
        *to = '\0';
}

int fstab_list_sources(const char *root, StrList *ret)
{
        AUTO(freep) char *path = NULL;
        AUTO(fclosep) FILE *f = NULL;
        struct mntent *entry;

        path = xasprintf("%s/etc/fstab", root);
        f = fopen(path, "re");
        if (!f)
                return errno == ENOENT ? 0 : -errno;
        while ((entry = getmntent(f))) {
                drop_quotes(entry->mnt_fsname);
                strlist_append(ret, entry->mnt_fsname);
        }
        return 0;
}

/*
 * If `text` begins with `name` in device-mapper's spelling (each dash doubled), returns the rest of `text`. Otherwise
 * returns NULL.
 */
static const char *skip_mapped(const char *text, const char *name)
{
        for (; *name; name++)
                if (*text++ != *name || (*name == '-' && *text++ != '-'))
                        return NULL;
        return text;
}

static bool is_mapped_path(const char *source, const char *vg, const char *lv)
{
        const char *rest = str_skip(source, "/dev/mapper/");

        if (!rest)
                rest = str_skip(source, "/dev/disk/by-id/dm-name-");
        if (rest)
                rest = skip_mapped(rest, vg);
        return rest && *rest == '-' && str_eq(skip_mapped(rest + 1, lv), "");
}

bool fstab_names_lv(const StrList *sources, const char *vg, const char *lv)
{
        char path[PATH_MAX];

        for (size_t i = 0; i < sources->n; i++)
                if (is_mapped_path(sources->items[i], vg, lv))
                        return true;
        (void) snprintf(path, sizeof(path), "/dev/%s/%s", vg, lv);
        return strlist_has(sources, path);
}
