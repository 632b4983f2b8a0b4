/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-target.h"

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/backup-reserve.h"

#define RESERVE_CHECK_BYTES (4u << 20)

/* --- the image */

/* Runs `qemu-img WORDS PATH SIZE`. `words` are separated by blanks, which no layer has in its name. */
static int run_qemu_img(const BackupTarget *t, const char *words, uint64_t size)
{
        AUTO(freep) char *bytes = xasprintf("%ju", (uintmax_t) size);
        AUTO(strlist_deinit) StrList options = STRLIST_INIT;
        const struct storaged_host *host = t->call->target->host;
        const char *argv[16] = { "qemu-img" };
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        size_t n = 1;

        alloc_check(strlist_split(&options, words, " ") >= 0);
        VEC_EACH (word, &options)
                argv[n++] = *word;
        argv[n++] = t->path;
        argv[n] = bytes;
        TRY(host->proc_run(host->handle, &proc, &result, t->call->err));
        free(result.out);
        if (result.status != 0)
                return error_set(t->call->err, -EIO, MSG(CANNOT_WRITE, "can't write %s: %s"), t->path,
                                 result.last_error);
        return 0;
}

/* QEMU compresses only in images of whole clusters. So such an image gets its true size when it is finished. */
static uint64_t get_working_size(const BackupTarget *t)
{
        return t->is_compressed ? roundup(t->size, BACKUP_BLOCK) : t->size;
}

int backup_target_create(BackupTarget *t)
{
        const size_t n = t->below->n;
        AUTO(freep) char *backing = n > 0 ? xasprintf("-u -F qcow2 -b %s", t->below->items[n - 1].name) : NULL;
        AUTO(freep)
        char *words = xasprintf("create -q -f qcow2 %s %s", t->is_compressed ? "-o compression_type=zstd" : "",
                                backing ?: "");
        AUTO(freep) char *image = backup_chain_name_target(t->below->items, n, t->path, t->is_compressed);
        /* The file is created here, so that nobody else can ever open it. */
        AUTO(closep) int fd = open(t->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, BACKUP_FILE_MODE);

        if (fd < 0)
                return error_set(t->call->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), t->path);
        TRY(run_qemu_img(t, words, get_working_size(t)));
        t->disk.name = t->path;
        return disk_open_image(&t->disk, image, NULL, NULL, true, t->call->err);
}

int backup_target_finish(BackupTarget *t, uint64_t *ret)
{
        /* SMB passes fsync() on to the server only for a file that is open for writing. */
        AUTO(closep) int fd = open(t->path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
        struct statx st;

        if (fd < 0)
                return error_set(t->call->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), t->path);
        disk_close(&t->disk);
        if (get_working_size(t) != t->size)
                TRY(run_qemu_img(t, "resize -q -f qcow2 --shrink", t->size));
        if (fsync(fd) < 0 || statx(fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_SIZE, &st) < 0)
                return error_set(t->call->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), t->path);
        *ret = st.stx_size;
        return 0;
}

/* --- the space that stays free */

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
        const uint64_t bytes = backup_reserve_get_bytes((uint64_t) space.f_blocks * space.f_frsize);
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

int backup_run_within_reserve(Call *c, const char *directory, int (*run)(void *data), void *data)
{
        CopyControl *control = &c->target->transfer->control;
        Reserve reserve = { directory, *control };
        int r = -ENOSPC;

        *control = (CopyControl) { report_within_reserve, &reserve, control->rate };
        if (!is_reached(&reserve))
                r = run(data);
        *control = reserve.inner;
        if (reserve.bytes == 0)
                return r;
        return error_set(c->err, -ENOSPC,
                         MSG(BACKUP_REACHES_RESERVE,
                             "storage '%s' has less than %ju MiB left, which a backup keeps free for "
                             "guests: remove older backups, or choose another storage"),
                         c->target->storage, (uintmax_t) (reserve.bytes >> 20));
}
