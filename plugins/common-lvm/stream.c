/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports and imports volumes. The blocks of a new LV contain old data of others, so an import must write every
 * byte. For zeroes it uses a command to the device. A thin pool that zeroes new blocks needs no zeroes at all.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/str.h"
#include "common-lvm/store.h"

/* An LV as the host's copy engine takes it. */
typedef struct LvDisk {
        struct storaged_disk disk;
        const Lvm *l;
        const char *name;
        char path[PATH_MAX];
} LvDisk;

static void lv_disk_close(LvDisk *d)
{
        closep(&d->disk.fd);
}

static int explain(void *self, int code, bool is_write, uint64_t offset, struct storaged_error *err)
{
        const LvDisk *d = self;

        if (is_write)
                return error_set(err, code, "storage \"%s\": cannot write to %s/%s: %s", d->l->storage, d->l->vg,
                                 d->name, strerror(-code));
        return error_set(err, code, "storage \"%s\": " MSG(CANNOT_READ_AT, "cannot read %s/%s at %" PRIu64 ": %s"),
                         d->l->storage, d->l->vg, d->name, offset, strerror(-code));
}

/* *d can be closed in any case. */
static int lv_disk_open(LvDisk *d, const Lvm *l, const char *name, const char *format, int flags,
                        struct storaged_error *err)
{
        *d = (LvDisk) {
                .disk = { .size = sizeof(d->disk), .name = d->path, .fd = -EBADF, .self = d, .explain = explain },
                .l = l,
                .name = name
        };
        (void) snprintf(d->path, sizeof(d->path), "%s/%s", l->path, name);
        if (strcmp(format, "raw") != 0) {
                d->disk.image = d->path;
                d->disk.format = format;
                return 0;
        }
        d->disk.fd = open(d->path, flags | O_CLOEXEC);
        return d->disk.fd < 0 ? error_set(err, -errno, "storage \"%s\": " MSG(CANT_OPEN, "cannot open %s: %m"),
                                          l->storage, d->path)
                              : 0;
}

/* --- export */

/* The sectors that this node has written to the device, by the kernel's count; 0 if it does not tell. */
static uint64_t count_written(const char *device)
{
        AUTO(fclosep) FILE *f = NULL;
        uint64_t sectors = 0;
        struct stat st;
        char path[64];

        if (stat(device, &st) < 0)
                return 0;
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(st.st_rdev), minor(st.st_rdev));
        f = fopen(path, "re");
        return f && fscanf(f, "%*u %*u %*u %*u %*u %*u %" SCNu64, &sectors) == 1 ? sectors : 0;
}

int lvm_export_data(Lvm *l, const char *name, const char *format, int fd, struct storaged_error *err)
{
        AUTO(lv_disk_close) LvDisk d;
        struct storaged_stream s = STREAM_OF(l->storage, fd);
        AUTO(freep) char *volid = NULL;
        int r = lv_disk_open(&d, l, name, format, O_RDONLY, err);
        uint64_t written;

        if (d.disk.fd >= 0) /* earlier writes that are still in the page cache must not count */
                (void) fdatasync(d.disk.fd);
        written = count_written(d.path);
        if (r >= 0)
                r = l->host->stream_send(l->host->handle, &s, &d.disk, err);
        if (r < 0 || count_written(d.path) == written)
                return r;
        /* A guest has written meanwhile, so the stream is a mixture of states. */
        (void) str_printf(&volid, "%s:%s", l->storage, name);
        return error_set(
                err, -ESTALE,
                MSG(ACTIVATED_CHANGED_WHILE_TASK_USED,
                    "volume '%s' was activated or changed while this task used it: stop its guest, and try again"),
                volid ?: name);
}

/* --- import */

int lvm_import_name(Lvm *l, const struct storaged_import_spec *spec, STORAGED_VOL, uint32_t format,
                    char ret[static LVM_NAME_MAX], struct storaged_error *err)
{
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_new_name(l, vol->vmid, format, vol->name, ret, err);
        return r == -EEXIST && spec->allow_rename ? lvm_new_name(l, vol->vmid, format, NULL, ret, err) : r;
}

int lvm_import_begin(Lvm *l, const struct storaged_import_spec *spec, STORAGED_VOL, uint32_t format, int fd,
                     struct storaged_stream *s, char ret_name[static LVM_NAME_MAX], struct storaged_error *err)
{
        int r = 0;

        if (strcmp(spec->stream_format, "raw+size") != 0)
                return error_set_param(err, -EOPNOTSUPP, "format",
                                       MSG(STREAM_CANNOT_IMPORTED_VOLUME_USE,
                                           "a %.32s stream can't be imported as volume \"%s\" on %s; use raw+size"),
                                       spec->stream_format, vol->volname, l->dir.type);
        r = lvm_import_name(l, spec, vol, format, ret_name, err);
        *s = (struct storaged_stream) STREAM_OF(l->storage, fd);
        if (r == 0)
                r = l->host->stream_open(l->host->handle, s, err);
        if (r == 0 && s->bytes == 0)
                return error_set(err, -EINVAL,
                                 "storage \"%s\": " MSG(STREAM_ANNOUNCES_VOLUME_BYTES,
                                                        "the stream announces a volume of 0 bytes"),
                                 l->storage);
        return r;
}

int lvm_import_data(Lvm *l, const char *name, struct storaged_stream *s, struct storaged_error *err)
{
        AUTO(lv_disk_close) LvDisk d;
        int r = lv_disk_open(&d, l, name, "raw", O_WRONLY, err);

        if (l->skips_zeroes)
                d.disk.flags = STORAGED_DISK_ZEROED;
        if (r == 0)
                r = l->host->stream_receive(l->host->handle, s, &d.disk, err);
        return r < 0 ? r : stream_need_all(s, err);
}
