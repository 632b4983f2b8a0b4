/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs qemu-img. File names are absolute paths or have no colon, and formats are always given, so that qemu-img doesn't
 * guess a protocol or a format. The last line on stderr goes into the error message.
 */
#include "common/qemu-img.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/untrusted.h"
#include "common-file/store.h"

#define NEW_IMAGE_BYTES (1u << 20)
#define QEMU_IMG_LEAKS 3 /* exit status: leaked clusters, which are harmless */

static const struct {
        const char *text;
        int code;
} reasons[] = {
        { "No space left on device", -ENOSPC },
        { "Disk quota exceeded", -EDQUOT },
        { "Failed to get", -EBUSY }, /* … "write" lock */
        { "Is another process using the image", -EBUSY },
        { "No such file or directory", -ENOENT },
        { "Permission denied", -EACCES },
        { "Read-only file system", -EROFS },
        { "does not support", -EOPNOTSUPP },
};

/* "    (12.34/100%)" */
static void pass_progress(void *userdata, const char *line)
{
        FileStore *fs = userdata;
        double percent;

        if (sscanf(line, " (%lf/100%%", &percent) == 1 && percent >= 0 && percent <= 100)
                (void) fs->host->progress(fs->host->handle, (uint64_t) (percent * 100), 10000);
}

/* `last` gets the last line of stderr. *ret_status is only set if the program ran. */
static int run(FileStore *fs, const char *const *argv, int *ret_status, char last[static 512],
               struct storaged_error *err)
{
        struct storaged_proc proc = {
                .size = sizeof(proc),
                .argv = argv,
                .stdin_fd = -1,
                .stdout_fd = -1,
                .progress = pass_progress,
                .userdata = fs,
        };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = fs->host->proc_run(fs->host->handle, &proc, &result, err);

        free(result.out);
        if (r < 0)
                return r;
        *ret_status = result.status;
        (void) snprintf(last, 512, "%s", result.last_error);
        return 0;
}

/* NFS reports a failed write late, so qemu-img reads the new image back and says that it is invalid. */
static bool is_full(FileStore *fs)
{
        TreeSpace space;

        return fs->control && fs->control->ops->space(fs->control, &space) == 0 && space.avail_bytes < NEW_IMAGE_BYTES;
}

int qemu_img_run(FileStore *fs, const char *const *argv, const char *action, const char *rel,
                 struct storaged_error *err)
{
        char last[512];
        int status, code = -EIO, r = run(fs, argv, &status, last, err);

        if (r < 0 || status == 0)
                return r;
        for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
                if (strstr(last, reasons[i].text)) {
                        code = reasons[i].code;
                        break;
                }
        if (code == -EIO && strcmp(argv[1], "create") == 0 && is_full(fs))
                code = -ENOSPC;
        if (code == -ENOSPC)
                return store_fail(fs, err, code, action, rel);
        return error_set(err, code, "%s storage \"%s\": cannot %s %s/%s: qemu-img %s: %s", fs->kind->type, fs->storage,
                         action, fs->path, rel, argv[1],
                         last[0]        ? last
                         : status > 128 ? "killed"
                                        : "failed without a message");
}

int qemu_img_check(FileStore *fs, const char *rel, const char *format, struct storaged_error *err)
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
        return error_set(err, -EIO, "%s storage \"%s\": the %s image is damaged or truncated: %s", fs->kind->type,
                         fs->storage, format, result.last_error);
}
