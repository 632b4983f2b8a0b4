/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports. raw+size contains the guest's data, of the live image or of a snapshot; librbd tells which objects exist, so
 * unwritten parts are not read. rbd+size contains the image with its snapshots: the size, then for each snapshot the
 * differences from the previous one in Ceph's own format, and finally those of the live image. Differences since a
 * given snapshot are exported in the same way, beginning with that snapshot.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "rbd/diff.h"
#include "rbd/disk.h"
#include "rbd/frozen.h"
#include "rbd/pipe.h"

typedef struct Export {
        Pipe pipe;
        rbd_image_t image;
        const char *name;
        Frozen frozen;
        const char *now; /* the temporary snapshot that stands for the live image; or NULL */
        struct storaged_error *err;
} Export;

/* Opens the image at `snap`. For STORAGED_SNAPSHOT_NOW, that is a temporary snapshot. */
static int open_source(Export *e, const char *snap, rbd_image_t *ret)
{
        int r;

        if (str_eq(snap, STORAGED_SNAPSHOT_NOW)) {
                e->now = e->frozen.snapshot;
                r = frozen_open(e->pipe.store, e->name, &e->frozen, ret, e->err);
        } else {
                r = image_open_whole(e->pipe.store, e->name, snap, IMAGE_READ, ret, e->err);
        }
        e->image = *ret;
        return r;
}

static int give_record(Export *e, const DiffRecord *d)
{
        char head[DIFF_HEAD_MAX];

        return pipe_write(&e->pipe, head, diff_write(d, head), e->err);
}

static int give_chunk(Export *e, uint64_t offset, size_t n)
{
        DiffRecord d = { .offset = offset, .length = n };
        ssize_t got = rbd_read(e->image, offset, n, e->pipe.buf);
        int r;

        if (got < 0 || (size_t) got < n)
                return image_fail(e->pipe.store, got < 0 ? (int) got : -EIO, "read", e->name, e->err);
        d.tag = pipe_is_zero(e->pipe.buf, n) ? DIFF_ZERO : DIFF_DATA;
        r = give_record(e, &d);
        return r >= 0 && d.tag == DIFF_DATA ? pipe_write(&e->pipe, e->pipe.buf, n, e->err) : r;
}

static int give_size(Export *e, uint64_t bytes)
{
        bytes = htole64(bytes);
        return pipe_write(&e->pipe, &bytes, sizeof(bytes), e->err);
}

static int image_size(Export *e, uint64_t *ret)
{
        int r = rbd_get_size(e->image, ret);

        return r < 0 ? image_fail(e->pipe.store, r, "open", e->name, e->err) : 0;
}

/* Sends whole chunks: importers up to 0.3.0 discard what has become zero, and Ceph ignores small discards. */
static int give_changes(Export *e, const char *from, uint64_t bytes)
{
        AUTO(rbd_disk_deinit) RbdDisk d = { 0 };
        int r;

        rbd_disk_init(&d, e->pipe.store, e->image, e->name, bytes);
        r = from ? rbd_disk_read_changes(&d, from, e->err) : rbd_disk_read_map(&d, e->err);
        for (uint64_t at = 0, end = 0; r >= 0 && at < bytes; at = end) {
                if (d.disk.is_hole(&d, at, &end))
                        continue;
                for (; r >= 0 && at < end; at += PIPE_CHUNK)
                        r = give_chunk(e, at, MIN(PIPE_CHUNK, bytes - at));
        }
        return r;
}

/*
 * Begins the stream, and with `is_raw` sends all of it. If it has only one state, an importer in the same cluster may
 * copy that itself: the result is 1 then.
 */
static int send_state(Export *e, const char *snap, bool is_raw, bool has_one_state)
{
        RbdStore *s = e->pipe.store;
        struct storaged_stream stream = STREAM_OF(s->cluster.storage, e->pipe.fd);
        AUTO(rbd_disk_deinit) RbdDisk d = { 0 };
        char origin[ORIGIN_MAX];
        int r = image_size(e, &stream.bytes);

        rbd_disk_init(&d, s, e->image, e->name, stream.bytes);
        if (r >= 0 && has_one_state)
                r = rbd_disk_read_map(&d, e->err);
        if (r < 0)
                return r;
        stream.origin = has_one_state && !snap && !e->now ? rbd_disk_get_origin(&d, origin) : NULL;
        ceph_watch_pause(&s->cluster.watch);
        r = s->cluster.host->stream_send(s->cluster.host->handle, &stream, is_raw ? &d.disk : NULL, e->err);
        ceph_watch_resume(&s->cluster.watch);
        return r < 0 ? r : stream.is_copied;
}

