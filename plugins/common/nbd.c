/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the guest's data in an image at any offset, as streams need it: qemu-nbd knows the image formats,
 * libnbd talks to it. (qemu-img only converts whole files.) The child inherits the socket (socket activation), which
 * has no name in the file system. qemu-nbd exits when its one connection ends, also if this process is killed.
 */
#include "common/nbd.h"

#include <errno.h>
#include <string.h>

#include "base/libnbd.h"
#include "common-file/store.h"

#define EXTENT_MAX (1ull << 30)
#define STATE_ZERO 2u /* base:allocation */

static int fail(NbdImage *n, const char *action, struct storaged_error *err)
{
        int code = nbd.get_errno();
        const char *text = nbd.get_error();

        return error_set(err, code > 0 ? -code : -EIO, "cannot %s image %s by qemu-nbd: %s", action, n->rel,
                         text ? text : "unknown");
}

/* `format` NULL: `file` contains it. */
static int serve(FileStore *fs, const char *rel, const char *file, const char *format, const char *snap,
                 bool is_writable, NbdImage *ret, struct storaged_error *err)
{
        char format_arg[32], snap_arg[256];
        char *argv[8] = { (char *) "qemu-nbd", (char *) "--shared=1" };
        NbdImage n = { .rel = rel };
        size_t k = 2;
        int r = libnbd_load(err);

        if (r < 0)
                return r;
        if (format) {
                (void) snprintf(format_arg, sizeof(format_arg), "--format=%s", format);
                argv[k++] = format_arg;
        }
        if (!is_writable)
                argv[k++] = (char *) "--read-only";
        if (snap) {
                (void) snprintf(snap_arg, sizeof(snap_arg), "--load-snapshot=snapshot.name=%s", snap);
                argv[k++] = snap_arg;
        }
        argv[k] = (char *) (uintptr_t) file;
        n.handle = nbd.create();
        if (!n.handle)
                return error_set(err, -ENOMEM, "cannot create an NBD handle: %s", nbd.get_error());
        if (nbd.add_meta_context(n.handle, LIBNBD_CONTEXT_BASE_ALLOCATION) < 0 ||
            nbd.connect_systemd_socket_activation(n.handle, argv) < 0) {
                r = error_set(err, -EIO,
                              "%s storage \"%s\": qemu-nbd can't open %s/%s (%s): is qemu-utils installed? Is the "
                              "image in use or damaged?",
                              fs->kind->type, fs->storage, fs->path, rel, nbd.get_error());
                nbd.close(n.handle);
                return r;
        }
        *ret = n;
        return 0;
}

int nbd_image_open(FileStore *fs, const char *rel, const char *format, const char *snap, bool is_writable,
                   NbdImage *ret, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];
        int r = store_absolute(fs, rel, path, err);

        return r < 0 ? r : serve(fs, rel, path, format, snap, is_writable, ret, err);
}

int nbd_image_open_graph(FileStore *fs, const char *rel, const char *graph, const char *snap, NbdImage *ret,
                         struct storaged_error *err)
{
        return serve(fs, rel, graph, NULL, snap, false, ret, err);
}

void nbd_image_close(NbdImage *n)
{
        if (!n->handle)
                return;
        (void) nbd.shutdown(n->handle, 0); /* if this fails, close() still ends the connection */
        nbd.close(n->handle);
        n->handle = NULL;
}

int nbd_image_size(NbdImage *n, uint64_t *ret, struct storaged_error *err)
{
        int64_t bytes = nbd.get_size(n->handle);

        if (bytes < 0)
                return fail(n, "measure", err);
        *ret = (uint64_t) bytes;
        return 0;
}

int nbd_image_read(NbdImage *n, void *buf, size_t bytes, uint64_t offset, struct storaged_error *err)
{
        return nbd.pread(n->handle, buf, bytes, offset, 0) < 0 ? fail(n, "read", err) : 0;
}

int nbd_image_write(NbdImage *n, const void *buf, size_t bytes, uint64_t offset, struct storaged_error *err)
{
        return nbd.pwrite(n->handle, buf, bytes, offset, 0) < 0 ? fail(n, "write", err) : 0;
}

int nbd_image_flush(NbdImage *n, struct storaged_error *err)
{
        return nbd.flush(n->handle, 0) < 0 ? fail(n, "flush", err) : 0;
}

typedef struct Extent {
        uint64_t bytes;
        bool is_zero;
} Extent;

static int take_extents(void *userdata, const char *context, uint64_t offset, uint32_t *entries, size_t n_entries,
                        int *error)
{
        Extent *e = userdata;

        (void) offset;
        (void) error;
        if (strcmp(context, LIBNBD_CONTEXT_BASE_ALLOCATION) != 0 || n_entries < 2 || e->bytes)
                return 0;
        e->bytes = entries[0];
        e->is_zero = entries[1] & STATE_ZERO;
        return 0;
}

int nbd_image_extent(NbdImage *n, uint64_t offset, uint64_t bytes, uint64_t *ret_bytes, bool *ret_is_zero,
                     struct storaged_error *err)
{
        Extent e = { 0 };

        if (bytes > EXTENT_MAX)
                bytes = EXTENT_MAX;
        if (nbd.can_meta_context(n->handle, LIBNBD_CONTEXT_BASE_ALLOCATION) > 0 &&
            nbd.block_status(n->handle, bytes, offset,
                             (nbd_extent_callback) { .callback = take_extents, .user_data = &e }, 0) < 0)
                return fail(n, "map", err);
        *ret_bytes = e.bytes && e.bytes < bytes ? e.bytes : bytes;
        *ret_is_zero = e.bytes && e.is_zero;
        return 0;
}
