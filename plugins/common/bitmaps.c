/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/bitmaps.h"

#include <errno.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PROGRAM "qemu-storage-daemon"

/*
 * Lists an image's bitmaps. *ret is a new reference to [{"name", "granularity", "flags"}], or NULL if there are none.
 */
static int list(const ImageDir *dir, const char *image, const char *rel, json_object **ret, struct storaged_error *err)
{
        const char *const argv[] = { "qemu-img", "info", "--output=json", image, NULL };
        AUTO(freep) char *text = NULL;
        AUTO_JSON *info = NULL;

        TRY(qemu_img_ask(dir, argv, "list the bitmaps of", rel, &text, err));
        info = json_tokener_parse(text ?: "");
        if (!info)
                return error_set(err, -EIO, MSG(ANSWER_INVALID, "the answer is invalid"));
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

/* --- batches: QEMU loads and stores all bitmaps whenever it opens an image, so one process makes all changes */

typedef struct Batch {
        const ImageDir *dir;
        const char *rel;
        /*
         * The target and source images; each text is also the name of the image's block node in QEMU. `from` is only
         * read, and may be NULL.
         */
        const char *to, *from;
        json_object *changes;  /* {BITMAP: [the actions of its transaction]} */
        json_object *failures; /* {BITMAP: the reason why QEMU has refused its change} */
} Batch;

static void batch_deinit(Batch *b)
{
        json_object_put(b->changes);
        json_object_put(b->failures);
}

/* Adds an action to the transaction of the bitmap `name`. Takes the reference to `data`. */
static void batch_add(Batch *b, const char *name, const char *type, json_object *data)
{
        b->changes = b->changes ?: json_empty_object();
        json_array_append(json_ensure(b->changes, name, json_array),
                          JSON_OBJECT(J_STRING("type", type), J_VALUE("data", data)));
}

static void batch_remove(Batch *b, const char *name)
{
        batch_add(b, name, "block-dirty-bitmap-remove", JSON_OBJECT(J_STRING("node", "to"), J_STRING("name", name)));
}

static void batch_merge(Batch *b, const char *name)
{
        json_object *data = JSON_OBJECT(J_STRING("node", "to"), J_STRING("target", name));

        json_array_append(json_ensure(data, "bitmaps", json_array),
                          JSON_OBJECT(J_STRING("node", "from"), J_STRING("name", name)));
        batch_add(b, name, "block-dirty-bitmap-merge", data);
}

/* Writes one QMP command to `fd`. Takes the reference to `args`. `id` may be NULL. */
static bool write_command(int fd, const char *command, const char *id, json_object *args)
{
        AUTO_JSON *o = JSON_OBJECT(J_STRING("execute", command), J_STRING("id", id), J_VALUE("arguments", args));

        return dprintf(fd, "%s\n", json_text(o)) > 0;
}

static bool write_opening(int fd, const char *image, const char *node, bool is_read_only)
{
        json_object *args = json_tokener_parse(str_skip(image, "json:") ?: "");

        if (!args)
                return false;
        return write_command(fd, "blockdev-add", NULL,
                             JSON_WITH(args, J_STRING("node-name", node), J_BOOLEAN("read-only", is_read_only)));
}

static bool write_batch(int fd, const Batch *b)
{
        bool is_done = write_command(fd, "qmp_capabilities", NULL, json_empty_object()) &&
                       write_opening(fd, b->to, "to", false) && (!b->from || write_opening(fd, b->from, "from", true));

        json_object_object_foreach (b->changes, name, actions)
                is_done = is_done && write_command(fd, "transaction", name,
                                                   JSON_OBJECT(J_VALUE("actions", json_object_get(actions))));
        return is_done && write_command(fd, "quit", NULL, json_empty_object()) && lseek(fd, 0, SEEK_SET) == 0;
}

static int batch_fail(const Batch *b, const char *why, struct storaged_error *err)
{
        return error_set(err, strstr(why, "Failed to get") ? -EBUSY : -EIO, "%s storage \"%s\": cannot %s %s/%s: %s",
                         b->dir->type, b->dir->storage, "change the bitmaps of", b->dir->path, b->rel, why);
}

static int read_replies(Batch *b, char *text, struct storaged_error *err)
{
        int n_missing = json_object_object_length(b->changes);

        for (char *line; (line = strsep(&text, "\n"));) {
                AUTO_JSON *reply = json_tokener_parse(line);
                const char *id = json_get_string(reply, "id"), *why = json_get_string(json_get(reply, "error"), "desc");

                if (why) {
                        if (!id)
                                return batch_fail(b, why, err);
                        JSON_SET(b->failures, J_STRING(id, why));
                }
                n_missing -= id != NULL;
        }
        return n_missing == 0 ? 0 : error_set(err, -EIO, MSG(ANSWER_INVALID, "the answer is invalid"));
}

/* Runs the batch. A change that QEMU refuses is no error, and is only recorded in b->failures. */
static int batch_try(Batch *b, struct storaged_error *err)
{
        const char *const argv[] = { PROGRAM, "--chardev", "stdio,id=qmp", "--monitor", "qmp", NULL };
        AUTO(closep) int fd = memfd_create("commands", MFD_CLOEXEC);
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = fd, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r;

        b->failures = json_empty_object();
        if (b->changes && !write_batch(fd, b))
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!b->changes)
                return 0;
        r = b->dir->host->proc_run(b->dir->host->handle, &proc, &result, err);
        if (r >= 0)
                r = result.status == 0 ? read_replies(b, result.out, err)
                                       : batch_fail(b, result.last_error[0] ? result.last_error : "killed", err);
        free(result.out);
        return r;
}

