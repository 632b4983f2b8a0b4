/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/image-file.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/gfs2_ondisk.h>
#include <linux/magic.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/procfs.h"
#include "base/try.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/lookup.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TAR_BLOCK 512
#define TAR_TYPE 156
#define TAR_MAGIC 257
#define STAT_WRITTEN_SECTORS 6

typedef struct Window {
        int fd;
        uint64_t offset;
} Window;

static ssize_t read_window(void *window, void *buf, size_t n, uint64_t offset)
{
        const Window *w = window;
        ssize_t got = pread(w->fd, buf, n, (off_t) (w->offset + offset));

        return got < 0 ? -errno : got;
}

/*
 * Returns whether a plain tar header directly precedes the archive member at w->offset. If it does not, the archive is
 * compressed, or the member is sparse or has a long name.
 */
static bool follows_plain_header(const Window *w)
{
        char header[TAR_BLOCK + 1] = "";

        return pread(w->fd, header, TAR_BLOCK, (off_t) w->offset - TAR_BLOCK) == TAR_BLOCK &&
               str_skip(header + TAR_MAGIC, "ustar") && strchr("0", header[TAR_TYPE]) && !strstr(header, "GNUSparse");
}

static bool is_archive(Window *w)
{
        static const char *const magics[] = { "\x1f\x8b\x08", "\3757zXZ", "\x28\xb5\x2f\xfd", "BZh", "PK\3\4",
                                              "7z\xbc\xaf",   "VMA" };
        char head[TAR_BLOCK + 1] = "";

        (void) read_window(w, head, TAR_BLOCK, 0);
        for (size_t i = 0; i < ELEMENTSOF(magics); i++)
                if (str_skip(head, magics[i]))
                        return true;
        return str_skip(head + TAR_MAGIC, "ustar");
}

static const char *find_magic(Window *w)
{
        static const char *const formats[][2] = { { "QFI\xfb", "qcow2" },
                                                  { "KDMV", "vmdk" },
                                                  { "vhdxfile", "vhdx" },
                                                  { "conectix", "vpc" },
                                                  { "<<< ", "vdi" } };
        char head[16] = "";

        (void) read_window(w, head, sizeof(head) - 1, 0);
        for (size_t i = 0; i < ELEMENTSOF(formats); i++)
                if (str_skip(head, formats[i][0]))
                        return formats[i][1];
        return NULL;
}

/*
 * Whether a VDI image is shorter than its header says. `qemu-img check` does not notice that, and QEMU reads zeroes
 * instead of the missing blocks.
 */
static bool is_truncated_vdi(Window *w, uint64_t file_size)
{
        enum { SIGNATURE = 16, DATA_OFFSET = 86, BLOCK_BYTES = 94, N_ALLOCATED = 97, N_WORDS };
        uint32_t header[N_WORDS] = { 0 };

        (void) read_window(w, header, sizeof(header), 0);
        return le32toh(header[SIGNATURE]) == 0xbeda107f &&
               w->offset + le32toh(header[DATA_OFFSET]) +
                               (uint64_t) le32toh(header[BLOCK_BYTES]) * le32toh(header[N_ALLOCATED]) >
                       file_size;
}

static bool is_same(const struct stat *st, const char *path)
{
        AUTO(lookup_deinit) Lookup other = { 0 };

        if (!path || path[0] != '/' || lookup_path(path, &other) < 0)
                return false;
        return S_ISBLK(st->st_mode) ? S_ISBLK(other.st.st_mode) && st->st_rdev == other.st.st_rdev
                                    : st->st_dev == other.st.st_dev && st->st_ino == other.st.st_ino;
}

static int find_reader(void *file, const OpenFile *f)
{
        return str_eq(f->path, ((const Lookup *) file)->real) ? f->pid : 0;
}

static int find_writer(void *file, const OpenFile *f)
{
        return find_reader(file, f) && open_file_is_written(f) ? f->pid : 0;
}

/* Whether a mount, another device or a loop device uses the file. */
static bool is_held_by_kernel(const Lookup *file)
{
        AUTO(globfree) glob_t loops = { 0 };
        AUTO(closep) int fd = S_ISBLK(file->st.st_mode) ? open(file->real, O_RDONLY | O_EXCL | O_CLOEXEC) : -EBADF;

        if (S_ISBLK(file->st.st_mode) && fd < 0)
                return true;
        (void) glob("/sys/block/loop*/loop/backing_file", 0, NULL, &loops);
        for (size_t i = 0; i < loops.gl_pathc; i++) {
                AUTO(freep) char *path = NULL;

                if (fs_read_file(loops.gl_pathv[i], PATH_MAX, &path, NULL) >= 0 &&
                    str_eq(str_skip(path, file->real), "\n"))
                        return true;
        }
        return false;
}

