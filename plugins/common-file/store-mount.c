/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-file/store-mount.h"

#include <fcntl.h>

#include "base/message.h"

static int find_behind_automount(const FileStore *fs, bool may_trigger, MountInfo *m, STORAGED_ERR)
{
        AUTO(closep) int fd = -EBADF;
        int r;

        if (!may_trigger)
                return 0;
        fd = open(fs->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
                return error_set_param(
                        err, -errno, "path",
                        "storage '%s': " MSG(AUTOMOUNT_MOUNTS_NOTHING,
                                             "the automount on '%s' (%s) mounts nothing: %s; check its unit or map"),
                        fs->storage, fs->path, m->source, strerror(errno));
        mount_info_deinit(m);
        r = mount_find(MOUNT_TABLE, fs->path, m, err);
        return r == 1 && strcmp(m->type, "autofs") == 0 ? 0 : r;
}

int store_mount_find(const FileStore *fs, bool may_trigger, MountInfo *m, STORAGED_ERR)
{
        int r = mount_find(MOUNT_TABLE, fs->path, m, err);

        return r == 1 && strcmp(m->type, "autofs") == 0 ? find_behind_automount(fs, may_trigger, m, err) : r;
}

void store_mount_undo(FileStore *fs, bool was_there)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        filestore_release_mount(fs);
        if (mount_end(fs->path, &why) < 0)
                fs->host->log(fs->host->handle, STORAGED_LOG_WARNING, "storage %s: %s", fs->storage, why.text);
        else if (!was_there)
                (void) rmdir(fs->path);
}
