/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Imports streams as volumes. Data goes into a temporary, which is renamed only if it is complete and valid. An image
 * file from outside must not refer to others: no backing file, no data file, no external extents. Blocks of zeroes are
 * not written, so sparse images stay sparse.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/untrusted.h"
#include "common-file/image-cache.h"
#include "common-file/import.h"
#include "common-file/layout.h"
#include "common-file/newfile.h"
#include "common/stream.h"
#include "common/tar.h"

#define QEMU_IMG_LEAKS 3 /* exit status: leaked clusters, which are harmless */

/* The format of the volume for each stream. */
static const struct {
        const char *stream;
        uint32_t formats;
} accepted[] = {
        { "raw+size", STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK },
        { "qcow2+size", STORAGED_FORMAT_QCOW2 },
        { "vmdk+size", STORAGED_FORMAT_VMDK },
        { "tar+size", STORAGED_FORMAT_SUBVOL },
};

static bool is_accepted(const char *stream, uint32_t format)
{
        for (size_t i = 0; i < sizeof(accepted) / sizeof(accepted[0]); i++)
                if (strcmp(accepted[i].stream, stream) == 0)
                        return accepted[i].formats & format;
        return false;
}

/* Writes what the stream has announced to the temporary, or with `takes_all` the whole stream. */
static int receive_file(FileStore *fs, NewFile *f, struct storaged_stream *s, bool takes_all,
                        struct storaged_error *err)
{
        AUTO(closep) int fd = tree_local_openat(f->tmp.tree, f->tmp.rel, O_RDWR | O_CREAT | O_EXCL, STORE_FILE_MODE);
        struct storaged_disk disk = { .size = sizeof(disk),
                                      .flags = STORAGED_DISK_ZEROED | (takes_all ? STORAGED_DISK_GROWING : 0),
                                      .name = f->rel,
                                      .fd = fd,
                                      .self = &(StoreFile) { fs, f->rel },
                                      .explain = store_explain };
        int r;

        if (fd < 0 || (!takes_all && ftruncate(fd, (off_t) s->bytes) < 0))
                return store_fail(fs, err, fd < 0 ? fd : -errno, "write", f->rel);
        if (!takes_all && f->vmid)
                tree_local_fill_first_block(fd, s->bytes);
        r = fs->host->stream_receive(fs->host->handle, s, &disk, err);
        if (r == 0 && !takes_all)
                r = stream_need_sectors(s, err);
        if (r < 0)
                return r;
        /* disks consist of whole sectors, other files keep their exact length */
        if ((takes_all || !f->vmid) && (ftruncate(fd, (off_t) s->received) < 0 || fsync(fd) < 0))
                return store_fail(fs, err, -errno, "write", f->rel);
        return 0;
}

/* Writes raw data into an image of another format. */
static int receive_guest_view(FileStore *fs, NewFile *f, struct storaged_stream *s, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];
        struct storaged_disk disk = { .size = sizeof(disk),
                                      .flags = STORAGED_DISK_ZEROED,
                                      .name = path,
                                      .image = path,
                                      .format = layout_format_name(f->format),
                                      .self = &(StoreFile) { fs, f->rel },
                                      .explain = store_explain };
        int r = newfile_make_image(fs, f, (s->bytes + 511) / 512 * 512, err);

        if (r == 0)
                r = store_absolute(fs, f->tmp.rel, path, err);
        if (r == 0)
                r = fs->host->stream_receive(fs->host->handle, s, &disk, err);
        return r < 0 ? r : stream_need_sectors(s, err);
}

static int receive_tar(FileStore *fs, NewFile *f, struct storaged_stream *s, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];
        int r = newfile_make_image(fs, f, 0, err) ?: store_absolute(fs, f->tmp.rel, path, err);

        return r ?: tar_receive(fs->host, s, path, err);
}

