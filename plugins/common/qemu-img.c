/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs qemu-img. File names are absolute paths or have no colon, and formats are always given, so that qemu-img doesn't
 * guess a protocol or a format. The last line on stderr goes into the error message.
 */
#include "common/qemu-img.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"

static const struct {
        const char *text;
        int code;
} reasons[] = {
        { PUBLIC_MSG(ERRNO_NO_SPACE, "No space left on device"), -ENOSPC },
        { MSG(DISK_QUOTA_EXCEEDED, "Disk quota exceeded"), -EDQUOT },
        { "Failed to get", -EBUSY }, /* … "write" lock */
        { "Is another process using the image", -EBUSY },
        { PUBLIC_MSG(ERRNO_NOT_FOUND, "No such file or directory"), -ENOENT },
        { PUBLIC_MSG(ERRNO_ACCESS, "Permission denied"), -EACCES },
        { PUBLIC_MSG(ERRNO_READ_ONLY, "Read-only file system"), -EROFS },
        { "does not support", -EOPNOTSUPP },
};

/* "    (12.34/100%)" */
static void pass_progress(void *userdata, const char *line)
{
        const struct storaged_host *host = userdata;
        double percent;

        if (sscanf(line, " (%lf/100%%", &percent) == 1 && percent >= 0 && percent <= 100)
                (void) host->progress(host->handle, (uint64_t) (percent * 100), 10000);
}

int qemu_img_run(const ImageDir *dir, const char *const *argv, const char *action, const char *rel,
                 struct storaged_error *err)
{
        return qemu_img_ask(dir, argv, action, rel, NULL, err);
}

int qemu_img_ask(const ImageDir *dir, const char *const *argv, const char *action, const char *rel, char **ret,
                 struct storaged_error *err)
{
        struct storaged_proc proc = {
                .size = sizeof(proc),
                .argv = argv,
                .stdin_fd = -1,
                .stdout_fd = -1,
                .progress = ret ? NULL : pass_progress,
                .userdata = (void *) dir->host,
        };
        struct storaged_proc_result result = { .size = sizeof(result) };
        const char *last = result.last_error;
        int code = -EIO, r = dir->host->proc_run(dir->host->handle, &proc, &result, err);

        if (ret && r >= 0 && result.status == 0)
                *ret = result.out;
        else
                free(result.out);
        if (r < 0 || result.status == 0)
                return r;
        for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
                if (strstr(last, reasons[i].text)) {
                        code = reasons[i].code;
                        break;
                }
        if (code == -ENOSPC)
                return error_set(err, code, "%s storage \"%s\": cannot %s %s/%s: %s", dir->type, dir->storage, action,
                                 dir->path, rel, strerror(ENOSPC));
        return error_set(err, code, "%s storage \"%s\": cannot %s %s/%s: qemu-img %s: %s", dir->type, dir->storage,
                         action, dir->path, rel, argv[1],
                         last[0]               ? last
                         : result.status > 128 ? "killed"
                                               : MSG(FAILED_WITHOUT_MESSAGE, "failed without a message"));
}
