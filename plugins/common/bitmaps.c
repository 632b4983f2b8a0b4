/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/bitmaps.h"

#include <errno.h>

#include "base/clock.h"
#include "base/str.h"
#include "wire/json-rows.h"

#define EFFORT_MAX_GIB (128u << 10) /* 11 bitmaps of a disk of 1 TiB, or 31 of one of 100 GiB */
#define PROCESS_GIB 32              /* starting a process costs about as much as a bitmap of this size */

/* *ret is a new reference to [{"name", "granularity", "flags"}], or NULL if there are none. */
static int list(const ImageDir *dir, const char *image, const char *rel, json_object **ret, struct storaged_error *err)
{
        const char *const argv[] = { "qemu-img", "info", "--output=json", image, NULL };
        AUTO(freep) char *text = NULL;
        AUTO_JSON *info = NULL;
        int r = qemu_img_ask(dir, argv, "list the bitmaps of", rel, &text, err);

        if (r < 0)
                return r;
        info = json_tokener_parse(text ?: "");
        if (!info)
                return error_set(err, -EIO, "the answer is invalid");
        *ret = json_object_get(json_get(json_get(json_get(info, "format-specific"), "data"), "bitmaps"));
        return 0;
}

static bool has_flag(json_object *bitmap, const char *flag)
{
        JSON_EACH (one, json_get(bitmap, "flags"))
                if (str_eq(json_object_get_string(one), flag))
                        return true;
        return false;
}

static int drop_one(const ImageDir *dir, const char *image, json_object *bitmap, const char *rel,
                    struct storaged_error *err)
{
        const char *const argv[] = { "qemu-img", "bitmap", "--remove", "--", image, json_get_string(bitmap, "name"),
                                     NULL };

        return qemu_img_run(dir, argv, "remove a bitmap of", rel, err);
}

int bitmaps_drop(const ImageDir *dir, const char *image, enum bitmaps_choice which, const char *rel,
                 struct storaged_error *err)
{
        AUTO_JSON *bitmaps = NULL;
        int r = list(dir, image, rel, &bitmaps, err);

        JSON_EACH (bitmap, bitmaps)
                if (r >= 0 && (which == BITMAPS_ALL || has_flag(bitmap, "in-use")))
                        r = drop_one(dir, image, bitmap, rel, err);
        return r;
}

static int copy_one(const ImageDir *dir, json_object *bitmap, bool is_new, const char *from, const char *to,
                    const char *rel, struct storaged_error *err)
{
        const char *name = json_get_string(bitmap, "name"), *argv[16] = { "qemu-img", "bitmap" };
        size_t n = 2;

        if (is_new) {
                argv[n++] = "--add";
                argv[n++] = "-g";
                argv[n++] = json_object_get_string(json_get(bitmap, "granularity"));
        }
        argv[n++] = has_flag(bitmap, "auto") ? "--enable" : "--disable";
        argv[n++] = "--merge";
        argv[n++] = name;
        argv[n++] = "-b";
        argv[n++] = from;
        argv[n++] = "--";
        argv[n++] = to;
        argv[n++] = name;
        return qemu_img_run(dir, argv, "copy a bitmap of", rel, err);
}

int bitmaps_check_few(const ImageDir *dir, const char *image, uint64_t bytes, const char *rel,
                      struct storaged_error *err)
{
        AUTO_JSON *bitmaps = NULL;
        int r = list(dir, image, rel, &bitmaps, err);
        size_t n = json_count_rows(bitmaps);

        if (r < 0 || n <= 2 || n * n * ((bytes >> 30) + PROCESS_GIB) <= EFFORT_MAX_GIB)
                return r;
        return error_set(err, -E2BIG,
                         "volume %s:%s has %zu dirty bitmaps, which would take too long to carry over: delete old "
                         "checkpoints first",
                         dir->storage, rel, n);
}

/* QEMU 7.2 exits with 0 if it has no room to store the bitmaps. */
static int check_copies(const ImageDir *dir, json_object *bitmaps, const char *to, const char *rel,
                        struct storaged_error *err)
{
        AUTO_JSON *copies = NULL;
        int r = list(dir, to, rel, &copies, err);

        JSON_EACH (bitmap, bitmaps) {
                json_object *copy = json_find_row(copies, "name", json_get_string(bitmap, "name"));

                if (r < 0 || has_flag(bitmap, "in-use") || (copy && !has_flag(copy, "in-use")))
                        continue;
                bitmaps_warn_of_end(dir, rel, "lack of space");
                return bitmaps_drop(dir, to, BITMAPS_ALL, rel, err);
        }
        return r;
}

int bitmaps_copy(const ImageDir *dir, const char *from, const char *to, const char *rel, struct storaged_error *err)
{
        AUTO_JSON *bitmaps = NULL, *present = NULL;
        int r = list(dir, from, rel, &bitmaps, err);

        r = r ?: bitmaps_drop(dir, to, BITMAPS_BROKEN, rel, err);
        r = r ?: list(dir, to, rel, &present, err);
        JSON_EACH (bitmap, bitmaps)
                if (r >= 0 && !has_flag(bitmap, "in-use"))
                        r = copy_one(dir, bitmap, !json_find_row(present, "name", json_get_string(bitmap, "name")),
                                     from, to, rel, err);
        return r ?: check_copies(dir, bitmaps, to, rel, err);
}

int bitmaps_raise(const ImageDir *dir, const char *lower, const char *to, const char *rel, uint64_t end_usec,
                  struct storaged_error *err)
{
        AUTO_JSON *parts = NULL, *bitmaps = NULL;
        int r = list(dir, lower, rel, &parts, err) ?: list(dir, to, rel, &bitmaps, err);

        JSON_EACH (bitmap, bitmaps)
                if (has_flag(bitmap, "in-use"))
                        return -EBUSY;
        JSON_EACH (part, parts) {
                json_object *bitmap = json_find_row(bitmaps, "name", json_get_string(part, "name"));

                if (r < 0 || now_usec() >= end_usec)
                        return r ?: -ETIME;
                /* The merge fails if the part is broken, or from before a resize. */
                if (bitmap && copy_one(dir, bitmap, false, lower, to, rel, err) < 0)
                        r = drop_one(dir, to, bitmap, rel, err);
                r = r ?: drop_one(dir, lower, part, rel, err);
        }
        return r;
}

void bitmaps_warn_of_end(const ImageDir *dir, const char *volname, const char *action)
{
        dir->host->log(dir->host->handle, STORAGED_LOG_WARNING,
                       "the %s has removed the dirty bitmaps of volume %s:%s: take a full backup", action, dir->storage,
                       volname);
}