int import_check_image(FileStore *fs, Tree *tree, const char *rel, uint32_t format, uint64_t size,
                       struct storaged_error *err)
{
        ImageInfo info;
        TreeAttr attr;
        int r = image_read(tree, rel, format, &info);

        if (r == -EBADMSG)
                return error_set(
                        err, -EINVAL,
                        "%s storage \"%s\": " MSG(IMPORTED_DATA_NOT_VALID_IMAGE,
                                                  "the imported data is not a valid %s image; nothing was created"),
                        fs->kind->type, fs->storage, layout_format_name(format));
        if (r == 0)
                r = tree->ops->stat(tree, rel, &attr);
        if (r < 0)
                return store_fail(fs, err, r, "read", rel);
        if (image_refers_to_files(&info))
                return error_set(
                        err, -EINVAL,
                        "%s storage \"%s\": " MSG(IMAGE_REFERS_ANOTHER_FILE,
                                                  "the image refers to another file (%.128s), which is not allowed in "
                                                  "an import: merge both with `qemu-img convert`; nothing was created"),
                        fs->kind->type, fs->storage,
                        info.backing[0] ? info.backing : MSG(EXTERNAL_DATA, "external data"));
        if (size != STORAGED_SIZE_UNKNOWN && info.bytes != size)
                return error_set(
                        err, -EINVAL,
                        "%s storage \"%s\": " MSG(
                                STREAM_ANNOUNCES_BYTES,
                                "the stream announces %llu bytes, but its image has %llu; nothing was created"),
                        fs->kind->type, fs->storage, (unsigned long long) size, (unsigned long long) info.bytes);
        if (info.metadata_end > attr.bytes)
                return error_set(err, -EIO,
                                 "%s storage \"%s\": " MSG(IMAGE_TRUNCATED_ENDS_AFTER_BYTES,
                                                           "the image is truncated: it ends after %llu bytes, before "
                                                           "its own tables; nothing was created"),
                                 fs->kind->type, fs->storage, (unsigned long long) attr.bytes);
        return 0;
}

/* Checks, without privileges, that the tables of a temporary image are consistent and within the file: or -EUCLEAN. */
static int check_tables(FileStore *fs, const char *rel, const char *format, struct storaged_error *err)
{
        const char *const argv[] = { "qemu-img", "check", "-q", "-f", format, UNTRUSTED_PATH, NULL };
        AUTO(closep) int fd = tree_local_openat(fs->data, rel, O_RDONLY, 0);
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = fd < 0 ? store_fail(fs, err, fd, "read", rel) : untrusted_run(fs->host, argv, fd, -1, &result, err);

        free(result.out);
        if (r < 0)
                return r;
        if (result.status == 0 || result.status == QEMU_IMG_LEAKS)
                return 0;
        return error_set(err, -EUCLEAN,
                         "%s storage \"%s\": " MSG(IMAGE_DAMAGED_TRUNCATED, "the %s image is damaged or truncated: %s"),
                         fs->kind->type, fs->storage, format, result.last_error);
}

static int receive_image(FileStore *fs, NewFile *f, struct storaged_stream *s, struct storaged_error *err)
{
        int r = receive_file(fs, f, s, true, err);

        if (r == 0)
                r = import_check_image(fs, f->tmp.tree, f->tmp.rel, f->format, s->bytes, err);
        /* in a truncated image, tables point beyond the end */
        return r < 0 ? r : check_tables(fs, f->tmp.rel, layout_format_name(f->format), err);
}

static int receive(FileStore *fs, NewFile *f, const char *stream_format, struct storaged_stream *s,
                   struct storaged_error *err)
{
        int r = fs->host->stream_open(fs->host->handle, s, err);