static int batch_run(Batch *b, struct storaged_error *err)
{
        TRY(batch_try(b, err));
        if (json_object_object_length(b->failures) == 0)
                return 0;
        return batch_fail(b, json_text(b->failures), err);
}

/* --- dropping, copying and moving bitmaps */

int bitmaps_drop(const ImageDir *dir, const char *image, enum bitmaps_choice which, const char *rel,
                 struct storaged_error *err)
{
        AUTO(batch_deinit) Batch b = { dir, rel, image };
        AUTO_JSON *bitmaps = NULL;
        int r = list(dir, image, rel, &bitmaps, err);

        JSON_EACH (bitmap, bitmaps)
                if (which == BITMAPS_ALL || has_flag(bitmap, "in-use"))
                        batch_remove(&b, json_get_string(bitmap, "name"));
        if (r < 0)
                return r;
        return batch_run(&b, err);
}

static void add_copy(Batch *b, json_object *bitmap, json_object *present)
{
        const char *name = json_get_string(bitmap, "name");
        AUTO_JSON *fresh = JSON_OBJECT(J_STRING("node", "to"), J_STRING("name", name), J_BOOLEAN("persistent", true));

        if (!json_find_row(present, "name", name))
                batch_add(b, name, "block-dirty-bitmap-add", JSON_WITH(TAKE(fresh), J_COPY("granularity", bitmap)));
        batch_add(b, name, has_flag(bitmap, "auto") ? "block-dirty-bitmap-enable" : "block-dirty-bitmap-disable",
                  JSON_OBJECT(J_STRING("node", "to"), J_STRING("name", name)));
        batch_merge(b, name);
}

/*
 * Checks that all bitmaps have arrived in `to`, and otherwise drops them all. QEMU 7.2 exits with 0 even if it has no
 * space to store the bitmaps.
 */
static int check_copies(const ImageDir *dir, json_object *bitmaps, const char *to, const char *rel,
                        struct storaged_error *err)
{
        AUTO_JSON *copies = NULL;

        TRY(list(dir, to, rel, &copies, err));
        JSON_EACH (bitmap, bitmaps) {
                json_object *copy = json_find_row(copies, "name", json_get_string(bitmap, "name"));

                if (has_flag(bitmap, "in-use") || (copy && !has_flag(copy, "in-use")))
                        continue;
                bitmaps_warn_of_end(dir, rel, "lack of space");
                return bitmaps_drop(dir, to, BITMAPS_ALL, rel, err);
        }
        return 0;
}

int bitmaps_copy(const ImageDir *dir, const char *from, const char *to, const char *rel, struct storaged_error *err)
{
        AUTO(batch_deinit) Batch b = { dir, rel, to, from };
        AUTO_JSON *bitmaps = NULL, *present = NULL;

        TRY(list(dir, from, rel, &bitmaps, err));
        TRY(bitmaps_drop(dir, to, BITMAPS_BROKEN, rel, err));
        TRY(list(dir, to, rel, &present, err));
        JSON_EACH (bitmap, bitmaps)
                if (!has_flag(bitmap, "in-use"))
                        add_copy(&b, bitmap, present);
        TRY(batch_run(&b, err));
        return check_copies(dir, bitmaps, to, rel, err);
}

int bitmaps_raise(const ImageDir *dir, const char *lower, const char *to, const char *rel, uint64_t end_usec,
                  struct storaged_error *err)
{
        AUTO(batch_deinit) Batch merges = { dir, rel, to, lower }, losses = { dir, rel, to };
        AUTO_JSON *parts = NULL, *bitmaps = NULL;

        TRY(list(dir, lower, rel, &parts, err));
        TRY(list(dir, to, rel, &bitmaps, err));
        JSON_EACH (bitmap, bitmaps)
                if (has_flag(bitmap, "in-use"))
                        return -EBUSY;
        if (now_usec() >= end_usec)
                return -ETIME;
        JSON_EACH (part, parts)
                if (json_find_row(bitmaps, "name", json_get_string(part, "name")))
                        batch_merge(&merges, json_get_string(part, "name"));
        TRY(batch_try(&merges, err));
        /*
         * Remove each bitmap whose merge has failed, because it is incomplete. A merge fails if the lower image's
         * bitmap is broken or predates a resize.
         */
        JSON_EACH (part, parts)
                if (json_get(merges.failures, json_get_string(part, "name")))
                        batch_remove(&losses, json_get_string(part, "name"));
        TRY(batch_run(&losses, err));
        return bitmaps_drop(dir, lower, BITMAPS_ALL, rel, err);
}

void bitmaps_warn_of_end(const ImageDir *dir, const char *volname, const char *action)
{
        dir->host->log(dir->host->handle, STORAGED_LOG_WARNING,
                       "the %s has removed the dirty bitmaps of volume %s:%s: take a full backup", action, dir->storage,
                       volname);
}
