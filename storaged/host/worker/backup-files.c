/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-files.h"

#include <limits.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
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

int backup_files_read(const char *path, size_t max, char **ret, size_t *ret_len)
{
        struct stat st;

        if (stat(path, &st) < 0)
                return -errno;
        return S_ISREG(st.st_mode) ? fs_read_file(path, max, ret, ret_len) : -EBADMSG;
}

int backup_files_read_manifest(Call *c, const BackupFiles *f, Manifest *ret)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *parsed = NULL;
        GuestBackupName name = { 0 };
        size_t len = 0;
        int r = backup_files_read(f->manifest, MANIFEST_SIZE_MAX, &text, &len);

        if (r < 0 && r != -EFBIG && r != -EBADMSG)
                return error_set(c->err, r, MSG(CANNOT_READ, "can't read %s: %s"), f->manifest, strerror(-r));
        if (r >= 0)
                r = json_parse(text, len, &parsed);
        if (r >= 0)
                r = manifest_from_json(parsed, ret);
        if (r == -EOPNOTSUPP)
                return error_set(c->err, r,
                                 MSG(BACKUP_OF_LATER_RELEASE, "%s is from a later release: upgrade this node"),
                                 f->manifest);
        if (r == -ENOMEM)
                return error_oom(c->err);
        if (r < 0 || !guest_backup_name_parse(f->manifest, &name) || !str_eq(name.uuid, ret->uuid))
                return error_set(c->err, -EBADMSG, MSG(INVALID_MANIFEST, "%s is not a valid manifest of that guest"),
                                 f->manifest);
        return 0;
}

static int check_file_size(Call *c, const BackupFiles *f, const ManifestDisk *disk)
{
        AUTO(freep) char *path = backup_files_name_disk(f, disk->slot, false);
        struct stat st;

        if (lstat(path, &st) < 0)
                return backup_files_fail_read(path, -errno, c->err);
        if ((uint64_t) st.st_size != disk->file_size)
                return error_set(c->err, -EBADMSG, MSG(BACKUP_FILE_HAS_SIZE, "%s has %ju bytes instead of %ju"), path,
                                 (uintmax_t) st.st_size, (uintmax_t) disk->file_size);
        return 0;
}

int backup_files_check(Call *c, const BackupFiles *f, const Manifest *m)
{
        VEC_EACH (disk, &m->disks)
                TRY(check_file_size(c, f, disk));
        VEC_EACH (file, &m->files) {
                AUTO(freep) char *path = xasprintf("%s.%s", f->stem, manifest_file_kinds[file->kind]);

                if (access(path, F_OK) < 0)
                        return backup_files_fail_read(path, -errno, c->err);
        }
        return 0;
}