        if (r < 0)
                return r;
        if (f->format == STORAGED_FORMAT_SUBVOL)
                return receive_tar(fs, f, s, err);
        if (s->bytes == 0 && f->vmid)
                return error_set(err, -EINVAL,
                                 "storage \"%s\": " MSG(STREAM_ANNOUNCES_VOLUME_BYTES,
                                                        "the stream announces a volume of 0 bytes"),
                                 fs->storage);
        if (strcmp(stream_format, "raw+size") != 0)
                return receive_image(fs, f, s, err);
        if (f->format == STORAGED_FORMAT_RAW)
                return receive_file(fs, f, s, false, err);
        return receive_guest_view(fs, f, s, err);
}

/* Chooses the name and creates the temporary. */
static int begin_guest(FileStore *fs, const struct storaged_import_spec *spec, STORAGED_VOL, NewFile *f,
                       const char *prefix, struct storaged_error *err)
{
        uint32_t format = layout_format(vol->format);
        int r = newfile_name(fs, vol->vmid, format, prefix, vol->name, f, err);

        if (r == -EEXIST && spec->allow_rename) {
                if (err)
                        err->code = 0;
                r = newfile_name(fs, vol->vmid, format, prefix, NULL, f, err);
        }
        return r < 0 ? r : newfile_prepare(fs, fs->data, f, err);
}

static int begin_other(FileStore *fs, STORAGED_VOL, NewFile *f, struct storaged_error *err)
{
        TreeAttr attr;
        int r = layout_path(fs, vol, f->rel, err);

        if (r < 0)
                return r;
        if (fs->data->ops->stat(fs->data, f->rel, &attr) == 0)
                return error_set(err, -EEXIST,
                                 MSG(STORAGE_VOLUME_ALREADY_EXISTS, "%s storage \"%s\": volume %s already exists"),
                                 fs->kind->type, fs->storage, vol->volname);
        r = tree_mkdir_p(fs->data, layout_dir(fs, vol->content), STORE_DIR_MODE);
        if (r < 0)
                return store_fail(fs, err, r, "create the directory", layout_dir(fs, vol->content));
        f->format = STORAGED_FORMAT_RAW;
        f->tmp.tree = fs->data;
        return store_tmp_name(fs, f->rel, f->tmp.rel, err);
}

int filestore_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                            char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(newfile_dropp) NewFile f = NEWFILE_INIT;
        struct storaged_stream s = STREAM_OF(fs->storage, fd);
        bool is_image = layout_is_image(vol);
        uint32_t format = is_image ? layout_format(vol->format) : STORAGED_FORMAT_RAW;
        const char *prefix = vol->is_base ? "base" : format == STORAGED_FORMAT_SUBVOL ? "subvol" : "vm";
        int r;

        if (!is_accepted(spec->stream_format, format) || (format == STORAGED_FORMAT_SUBVOL && fs->kind->has_no_subvol))
                return error_set_param(err, -EOPNOTSUPP, "format",
                                       "%s storage \"%s\": " MSG(STREAM_CANNOT_IMPORTED_VOLUME,
                                                                 "a %.32s stream can't be imported as volume \"%s\""),
                                       fs->kind->type, fs->storage, spec->stream_format, vol->volname);
        r = store_reach(fs, FILESTORE_CONTROL | FILESTORE_DATA, err);
        if (r == 0)
                r = is_image ? begin_guest(fs, spec, vol, &f, prefix, err) : begin_other(fs, vol, &f, err);
        if (r == 0)
                r = receive(fs, &f, spec->stream_format, &s, err);
        if (r == 0 && !is_image)
                r = admit_file(fs, vol, f.rel, f.tmp.rel, err);
        if (r == 0)
                r = store_fault(fs, "import.written", err);
        if (r == 0)
                r = newfile_publish(fs, &f, prefix, err);
        if (r == 0)
                r = store_fault(fs, "import.linked", err);
        if (r < 0)
                return r;
        if (is_image)
                return layout_volname(0, NULL, vol->vmid, f.file, ret_volname, err);
        memcpy(ret_volname, vol->volname, strlen(vol->volname) + 1);
        return 0;
}
