/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accesses images through a qemu-nbd child process, which serves the data that a guest would see. The child inherits
 * its socket, which libnbd creates in a private directory.
 *
 * A libnbd call occupies its connection until it returns, so several connections are opened. One qemu-nbd serves them
 * all, so one flush covers them all. qemu-nbd exits when the last connection closes. It also gets a signal when
 * this process dies, which may be before the first connection, or while another process has one.
 */
#include "base/try.h"
#include "host/worker/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <storaged/cleanup.h>

#include "base/libnbd.h"
#include "base/message.h"
#include "base/str.h"
#include "host/worker/block-map.h"
#include "host/worker/clusters.h"
#include "wire/image/image.h"
#include "wire/json.h"

#define EXTENT_MAX (1ull << 31)
#define SAMPLE_BYTES 512
#define EVICT_EVERY (16u << 20)
/*
 * Makes qemu-nbd reuse its buffers, and keep them in transparent huge pages. By default, getting fresh pages for each
 * request takes half of its time, and the kernel splits a request that consists of many small pages.
 */
#define KEEP_BUFFERS                                                                               \
        "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=4194304:glibc.malloc.trim_threshold=16777216:" \
        "glibc.malloc.hugetlb=1"
/* Makes qemu-nbd release its buffers. librbd's buffers fragment its heap, so it would otherwise keep over 80 MiB. */
#define FREE_BUFFERS "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=262144"

static int nbd_result(int r)
{
        if (r >= 0)
                return 0;
        return nbd.get_errno() > 0 ? -nbd.get_errno() : -EIO;
}

static struct nbd_handle *get_handle(const Disk *d, uint64_t offset)
{
        return d->handles[offset / DISK_CHUNK % d->n_handles];
}

/*
 * Asks QEMU for the end of a piece that was transferred in the image's file. If QEMU has other data there, we have
 * misread the image's tables, and the copy must fail.
 */
static int confirm_piece(Disk *d, const uint8_t *data, size_t n, uint64_t offset)
{
        uint8_t sample[SAMPLE_BYTES];
        const size_t at = n - sizeof(sample);

        TRY(nbd_result(nbd.pread(get_handle(d, offset), sample, sizeof(sample), offset + at, 0)));
        if (memcmp(sample, data + at, sizeof(sample)) != 0)
                return -EIO;
        d->n_in_place += n;
        return 0;
}

/* Completes a piece of the lowest layer with the blocks that the higher layers have. */
static int read_overlaid(Disk *d, uint8_t *data, size_t n, uint64_t offset)
{
        for (uint64_t at = offset, end; at < offset + n; at = end) {
                end = block_map_find_run_end(d->overlaid, at / HASHED_BLOCK, howmany(offset + n, HASHED_BLOCK));
                end = MIN(end * HASHED_BLOCK, offset + n);
                if (block_map_has(d->overlaid, at / HASHED_BLOCK))
                        TRY(nbd_result(nbd.pread(get_handle(d, offset), data + (at - offset), end - at, at, 0)));
        }
        return 0;
}

static int image_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        Clusters *file = d->uses_clusters ? d->clusters : d->base_clusters;

        if (!file)
                return nbd_result(nbd.pread(get_handle(d, offset), buf, n, offset, 0));
        for (size_t at = 0, done; at < n; at += done) {
                uint8_t *rest = (uint8_t *) buf + at;

                done = clusters_read(file, rest, n - at, offset + at);
                if (done > 0) {
                        if (d->uses_clusters)
                                TRY(confirm_piece(d, rest, done, offset + at));
                        else
                                TRY(read_overlaid(d, rest, done, offset + at));
                } else {
                        done = clusters_find_next(file, rest, n - at, offset + at, false);
                        TRY(nbd_result(nbd.pread(get_handle(d, offset), rest, done, offset + at, 0)));
                }
        }
        return 0;
}

static int image_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        if (!d->uses_clusters)
                return nbd_result(nbd.pwrite(get_handle(d, offset), buf, n, offset, 0));
        for (size_t at = 0, done; at < n; at += done) {
                const uint8_t *rest = (const uint8_t *) buf + at;

                done = clusters_write(d->clusters, rest, n - at, offset + at);
                if (done > 0) {
                        TRY(confirm_piece(d, rest, done, offset + at));
                } else {
                        done = clusters_find_next(d->clusters, rest, n - at, offset + at, true);
                        TRY(nbd_result(nbd.pwrite(get_handle(d, offset), rest, done, offset + at, 0)));
                }
        }
        return 0;
}

static int image_zero(Disk *d, size_t n, uint64_t offset)
{
        if (d->uses_clusters) /* QEMU could free a cluster that another thread is writing */
                return -EOPNOTSUPP;
        return nbd_result(nbd.zero(get_handle(d, offset), n, offset, 0));
}

