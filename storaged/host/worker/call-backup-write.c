/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the call that writes one disk of a guest backup. An overlay gets the blocks in which the disk differs from
 * the parent, the same disk in an earlier backup. A dirty bitmap only says where to look.
 */
#include <fcntl.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-target.h"
#include "host/worker/block-map.h"
#include "host/worker/last-block.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"

#define SECTOR_BYTES 512

typedef struct Write {
        Call *call;
        BackupFiles files;
        char *path;
        ManifestDisk disk; /* the result */
        ManifestDisk parent;
        BackupChain below; /* the parent's files; empty unless the new file is an overlay */
        Disk source;       /* is not opened if the data comes as a stream */
        struct storaged_stream stream;
        BackupTarget target;
        uint8_t *dirty; /* the map of QEMU's bitmap, if that is trusted */
        CopyChanges changes;
        Copy copy;
        bool is_parent_at_fault; /* for the failure of the write */
} Write;

static void write_deinit(Write *w)
{
        disk_close(&w->target.disk);
        disk_close(&w->source);
        free(w->dirty);
        backup_chain_deinit(&w->below);
        manifest_disk_deinit(&w->parent);
        manifest_disk_deinit(&w->disk);
        free(w->path);
        backup_files_deinit(&w->files);
}

static void set_reason(Write *w, enum backup_reason reason)
{
        w->disk.reason = reason;
        w->disk.method = backup_reason_get_method(reason);
}

static bool is_overlay(const Write *w)
{
        return w->disk.method == BACKUP_COMPARED || w->disk.method == BACKUP_TRACKED;
}

static int blame_parent(Write *w, int code)
{
        w->is_parent_at_fault = true;
        return code;
}

/* --- opening the source */

/* Opens the argument "source": {"socket"} of a guest's QEMU, or an image as in call-image.c. */
static int open_source(Call *c, const char *slot, Disk *ret)
{
        const char *socket = json_get_string(json_get(c->args, "source"), "socket");
        struct storaged_disk image;

        if (socket) {
                ret->export_name = slot;
                return disk_open_socket(ret, slot, socket, c->err);
        }
        TRY(call_find_image(c, &image));
        return disk_open(ret, image.image, image.format, false, c->err);
}

/* --- deciding whether the bitmap is trusted */

/*
 * Returns 1 if the parent's last block that is neither zero nor dirty is still the same. Shrinking a disk and growing
 * it again erases its end without setting a bit. If that has erased any such block, it has erased the last one.
 */
static int has_same_end(Write *w)
{
        AUTO(freep) uint8_t *buffer = aligned_alloc(DISK_ALIGNMENT, (size_t) 2 * BACKUP_BLOCK);
        uint64_t offset = 0;

        if (!buffer)
                alloc_abort();
        const int found = last_block_find(&w->target.disk, w->dirty, BACKUP_BLOCK, buffer, &offset);
        if (found < 0)
                return error_set(w->call->err, blame_parent(w, found), MSG(CANNOT_READ, "can't read %s: %s"),
                                 w->below.items[w->below.n - 1].path, strerror(-found));
        if (found == 0)
                return 1;
        const size_t n = (size_t) MIN(BACKUP_BLOCK, w->source.size - offset);
        const int r = w->source.ops->read(&w->source, buffer + BACKUP_BLOCK, n, offset);
        if (r < 0)
                return error_set(w->call->err, r, MSG(CANNOT_READ, "can't read %s: %s"), w->source.name, strerror(-r));
        return memcmp(buffer, buffer + BACKUP_BLOCK, n) == 0;
}

/* Reads the argument "bitmap": {"export", "context"} on the source's socket. In doubt, the whole disk is compared. */
static int read_bitmap(Write *w)
{
        json_object *bitmap = json_get(w->call->args, "bitmap");
        const char *socket = json_get_string(json_get(w->call->args, "source"), "socket");
        enum backup_reason doubt = REASON_BITMAP_UNREADABLE;

        if (bitmap && socket)
                w->dirty = disk_map_dirty(socket, json_get_string(bitmap, "export") ?: "",
                                          json_get_string(bitmap, "context") ?: "", w->source.size, BACKUP_BLOCK);
        if (w->dirty && !TRY(has_same_end(w))) {
                free(TAKE(w->dirty));
                doubt = REASON_BITMAP_CONTRADICTED;
        }
        if (!w->dirty && w->disk.method == BACKUP_TRACKED)
                set_reason(w, doubt);
        return 0;
}

/* --- copying */

static int open_target(Write *w)
{
        if (is_overlay(w) && w->parent.size != w->disk.size)
                set_reason(w, REASON_RESIZED);
        if (is_overlay(w)) {
                w->below = backup_chain_list(&w->files, &w->parent, false);
                if (backup_chain_check(&w->below, w->parent.size, w->call->err) < 0)
                        return blame_parent(w, w->call->err->code);
        }
        w->target = (BackupTarget) { w->call, w->path, &w->below, w->disk.size, w->disk.is_compressed, DISK_INIT };
        const int r = backup_target_create(&w->target);
        return r == -EIO && is_overlay(w) ? blame_parent(w, r) : r;
}

static Copy describe_copy(Write *w)
{
        Copy copy = { .source = &w->source,
                      .target = &w->target.disk,
                      .content = COPY_TO_ZEROES,
                      .grain = BACKUP_BLOCK,
                      .fault = "backup.writing",
                      .skips_zeroes = true,
                      .wants_checksum = w->disk.method != BACKUP_TRACKED };

        if (is_overlay(w)) {
                copy.content = COPY_TO_EARLIER;
                copy.block = BACKUP_BLOCK;
                copy.changes = &w->changes;
                w->changes.expected = w->dirty;
        }
        if (w->disk.method == BACKUP_TRACKED) {
                copy.changed = w->dirty;
                copy.mapped = roundup(w->disk.size, BACKUP_BLOCK);
        }
        return copy;
}