/* Writes the differences from `from` to `to`; `to` NULL: the live image. */
static int export_difference(Export *e, const char *from, const char *to)
{
        DiffRecord d = { 0 };
        uint64_t bytes = 0;
        int r = rbd_snap_set(e->image, to ?: e->now);

        if (r < 0)
                return image_fail(e->pipe.store, r, "read a snapshot of", e->name, e->err);
        r = image_size(e, &bytes);
        if (r >= 0)
                r = pipe_write(&e->pipe, DIFF_BANNER, strlen(DIFF_BANNER), e->err);
        if (r >= 0 && from) {
                d.tag = DIFF_FROM;
                (void) snprintf(d.name, sizeof(d.name), "%s", from);
                r = give_record(e, &d);
        }
        if (r >= 0 && to) {
                d.tag = DIFF_TO;
                (void) snprintf(d.name, sizeof(d.name), "%s", to);
                r = give_record(e, &d);
        }
        if (r >= 0)
                r = give_record(e, &(DiffRecord) { .tag = DIFF_SIZE, .length = bytes });
        if (r >= 0)
                r = give_changes(e, from, bytes);
        return r < 0 ? r : give_record(e, &(DiffRecord) { .tag = DIFF_END });
}

/*
 * Writes the differences of all snapshots in order, except the internal ones, then those of the live image.
 * Begins with `base` and ends with `last` if they are given; both are known to exist.
 */
static int export_chain(Export *e, const SnapList *snaps, const char *base, const char *last, bool with_between)
{
        const char *from = base;
        bool is_on = !base;
        uint64_t features = 0;
        int r = rbd_get_features(e->image, &features);

        if (r < 0)
                return image_fail(e->pipe.store, r, "open", e->name, e->err);
        /* librbd's differences lack the changes that are still in the migration's source. */
        if ((features & RBD_FEATURE_MIGRATING) && snaps->n > 0)
                return error_set(e->err, -EBUSY,
                                 "storage '%s': " MSG(CANNOT_COPY_SNAPSHOTS_WHILE_CEPH,
                                                      "can't copy the snapshots of '%s' while Ceph migrates it: run "
                                                      "`rbd migration execute` and `rbd migration commit` first"),
                                 e->pipe.store->cluster.storage, e->name);
        for (int i = 0; r >= 0 && i < snaps->n && !str_eq(snaps->items[i].name, e->now); i++) {
                const char *name = snaps->items[i].name;
                bool is_last = last && strcmp(name, last) == 0;

                if (is_on && !snapshot_is_internal(name) && (with_between || is_last)) {
                        r = export_difference(e, from, name);
                        from = name;
                }
                if (is_last)
                        return r;
                is_on = is_on || strcmp(name, base) == 0;
        }
        return r < 0 ? r : export_difference(e, from, NULL);
}

static int export_all(Export *e)
{
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r = image_snapshots(e->pipe.store, e->image, e->name, &snaps, e->err);

        if (r >= 0)
                r = send_state(e, NULL, false, snaps.n == (int) snap_list_has(&snaps, TEMPLATE_SNAPSHOT));
        return r != 0 ? r : export_chain(e, &snaps, NULL, NULL, true);
}