/* Returns a number that changes with each write: a file's mtime, or a device's count of written sectors. */
static uint64_t get_version(const struct stat *st)
{
        AUTO(strlist_deinit) StrList counts = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        char path[64];

        if (S_ISREG(st->st_mode))
                return (uint64_t) st->st_mtim.tv_sec * 1000000 + (uint64_t) st->st_mtim.tv_nsec / 1000;
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(st->st_rdev), minor(st->st_rdev));
        if (fs_read_file(path, 4096, &text, NULL) >= 0)
                (void) strlist_split(&counts, text, " ");
        return counts.n > STAT_WRITTEN_SECTORS ? strtoull(counts.items[STAT_WRITTEN_SECTORS], NULL, 10) : 0;
}

static bool is_on_network(int fd)
{
        struct statfs fs;

        return fstatfs(fd, &fs) < 0 || fs.f_type == NFS_SUPER_MAGIC || fs.f_type == CEPH_SUPER_MAGIC ||
               fs.f_type == SMB2_SUPER_MAGIC || fs.f_type == FUSE_SUPER_MAGIC || fs.f_type == OCFS2_SUPER_MAGIC ||
               fs.f_type == CIFS_SUPER_MAGIC || fs.f_type == GFS2_MAGIC;
}

int image_file_inspect(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *path = json_get_string(args, "path") ?: "";
        AUTO(lookup_deinit) Lookup file = { 0 };
        AUTO(closep) int fd = -EBADF;
        Window window = { .offset = json_get_uint(args, "offset", 0) };
        ImageInfo info;
        int writer;

        if (stat(path, &file.st) < 0 || !(file.real = realpath(path, NULL)))
                return error_set(err, -errno, MSG(CANNOT_READ, "can't read %s: %m"), path);
        if (!S_ISREG(file.st.st_mode) && !S_ISBLK(file.st.st_mode))
                return error_set(err, -EINVAL,
                                 MSG(NEITHER_FILE_NOR_BLOCK_DEVICE, "%s is neither a file nor a block device"), path);
        window.fd = fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &file.st) < 0) /* open() makes NFS fetch fresh attributes */
                return error_set(err, -errno, MSG(CANNOT_READ, "can't read %s: %m"), path);
        if (window.offset > 0 && !follows_plain_header(&window))
                return error_set(err, -EINVAL,
                                 MSG(CANNOT_READ_DISK_INSIDE, "can't read a disk inside %s: unpack it with `tar -xf`"),
                                 path);
        *ret = json_empty_object();
        writer = TRY(procfs_each_file(find_writer, &file));
        JSON_SET(*ret, J_IF(writer > 0, J_UINT("writer", (uint64_t) writer)));
        JSON_EACH (name, json_get(args, "names"))
                if (is_same(&file.st, json_object_get_string(name)))
                        JSON_SET(json_ensure(*ret, "same", json_empty_object),
                                 J_BOOL01(json_object_get_string(name), true));
        JSON_SET(*ret, J_UINT("ctime", get_version(&file.st)), J_UINT("file-size", (uint64_t) file.st.st_size),
                 J_BOOL01("device", S_ISBLK(file.st.st_mode)),
                 J_BOOL01("truncated", is_truncated_vdi(&window, (uint64_t) file.st.st_size)),
                 J_BOOL01("archive", is_archive(&window)), J_STRING("resembles", find_magic(&window)),
                 J_BOOL01("network", is_on_network(fd)), J_BOOL01("mounted", is_held_by_kernel(&file)));
        JSON_SET(*ret,
                 J_BOOL01("refers", image_probe(read_window, &window, &info) < 0 || image_refers_to_files(&info)));
        return 0;
}

int image_file_remove(const char *path, json_object *bases, struct storaged_error *err)
{
        AUTO(lookup_deinit) Lookup file = { .real = realpath(path, NULL) };
        AUTO(freep)
        char *dir = file.real ? xstrndup(file.real, (size_t) (strrchr(file.real, '/') + 1 - file.real)) : NULL;
        AUTO_JSON *overlays = NULL;
        bool is_needed;

        if (!dir || lstat(path, &file.st) < 0 || !S_ISREG(file.st.st_mode))
                return error_set(err, -EINVAL, "%s is not a regular file: remove it yourself", path);
        if (layers_find_overlays(dir, &overlays, err) < 0)
                return -EIO;
        is_needed = procfs_each_file(find_reader, &file) != 0 || is_held_by_kernel(&file);
        JSON_EACH (overlay, overlays)
                is_needed |= is_same(&file.st, json_get_string(overlay, "path"));
        JSON_EACH (base, bases)
                is_needed |= is_same(&file.st, json_object_get_string(base));
        if (is_needed)
                return error_set(
                        err, -EBUSY,
                        MSG(OPEN_GUEST_ANOTHER_IMAGE_NEEDS, "%s is still open, or a guest or another image needs it"),
                        path);
        return unlink(path) < 0 ? error_set(err, -errno, MSG(CANNOT_REMOVE, "can't remove %s: %m"), path) : 0;
}
