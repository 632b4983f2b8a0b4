/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "rbd/disk.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/str.h"
#include "base/try.h"
#include "wire/hashing-disk.h"

#define PART (UINT64_C(4) << 20) /* the usual size of an object */
/* how much of an image to search for holes at once, if each object takes a request */
#define WINDOW (64 * PART)
#define FSID_SIZE 37

/* --- reading and writing the image; several threads may do so at once */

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
        if (done < 0)
                return (int) done;
        return (size_t) done < n ? -EIO : 0;
}

static int disk_read(void *self, void *buf, size_t n, uint64_t offset)
{
        RbdDisk *d = self;

        begin_request(d);
        return end_request(d, rbd_read2(d->image, offset, n, buf, LIBRADOS_OP_FLAG_FADVISE_NOCACHE), n);
}

/* Uses rbd_aio_write(), because rbd_write() copies the data into fresh pages, which costs more than sending it. */
static int disk_write(void *self, const void *buf, size_t n, uint64_t offset)
{
        RbdDisk *d = self;
        rbd_completion_t c;
        ssize_t r = rbd_aio_create_completion(NULL, NULL, &c);

        if (r < 0)
                return (int) r;
        begin_request(d);
        r = rbd_aio_write(d->image, offset, n, buf, c);
        if (r >= 0) {
                (void) rbd_aio_wait_for_complete(c); /* always returns 0 */
                r = rbd_aio_get_return_value(c);
        }
        rbd_aio_release(c);
        return end_request(d, r, 0); /* librbd has no short writes */
}

static int disk_hash(void *self, size_t n_blocks, uint64_t offset, uint64_t *ret_hashes)
{
        RbdDisk *d = self;
        int n_hashed;

        begin_request(d);
        n_hashed = osd_hasher_hash(&d->hasher, n_blocks, offset, ret_hashes);
        TRY(end_request(d, n_hashed, 0));
        return n_hashed;
}

static bool find_run(const RbdDisk *d, uint64_t offset, uint64_t limit, uint64_t *ret_end)
{
        uint64_t i = offset / PART, n = howmany(limit, PART);
        bool is_hole = isclr(d->map, i);

        while (i < n && isclr(d->map, i) == is_hole)
                i++;
        *ret_end = i * PART;
        return is_hole;
}

static bool disk_is_hole(void *self, uint64_t offset, uint64_t *ret_end)
{
        const RbdDisk *d = self;

        return find_run(d, offset, d->disk.bytes, ret_end);
}