int rbdstore_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                           int fd, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        Export e = { .name = vol->name, .err = &why };
        bool is_raw = strcmp(stream_format, "raw+size") == 0;
        int r;

        if (is_raw == with_snapshots || (!is_raw && strcmp(stream_format, "rbd+size") != 0))
                return error_set_param(err, -EINVAL, "format",
                                       "storage '%s': '%s' %s snapshots can't be exported: use raw+size without "
                                       "snapshots, rbd+size with them",
                                       s->cluster.storage, stream_format, with_snapshots ? "with" : "without");
        if (snap && with_snapshots && !str_eq(snap, STORAGED_SNAPSHOT_NOW))
                return error_set_param(err, -EINVAL, "snapshot",
                                       MSG(SINGLE_SNAPSHOT_CANNOT_EXPORTED,
                                           "a single snapshot can't be exported with others: use with-snapshots 0"));
        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "export '%s'", vol->name);
        r = store_open(s, &why);
        if (r >= 0)
                r = pipe_init(&e.pipe, s, fd, &why);
        if (r >= 0)
                r = open_source(&e, snap, &image);
        if (r >= 0)
                r = is_raw ? send_state(&e, snap, true, true) : export_all(&e);
        r = frozen_end(s, vol->name, &e.frozen, r, &why);
        pipe_deinit(&e.pipe);
        return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : 0;
}

/* --- differences since a snapshot */

static int find_snapshot(const Export *e, const SnapList *snaps, const char *param, const char *name)
{
        for (int i = 0; i < snaps->n; i++)
                if (strcmp(snaps->items[i].name, name) == 0)
                        return i;
        return error_set_param(e->err, -ENOENT, param,
                               "storage '%s': " MSG(QUOTED_VOLUME_HAS_NO_SNAPSHOT, "volume '%s' has no snapshot '%s'"),
                               e->pipe.store->cluster.storage, e->name, name);
}

static int check_order(const Export *e, const SnapList *snaps, const struct storaged_difference_spec *spec)
{
        int base = find_snapshot(e, snaps, "base", spec->base);
        int last = base >= 0 && spec->snapshot ? find_snapshot(e, snaps, "snapshot", spec->snapshot) : snaps->n;

        if (base < 0 || last < 0)
                return base < 0 ? base : last;
        return base < last || !spec->snapshot
                       ? 0
                       : error_set_param(e->err, -EINVAL, "base",
                                         "storage '%s': " MSG(SNAPSHOT_NOT_OLDER_THAN,
                                                              "snapshot '%s' of '%s' is not older than '%s': the "
                                                              "base must be the older one"),
                                         e->pipe.store->cluster.storage, spec->base, e->name, spec->snapshot);
}

/* The size at the beginning of the stream is the size of the newest state. */
static int export_since(Export *e, const struct storaged_difference_spec *spec)
{
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        uint64_t bytes = 0;
        int r = image_snapshots(e->pipe.store, e->image, e->name, &snaps, e->err);

        if (r >= 0)
                r = check_order(e, &snaps, spec);
        if (r >= 0 && rbd_snap_set(e->image, spec->snapshot ?: e->now) < 0)
                r = image_fail(e->pipe.store, -EIO, "read a snapshot of", e->name, e->err);
        if (r >= 0)
                r = image_size(e, &bytes);
        if (r >= 0)
                r = give_size(e, bytes);
        return r < 0 ? r : export_chain(e, &snaps, spec->base, spec->snapshot, spec->with_snapshots);
}

int rbdstore_export_difference(void *self, STORAGED_VOL, const struct storaged_difference_spec *spec, int fd,
                               STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        Export e = { .name = vol->name, .err = &why };
        const bool is_now = str_eq(spec->snapshot, STORAGED_SNAPSHOT_NOW);
        struct storaged_difference_spec range = *spec;
        int r;

        if (is_now)
                range.snapshot = NULL;
        if (strcmp(spec->stream_format, "rbd+size") != 0)
                return error_set_param(err, -EINVAL, "format",
                                       "storage '%s': " MSG(DIFFERENCES_CAN_ONLY_EXPORTED_RBD,
                                                            "differences can only be exported as rbd+size, not as %s"),
                                       s->cluster.storage, spec->stream_format);
        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "export '%s'", vol->name);
        r = store_open(s, &why);
        if (r >= 0)
                r = pipe_init(&e.pipe, s, fd, &why);
        if (r >= 0)
                r = open_source(&e, is_now ? spec->snapshot : NULL, &image);
        if (r >= 0)
                r = export_since(&e, &range);
        r = frozen_end(s, vol->name, &e.frozen, r, &why);
        pipe_deinit(&e.pipe);
        return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : 0;
}
