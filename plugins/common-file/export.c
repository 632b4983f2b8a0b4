/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports volumes as streams. raw+size contains what the guest sees, whatever the format of the image; qcow2+size and
 * vmdk+size the image file; tar+size a directory. The feature table says which of them a volume supports. Only backing
 * files that storaged has created are followed: the header of an image must not choose which files are read.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/try.h"
#include "common-file/chain.h"
#include "common-file/graph.h"
#include "common-file/guest-backup.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"
#include "common/stream.h"
#include "common/tar.h"

static bool has_word(const char *words, const char *word)
{
        size_t n = strlen(word);

        for (const char *p = words; p && (p = strstr(p, word)); p += n)
                if ((p == words || p[-1] == ' ') && (p[n] == '\0' || p[n] == ' '))
                        return true;
        return false;
}

/* Whether the feature table allows it. Files that aren't guest images are exported as they are. */
static bool is_exportable(STORAGED_VOL, const char *stream, bool with_snapshots)
{
        if (!layout_is_image(vol))
                return !with_snapshots && strcmp(stream, "raw+size") == 0;
        for (const struct storaged_feature_row *row = filestore_features; row->format; row++)
                if (strcmp(row->format, vol->format) == 0 && row->is_base == vol->is_base)
                        return has_word(with_snapshots ? row->exports_with_snapshots : row->exports, stream);
        return false;
}

static int export_file(FileStore *fs, const char *rel, uint64_t size, struct storaged_stream *s,
                       struct storaged_error *err)
{
        AUTO(closep) int fd = tree_local_openat(fs->data, rel, O_RDONLY | O_NONBLOCK, 0);
        char path[TREE_PATH_MAX];
        struct storaged_disk disk = {
                .size = sizeof(disk), .name = path, .fd = fd, .self = &(StoreFile) { fs, rel }, .explain = store_explain
        };
        struct stat st;
        int r;

        if (fd < 0)
                return store_fail(fs, err, fd, "export", rel);
        if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
                return store_fail(fs, err, -EINVAL, "export", rel);
        s->bytes = size;
        r = store_absolute(fs, rel, path, err);
        return r < 0 ? r : fs->host->stream_send(fs->host->handle, s, &disk, err);
}

static int export_tar(FileStore *fs, const char *rel, struct storaged_stream *s, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];

        s->bytes = 0; /* a directory has no virtual size */
        return store_absolute(fs, rel, path, err) ?: tar_send(fs->host, s, path, err);
}

/* Sends the image file. It must not depend on other files. */
static int export_image_file(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_stream *s,
                             struct storaged_error *err)
{
        ImageInfo info;
        int r = image_read(fs->data, rel, layout_format(vol->format), &info);

        if (r < 0)
                return store_fail(fs, err, r, "read the header of", rel);
        if (info.backing[0] || info.has_data_file || info.has_extents)
                return error_set(err, -EINVAL,
                                 MSG(VOLUME_DEPENDS_ANOTHER_FILE,
                                     "volume \"%s\" depends on another file (%.128s); export it as raw+size"),
                                 vol->volname, info.backing[0] ? info.backing : MSG(ITS_DATA_FILE, "its data file"));
        return export_file(fs, rel, info.bytes, s, err);
}

/* Sends what the guest sees: the image and its backing files in this storage. */
static int export_chain(FileStore *fs, STORAGED_VOL, const char *rel, uint32_t format, const char *snap,
                        struct storaged_stream *s, struct storaged_error *err)
{
        AUTO(freep) char *graph = NULL;
        char path[TREE_PATH_MAX];
        struct storaged_disk disk = { .size = sizeof(disk),
                                      .name = path,
                                      .snapshot = snap,
                                      .self = &(StoreFile) { fs, rel },
                                      .explain = store_explain };
        ImageInfo info;
        int r = graph_open_chain(fs, vol, rel, format, &graph, err);

        if (r == 0 && image_read(fs->data, rel, format, &info) == 0 && info.is_encrypted)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(VOLUME_ENCRYPTED_STORAGED_NO_KEY,
                                     "volume \"%s\" is encrypted, and storaged has no key: copy its file instead"),
                                 vol->volname);
        if (r == 0)
                r = store_absolute(fs, rel, path, err);
        disk.image = graph;
        return r < 0 ? r : fs->host->stream_send(fs->host->handle, s, &disk, err);
}

static int export_raw(FileStore *fs, STORAGED_VOL, const char *rel, const char *snap, struct storaged_stream *s,
                      struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };
        uint32_t format = layout_is_image(vol) ? layout_format(vol->format) : STORAGED_FORMAT_RAW;
        char snap_rel[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        if (format == STORAGED_FORMAT_RAW) {
                if (snap)
                        return error_set_param(err, -EOPNOTSUPP, "snapshot",
                                               MSG(VOLUME_HAS_NO_SNAPSHOTS, "volume \"%s\" has no snapshots"),
                                               vol->volname);
                r = fs->data->ops->stat(fs->data, rel, &attr);
                return r < 0 ? store_fail_volume(fs, err, r, "export", vol, rel)
                             : export_file(fs, rel, attr.bytes, s, err);
        }
        if (snap && format != STORAGED_FORMAT_QCOW2)
                return error_set_param(err, -EOPNOTSUPP, "snapshot",
                                       MSG(VOLUME_HAS_NO_SNAPSHOTS, "volume \"%s\" has no snapshots"), vol->volname);
        if (snap) {
                r = chain_read(fs, vol, &c, err);
                if (r < 0)
                        return r;
        }
        if (snap && c.n > 0) { /* a file of its own */
                r = chain_reach(fs, vol, snap, snap_rel, err) ?: chain_need_content(fs, vol, snap, err);
                rel = snap_rel;
                snap = NULL;
                if (r < 0)
                        return r;
        }
        return export_chain(fs, vol, rel, format, snap, s, err);
}

int filestore_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                            int fd, struct storaged_error *err)
{
        FileStore *fs = self;
        struct storaged_stream s = STREAM_OF(fs->storage, fd);
        char rel[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        TRY(guest_backup_refuse_transfer(vol, err));
        if (!is_exportable(vol, stream_format, with_snapshots))
                return error_set_param(err, -EOPNOTSUPP, "format",
                                       MSG(VOLUME_CANNOT_EXPORTED, "volume \"%s\" cannot be exported as %.32s%s"),
                                       vol->volname, stream_format,
                                       with_snapshots ? " with snapshots" : " without snapshots");
        r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err);
        if (r < 0)
                return r;
        r = fs->data->ops->stat(fs->data, rel, &attr);
        if (r == 0 && attr.type != (strcmp(stream_format, "tar+size") == 0 ? TREE_DIR : TREE_FILE))
                r = -EINVAL;
        if (r < 0)
                return store_fail_volume(fs, err, r, "export", vol, rel);
        if (strcmp(stream_format, "tar+size") == 0)
                return export_tar(fs, rel, &s, err);
        if (strcmp(stream_format, "raw+size") == 0)
                return export_raw(fs, vol, rel, snap, &s, err);
        if (snap)
                return error_set_param(
                        err, -EOPNOTSUPP, "snapshot",
                        MSG(CONTAINS_IMAGE_ALL_SNAPSHOTS,
                            "%s contains the image with all its snapshots; a single one can't be exported"),
                        stream_format);
        return export_image_file(fs, vol, rel, &s, err);
}
