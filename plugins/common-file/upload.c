/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uploads files: ISO images, templates, snippets, backups and images to import. Copies them to a temporary,
 * within the kernel if possible, then renames it and replaces an existing file, as Proxmox VE does.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "common-file/import.h"
#include "common-file/layout.h"
#include "common-file/partial.h"
#include "common-file/store.h"

#define COPY_CHUNK (8u << 20)
#define COPY_BUFFER (256u * 1024)
#define ZERO_BLOCK (64u * 1024)

/* Writes n bytes at the offset, except blocks of zeroes. */
static int write_sparse(int fd, const char *buf, size_t n, uint64_t offset)
{
        for (size_t at = 0; at < n;) {
                size_t k = n - at < ZERO_BLOCK ? n - at : ZERO_BLOCK;
                bool is_zero = buf[at] == 0 && memcmp(buf + at, buf + at + 1, k - 1) == 0;
                ssize_t w = is_zero ? (ssize_t) k : pwrite(fd, buf + at, k, (off_t) (offset + at));

                if (w < 0 && errno == EINTR)
                        continue;
                if (w < 0)
                        return -errno;
                at += (size_t) w;
        }
        return 0;
}

static int copy_by_buffer(int from, int to, uint64_t at, uint64_t n, uint64_t *ret_n)
{
        AUTO(freep) char *buf = malloc(COPY_BUFFER);
        uint64_t done = 0;

        if (!buf)
                return -ENOMEM;
        while (done < n) {
                size_t want = n - done < COPY_BUFFER ? (size_t) (n - done) : COPY_BUFFER;
                ssize_t k = pread(from, buf, want, (off_t) (at + done));
                int r;

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return -errno;
                if (k == 0)
                        break;
                r = write_sparse(to, buf, (size_t) k, at + done);
                if (r < 0)
                        return r;
                done += (uint64_t) k;
        }
        *ret_n = done;
        return 0;
}

static int copy(FileStore *fs, int from, int to, uint64_t bytes)
{
        bool in_kernel = true;

        for (uint64_t at = 0; at < bytes;) {
                uint64_t n = bytes - at < COPY_CHUNK ? bytes - at : COPY_CHUNK, done = 0;
                off_t in = (off_t) at, out = (off_t) at;

                if (in_kernel) {
                        ssize_t k = copy_file_range(from, &in, to, &out, (size_t) n, 0);

                        if (k < 0 && errno != EXDEV && errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP)
                                return -errno;
                        in_kernel = k > 0; /* 0 may mean that the file system doesn't support it */
                        done = k > 0 ? (uint64_t) k : 0;
                }
                if (!in_kernel) {
                        int r = copy_by_buffer(from, to, at, n, &done);

                        if (r < 0)
                                return r;
                        if (done == 0)
                                return -EIO; /* shorter than announced */
                }
                at += done;
                if (fs->host->progress(fs->host->handle, at, bytes) != 0)
                        return -ECANCELED;
        }
        return fsync(to) < 0 ? -errno : 0;
}

static int receive(FileStore *fs, const struct storaged_upload_spec *spec, int to)
{
        AUTO(freep) char *buf = malloc(COPY_BUFFER);
        uint32_t filled = 0;
        uint64_t at = 0;

        if (!buf)
                return -ENOMEM;
        for (;;) {
                int n = spec->read(spec->source, buf + filled, COPY_BUFFER - filled);

                if (n < 0 && n != -EAGAIN)
                        return n;
                if (n > 0)
                        filled += (uint32_t) n;
                if (n == 0 || filled == COPY_BUFFER) {
                        int r = write_sparse(to, buf, filled, at);

                        if (r < 0)
                                return r;
                        at += filled;
                        filled = 0;
                }
                if (fs->host->progress(fs->host->handle, at + filled, n == 0 ? at : spec->bytes) != 0)
                        return -ECANCELED;
                if (n == 0)
                        return ftruncate(to, (off_t) at) < 0 || fsync(to) < 0 ? -errno : 0;
        }
}

int upload_name_volume(FileStore *fs, uint32_t content, const char *filename, struct storaged_volname *ret,
                       struct storaged_error *err)
{
        char volname[STORAGED_VOLNAME_MAX];
        const char *word = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int n;

        for (int i = 0; i < LAYOUT_N_CONTENTS; i++)
                if (layout_contents[i].content == content && content != STORAGED_CONTENT_IMAGES &&
                    content != STORAGED_CONTENT_ROOTDIR)
                        word = layout_contents[i].name;
        if (!word)
                return error_set_param(err, -EINVAL, "content",
                                       MSG(ONLY_ISO_VZTMPL_BACKUP_SNIPPETS,
                                           "only iso, vztmpl, backup, snippets and import can be uploaded"));
        n = snprintf(volname, sizeof(volname), "%s/%s", word, filename);
        if (n < 0 || (size_t) n >= sizeof(volname) || strchr(filename, '/') || filename[0] == '.')
                return error_set_param(err, -EINVAL, "filename",
                                       MSG(NOT_VALID_FILE_NAME, "\"%.64s\" is not a valid file name: it must not "
                                                                "contain a slash, begin with a dot or be too long"),
                                       filename);
        ret->size = (uint32_t) sizeof(*ret);
        if (fs->host->parse_volname(fs->host->handle, volname, ret, &why) < 0)
                return error_set_param(err, -EINVAL, "filename", "%s", why.text);
        return 0;
}

int filestore_upload(void *self, const struct storaged_upload_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
                     struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(store_tmp_dropp) StoreTmp tmp = { 0 };
        AUTO(closep) int fd = -EBADF;
        struct storaged_volname vol = { .size = sizeof(vol) };
        char rel[TREE_PATH_MAX];
        int r = upload_name_volume(fs, spec->content, spec->filename, &vol, err);

        if (r == 0)
                r = store_reach_volume(fs, &vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err);
        if (r == 0)
                r = store_tmp_name(fs, rel, tmp.rel, err);
        if (r < 0)
                return r;
        r = tree_mkdir_p(fs->data, layout_dir(fs, spec->content), STORE_DIR_MODE);
        if (r < 0)
                return store_fail(fs, err, r, "create the directory", layout_dir(fs, spec->content));
        fd = tree_local_openat(fs->data, tmp.rel, O_RDWR | O_CREAT | O_EXCL, 0644);
        if (fd < 0)
                return store_fail(fs, err, fd, "write", rel);
        tmp.tree = fs->data;
        if (ftruncate(fd, (off_t) spec->bytes) < 0) /* tells other uploads what this one needs */
                return store_fail(fs, err, -errno, "write", rel);
        r = partial_check_free_space(fs, &vol, tmp.rel, spec->bytes, NULL, err);
        if (r < 0)
                return r;
        r = spec->read ? receive(fs, spec, fd) : copy(fs, spec->fd, fd, spec->bytes);
        if (r == -ECONNABORTED)
                return error_set(err, r,
                                 MSG(UPLOAD_INTERRUPTED_REFUSED,
                                     "the upload of \"%s\" was interrupted or refused: nothing was stored"),
                                 vol.volname);
        if (r < 0)
                return store_fail(fs, err, r, "write", rel);
        r = admit_file(fs, &vol, rel, tmp.rel, err);
        if (r == 0)
                r = store_fault(fs, "upload.written", err);
        if (r < 0)
                return r;
        r = store_replace(fs, tmp.rel, rel);
        if (r < 0)
                return store_fail(fs, err, r, "rename the upload to", rel);
        tmp.tree = NULL;
        memcpy(ret_volname, vol.volname, strlen(vol.volname) + 1);
        return 0;
}
