/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the calls that verify and send one disk of a guest backup, with the copy engine. -EBADMSG always means
 * that the backup is damaged.
 */
#include <sys/param.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-chain.h"
#include "host/worker/block-map.h"

/* The disk that a call's argument "disk" describes. With "partial", its backup is not published yet. */
typedef struct StoredDisk {
        ManifestDisk disk;
        BackupChain chain;
} StoredDisk;

static void stored_disk_deinit(StoredDisk *s)
{
        backup_chain_deinit(&s->chain);
        manifest_disk_deinit(&s->disk);
}

static int stored_disk_find(Call *c, StoredDisk *ret)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };

        TRY(backup_files_find_disk(c, &f, &ret->disk));
        ret->chain = backup_chain_list(&f, &ret->disk, json_get_bool(c->args, "partial", false));
        return 0;
}

static int open_files(Call *c, const ChainFile *files, size_t n, Disk *ret)
{
        AUTO(freep) char *image = backup_chain_name_image(files, n);

        ret->name = files[n - 1].path;
        return disk_open_image(ret, image, NULL, NULL, false, c->err);
}

static int check_data(Call *c, Copy *copy, const char *expected)
{
        char found[MANIFEST_CHECKSUM_SIZE];

        copy->wants_checksum = true;
        TRY(transfer_run(c->target->transfer, copy, c->err));
        backup_format_checksum(copy->sum.checksum, found);
        if (!str_eq(found, expected))
                return error_set(c->err, -EBADMSG,
                                 MSG(BACKUP_FILE_HAS_CHECKSUM, "%s has the checksum %s instead of %s"),
                                 copy->source->name, found, expected);
        return 0;
}

/* Reads only the blocks that the overlay has. They are counted, because a lost block of zeroes changes no checksum. */
static int check_overlay(Call *c, Disk *image, const ManifestLayer *layer)
{
        AUTO(freep) uint8_t *blocks = disk_map_top_layer(image, BACKUP_BLOCK);
        Copy copy = { .source = image,
                      .changed = blocks,
                      .mapped = roundup(image->size, BACKUP_BLOCK),
                      .block = BACKUP_BLOCK,
                      .grain = BACKUP_BLOCK };

        if (!blocks)
                return error_set(c->err, -EIO, MSG(CANNOT_READ, "can't read %s: %s"), image->name, strerror(EIO));
        const uint64_t n = block_map_count(blocks, copy.mapped / BACKUP_BLOCK);
        if (n != layer->n_blocks)
                return error_set(c->err, -EBADMSG, MSG(BACKUP_LAYER_HAS_BLOCKS, "%s has %ju blocks instead of %ju"),
                                 image->name, (uintmax_t) n, (uintmax_t) layer->n_blocks);
        return check_data(c, &copy, layer->checksum);
}

static int check_layer(Call *c, const StoredDisk *s, size_t index)
{
        const ManifestLayer *layer = &s->disk.layers.items[index];
        AUTO(disk_close) Disk image = DISK_INIT;

        TRY(backup_chain_check_header(&s->chain, index, s->disk.size, c->err));
        TRY(backup_chain_check_size(&s->chain.items[index], c->err));
        TRY(open_files(c, &s->chain.items[index], 1, &image));
        if (index > 0)
                return check_overlay(c, &image, layer);
        return check_data(c, &(Copy) { .source = &image, .grain = COPY_BLOCK }, layer->checksum);
}

/* Compares "disk" with its checksum. With "layer", an index, only that layer is compared with its own. */
int call_backup_check(Call *c)
{
        AUTO(stored_disk_deinit) StoredDisk s = { 0 };
        AUTO(disk_close) Disk image = DISK_INIT;
        const uint64_t index = json_get_uint(c->args, "layer", UINT64_MAX);

        TRY(stored_disk_find(c, &s));
        if (index < s.disk.layers.n)
                return check_layer(c, &s, (size_t) index);
        TRY(backup_chain_check(&s.chain, s.disk.size, c->err));
        TRY(open_files(c, s.chain.items, s.chain.n, &image));
        return check_data(c, &(Copy) { .source = &image, .grain = COPY_BLOCK }, s.disk.checksum);
}

/* Sends "disk" as a raw+size stream. */
int call_backup_send(Call *c)
{
        struct storaged_stream stream = {
                .size = sizeof(stream), .fd = c->fd, .storage = c->target->storage, .bytes = STORAGED_SIZE_UNKNOWN
        };
        AUTO(stored_disk_deinit) StoredDisk s = { 0 };

        TRY(stored_disk_find(c, &s));
        TRY(backup_chain_check(&s.chain, s.disk.size, c->err));
        AUTO(freep) char *name = backup_chain_name_image(s.chain.items, s.chain.n);
        const struct storaged_disk image = { .size = sizeof(image),
                                             .name = s.chain.items[s.chain.n - 1].path,
                                             .image = name };
        c->target->transfer->is_local = json_get_bool(c->args, "is-local", false);
        return transfer_send(c->target->transfer, &stream, &image, c->err);
}
