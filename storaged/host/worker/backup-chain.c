/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-chain.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"

/* A copy goes through the disk in order, so a few tables are enough. By default, each layer could take 32 MiB. */
#define TABLE_CACHE_BYTES (1u << 20)

void backup_chain_deinit(BackupChain *chain)
{
        VEC_EACH (file, chain)
                free(file->path);
        VEC_DEINIT(chain);
}

BackupChain backup_chain_list(const BackupFiles *f, const ManifestDisk *disk, bool is_partial)
{
        BackupChain chain = { 0 };

        VEC_EACH (layer, &disk->layers) {
                const ChainFile file = { xasprintf("%s/%s", f->directory, layer->file), layer->file, layer->file_size };

                VEC_APPEND(&chain, file);
        }
        if (chain.n == 0) {
                const ChainFile file = { backup_files_name_disk(f, disk->slot, false), .file_size = disk->file_size };

                VEC_APPEND(&chain, file);
        }
        if (is_partial) {
                free(chain.items[chain.n - 1].path);
                chain.items[chain.n - 1].path = backup_files_name_disk(f, disk->slot, true);
        }
        return chain;
}

/* --- checking the files */

int backup_chain_check_size(const ChainFile *file, struct storaged_error *err)
{
        struct stat st;

        if (lstat(file->path, &st) < 0)
                return backup_files_fail_read(file->path, -errno, err);
        if (!S_ISREG(st.st_mode) || (uint64_t) st.st_size != file->file_size)
                return error_set(err, -EBADMSG, MSG(BACKUP_FILE_HAS_SIZE, "%s has %ju bytes instead of %ju"),
                                 file->path, (uintmax_t) st.st_size, (uintmax_t) file->file_size);
        return 0;
}

static bool names_only(const ImageInfo *info, const char *backing)
{
        if (!backing)
                return !image_refers_to_files(info);
        return str_eq(info->backing, backing) && str_eq(info->backing_format, "qcow2") && !info->has_data_file;
}

int backup_chain_check_header(const BackupChain *chain, size_t index, uint64_t size, struct storaged_error *err)
{
        const char *path = chain->items[index].path, *backing = index > 0 ? chain->items[index - 1].name : NULL;
        ImageInfo info = { 0 };
        const int r = backup_files_read_header(path, O_NOFOLLOW, &info);

        if (r < 0 && r != -EBADMSG)
                return backup_files_fail_read(path, r, err);
        if (r >= 0 && info.bytes == size && names_only(&info, backing))
                return 0;
        if (backing)
                return error_set(err, -EBADMSG,
                                 MSG(BACKUP_LAYER_INVALID, "%s is not a qcow2 image of %ju bytes on top of %s"), path,
                                 (uintmax_t) size, backing);
        return error_set(err, -EBADMSG,
                         MSG(BACKUP_IMAGE_INVALID, "%s is not a qcow2 image of %ju bytes that stands alone"), path,
                         (uintmax_t) size);
}

int backup_chain_check(const BackupChain *chain, uint64_t size, struct storaged_error *err)
{
        for (size_t i = 0; i < chain->n; i++) {
                TRY(backup_chain_check_header(chain, i, size, err));
                TRY(backup_chain_check_size(&chain->items[i], err));
        }
        return 0;
}

/* --- naming them for QEMU */

/* Takes the reference to `backing`. With NULL, QEMU ignores the backing file that the header names. */
static json_object *describe_layer(const char *path, json_object *backing)
{
        json_object *layer =
                JSON_OBJECT(J_STRING("driver", "qcow2"), J_UINT("l2-cache-size", TABLE_CACHE_BYTES),
                            J_VALUE("file", JSON_OBJECT(J_STRING("driver", "file"), J_STRING("filename", path))));

        alloc_check(json_object_object_add(layer, "backing", backing) == 0);
        return layer;
}

static json_object *describe_chain(const ChainFile *files, size_t n)
{
        json_object *graph = NULL;

        for (size_t i = 0; i < n; i++)
                graph = describe_layer(files[i].path, graph);
        return graph;
}

char *backup_chain_name_image(const ChainFile *files, size_t n)
{
        AUTO_JSON *graph = describe_chain(files, n);

        return xasprintf("json:%s", json_text(graph));
}

/* QEMU would flush several times for each new table, so that a crash leaves a valid image. An unfinished one is lost.
 */
char *backup_chain_name_target(const ChainFile *files, size_t n, const char *path, bool is_compressed)
{
        AUTO_JSON *graph = describe_layer(path, describe_chain(files, n));

        JSON_SET(graph, J_VALUE("cache", JSON_OBJECT(J_BOOLEAN("no-flush", true))));
        if (is_compressed)
                graph = JSON_OBJECT(J_STRING("driver", "compress"), J_VALUE("file", graph));
        return xasprintf("json:%s", json_text(graph));
}
