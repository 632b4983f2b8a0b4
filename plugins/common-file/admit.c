/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether a file from outside is safe to keep. The check applies to uploads, downloads and imported streams, and
 * thus to copies and moves. An image must not refer to other files: root converts the image later, and would copy those
 * files into a guest.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/str.h"
#include "base/try.h"
#include "common-file/guest-backup.h"
#include "common-file/import.h"
#include "common-file/layout.h"
#include "common-file/notes.h"
#include "common-file/ova.h"
#include "common-file/store.h"
#include "wire/image/image.h"

/*
 * How much of an archive member's beginning is read for the check. ova_read() may deliver only half of this size, which
 * still covers the 2 MiB within which a qcow2 header lies.
 */
#define HEAD_BYTES (8u << 20)
#define APPLE_DOUBLE "\0\5\26\7"

typedef struct Appliance {
        FileStore *fs;
        int fd;
        bool has_description;
        struct storaged_error *err;
} Appliance;

static ssize_t read_fd(void *userdata, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = TEMP_FAILURE_RETRY(pread(*(int *) userdata, buf, n, (off_t) offset));

        return k < 0 ? -errno : k;
}

/*
 * Refuses an image that refers to other files. A program may take the format from the content or from the name, so both
 * are checked.
 */
static int check_references(FileStore *fs, int fd, const char *name, struct storaged_error *err)
{
        const bool has_vmdk_name = str_eq(strrchr(name, '.'), ".vmdk");
        ImageInfo info;
        int r = image_probe(read_fd, &fd, &info);

        if (r == 0 && !image_refers_to_files(&info) && has_vmdk_name)
                r = image_vmdk_read(read_fd, &fd, &info);
        if (r == -EBADMSG)
                return error_set(err, -EINVAL,
                                 MSG(DISK_IMAGE_INVALID_HEADER, "\"%.128s\" is a disk image with an invalid header"),
                                 name);
        if (r < 0)
                return store_fail(fs, err, r, "read", name);
        if (image_refers_to_files(&info))
                return error_set(err, -EINVAL,
                                 MSG(DISK_IMAGE_REFERS_ANOTHER_FILE,
                                     "\"%.128s\" is a disk image that refers to another file (%.128s), which is not "
                                     "allowed: merge both with `qemu-img convert`"),
                                 name, info.backing[0] ? info.backing : MSG(EXTERNAL_DATA, "external data"));
        return 0;
}

static int check_member(void *userdata, const char *name)
{
        Appliance *a = userdata;
        AUTO(closep) int head = ova_read(a->fs->host, a->fd, name, HEAD_BYTES, a->err);
        char magic[4];

        a->has_description |= ova_is_description(name);
        if (head < 0)
                return head;
        if (ova_is_attributes(name) && pread(head, magic, 4, 0) == 4 && memcmp(magic, APPLE_DOUBLE, 4) == 0)
                return 0;
        return check_references(a->fs, head, name, a->err);
}

static int check_appliance(FileStore *fs, int fd, struct storaged_error *err)
{
        Appliance a = { .fs = fs, .fd = fd, .err = err };
        int r = TRY(ova_list(fs->host, fd, check_member, &a, err));

        if (r == 0 && !a.has_description)
                return error_set(err, -EINVAL, MSG(OVA_NO_OVF_FILE_INSIDE, "the OVA has no .ovf file inside"));
        return r;
}

int admit_file(FileStore *fs, STORAGED_VOL, const char *rel, const char *tmp, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint32_t format = layout_format(vol->format);
        AUTO(closep) int fd = -EBADF;
        TreeAttr side;
        int r;

        TRY(guest_backup_refuse_transfer(vol, err));
        if (vol->content == STORAGED_CONTENT_BACKUP && notes_stat(fs, rel, PROTECTED_SUFFIX, &side) == 0)
                return error_set(
                        err, -EPERM,
                        MSG(BACKUP_PROTECTED_CANNOT_REPLACED, "backup \"%s\" is protected and can't be replaced"),
                        vol->volname);
        if (!(vol->content & (STORAGED_CONTENT_ISO | STORAGED_CONTENT_IMPORT)))
                return 0;
        if (format & (STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK))
                return import_check_image(fs, fs->data, tmp, format, STORAGED_SIZE_UNKNOWN, err);
        fd = tree_local_openat(fs->data, tmp, O_RDONLY, 0);
        if (fd < 0)
                return store_fail(fs, err, fd, "read", rel);
        r = check_references(fs, fd, vol->name, &why);
        if (r == 0 && strcmp(vol->format, "ova") == 0)
                r = check_appliance(fs, fd, &why);
        if (r < 0)
                return error_set(err, r, MSG(STORAGE_NOT_STORED, "%s storage \"%s\": %s was not stored: %s"),
                                 fs->kind->type, fs->storage, vol->volname, why.text);
        return 0;
}