static int copy_to_image(void *write)
{
        Write *w = write;
        Call *c = w->call;
        Transfer *transfer = c->target->transfer;
        const bool is_stream = !json_get(c->args, "source");
        int r;

        transfer->is_local = transfer->locks_source = true;
        TRY(is_stream ? transfer_open(transfer, &w->stream, c->err) : open_source(c, w->disk.slot, &w->source));
        w->disk.size = roundup(is_stream ? w->stream.bytes : w->source.size, SECTOR_BYTES);
        TRY(open_target(w));
        if (is_overlay(w))
                TRY(read_bitmap(w));
        /*
         * Only a comparison of all blocks computes the parent's checksum, which would reveal a misread base. QEMU's
         * filter for compression refuses the short reads that may remain for it.
         */
        if (w->disk.method == BACKUP_COMPARED && !w->disk.is_compressed)
                disk_use_base(&w->target.disk, w->below.items[0].path, (unsigned) w->below.n);
        w->copy = describe_copy(w);
        if (is_stream)
                r = transfer_copy(transfer, &w->stream, MIN(w->stream.bytes, DISK_ENDLESS - 1), &w->copy, c->err);
        else
                r = transfer_run(transfer, &w->copy, c->err);
        if (r == -EIO && is_overlay(w) && w->copy.failed == &w->target.disk) /* as QEMU reports broken tables */
                return blame_parent(w, r);
        TRY(r);
        if (w->stream.received < w->stream.bytes)
                return error_set(c->err, -EPIPE, MSG(STREAM_ENDED_TOO_EARLY, "the stream ended too early"));
        return 0;
}

/* --- describing the result */

/*
 * A checksum is an XOR over blocks, so the differences lead from the parent's checksum to the disk's. A tracked backup
 * gets its checksum that way. A compared one knows both, and so verifies its parent.
 */
static int set_checksum(Write *w)
{
        const uint64_t derived =
                strtoull(w->parent.checksum, NULL, 16) ^ w->changes.old_checksum ^ w->changes.new_checksum;

        if (w->disk.method == BACKUP_COMPARED && derived != w->copy.sum.checksum)
                return error_set(w->call->err, blame_parent(w, -EBADMSG),
                                 MSG(PARENT_HAS_OTHER_DATA, "%s does not have the data that its manifest describes"),
                                 w->below.items[w->below.n - 1].path);
        backup_format_checksum(is_overlay(w) ? derived : w->copy.sum.checksum, w->disk.checksum);
        return 0;
}

static void set_layers(Write *w)
{
        char file[GUEST_BACKUP_LAYER_SIZE];

        guest_backup_name_layer(strrchr(w->files.manifest, '/') + 1, w->disk.slot, file);
        ManifestLayer layer = { xstrdup(file), w->disk.file_size, .n_blocks = w->changes.n_blocks };
        backup_format_checksum(is_overlay(w) ? w->changes.new_checksum : w->copy.sum.checksum, layer.checksum);
        if (is_overlay(w)) {
                w->disk.layers = w->parent.layers;
                w->parent.layers = (typeof(w->parent.layers)) { 0 };
        }
        VEC_APPEND(&w->disk.layers, layer);
        w->disk.n_unread = w->disk.method == BACKUP_TRACKED ? w->parent.n_unread + 1 : 0;
        w->disk.has_found_bypass = w->changes.n_unexpected > 0;
}

static int write_disk(Write *w)
{
        TRY(backup_run_within_reserve(w->call, w->files.directory, copy_to_image, w));
        TRY(set_checksum(w));
        if (is_overlay(w))
                w->disk.data_size = w->parent.data_size + (uint64_t) w->changes.n_gained * BACKUP_BLOCK;
        else
                w->disk.data_size = roundup(w->copy.written, BACKUP_BLOCK);
        TRY(backup_target_finish(&w->target, &w->disk.file_size));
        if (w->disk.method != BACKUP_PLAIN)
                set_layers(w);
        return 0;
}

/*
 * Copies "source", or else the call's raw+size stream, to a new file. "disk" is the manifest's disk as far as the
 * caller knows it. Its reason gives the method, which falls back to a safer one in doubt. An overlay needs "parent",
 * that disk in the earlier backup. Replies with {"disk"}, or with {"parent-error"} if the parent can't be read intact.
 */
int call_backup_write(Call *c)
{
        AUTO(write_deinit)
        Write w = { .call = c,
                    .source = DISK_INIT,
                    .stream = { .size = sizeof(w.stream), .fd = c->fd, .storage = c->target->storage },
                    .target.disk = DISK_INIT };
        AUTO_JSON *reply = NULL;

        TRY(backup_files_find_disk(c, &w.files, &w.disk));
        set_reason(&w, w.disk.reason);
        if (is_overlay(&w))
                TRY(json_struct_read(manifest_disk_fields, json_get(c->args, "parent"), &w.parent, c->err));
        w.path = backup_files_name_disk(&w.files, w.disk.slot, true);
        const int r = write_disk(&w);
        if (r < 0 && w.is_parent_at_fault) {
                reply = JSON_OBJECT(J_STRING("parent-error", c->err->text));
                disk_close(&w.target.disk);
                TRY(backup_files_remove(c, w.path));
        } else {
                TRY(r);
                reply = JSON_OBJECT(J_VALUE("disk", manifest_disk_to_json(&w.disk)));
        }
        strbuf_adds(c->reply, json_text(reply));
        return 0;
}