static int image_flush(Disk *d)
{
        if (d->clusters)
                TRY(clusters_flush(d->clusters));
        return nbd_result(nbd.flush(d->handles[0], 0));
}

void disk_use_clusters(Disk *d)
{
        d->uses_clusters = d->clusters != NULL;
}

static int on_extents(void *userdata, const char *context, uint64_t offset, uint32_t *entries, size_t n, int *error)
{
        DiskRun *run = userdata;

        (void) context, (void) error;
        if (n < 2 || entries[0] == 0)
                return 0;
        *run = (DiskRun) { .end = offset + entries[0], .is_hole = entries[1] & LIBNBD_STATE_ZERO };
        return 0;
}

static int image_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        (void) nbd.block_status(get_handle(d, offset), MIN(run->end - offset, EXTENT_MAX), offset,
                                (nbd_extent_callback) { .callback = on_extents, .user_data = run },
                                LIBNBD_CMD_FLAG_REQ_ONE);
        return 0;
}

/*
 * Drops the whole file from the page cache at intervals, because the range's place in the file is unknown. d->fd is
 * only open if QEMU uses the page cache.
 */
static int image_evict(Disk *d, uint64_t n, uint64_t offset, bool is_written)
{
        (void) is_written;
        if (offset / EVICT_EVERY != (offset + n) / EVICT_EVERY)
                disk_drop_cache(d, 0, 0);
        return 0;
}

/* Closes the connections in reverse order, because closing the first one waits for qemu-nbd to exit. */
static void image_close(Disk *d)
{
        clusters_free(TAKE(d->clusters));
        clusters_free(TAKE(d->base_clusters));
        free(TAKE(d->overlaid));
        while (d->n_handles > 0) {
                struct nbd_handle *h = d->handles[--d->n_handles];

                (void) nbd.shutdown(h, 0); /* if this fails, close() still ends the connection */
                nbd.close(h);
        }
        disk_drop_cache(d, 0, 0);
}

/* Adds a connection to a new qemu-nbd if `argv` is set, or else to the socket. */
static int add_connection(Disk *d, const char **argv, const char *socket, struct storaged_error *err)
{
        static const DiskOps ops = { image_read,     image_write, image_zero, image_flush,
                                     image_find_run, image_evict, image_close };
        struct nbd_handle *h = nbd.create();
        int64_t size = -1;
        const bool is_prepared = h && nbd.add_meta_context(h, LIBNBD_CONTEXT_BASE_ALLOCATION) >= 0 &&
                                 nbd.set_export_name(h, d->export_name ?: "") >= 0;

        if (is_prepared &&
            (argv ? nbd.connect_systemd_socket_activation(h, (char **) argv) : nbd.connect_unix(h, socket)) >= 0)
                size = nbd.get_size(h);
        if (size < 0) {
                (void) error_set(err, -EIO,
                                 MSG(QEMU_NBD_CANNOT_OPEN,
                                     "qemu-nbd can't open %s (%s): are qemu-utils and qemu-block-extra "
                                     "installed? Is the image in use or damaged?"),
                                 d->name, nbd.get_error());
                if (h)
                        nbd.close(h);
                return -EIO;
        }
        /* A larger send buffer only improves the speed, so a failure is ignored. */
        (void) setsockopt(nbd.aio_get_fd(h), SOL_SOCKET, SO_SNDBUF, &(int) { DISK_CHUNK }, sizeof(int));
        /* Don't let libnbd clear the buffer before each read. The buffer of a failed read is never used. */
        (void) nbd.set_pread_initialize(h, false);
        d->ops = &ops;
        d->size = (uint64_t) size;
        d->handles[d->n_handles++] = h;
        return 0;
}

bool disk_get_socket(const Disk *d, char ret[static DISK_SOCKET_MAX])
{
        struct sockaddr_un a = { 0 };
        socklen_t size = sizeof(a) - 1;

        if (d->n_handles == 0 || getpeername(nbd.aio_get_fd(d->handles[0]), (struct sockaddr *) &a, &size) < 0)
                return false;
        memcpy(ret, a.sun_path, DISK_SOCKET_MAX);
        return ret[0] == '/';
}

typedef struct LayerMap {
        uint8_t *bits;
        size_t block;
        uint64_t done, size;
        uint32_t status_max;
} LayerMap;

static void mark_range(void *userdata, uint64_t offset, uint64_t end)
{
        const LayerMap *m = userdata;

        for (uint64_t at = offset / m->block; at * m->block < MIN(end, m->size); at++)
                block_map_set(m->bits, at);
}

