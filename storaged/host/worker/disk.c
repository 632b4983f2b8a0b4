/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chooses how a disk is accessed. */
#include "host/worker/disk.h"

#include <inttypes.h>

#include <storaged/cleanup.h>

#include "base/str.h"
#include "host/worker/heap.h"

int disk_open(Disk *d, const char *path, const char *format, bool is_writable, struct storaged_error *err)
{
        d->name = path;
        return path[0] == '/' && str_eq(format, "raw") ? disk_open_file(d, path, is_writable, err)
                                                       : disk_open_image(d, path, format, NULL, is_writable, err);
}

static int plugin_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        return d->plugin->read(d->plugin->self, buf, n, offset);
}

static int plugin_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        return d->plugin->write(d->plugin->self, buf, n, offset);
}

static int plugin_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        if (d->plugin->is_hole)
                run->is_hole = d->plugin->is_hole(d->plugin->self, offset, &run->end);
        return 0;
}

static int plugin_flush(Disk *d)
{
        return d->plugin->flush(d->plugin->self);
}

static void plugin_close(Disk *d)
{
        (void) d;
        heap_keep_little();
}

int disk_open_spec(Disk *d, const struct storaged_disk *spec, bool is_writable, struct storaged_error *err)
{
        static const DiskOps ops = {
                .read = plugin_read, .write = plugin_write, .find_run = plugin_find_run, .close = plugin_close
        };
        static const DiskOps flushing = { .read = plugin_read,
                                          .write = plugin_write,
                                          .flush = plugin_flush,
                                          .find_run = plugin_find_run,
                                          .close = plugin_close };

        d->plugin = spec;
        d->name = spec->name;
        d->needs_room = spec->make_room;
        d->cluster_bytes = spec->cluster_bytes;
        if (spec->image)
                return disk_open_image(d, spec->image, spec->format, spec->snapshot, is_writable, err);
        if (is_writable ? !spec->write : !spec->read)
                return disk_open_fd(d, spec->name, spec->fd, 0, err);
        heap_keep_buffers();
        d->ops = spec->flush ? &flushing : &ops;
        d->size = spec->bytes;
        if (spec->flags & DISK_FLAG_HASHING)
                d->hashing = (const HashingDisk *) spec;
        return 0;
}

int disk_explain(const Disk *d, int code, bool is_write, uint64_t offset, struct storaged_error *err)
{
        if (d->plugin && d->plugin->explain)
                return d->plugin->explain(d->plugin->self, code, is_write, offset, err);
        return error_set(err, code, "can't %s %s at byte %" PRIu64 ": %s", is_write ? "write" : "read", d->name, offset,
                         strerror(-code));
}

void disk_close(Disk *d)
{
        if (d->ops && d->ops->close)
                d->ops->close(d);
        closep(&d->fd);
        closep(&d->direct_fd);
        *d = (Disk) DISK_INIT;
}
