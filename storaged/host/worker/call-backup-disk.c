/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the calls that write, verify and send one disk of a guest backup, with the copy engine. -EBADMSG always
 * means that the backup is damaged.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-files.h"
#include "wire/backup-manifest.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"

#define CLUSTER_BYTES (64u << 10) /* qemu-img's default */
#define SECTOR_BYTES 512
#define RESERVE_SHARE 10 /* a backup leaves a tenth of its file system free, but at most this much: */
#define RESERVE_MAX_BYTES (UINT64_C(2) << 30)
#define RESERVE_CHECK_BYTES (4u << 20)

/* Finds the file of the disk in this slot. The caller frees *ret. */
static int find_file(Call *c, const char *slot, bool is_partial, char **ret)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };

        TRY(backup_files_find(c, &f));
        if (!manifest_slot_is_valid(slot))
                return error_set_param(c->err, -EINVAL, "slot", MSG(INVALID_DISK_SLOT, "invalid name of a disk: '%s'"),
                                       slot ?: "");
        *ret = backup_files_name_disk(&f, slot, is_partial);
        return 0;
}

static void format_checksum(const Copy *copy, ManifestDisk *ret)
{
        (void) snprintf(ret->checksum, sizeof(ret->checksum), "%016" PRIx64, copy->sum.checksum);
}

/* --- writing */

/* Creates an empty image. The file is created here, so that nobody else can ever open it. */
static int create_image(Call *c, const char *path, uint64_t size)
{
        AUTO(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, BACKUP_FILE_MODE);
        char bytes[24];
        const char *const argv[] = { "qemu-img", "create", "-q", "-f", "qcow2", path, bytes, NULL };
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };

        if (fd < 0)
                return error_set(c->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), path);
        (void) snprintf(bytes, sizeof(bytes), "%" PRIu64, size);
        TRY(c->target->host->proc_run(c->target->host->handle, &proc, &result, c->err));
        free(result.out);
        if (result.status != 0)
                return error_set(c->err, -EIO, MSG(CANNOT_WRITE, "can't write %s: %s"), path, result.last_error);
        return 0;
}

static ssize_t read_file(void *fd, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = pread(*(int *) fd, buf, n, (off_t) offset);

        return k < 0 ? -errno : k;
}

/* Opens the file of an encrypted qcow2 image as raw data, which is the whole disk only if the image stands alone. */
static int open_opaque(Call *c, const char *path, Disk *ret)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        ImageInfo info = { 0 };
        const int r = fd < 0 ? -errno : image_qcow2_read(read_file, &fd, &info);

        if (r < 0)
                return error_set(c->err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        if (image_refers_to_files(&info))
                return error_set(
                        c->err, -EOPNOTSUPP,
                        MSG(ENCRYPTED_IMAGE_HAS_LAYERS,
                            "the encrypted image %s needs other files: make one file of it with `qemu-img convert`"),
                        path);
        return disk_open(ret, path, "raw", false, c->err);
}

/* Opens the argument "source": {"socket"} of a guest's QEMU, or {"path", "format", "qemu-name", "opaque"} of an image.
 */
static int open_source(Call *c, const char *slot, Disk *ret)
{
        json_object *source = json_get(c->args, "source");
        const char *socket = json_get_string(source, "socket"), *path = NULL, *format = NULL;

        if (socket) {
                ret->export_name = slot;
                return disk_open_socket(ret, slot, socket, c->err);
        }
        TRY(args_absolute_path(source, "path", &path, c->err));
        TRY(args_string(source, "format", &format, c->err));
        if (json_get_bool(source, "opaque", false))
                return open_opaque(c, path, ret);
        const char *name = json_get_string(source, "qemu-name") ?: path;
        return disk_open(ret, name, format, false, c->err);
}

/* Ends a copy before it fills the target's file system, which may also have the sparse disks of guests. */
typedef struct Reserve {
        const char *path;
        CopyControl inner;
        uint64_t checked_at; /* the progress at the last check */
        uint64_t bytes;      /* is set once less than this is free */
} Reserve;

static bool is_reached(Reserve *reserve)
{
        struct statvfs space;

        if (statvfs(reserve->path, &space) < 0) /* the write finds the fault, too */
                return false;
        const uint64_t bytes = MIN(RESERVE_MAX_BYTES, (uint64_t) space.f_blocks * space.f_frsize / RESERVE_SHARE);
        if ((uint64_t) space.f_bavail * space.f_frsize < bytes)
                reserve->bytes = bytes;
        return reserve->bytes > 0;
}

static int report_within_reserve(void *handle, uint64_t done, uint64_t total)
{
        Reserve *reserve = handle;

        if (done >= reserve->checked_at + RESERVE_CHECK_BYTES || done == total) {
                reserve->checked_at = done;
                if (is_reached(reserve))
                        return -ENOSPC;
        }
        return reserve->inner.report(reserve->inner.handle, done, total);
}