/* Marks the extents with a status from 1 to m->status_max. That status is a layer's depth, or 1 for dirty blocks. */
static int on_status(void *userdata, const char *context, uint64_t offset, uint32_t *entries, size_t n, int *error)
{
        LayerMap *m = userdata;

        (void) context, (void) error;
        for (size_t i = 0; i + 1 < n && offset == m->done && offset < m->size; i += 2) {
                m->done = MIN(offset + entries[i], m->size);
                if (entries[i + 1] >= 1 && entries[i + 1] <= m->status_max)
                        mark_range(m, offset, m->done);
                offset = m->done;
        }
        return 0;
}

static uint8_t *map_status(const char *socket, const char *export_name, const char *context, LayerMap m)
{
        struct nbd_handle *h = nbd.create();
        AUTO(freep) uint8_t *bits = m.bits = h ? block_map_new(m.size, m.block) : NULL;
        const bool is_prepared =
                bits && nbd.add_meta_context(h, context) >= 0 && nbd.set_export_name(h, export_name) >= 0;
        bool goes_on = is_prepared && nbd.connect_unix(h, socket) >= 0 && nbd.get_size(h) >= (int64_t) m.size;

        while (goes_on && m.done < m.size) {
                uint64_t at = m.done;

                goes_on = nbd.block_status(h, MIN(m.size - at, EXTENT_MAX), at,
                                           (nbd_extent_callback) { .callback = on_status, .user_data = &m }, 0) >= 0 &&
                          m.done > at;
        }
        if (h) {
                (void) nbd.shutdown(h, 0);
                nbd.close(h);
        }
        return goes_on ? TAKE(bits) : NULL;
}

uint8_t *disk_map_dirty(const char *socket, const char *export_name, const char *context, uint64_t size, size_t block)
{
        return map_status(socket, export_name, context, (LayerMap) { .block = block, .size = size, .status_max = 1 });
}

static uint8_t *map_layers(const Disk *d, size_t block, unsigned depth)
{
        const LayerMap m = { .block = block, .size = d->size, .status_max = depth };
        char socket[DISK_SOCKET_MAX];

        return disk_get_socket(d, socket) ? map_status(socket, "", "qemu:allocation-depth", m) : NULL;
}

uint8_t *disk_map_top_layer(const Disk *d, size_t block)
{
        return map_layers(d, block, 1);
}

/* A failure is ignored, because all data can also go through qemu-nbd. */
void disk_use_base(Disk *d, const char *path, unsigned n_above)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

        d->base_clusters = fd >= 0 ? clusters_new(path, fd) : NULL;
        d->overlaid = d->base_clusters ? map_layers(d, HASHED_BLOCK, n_above) : NULL;
        if (!d->overlaid)
                clusters_free(TAKE(d->base_clusters));
}

static ssize_t read_file(void *fd, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = pread(*(int *) fd, buf, n, (off_t) offset);

        return k < 0 ? -errno : k;
}

/*
 * Returns a bitmap of the blocks that may differ between two states of an image. The file's cached pages are dropped
 * first, because QEMU or another node may have written to it without updating this node's page cache.
 */
uint8_t *disk_map_changes(const Disk *d, const char *from, const char *to, size_t block)
{
        AUTO(closep) int fd = open(d->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        AUTO(freep) uint8_t *bits = fd < 0 ? NULL : block_map_new(d->size, block);
        LayerMap m = { bits, block, .size = d->size };

        if (!bits || posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) != 0 ||
            posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM) != 0)
                return NULL;
        return image_qcow2_changes(read_file, &fd, from, to, mark_range, &m) < 0 ? NULL : TAKE(bits);
}

/* Opens further connections for parallel requests. Failures are ignored, as one connection is enough. */
static void add_connections(Disk *d)
{
        char socket[DISK_SOCKET_MAX];

        if (disk_get_socket(d, socket))
                while (d->n_handles < DISK_CONNECTIONS && add_connection(d, NULL, socket, NULL) >= 0)
                        ;
}

int disk_open_socket(Disk *d, const char *name, const char *socket, struct storaged_error *err)
{
        int r = libnbd_load(err);

        d->name = name;
        if (r >= 0)
                r = add_connection(d, NULL, socket, err);
        /* The peer's own name for the socket is not used, because a guest's QEMU may see other mounts than we do. */
        while (r >= 0 && d->n_handles < DISK_CONNECTIONS && add_connection(d, NULL, socket, NULL) >= 0)
                ;
        return r;
}

/*
 * Returns whether the image's file, d->name, allows O_DIRECT. QEMU fails if it is told to use O_DIRECT on a file that
 * does not.
 */
