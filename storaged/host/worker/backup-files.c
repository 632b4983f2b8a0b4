/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-files.h"

#include <limits.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/backup-name.h"

void backup_files_deinit(BackupFiles *f)
{
        free(f->directory);
        free(f->manifest);
        free(f->stem);
}

int backup_files_find(Call *c, BackupFiles *ret)
{
        struct storaged_volname vol;
        char path[PATH_MAX] = "";

        TRY(call_volume(c, &vol));
        TRY(c->ops->path(c->self, &vol, NULL, path, sizeof(path), c->err));
        if (!str_eq(vol.format, GUEST_BACKUP_FORMAT) || path[0] != '/' || !guest_backup_name_parse(path, NULL))
                return error_set_param(c->err, -EINVAL, "volume",
                                       MSG(NOT_A_GUEST_BACKUP, "'%s' is not the backup of a libvirt guest"),
                                       vol.volname);
        ret->manifest = xstrdup(path);
        ret->directory = xstrndup(path, (size_t) (strrchr(path, '/') - path));
        ret->stem = xstrndup(path, strlen(path) - strlen(GUEST_BACKUP_EXTENSION));
        return 0;
}

char *backup_files_name_disk(const BackupFiles *f, const char *slot, bool is_partial)
{
        return xasprintf("%s.%s.qcow2%s", f->stem, slot, is_partial ? BACKUP_PARTIAL : "");
}

int backup_files_fail_read(const char *path, int code, struct storaged_error *err)
{
        return error_set(err, code == -ENOENT ? -EBADMSG : code, MSG(CANNOT_READ, "can't read %s: %s"), path,
                         strerror(-code));
}