static int explain(void *self, int code, bool is_write, uint64_t offset, STORAGED_ERR)
{
        RbdDisk *d = self;

        (void) offset;
        /* Restart the timeout, because image_fail() calls Ceph to find the reason. */
        ceph_watch_resume(&d->store->cluster.watch);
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
        osd_hasher_deinit(&d->hasher);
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

static int make_map(RbdDisk *d, STORAGED_ERR)
{
        d->map = calloc(d->disk.bytes / PART / NBBY + 1, 1);
        return d->map ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

int rbd_disk_read_map(RbdDisk *d, STORAGED_ERR)
{
        int r;

        TRY(make_map(d, err));
        d->disk.is_hole = disk_is_hole;
        r = image_scan(d->store, d->image, NULL, d->disk.bytes, true, on_extent, d);
        return r < 0 ? image_fail(d->store, r, "list the extents of", d->disk.name, err) : 0;
}

/*
 * Marks a changed extent as data to copy, even if the extent no longer exists in the image. After a rollback, a clone
 * may show its template's data there again.
 */
static int on_change(uint64_t offset, size_t n, int exists, void *userdata)
{
        (void) exists;
        return on_extent(offset, n, true, userdata);
}

/*
 * Finds the parts of the image that have changed since the snapshot `since`. We ask for exact differences, because
 * whole-object differences can miss changes. They come from the object map, and a rollback restores the snapshot's map
 * without recording what it has changed.
 */
int rbd_disk_read_changes(RbdDisk *d, const char *since, STORAGED_ERR)
{
        int r;

        TRY(make_map(d, err));
        d->disk.is_hole = disk_is_hole;
        r = image_scan(d->store, d->image, since, d->disk.bytes, false, on_change, d);
        return r < 0 ? image_fail(d->store, r, "list the extents of", d->disk.name, err) : 0;
}

/*
 * --- writing to the target image of a move. Only one thread at a time flushes the image or looks up its holes, and
 * lookups come at increasing offsets.
 */

static int target_flush(void *self)
{
        RbdDisk *d = self;

        d->mapped_end = 0;
        begin_request(d);
        return end_request(d, rbd_flush(d->image), 0);
}

/* Finds the target's holes one WINDOW at a time, because without an object map Ceph is asked about each object. */
static bool target_is_hole(void *self, uint64_t offset, uint64_t *ret_end)
{
        RbdDisk *d = self;
        uint64_t begin = offset - offset % PART, end = MIN(begin + WINDOW, d->disk.bytes);

        if (offset >= d->mapped_end) {
                begin_request(d);
                if (end_request(d, rbd_diff_iterate2(d->image, NULL, begin, end - begin, 1, 1, on_extent, d), 0) < 0) {
                        *ret_end = end;
                        return false;
                }
                d->mapped_end = end;
        }
        return find_run(d, offset, d->mapped_end, ret_end);
}

/*
 * Returns true if the image may have a client-side cache, from which written data could be read back. The settings of a
 * pool override ours, and ceph.conf may enable a persistent cache.
 */
static bool may_have_cache(rbd_image_t image)
{
        AUTO(freep) rbd_config_option_t *options = NULL;
        bool has_cache = false;
        int n = 0;

        if (rbd_config_image_list(image, NULL, &n) != -ERANGE || !(options = calloc((size_t) n, sizeof(*options))) ||
            rbd_config_image_list(image, options, &n) < 0)
                return true;
        for (const rbd_config_option_t *o = options; o < options + n; o++)
                if (str_eq(o->name, "rbd_cache"))
                        has_cache |= !str_eq(o->value, "false");
                else if (str_eq(o->name, "rbd_persistent_cache_mode"))
                        has_cache |= !str_eq(o->value, "disabled");
        rbd_config_image_list_cleanup(options, n);
        return has_cache;
}

/*
 * Describes the image to the copy engine, and offers the OSDs' hashes if they can replace reading.
 *
 * librbd returns zeroes for an object that the image's object map lacks, even if an OSD has the object. The engine
 * notices that as a hole, but only if the object covers a whole PART. So an image with smaller objects is read.
 */
static HashingDisk offer_hashes(RbdDisk *d)
{
        HashingDisk offer = { d->disk, disk_hash };

        if (osd_hasher_init(&d->hasher, d->store, d->image) && d->hasher.object_bytes >= PART)
                offer.disk.flags |= DISK_FLAG_HASHING;
        return offer;
}

int rbdstore_use_disk(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(rbd_disk_deinit) RbdDisk d = { 0 };
        HashingDisk offer;
        uint64_t bytes = 0;
        int r;

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "%s '%s'", is_writable ? "write" : "read", vol->name);
        ceph_cluster_set_streaming(&s->cluster);
        TRY(store_open(s, err));
        TRY(image_open_whole(s, vol->name, NULL, is_writable ? IMAGE_WRITE : IMAGE_READ, &image, err));
        r = rbd_get_size(image, &bytes);
        if (r < 0)
                return image_fail(s, r, "open", vol->name, err);
        rbd_disk_init(&d, s, image, vol->name, bytes);
        if (is_writable && !may_have_cache(image)) {
                d.disk.flush = target_flush;
                d.disk.is_hole = target_is_hole;
        }
        if (is_writable)
                TRY(make_map(&d, err));
        else
                TRY(rbd_disk_read_map(&d, err));
        offer = offer_hashes(&d);
        ceph_watch_pause(&s->cluster.watch);
        r = fn(userdata, &offer.disk);
        ceph_watch_resume(&s->cluster.watch);
        if (r >= 0 && is_writable && !d.disk.flush) {
                r = rbd_flush(image);
                if (r < 0)
                        r = image_fail(s, r, "write", vol->name, err);
        }
        image_closep(&image); /* close the image while the timeout still applies */
        image = NULL;
        return r;
}

/*
 * --- letting Ceph copy an image itself. The source is named by a text, the "origin", with four lines: cluster, pool,
 * namespace and image.
 */

/*
 * Returns true if the image is suitable for rbd_copy(). It must be mostly full, because rbd_copy() asks for every
 * object. It must have no metadata, such as its own limits, because rbd_copy() would copy that, too.
 */
static bool suits_copy(const RbdDisk *d)
{
        char keys[1], values[1];
        size_t n_keys = 0, n_values = 0;

        return d->data_bytes >= d->disk.bytes - d->disk.bytes / 4 &&
               rbd_metadata_list(d->image, "", 1, keys, &n_keys, values, &n_values) >= 0 && n_keys == 0;
}

const char *rbd_disk_get_origin(RbdDisk *d, char buf[static ORIGIN_MAX])
{
        const RbdStore *s = d->store;
        char fsid[FSID_SIZE];

        if (!suits_copy(d) || rados_cluster_fsid(s->cluster.rados, fsid, sizeof(fsid)) < 0)
                return NULL;
        return snprintf(buf, ORIGIN_MAX, "%s\n%s\n%s\n%s", fsid, s->pool, s->namespace ?: "", d->disk.name) < ORIGIN_MAX
                       ? buf
                       : NULL;
}

static bool open_origin(RbdStore *s, const char *origin, rados_ioctx_t *ret_io, rbd_image_t *ret)
{
        char text[ORIGIN_MAX], *rest = text, *lines[4], fsid[FSID_SIZE];

        (void) snprintf(text, sizeof(text), "%s", origin);
        for (size_t i = 0; i < 4; i++)
                if (!(lines[i] = strsep(&rest, "\n")))
                        return false;
        if (rest || rados_cluster_fsid(s->cluster.rados, fsid, sizeof(fsid)) < 0 || !str_eq(fsid, lines[0]))
                return false;
        if (rados_ioctx_create(s->cluster.rados, lines[1], ret_io) < 0)
                return false;
        rados_ioctx_set_namespace(*ret_io, lines[2]);
        return rbd_open_read_only(*ret_io, lines[3], ret, NULL) >= 0;
}

typedef struct OwnCopy {
        RbdDisk *target;
        bool is_cancelled;
} OwnCopy;

/*
 * Reports progress, and cancels the copy by shrinking the target to 0. librbd ignores this callback's result, but stops
 * when a write beyond the end of the image fails.
 */
static int on_progress(uint64_t done, uint64_t total, void *userdata)
{
        OwnCopy *c = userdata;
        CephCluster *cluster = &c->target->store->cluster;

        if (c->is_cancelled)
                return 0;
        ceph_watch_pause(&cluster->watch); /* suspend the timeout, as progress() may wait for a bandwidth limit */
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
                return error_set(err, -ECANCELED, "storage '%s': " MSG(COPY_CANCELLED, "the copy was cancelled"),
                                 stream->storage);
        /*
         * The Ceph user may lack access to the source's data pool or template. That is no error, because the caller
         * then copies the same data through the stream.
         */
        if (r == -EPERM || r == -EACCES)
                return 0;
        if (r < 0)
                return image_fail(d->store, r, "write", d->disk.name, err);
        host->log(host->handle, STORAGED_LOG_INFO, "Ceph has copied the image itself");
        stream->is_copied = true;
        return 0;
}
