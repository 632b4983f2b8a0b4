/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-file/chain-access.h"

#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

#include "common-file/layout.h"
#include "common-file/store.h"

#define WRITE_BITS (S_IWUSR | S_IWGRP | S_IWOTH)

void chain_protect_snapshots(FileStore *fs, STORAGED_VOL)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const struct passwd *user = filestore_find_guest_user(fs->host->root);
        AUTO(chain_deinit) Chain c = { 0 };
        char rel[TREE_PATH_MAX];
        TreeAttr attr;

        if (!user || strcmp(vol->format, "qcow2") != 0 || chain_read(fs, vol, &c, &ignored) < 0)
                return;
        for (size_t i = 0; i < c.n; i++)
                if (layout_image_path(fs, vol->vmid, c.links[i].file, rel, NULL) == 0 &&
                    fs->data->ops->stat(fs->data, rel, &attr) == 0 && attr.mode & WRITE_BITS)
                        (void) fs->data->ops->chmod(fs->data, rel, attr.mode & ~(uint32_t) WRITE_BITS);
}

void chain_allow_writing(FileStore *fs, const char *rel)
{
        TreeAttr attr;

        if (fs->data->ops->stat(fs->data, rel, &attr) == 0 && !(attr.mode & WRITE_BITS))
                (void) fs->data->ops->chmod(fs->data, rel, attr.mode | S_IWUSR);
}