static int copy_to_image(Call *c, const char *path, ManifestDisk *disk)
{
        AUTO(disk_close) Disk source = DISK_INIT, target = DISK_INIT;
        struct storaged_stream stream = { .size = sizeof(stream), .fd = c->fd, .storage = c->target->storage };
        Transfer *transfer = c->target->transfer;
        const bool is_stream = !json_get(c->args, "source");
        Copy copy = { .source = &source,
                      .target = &target,
                      .content = COPY_TO_ZEROES,
                      .grain = CLUSTER_BYTES,
                      .fault = "backup.writing",
                      .skips_zeroes = true,
                      .wants_checksum = true };

        transfer->is_local = transfer->locks_source = true;
        TRY(is_stream ? transfer_open(transfer, &stream, c->err) : open_source(c, disk->slot, &source));
        disk->size = roundup(is_stream ? stream.bytes : source.size, SECTOR_BYTES);
        TRY(create_image(c, path, disk->size));
        TRY(disk_open(&target, path, "qcow2", true, c->err));
        if (is_stream)
                TRY(transfer_copy(transfer, &stream, MIN(stream.bytes, DISK_ENDLESS - 1), &copy, c->err));
        else
                TRY(transfer_run(transfer, &copy, c->err));
        if (stream.received < stream.bytes)
                return error_set(c->err, -EPIPE, MSG(STREAM_ENDED_TOO_EARLY, "the stream ended too early"));
        format_checksum(&copy, disk);
        return 0;
}

static int copy_within_reserve(Call *c, const char *path, ManifestDisk *disk)
{
        AUTO(freep) char *directory = xstrndup(path, (size_t) (strrchr(path, '/') - path));
        CopyControl *control = &c->target->transfer->control;
        Reserve reserve = { directory, *control };
        int r = -ENOSPC;

        *control = (CopyControl) { report_within_reserve, &reserve, control->rate };
        if (!is_reached(&reserve))
                r = copy_to_image(c, path, disk);
        *control = reserve.inner;
        if (reserve.bytes == 0)
                return r;
        return error_set(c->err, -ENOSPC,
                         MSG(BACKUP_REACHES_RESERVE,
                             "storage '%s' has less than %ju MiB left, which a backup keeps free for "
                             "guests: remove older backups, or choose another storage"),
                         c->target->storage, (uintmax_t) (reserve.bytes >> 20));
}

/* Copies "source", or else the call's raw+size stream, to the file of "slot". Replies with a disk of the manifest. */
int call_backup_write(Call *c)
{
        const char *slot = json_get_string(c->args, "slot");
        AUTO(freep) char *path = NULL;
        AUTO(closep) int fd = -EBADF;
        AUTO_JSON *reply = NULL;
        ManifestDisk disk = { 0 };
        struct stat st;

        TRY(find_file(c, slot, true, &path));
        (void) snprintf(disk.slot, sizeof(disk.slot), "%s", slot);
        TRY(copy_within_reserve(c, path, &disk));
        fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 || fsync(fd) < 0 || fstat(fd, &st) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), path);
        disk.file_size = (uint64_t) st.st_size;
        reply = json_checked(json_struct_new(manifest_disk_fields, &disk));
        strbuf_adds(c->reply, json_text(reply));
        return 0;
}

/* --- reading */

/*
 * Reads the argument "disk", and finds its file. Refuses an image that names another file, because qemu-nbd runs as
 * root, and would copy that file into a guest.
 */
static int find_image(Call *c, ManifestDisk *ret_disk, char **ret_path)
{
        AUTO(closep) int fd = -EBADF;
        ImageInfo info = { 0 };
        int r;

        TRY(json_struct_read(manifest_disk_fields, json_get(c->args, "disk"), ret_disk, c->err));
        TRY(find_file(c, ret_disk->slot, json_get_bool(c->args, "partial", false), ret_path));
        fd = open(*ret_path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        r = fd < 0 ? -errno : image_qcow2_read(read_file, &fd, &info);
        if (r < 0 && r != -EBADMSG)
                return backup_files_fail_read(*ret_path, r, c->err);
        if (r < 0 || image_refers_to_files(&info) || info.bytes != ret_disk->size)
                return error_set(c->err, -EBADMSG,
                                 MSG(BACKUP_IMAGE_INVALID, "%s is not a qcow2 image of %ju bytes that stands alone"),
                                 *ret_path, (uintmax_t) ret_disk->size);
        return 0;
}

/* Compares the file of "disk" with its checksum. With "partial", the backup is not published yet. */
int call_backup_check(Call *c)
{
        AUTO(freep) char *path = NULL;
        AUTO(disk_close) Disk image = DISK_INIT;
        Copy copy = { .source = &image, .grain = COPY_BLOCK, .wants_checksum = true };
        ManifestDisk expected = { 0 }, found = { 0 };

        TRY(find_image(c, &expected, &path));
        TRY(disk_open(&image, path, "qcow2", false, c->err));
        TRY(transfer_run(c->target->transfer, &copy, c->err));
        format_checksum(&copy, &found);
        if (!str_eq(found.checksum, expected.checksum))
                return error_set(c->err, -EBADMSG,
                                 MSG(BACKUP_FILE_HAS_CHECKSUM, "%s has the checksum %s instead of %s"), path,
                                 found.checksum, expected.checksum);
        return 0;
}

/* Sends "disk" as a raw+size stream. */
int call_backup_send(Call *c)
{
        struct storaged_stream stream = {
                .size = sizeof(stream), .fd = c->fd, .storage = c->target->storage, .bytes = STORAGED_SIZE_UNKNOWN
        };
        struct storaged_disk image = { .size = sizeof(image), .format = "qcow2" };
        AUTO(freep) char *path = NULL;
        ManifestDisk disk = { 0 };

        TRY(find_image(c, &disk, &path));
        image.name = image.image = path;
        c->target->transfer->is_local = json_get_bool(c->args, "is-local", false);
        return transfer_send(c->target->transfer, &stream, &image, c->err);
}
