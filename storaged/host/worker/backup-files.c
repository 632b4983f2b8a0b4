/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-files.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-chain.h"
#include "wire/backup-name.h"

#define INCOMPLETE_TEXT "may lack writes that bypassed QEMU\n" /* the content of that mark; the other is empty */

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
        char *slash = strrchr(path, '/');
        *slash = '\0';
        *ret = backup_files_name(path, slash + 1);
        return 0;
}

int backup_files_find_disk(Call *c, BackupFiles *ret, ManifestDisk *ret_disk)
{
        TRY(backup_files_find(c, ret));
        TRY(json_struct_read(manifest_disk_fields, json_get(c->args, "disk"), ret_disk, c->err));
        if (!manifest_slot_is_valid(ret_disk->slot))
                return error_set_param(c->err, -EINVAL, "slot", MSG(INVALID_DISK_SLOT, "invalid name of a disk: '%s'"),
                                       ret_disk->slot);
        return 0;
}

BackupFiles backup_files_name(const char *directory, const char *manifest)
{
        return (BackupFiles) { .directory = xstrdup(directory),
                               .manifest = xasprintf("%s/%s", directory, manifest),
                               .stem = xasprintf("%s/%.*s", directory, (int) strcspn(manifest, "."), manifest) };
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

int backup_files_check(Call *c, const BackupFiles *f, const Manifest *m)
{
        VEC_EACH (disk, &m->disks) {
                AUTO(backup_chain_deinit) BackupChain chain = backup_chain_list(f, disk, false);

                VEC_EACH (file, &chain)
                        TRY(backup_chain_check_size(file, c->err));
        }
        VEC_EACH (file, &m->files) {
                AUTO(freep) char *path = xasprintf("%s.%s", f->stem, manifest_file_kinds[file->kind]);

                if (access(path, F_OK) < 0)
                        return backup_files_fail_read(path, -errno, c->err);
        }
        return 0;
}

static ssize_t read_file(void *fd, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = pread(*(int *) fd, buf, n, (off_t) offset);

        return k < 0 ? -errno : k;
}

int backup_files_read_header(const char *path, int flags, ImageInfo *ret)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | flags);

        return fd < 0 ? -errno : image_qcow2_read(read_file, &fd, ret);
}

int backup_files_fail_write(Call *c, const char *path, int code)
{
        return error_set(c->err, code, MSG(CANNOT_WRITE, "can't write %s: %s"), path, strerror(-code));
}

int backup_files_create(Call *c, const char *path, const char *data, size_t len)
{
        AUTO(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, BACKUP_FILE_MODE);
        int r = fd < 0 ? -errno : fs_write_all(fd, data, len);

        if (r >= 0 && fsync(fd) < 0)
                r = -errno;
        if (r < 0)
                return backup_files_fail_write(c, path, r);
        (void) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        return 0;
}

int backup_files_give_name(Call *c, const char *partial, const char *path)
{
        int r = rename(partial, path) < 0 ? -errno : fs_fsync_dir_of(path);

        if (r >= 0 || r == -EINVAL) /* some network file systems can't sync a directory */
                r = fault_point("backup.renamed");
        return r < 0 ? backup_files_fail_write(c, path, r) : 0;
}

int backup_files_remove(Call *c, const char *path)
{
        if (unlink(path) == 0 || errno == ENOENT)
                return 0;
        return error_set(c->err, -errno, MSG(CANNOT_REMOVE_BACKUP_FILE, "can't remove %s: %m"), path);
}

int backup_files_read_mark(Call *c, const BackupFiles *f)
{
        AUTO(freep) char *path = xasprintf("%s" GUEST_BACKUP_DAMAGED, f->manifest);
        struct stat st;

        if (lstat(path, &st) < 0)
                return errno == ENOENT ? MARK_NONE : backup_files_fail_read(path, -errno, c->err);
        return st.st_size > 0 ? MARK_INCOMPLETE : MARK_DAMAGED;
}

int backup_files_set_mark(Call *c, const BackupFiles *f, enum backup_mark mark)
{
        AUTO(freep) char *path = xasprintf("%s" GUEST_BACKUP_DAMAGED, f->manifest);
        const char *text = mark == MARK_INCOMPLETE ? INCOMPLETE_TEXT : "";
        const int present = TRY(backup_files_read_mark(c, f));

        if (present == (int) mark || present == MARK_INCOMPLETE || fs_exists(f->manifest) == 0)
                return 0;
        TRY(backup_files_remove(c, path));
        return mark == MARK_NONE ? 0 : backup_files_create(c, path, text, strlen(text));
}

void backup_format_checksum(uint64_t checksum, char ret[static MANIFEST_CHECKSUM_SIZE])
{
        (void) snprintf(ret, MANIFEST_CHECKSUM_SIZE, "%016" PRIx64, checksum);
}