static bool can_bypass_cache(Disk *d, bool drops_cache)
{
        AUTO(disk_close) Disk file = DISK_INIT;
        AUTO(closep) int fd = d->name[0] == '/' ? open(d->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -EBADF;

        if (fd < 0 || disk_open_fd(&file, d->name, fd, 0, NULL) < 0)
                return true;
        if (drops_cache)
                disk_drop_cache(&file, 0, 0);
        if (file.is_direct)
                return true;
        if (!file.is_in_memory)
                d->fd = TAKE_FD(fd);
        return false;
}

typedef struct SnapshotSize {
        const char *name;
        uint64_t bytes; /* the snapshot's size, or 0 if the image does not record it */
} SnapshotSize;

/* Records the size of the first snapshot with the wanted name, which is also the one that QEMU takes. */
static int note_size(void *wanted, const ImageSnapshot *s)
{
        SnapshotSize *w = wanted;

        if (w->bytes == 0 && str_eq(s->name, w->name))
                w->bytes = s->bytes;
        return 0;
}

/*
 * Sets the disk's size to that of an internal snapshot. QEMU gives a snapshot the present size of its image, and so
 * would cut off a larger snapshot.
 */
static int fit_to_snapshot(Disk *d, const char *snapshot, struct storaged_error *err)
{
        AUTO(closep) int fd = open(d->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        SnapshotSize size = { snapshot };
        int r = fd < 0 ? -errno : image_qcow2_snapshots(read_file, &fd, note_size, &size);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_SNAPSHOTS_OF, "can't read the snapshots of %s: %s"), d->name,
                                 strerror(-r));
        if (size.bytes > d->size)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(SNAPSHOT_LARGER_THAN_VOLUME_NOW,
                                     "snapshot '%s' of %s is larger than the volume is now, so QEMU can't read all of "
                                     "it: resize the volume to %" PRIu64 " KiB, or remove the snapshot"),
                                 snapshot, d->name, howmany(size.bytes, 1024));
        d->size = size.bytes ?: d->size;
        return 0;
}

/* Returns whether QEMU takes the file `path` for a qcow2 image, and for the top layer of the image `file`. */
static bool is_qcow2_top(const char *path, const char *file, const char *format)
{
        const char *text = str_skip(file, "json:");
        AUTO_JSON *graph = NULL;

        if (!text)
                return str_eq(file, path) && str_eq(format, "qcow2");
        if (json_parse(text, strlen(text), &graph) < 0)
                return false;
        return str_eq(json_get_string(graph, "driver"), "qcow2") &&
               str_eq(json_get_string(json_get(graph, "file"), "filename"), path);
}

/* Opens the file of a qcow2 image. A failure is ignored, because all data can also go through qemu-nbd. */
static void open_clusters(Disk *d, const char *file, const char *format, bool is_writable)
{
        AUTO(closep) int fd = -EBADF;

        if (d->name[0] != '/' || !is_qcow2_top(d->name, file, format))
                return;
        fd = open(d->name, (is_writable ? O_RDWR : O_RDONLY) | O_CLOEXEC);
        if (fd >= 0)
                d->clusters = clusters_new(d->name, fd);
}

int disk_open_image(Disk *d, const char *file, const char *format, const char *snapshot, bool is_writable,
                    struct storaged_error *err)
{
        const char *argv[18] = { "setpriv",
                                 "--pdeathsig",
                                 "TERM",
                                 "env",
                                 d->name[0] == '/' ? KEEP_BUFFERS : FREE_BUFFERS,
                                 "qemu-nbd",
                                 "--shared=9",
                                 "--allocation-depth",
                                 is_writable ? "--discard=unmap" : "--read-only" };
        char load[256];
        size_t n = 9;

        _Static_assert(2 * DISK_CONNECTIONS + 1 <= 9, "two workers may be connected, and one may map the image");
        TRY(libnbd_load(err));
        /*
         * Drop the cached pages, as the image may be opened for verification. But a disk that a plugin exports keeps
         * them, because it may be a template that running guests use.
         */
        argv[n++] = can_bypass_cache(d, !d->plugin) ? "--cache=none" : "--cache=writeback";
        if (format) {
                argv[n++] = "--format";
                argv[n++] = format;
        }
        if (snapshot) {
                (void) snprintf(load, sizeof(load), "--load-snapshot=snapshot.name=%s", snapshot);
                argv[n++] = load;
        }
        argv[n++] = "--";
        argv[n] = file;
        d->has_metadata = !str_eq(format, "raw");
        TRY(add_connection(d, argv, NULL, err));
        add_connections(d);
        if (snapshot)
                return fit_to_snapshot(d, snapshot, err);
        open_clusters(d, file, format, is_writable);
        return 0;
}
