/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the headers of an image and its backing files, and builds a "json:{…}" file name from them. That name tells
 * QEMU the driver and the file of each level, and ends with "backing": null, so that QEMU does not follow the headers
 * itself.
 */
#include "common-file/graph.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/shell.h"
#include "base/try.h"
#include "common-file/chain.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

typedef struct Level {
        char rel[TREE_PATH_MAX];
        uint32_t format, vmid;
} Level;

typedef struct Walk {
        FileStore *fs;
        STORAGED_VOL;
        FILE *out; /* receives the file name; NULL to only check the files */
        bool is_alone, is_by_headers;
} Walk;

static void write_string(FILE *f, const char *s)
{
        (void) fputc('"', f);
        for (; *s; s++)
                if ((unsigned char) *s < 0x20)
                        (void) fprintf(f, "\\u%04x", (unsigned) *s);
                else
                        (void) fprintf(f, *s == '"' || *s == '\\' ? "\\%c" : "%c", *s);
        (void) fputc('"', f);
}

static int write_level(Walk *w, const Level *l, bool is_first, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];

        TRY(store_absolute(w->fs, l->rel, path, err));
        if (!w->out)
                return 0;
        (void) fprintf(w->out, "%s{\"driver\":\"%s\",\"file\":{\"driver\":\"file\",\"filename\":",
                       is_first ? "json:" : ",\"backing\":", layout_format_name(l->format));
        write_string(w->out, path);
        (void) fputc('}', w->out);
        return 0;
}

static int check_format(const Walk *w, const Level *l, const ImageInfo *info, const char *format,
                        struct storaged_error *err)
{
        AUTO(freep) char *backing = NULL, *file = NULL;

        if (strcmp(info->backing_format, format) == 0 || (!info->backing_format[0] && !w->is_by_headers))
                return 0;
        if (info->backing_format[0])
                return error_set(
                        err, -EINVAL,
                        "volume \"%s\": " MSG(HEADER_SAYS_BACKING_FILE,
                                              "the header of %s says that its %s backing file \"%.128s\" is %s"),
                        w->vol->volname, l->rel, format, info->backing, info->backing_format);
        backing = shell_quote(info->backing);
        file = shell_quote(l->rel);
        if (!backing || !file)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return error_set(err, -EINVAL,
                         "volume \"%s\": " MSG(HEADER_LACKS_FORMAT_BACKING_FILE,
                                               "the header of %s lacks the format of its backing file; stop its guest, "
                                               "then add it with `qemu-img rebase -u -f %s -b %s -F %s %s/%s`"),
                         w->vol->volname, l->rel, layout_format_name(l->format), backing, format, w->fs->path, file);
}

/* Moves `l` to its backing file and returns 1. Returns 0 if there is no backing file. */
static int descend(const Walk *w, Level *l, struct storaged_error *err)
{
        const char *file;
        uint32_t format, vmid = l->vmid;
        ImageInfo info;
        int r = image_read(w->fs->data, l->rel, l->format, &info);

        if (r < 0)
                return store_fail(w->fs, err, r, "read the header of", l->rel);
        if (info.has_data_file || info.has_extents)
                return error_set(err, -EINVAL,
                                 "volume \"%s\": " MSG(KEEPS_DATA_OTHER_FILES,
                                                       "%s keeps its data in other files, which is not supported"),
                                 w->vol->volname, l->rel);
        if (!info.backing[0] || w->is_alone)
                return 0;
        file = chain_backing(w->fs, vmid, &info);
        if (layout_is_snapshot_file(file) && !strchr(file, '/'))
                format = STORAGED_FORMAT_QCOW2;
        else if (layout_parse_base(info.backing, &vmid, &file))
                format = layout_image_format(file);
        else
                return error_set(err, -EINVAL,
                                 "volume \"%s\": " MSG(
                                         HAS_BACKING_FILE_TEMPLATE,
                                         "%s has the backing file \"%.128s\", which isn't a template of this storage"),
                                 w->vol->volname, l->rel, info.backing);
        r = check_format(w, l, &info, layout_format_name(format), err);
        if (r == 0)
                r = layout_image_path(w->fs, vmid, file, l->rel, err);
        l->format = format;
        l->vmid = vmid;
        if (r < 0)
                return r;
        return 1;
}

static int walk(Walk *w, const char *rel, uint32_t format, struct storaged_error *err)
{
        Level l = { .format = format, .vmid = w->vol->vmid };
        unsigned n = 0;
        int r = 1;

        (void) snprintf(l.rel, sizeof(l.rel), "%s", rel);
        while (r > 0) {
                TreeAttr attr;

                if (n == CHAIN_MAX + 1)
                        return error_set(
                                err, -EINVAL,
                                MSG(VOLUME_MORE_THAN_BACKING_FILES, "volume \"%s\" has more than %d backing files"),
                                w->vol->volname, CHAIN_MAX);
                r = w->fs->data->ops->stat(w->fs->data, l.rel, &attr);
                if (r == 0 && attr.type != TREE_FILE)
                        r = -EINVAL;
                if (r < 0)
                        return n == 0 ? store_fail_volume(w->fs, err, r, "open", w->vol, l.rel)
                                      : store_fail(w->fs, err, r, "open the backing file", l.rel);
                r = write_level(w, &l, n++ == 0, err);
                if (r == 0 && l.format != STORAGED_FORMAT_RAW)
                        r = descend(w, &l, err);
        }
        if (r < 0 || !w->out)
                return r;
        if (l.format != STORAGED_FORMAT_RAW)
                (void) fputs(",\"backing\":null", w->out);
        while (n-- > 0)
                (void) fputc('}', w->out);
        return 0;
}

static int walk_to_name(Walk *w, const char *rel, uint32_t format, char **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t size;
        bool is_whole;
        int r;

        w->out = open_memstream(&text, &size);
        if (!w->out)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = walk(w, rel, format, err);
        is_whole = !ferror(w->out);
        if (fclose(w->out) != 0 || !is_whole)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r == 0)
                *ret = TAKE(text);
        return r;
}

int graph_open_chain(FileStore *fs, STORAGED_VOL, const char *rel, uint32_t format, char **ret,
                     struct storaged_error *err)
{
        Walk w = { .fs = fs, .vol = vol };

        return ret ? walk_to_name(&w, rel, format, ret, err) : walk(&w, rel, format, err);
}

int graph_open_file(FileStore *fs, STORAGED_VOL, const char *rel, uint32_t format, char **ret,
                    struct storaged_error *err)
{
        Walk w = { .fs = fs, .vol = vol, .is_alone = true };

        return walk_to_name(&w, rel, format, ret, err);
}

int graph_check_headers(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_error *err)
{
        Walk w = { .fs = fs, .vol = vol, .is_by_headers = true };

        return walk(&w, rel, STORAGED_FORMAT_QCOW2, err);
}
