/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "rbd/disk.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/str.h"

#define PART (UINT64_C(4) << 20) /* the usual size of an object */
#define FSID_SIZE 37

/* --- requests, from several threads */

static void begin_request(RbdDisk *d)
{
        (void) pthread_mutex_lock(&d->mutex);
        if (d->n_requests++ == 0)
                ceph_watch_resume(&d->store->cluster.watch);
        (void) pthread_mutex_unlock(&d->mutex);
}

static int end_request(RbdDisk *d, ssize_t done, size_t n)
{
        (void) pthread_mutex_lock(&d->mutex);
        (--d->n_requests == 0 ? ceph_watch_pause : ceph_watch_again)(&d->store->cluster.watch);
        (void) pthread_mutex_unlock(&d->mutex);
        return done < 0 ? (int) done : (size_t) done < n ? -EIO : 0;
}

static int disk_read(void *self, void *buf, size_t n, uint64_t offset)
{
        RbdDisk *d = self;

        begin_request(d);
        return end_request(d, rbd_read2(d->image, offset, n, buf, LIBRADOS_OP_FLAG_FADVISE_NOCACHE), n);
}

static int disk_write(void *self, const void *buf, size_t n, uint64_t offset)
{
        RbdDisk *d = self;

        begin_request(d);
        return end_request(d, rbd_write(d->image, offset, n, buf), n);
}

static bool disk_is_hole(void *self, uint64_t offset, uint64_t *ret_end)
{
        const RbdDisk *d = self;
        uint64_t i = offset / PART, n = howmany(d->disk.bytes, PART);
        bool is_hole = isclr(d->map, i);

        while (i < n && isclr(d->map, i) == is_hole)
                i++;
        *ret_end = i * PART;
        return is_hole;
}

static int explain(void *self, int code, bool is_write, uint64_t offset, STORAGED_ERR)
{
        RbdDisk *d = self;

        (void) offset;
        ceph_watch_resume(&d->store->cluster.watch); /* finding the reason asks Ceph */
        return image_fail(d->store, code, is_write ? "write" : "read", d->disk.name, err);
}

void rbd_disk_init(RbdDisk *d, RbdStore *s, rbd_image_t image, const char *name, uint64_t bytes)
{
        *d = (RbdDisk) { .disk = { .size = sizeof(d->disk),
                                   .flags = STORAGED_DISK_ZEROED,
                                   .name = name,
                                   .fd = -1,
                                   .bytes = bytes,
                                   .self = d,
                                   .read = disk_read,
                                   .write = disk_write,
                                   .explain = explain },
                         .store = s,
                         .image = image,
                         .mutex = PTHREAD_MUTEX_INITIALIZER };
}

void rbd_disk_deinit(RbdDisk *d)
{
        free(TAKE(d->map));
}

static int on_extent(uint64_t offset, size_t n, int exists, void *userdata)
{
        RbdDisk *d = userdata;

        ceph_watch_again(&d->store->cluster.watch);
        for (uint64_t i = offset / PART; exists && i * PART < MIN(offset + n, d->disk.bytes); i++) {
                d->data_bytes += isclr(d->map, i) ? PART : 0;
                setbit(d->map, i);
        }
        return 0;
}

int rbd_disk_read_map(RbdDisk *d, STORAGED_ERR)
{
        int r;

        d->map = calloc(d->disk.bytes / PART / NBBY + 1, 1);
        if (!d->map)
                return error_set(err, -ENOMEM, "out of memory");
        d->disk.is_hole = disk_is_hole;
        r = rbd_diff_iterate2(d->image, NULL, 0, d->disk.bytes, 1, 1, on_extent, d);
        return r < 0 ? image_fail(d->store, r, "list the extents of", d->disk.name, err) : 0;
}

/* --- Ceph's own copy. An origin has five lines: cluster, pool, namespace, image and snapshot. */

/* rbd_copy() asks for every object, and also copies the image's metadata, such as its own limits. */
static bool suits_copy(const RbdDisk *d)
{
        char keys[1], values[1];
        size_t n_keys = 0, n_values = 0;

        return d->data_bytes >= d->disk.bytes - d->disk.bytes / 4 &&
               rbd_metadata_list(d->image, "", 1, keys, &n_keys, values, &n_values) >= 0 && n_keys == 0;
}

const char *rbd_disk_get_origin(RbdDisk *d, const char *snap, char buf[static ORIGIN_MAX])
{
        const RbdStore *s = d->store;
        char fsid[FSID_SIZE];

        if (!suits_copy(d) || rados_cluster_fsid(s->cluster.rados, fsid, sizeof(fsid)) < 0)
                return NULL;
        return snprintf(buf, ORIGIN_MAX, "%s\n%s\n%s\n%s\n%s", fsid, s->pool, s->namespace ?: "", d->disk.name,
                        snap ?: "") < ORIGIN_MAX
                       ? buf
                       : NULL;
}

static bool open_origin(RbdStore *s, const char *origin, rados_ioctx_t *ret_io, rbd_image_t *ret)
{
        char text[ORIGIN_MAX], *rest = text, *lines[5], fsid[FSID_SIZE];

        (void) snprintf(text, sizeof(text), "%s", origin);
        for (size_t i = 0; i < 5; i++)
                if (!(lines[i] = strsep(&rest, "\n")))
                        return false;
        if (rest || rados_cluster_fsid(s->cluster.rados, fsid, sizeof(fsid)) < 0 || !str_eq(fsid, lines[0]) ||
            rados_ioctx_create(s->cluster.rados, lines[1], ret_io) < 0)
                return false;
        rados_ioctx_set_namespace(*ret_io, lines[2]);
        return rbd_open_read_only(*ret_io, lines[3], ret, lines[4][0] ? lines[4] : NULL) >= 0;
}

typedef struct OwnCopy {
        RbdDisk *target;
        bool is_cancelled;
} OwnCopy;

/* librbd ignores what this returns. But it stops when a write fails, as one does beyond the end of the image. */
static int on_progress(uint64_t done, uint64_t total, void *userdata)
{
        OwnCopy *c = userdata;
        CephCluster *cluster = &c->target->store->cluster;

        if (c->is_cancelled)
                return 0;
        ceph_watch_pause(&cluster->watch); /* a bandwidth limit waits here */
        c->is_cancelled = cluster->host->progress(cluster->host->handle, done, total) != 0;
        ceph_watch_resume(&cluster->watch);
        if (c->is_cancelled)
                (void) rbd_resize(c->target->image, 0);
        return 0;
}

int rbd_disk_copy_origin(RbdDisk *d, struct storaged_stream *stream, STORAGED_ERR)
{
        const struct storaged_host *host = d->store->cluster.host;
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        AUTO(image_closep) rbd_image_t source = NULL;
        OwnCopy c = { .target = d };
        int r;

        if (!stream->origin || !open_origin(d->store, stream->origin, &io, &source))
                return 0;
        r = rbd_copy_with_progress2(source, d->image, on_progress, &c);
        if (c.is_cancelled)
                return error_set(err, -ECANCELED, "storage '%s': the copy was cancelled", stream->storage);
        /* The user may lack access to the source's data pool or template. The stream then writes the same data. */
        if (r == -EPERM || r == -EACCES)
                return 0;
        if (r < 0)
                return image_fail(d->store, r, "write", d->disk.name, err);
        host->log(host->handle, STORAGED_LOG_INFO, "Ceph has copied the image itself");
        stream->is_copied = true;
        return 0;
}
