/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Imports differences into an existing image. This can't be one atomic step, so first we write a note into the pool:
 * the image's id and the snapshot to roll back to. It is removed when everything is written. So an image with a note
 * may be partly changed. Before anyone uses it, it must be rolled back: newer snapshots are removed, and the image is
 * reset to the noted snapshot. This is only done if nobody has the image open, because a running import has.
 *
 * The note is "SNAPSHOT@CLIENT", and that of a rollback "@SNAPSHOT@CLIENT". Ceph's tools may have repaired the image,
 * and a guest may have run since. But every writer has to take the image's lock. So we roll back only while that client
 * still has the lock; else the administrator decides. Nodes of 0.3.0 note no client, and refuse an image with our note.
 */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/message.h"
#include "base/shell.h"
#include "rbd/import.h"
#include "rbd/watchers.h"

#define NOTES "rbd_storaged_imports" /* an object that maps the image's id to the snapshot */
#define FLAG "storaged.noted"        /* an attribute of the header of an image that may have a note */
#define NOTES_MAX 1000u
#define ID_MAX 128
#define ROLLBACK_PREFIX "@"
#define DEAD_CLIENT_S 45 /* Ceph drops it after 30 s */

/* --- notes */

typedef struct HeaderName {
        char text[ID_MAX + 16];
} HeaderName;

static HeaderName header_of(const char *id)
{
        HeaderName name;

        (void) snprintf(name.text, sizeof(name.text), "rbd_header.%s", id);
        return name;
}

static int note_set(RbdStore *s, const char *id, const char *prefix, const char *snap)
{
        char text[DIFF_NAME_MAX];
        int n = snprintf(text, sizeof(text), "%s%.230s@%" PRIu64, prefix, snap,
                         rados_get_instance_id(s->cluster.rados));
        const char *keys[] = { id }, *values[] = { text };
        size_t lengths[] = { (size_t) n };
        rados_write_op_t op = rados_create_write_op();
        int r = -ENOMEM;

        if (!op)
                return r;
        rados_write_op_omap_set(op, keys, values, lengths, 1);
        r = rados_setxattr(s->io, header_of(id).text, FLAG, "1", 1);
        if (r >= 0)
                r = rados_write_op_operate(op, s->io, NOTES, NULL, 0);
        rados_release_write_op(op);
        return r;
}

/* Without the lock, which not every image has, an interrupted import is left to the administrator. */
static int note_import(RbdStore *s, rbd_image_t image, const char *id, const char *base)
{
        (void) rbd_lock_acquire(image, RBD_LOCK_MODE_EXCLUSIVE);
        return note_set(s, id, "", base);
}

static int note_remove(RbdStore *s, const char *id)
{
        const char *keys[] = { id };
        rados_write_op_t op = rados_create_write_op();
        int r = -ENOMEM;

        if (!op)
                return r;
        rados_write_op_omap_rm_keys(op, keys, 1);
        r = rados_write_op_operate(op, s->io, NOTES, NULL, 0);
        rados_release_write_op(op);
        if (r >= 0)
                (void) rados_rmxattr(s->io, header_of(id).text, FLAG); /* if it stays, starts need the notes */
        return r == -ENOENT ? 0 : r;
}

typedef struct Note {
        char id[ID_MAX], base[DIFF_NAME_MAX];
        uint64_t client; /* or 0 */
} Note;

/* The next note; false at the end. Skips invalid entries (too long). */
static bool note_next(rados_omap_iter_t iter, Note *ret)
{
        char *key = NULL, *value = NULL, *client;
        size_t n = 0;

        while (rados_omap_get_next(iter, &key, &value, &n) == 0 && key) {
                if (strlen(key) >= sizeof(ret->id) || n == 0 || n >= sizeof(ret->base))
                        continue;
                (void) snprintf(ret->id, sizeof(ret->id), "%s", key);
                memcpy(ret->base, value, n);
                ret->base[n] = '\0';
                client = strchr(ret->base + 1, '@');
                ret->client = client ? strtoull(client + 1, NULL, 10) : 0;
                if (client)
                        *client = '\0';
                return true;
        }
        return false;
}

/*
 * Reads the note of one image, or of all if `id` is NULL: 1; 0: no note; or a negative errno. The caller frees `ret`.
 */
static int notes_read(RbdStore *s, const char *id, rados_omap_iter_t *ret)
{
        const char *keys[] = { id };
        rados_read_op_t op = rados_create_read_op();
        rados_omap_iter_t iter = NULL;
        unsigned char more = 0;
        int r = -ENOMEM, result = 0;

        if (!op)
                return r;
        if (id)
                rados_read_op_omap_get_vals_by_keys(op, keys, 1, &iter, &result);
        else
                rados_read_op_omap_get_vals2(op, NULL, NULL, NOTES_MAX, &iter, &more, &result);
        r = rados_read_op_operate(op, s->io, NOTES, 0);
        rados_release_read_op(op);
        if (r >= 0)
                r = result;
        if (r < 0 || rados_omap_iter_size(iter) == 0) {
                if (iter)
                        rados_omap_get_end(iter);
                return r == -ENOENT ? 0 : r;
        }
        *ret = iter;
        return 1;
}

static int note_find(RbdStore *s, const char *id, Note *ret)
{
        rados_omap_iter_t iter = NULL;
        int r = notes_read(s, id, &iter);

        if (r <= 0)
                return r;
        r = note_next(iter, ret);
        rados_omap_get_end(iter);
        return r;
}

/* --- rollback */

static int on_progress(uint64_t done, uint64_t total, void *userdata)
{
        RbdStore *s = userdata;

        ceph_watch_again(&s->cluster.watch);
        (void) done, (void) total; /* not bytes of the stream, which are limited */
        (void) s->cluster.host->progress(s->cluster.host->handle, 0, 0); /* half a rollback is useless: no cancel */
        return 0;
}

/*
 * librbd rolls the object map back first, and skips the objects that the map lacks. So a second attempt would leave
 * those that the first one has not removed yet.
 */
static int rebuild_map(RbdStore *s, rbd_image_t image, const char *name, STORAGED_ERR)
{
        uint64_t features = 0;
        int r = rbd_get_features(image, &features);

        if (r >= 0 && (features & RBD_FEATURE_OBJECT_MAP))
                r = rbd_rebuild_object_map(image, on_progress, s);
        return r < 0 ? image_fail(s, r, "rebuild the object map of", name, err) : 0;
}

static int on_rollback_progress(uint64_t done, uint64_t total, void *userdata)
{
        RbdStore *s = userdata;

        ceph_watch_again(&s->cluster.watch);
        (void) s->cluster.host->progress(s->cluster.host->handle, done, total);
        if (done == total / 2)
                (void) store_fault(s, "rbd.rollback.half", NULL);
        return 0;
}

int image_roll_back(RbdStore *s, rbd_image_t image, const char *name, const char *snap, STORAGED_ERR)
{
        Note note = { 0 };
        bool is_repeated;
        int r = rbd_get_id(image, note.id, sizeof(note.id));

        if (r >= 0)
                r = note_find(s, note.id, &(Note) { 0 });
        is_repeated = r > 0;
        if (r >= 0)
                r = note_set(s, note.id, ROLLBACK_PREFIX, snap);
        if (r < 0)
                return image_fail(s, r, "roll back", name, err);
        if (is_repeated && (r = rebuild_map(s, image, name, err)) < 0)
                return r;
        r = rbd_snap_rollback_with_progress(image, snap, on_rollback_progress, s);
        if (r == -EROFS && !is_repeated) /* librbd has not begun: the image is locked, or a mirror's copy */
                (void) note_remove(s, note.id);
        if (r >= 0)
                r = note_remove(s, note.id);
        return r < 0 ? image_fail(s, r, "finish the rollback of", name, err) : 0;
}

/* 1 if the image has a note, else 0. */
static int note_of_image(RbdStore *s, rbd_image_t image, const char *name, Note *ret, STORAGED_ERR)
{
        char id[ID_MAX] = "";
        int r = rbd_get_id(image, id, sizeof(id));

        if (r >= 0)
                r = note_find(s, id, ret);
        return r < 0 ? image_fail(s, r, "check for interrupted imports into", name, err) : r;
}

/* 1: a rollback has stopped, and nobody has written since. -EBUSY: the same, but the image is still open. */
static int find_stopped_rollback(RbdStore *s, const char *name, Note *note, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t look = NULL;
        int r = image_open(s, name, NULL, IMAGE_READ, &look, err);

        if (r < 0)
                return r;
        r = note_of_image(s, look, name, note, err);
        if (r < 0)
                return r;
        if (r == 0 || !str_skip(note->base, ROLLBACK_PREFIX) || !watchers_is_locker(look, note->client))
                return 0;
        return image_check_unused(s, look, name, "finish the rollback of", err) ?: 1;
}

int rbdstore_finish_rollback(RbdStore *s, const struct storaged_config *args, STORAGED_ERR)
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_volname vol = { .size = sizeof(vol) };
        Note note = { 0 };
        int r = host->parse_volname(host->handle, storaged_config_get(args, "volume"), &vol, err);

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "activate '%s'", vol.name);
        ceph_cluster_set_streaming(&s->cluster);
        if (r >= 0)
                r = store_open(s, err) ?: find_stopped_rollback(s, vol.name, &note, err);
        for (unsigned i = 0; r == -EBUSY && i < DEAD_CLIENT_S; i++) {
                (void) sleep(1);
                r = find_stopped_rollback(s, vol.name, &note, err);
        }
        if (r <= 0)
                return r;
        host->log(host->handle, STORAGED_LOG_WARNING, "finishing the interrupted rollback of '%s'", vol.name);
        return rbdstore_rollback(s, &vol, note.base + strlen(ROLLBACK_PREFIX), err);
}

/* Rolls the image, which is open for writing, back to `base`. */
static int take_back(RbdStore *s, rbd_image_t image, const char *name, const char *base, STORAGED_ERR)
{
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        bool is_newer = false;
        int r = image_snapshots(s, image, name, &snaps, err);

        if (r >= 0 && !snap_list_has(&snaps, base))
                return error_set(
                        err, -EIO,
                        "storage '%s': " MSG(
                                IMPORT_INTERRUPTED_CANNOT_UNDONE,
                                "an import into '%s' was interrupted and can't be undone, because snapshot '%s' is "
                                "missing: the image is partly changed; remove it, or roll it back to another snapshot"),
                        s->cluster.storage, name, base);
        for (int i = 0; r >= 0 && i < snaps.n; i++) {
                if (is_newer)
                        r = image_remove_snapshot(s, image, name, snaps.items[i].name, err);
                is_newer = is_newer || strcmp(snaps.items[i].name, base) == 0;
        }
        if (r < 0)
                return r;
        r = rbd_snap_rollback_with_progress(image, base, on_progress, s);
        return r < 0 ? image_fail(s, r, "undo an import into", name, err) : 0;
}

/* Undoes an interrupted import into an image that nobody has open. -EUCLEAN: it needs a rollback. */
static int settle(RbdStore *s, const Note *note, STORAGED_ERR)
{
        const struct storaged_host *host = s->cluster.host;
        AUTO(image_closep) rbd_image_t look = NULL;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(freep) char *word = NULL, *snapshot = NULL;
        char name[256] = "";
        size_t n = sizeof(name);
        int r = rbd_open_by_id_read_only(s->io, note->id, &look, NULL);

        if (r == -ENOENT) /* removed meanwhile */
                return note_remove(s, note->id);
        if (r >= 0)
                r = rbd_get_name(look, name, &n);
        if (r < 0)
                return image_fail(s, r, "open", note->id, err);
        word = shell_quote(name);
        snapshot = shell_quote(str_skip(note->base, ROLLBACK_PREFIX) ?: note->base);
        if (!word || !snapshot)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (str_skip(note->base, ROLLBACK_PREFIX))
                return error_set(err, -EUCLEAN,
                                 "storage '%s': " MSG(ROLLBACK_HAS_NOT_FINISHED,
                                                      "the rollback of '%s' has not finished, so its data is a mix of "
                                                      "two states; run `pvesm snapshot rollback %s:%s %s`"),
                                 s->cluster.storage, name, s->cluster.storage, word, snapshot);
        r = image_check_unused(s, look, name, "undo an interrupted import into", err);
        if (r >= 0 && !watchers_is_locker(look, note->client))
                return error_set(
                        err, -EUCLEAN,
                        "storage '%s': " MSG(IMPORT_INTERRUPTED_ANOTHER_CLIENT,
                                             "an import into '%s' was interrupted, and another client may have written "
                                             "since: discard both with `pvesm snapshot rollback %s:%s %s`, or keep the "
                                             "data with `rados -p %s%s%s rmomapkey %s %s`"),
                        s->cluster.storage, name, s->cluster.storage, word, snapshot, s->pool,
                        s->namespace ? " -N " : "", s->namespace ?: "", NOTES, note->id);
        if (r >= 0)
                r = image_open(s, name, NULL, IMAGE_WRITE, &image, err);
        if (r >= 0 && (r = note_import(s, image, note->id, note->base)) < 0) /* this may be interrupted, too */
                r = image_fail(s, r, "undo an import into", name, err);
        if (r >= 0)
                r = rebuild_map(s, image, name, err);
        if (r >= 0)
                r = take_back(s, image, name, note->base, err);
        if (r >= 0 && (r = note_remove(s, note->id)) < 0)
                r = image_fail(s, r, "record the end of an import into", name, err);
        if (r >= 0)
                host->log(host->handle, STORAGED_LOG_WARNING,
                          "an import into '%s' was interrupted: rolled it back to snapshot '%s'", name, note->base);
        return r;
}

/* Whether its header rules out a note. 0.3.0 sets no flag, but its import needs a snapshot, and dies with the lock. */
static bool looks_whole(RbdStore *s, rbd_image_t image, const char *name)
{
        AUTO(strlist_deinit) StrList lockers = STRLIST_INIT;
        AUTO(watchers_deinit) Watchers writers = { 0 };
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        char id[ID_MAX] = "", flag;

        if (rbd_get_id(image, id, sizeof(id)) < 0 ||
            rados_getxattr(s->io, header_of(id).text, FLAG, &flag, 1) != -ENODATA ||
            image_snapshots(s, image, name, &snaps, NULL) < 0 || watchers_list_lockers(image, &lockers) < 0)
                return false;
        return snaps.n == 0 || lockers.n == 0 || (watchers_read_writers(s->io, image, &writers) >= 0 && writers.n > 0);
}

int image_open_whole(RbdStore *s, const char *name, const char *snap, enum image_mode mode, rbd_image_t *ret,
                     STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        Note note = { 0 };
        int r = image_open(s, name, snap, mode, &image, err);

        if (r < 0)
                return r;
        r = note_of_image(s, image, name, &note, &why);
        if (r < 0 && !(r == -ETIMEDOUT && mode == IMAGE_START && looks_whole(s, image, name)))
                return error_set_param(err, r, why.param, "%s", why.text);
        if (r > 0) {
                image_closep(&image);
                image = NULL;
                r = settle(s, &note, &why);
                if (r < 0 && !(snap && r == -EUCLEAN)) /* its snapshots are intact */
                        return error_set_param(err, r, why.param, "%s", why.text);
                r = image_open(s, name, snap, mode, &image, err);
                if (r < 0)
                        return r;
        }
        *ret = TAKE(image);
        return 0;
}

/*
 * Skips images that are open: another import may be running, or its dead client is still a watcher. They are checked
 * again before their next use.
 */
int receive_clean(RbdStore *s, STORAGED_ERR)
{
        rados_omap_iter_t iter = NULL;
        Note note = { 0 };
        int r = notes_read(s, NULL, &iter);

        if (r < 0)
                return ceph_fail(
                        &s->cluster, r, err,
                        ACTION_MSG(TO_CHECK_INTERRUPTED_IMPORTS_POOL, "check for interrupted imports in pool '%s'"),
                        s->pool);
        while (r > 0 && note_next(iter, &note)) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                ceph_watch_again(&s->cluster.watch);
                if (settle(s, &note, &why) < 0)
                        s->cluster.host->log(s->cluster.host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        }
        if (iter)
                rados_omap_get_end(iter);
        return 0;
}

int receive_report(RbdStore *s, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        rados_omap_iter_t iter = NULL;
        Note note = { 0 };
        int r = notes_read(s, NULL, &iter);

        if (r <= 0)
                return r < 0 ? ceph_fail(&s->cluster, r, err, "check for unfinished rollbacks in pool '%s'", s->pool)
                             : 0;
        for (r = 0; r == 0 && note_next(iter, &note);) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const struct storaged_finding f = { .size = sizeof(f),
                                                    .code = "ROLLBACK_UNFINISHED",
                                                    .severity = "warning",
                                                    .summary = why.text,
                                                    .action = "unless its task is still running, repeat the rollback" };

                if (str_skip(note.base, ROLLBACK_PREFIX) && settle(s, &note, &why) == -EUCLEAN)
                        r = fn(userdata, &f);
        }
        rados_omap_get_end(iter);
        return r;
}

/* --- has the image changed since the snapshot? */

typedef struct Compare {
        Import *import;
        rbd_image_t then;
        char *buf;
        bool differs;
} Compare;

/* librbd lists extents that were written. A rollback writes them, too, so compare the data. */
static int compare_extent(uint64_t offset, size_t n, int exists, void *userdata)
{
        Compare *c = userdata;
        char *now = c->import->pipe.buf;

        (void) exists;
        while (n > 0) {
                size_t k = n < PIPE_CHUNK ? n : PIPE_CHUNK;
                ssize_t a = rbd_read(c->import->image, offset, k, now), b = rbd_read(c->then, offset, k, c->buf);

                if (a < 0 || b < 0)
                        return a < 0 ? (int) a : (int) b;
                if (a != b || memcmp(now, c->buf, (size_t) a) != 0) {
                        c->differs = true;
                        return -EUCLEAN;
                }
                offset += k;
                n -= k;
        }
        return 0;
}

static int is_as_at(Import *i, const char *base)
{
        AUTO(image_closep) rbd_image_t then = NULL;
        AUTO(freep) char *buf = malloc(PIPE_CHUNK);
        Compare c = { .import = i, .buf = buf };
        RbdStore *s = i->pipe.store;
        uint64_t bytes = 0, now = 0;
        int r = buf ? image_open(s, i->name, base, IMAGE_READ, &then, i->err) : -ENOMEM;

        if (r < 0)
                return r;
        c.then = then;
        r = rbd_get_size(then, &bytes);
        if (r >= 0)
                r = rbd_get_size(i->image, &now);
        if (r >= 0 && now == bytes)
                r = image_scan(s, i->image, base, now, false, compare_extent, &c);
        if (now != bytes || c.differs)
                return error_set_param(
                        i->err, -EBUSY, "base",
                        "storage '%s': " MSG(HAS_CHANGED_SINCE_SNAPSHOT_DISCARDS,
                                             "'%s' has changed since snapshot '%s': roll it back to that snapshot "
                                             "first (this discards the changes), or import a complete stream"),
                        s->cluster.storage, i->name, base);
        i->bytes = now;
        return r < 0 ? image_fail(s, r, "compare with its snapshot", i->name, i->err) : 0;
}

/* --- the import */

static int refuse_base(Import *i, int code, const char *base, const char *newest)
{
        const char *storage = i->pipe.store->cluster.storage;

        return newest ? error_set_param(i->err, code, "base",
                                        "storage '%s': " MSG(HAS_SNAPSHOT_NEWER,
                                                             "'%s' has the snapshot '%s', which is newer than '%s': "
                                                             "the base must be the newest snapshot"),
                                        storage, i->name, newest, base)
                      : error_set_param(i->err, code, "base",
                                        "storage '%s': " MSG(NO_SNAPSHOT_DIFFERENCES_COULD,
                                                             "'%s' has no snapshot '%s' to which the differences could "
                                                             "be applied; import a complete stream"),
                                        storage, i->name, base);
}

static int check_base(Import *i, const char *base)
{
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r = image_snapshots(i->pipe.store, i->image, i->name, &snaps, i->err);

        if (r < 0)
                return r;
        if (!snap_list_has(&snaps, base))
                return refuse_base(i, -ENOENT, base, NULL);
        if (strcmp(snaps.items[snaps.n - 1].name, base) != 0)
                return refuse_base(i, -EEXIST, base, snaps.items[snaps.n - 1].name);
        return is_as_at(i, base);
}

typedef struct Receive {
        Import import; /* must be first */
        const struct storaged_import_spec *spec;
        char id[ID_MAX], at[DIFF_NAME_MAX]; /* `at`: the snapshot with which the next stream must begin */
        bool is_noted;
} Receive;

/* Called before a stream's first change: checks that it fits, and writes the note. */
static int before_change(Import *i, const DifferenceEnds *ends)
{
        Receive *rec = (Receive *) i;
        RbdStore *s = i->pipe.store;
        int r;

        if (strcmp(ends->from, rec->at) != 0)
                return error_set_param(
                        i->err, -EINVAL, "base",
                        "storage '%s': " MSG(STREAM_CONTAINS_DIFFERENCES,
                                             "the stream contains differences since %s%.200s, not since '%s'"),
                        s->cluster.storage, ends->from[0] ? "snapshot " : MSG(EMPTY_IMAGE, "an empty image"),
                        ends->from, rec->at);
        if (rec->is_noted)
                return 0;
        r = store_fault(s, "rbd.receive.checked", i->err);
        if (r < 0)
                return r;
        r = note_import(s, i->image, rec->id, rec->spec->base);
        if (r < 0)
                return image_fail(s, r, "record an import into", i->name, i->err);
        rec->is_noted = true;
        return store_fault(s, "rbd.receive.noted", i->err);
}

static int check_end(Receive *rec, const DifferenceEnds *ends)
{
        const char *wanted = rec->spec->snapshot;

        return !wanted || strcmp(wanted, ends->to) == 0
                       ? 0
                       : error_set_param(rec->import.err, -EINVAL, "snapshot",
                                         "storage '%s': " MSG(STREAM_ENDS_NOT_SNAPSHOT,
                                                              "the stream ends with %s%.200s, not with snapshot '%s'"),
                                         rec->import.pipe.store->cluster.storage,
                                         ends->to[0] ? "snapshot " : MSG(LIVE_VOLUME, "the live volume"), ends->to,
                                         wanted);
}

/*
 * Applies one stream, or several with the snapshots in between: up to the requested snapshot, else up to the live
 * image.
 */
static int receive_all(Receive *rec)
{
        const struct storaged_import_spec *spec = rec->spec;
        Import *i = &rec->import;
        DifferenceEnds ends = { 0 };
        bool is_last;
        int r;

        do {
                r = import_difference(i, false, before_change, &ends);
                if (r > 0 && store_fault(i->pipe.store, "rbd.receive.snapshot-made", i->err) < 0)
                        r = i->err->code;
                (void) snprintf(rec->at, sizeof(rec->at), "%s", ends.to);
                is_last = !spec->with_snapshots || (spec->snapshot && strcmp(spec->snapshot, ends.to) == 0);
        } while (r > 0 && !is_last);
        return r < 0 ? r : check_end(rec, &ends);
}

static int receive_finish(Receive *rec)
{
        Import *i = &rec->import;
        RbdStore *s = i->pipe.store;
        int r = rbd_flush(i->image);

        if (r < 0)
                return image_fail(s, r, "write", i->name, i->err);
        r = store_fault(s, "rbd.receive.written", i->err);
        if (r < 0)
                return r;
        r = note_remove(s, rec->id);
        if (r < 0)
                return image_fail(s, r, "record the end of an import into", i->name, i->err);
        rec->is_noted = false;
        return store_fault(s, "rbd.receive.done", i->err);
}

static int receive_begin(Receive *rec, const struct storaged_volname *vol)
{
        AUTO(image_closep) rbd_image_t look = NULL;
        Import *i = &rec->import;
        RbdStore *s = i->pipe.store;
        uint64_t bytes = 0;
        int r;

        if (strcmp(rec->spec->stream_format, "rbd+size") != 0)
                return error_set_param(i->err, -EINVAL, "format",
                                       "storage '%s': " MSG(DIFFERENCES_CAN_ONLY_IMPORTED_RBD,
                                                            "differences can only be imported as rbd+size, not as %s"),
                                       s->cluster.storage, rec->spec->stream_format);
        if (vol->is_base || rec->spec->allow_rename)
                return error_set_param(
                        i->err, -EINVAL, vol->is_base ? "volume" : "allow-rename",
                        "storage '%s': " MSG(DIFFERENCES_CAN_ONLY_IMPORTED,
                                             "differences can only be imported into the volume '%s' itself%s"),
                        s->cluster.storage, vol->volname,
                        vol->is_base ? MSG(TEMPLATE_CANNOT_CHANGED, ", and a template can't be changed") : "");
        r = image_open_whole(s, vol->name, NULL, IMAGE_READ, &look, i->err);
        if (r >= 0)
                r = image_check_unused(s, look, vol->name, "import into", i->err);
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_WRITE, &i->image, i->err);
        if (r >= 0 && rbd_get_id(i->image, rec->id, sizeof(rec->id)) < 0)
                r = image_fail(s, -EIO, "open", vol->name, i->err);
        if (r >= 0)
                r = check_base(i, rec->spec->base);
        return r < 0 ? r : pipe_read(&i->pipe, &bytes, sizeof(bytes), i->err); /* each stream begins with its size */
}

int import_receive(RbdStore *s, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                   char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT, unused = STORAGED_ERROR_INIT;
        Receive rec = { .import = { .err = &why }, .spec = spec };
        Import *i = &rec.import;
        int r;

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "import into '%s'", vol->name);
        (void) snprintf(i->name, sizeof(i->name), "%.200s", vol->name);
        (void) snprintf(rec.at, sizeof(rec.at), "%.200s", spec->base);
        r = store_open(s, &why);
        if (r >= 0)
                r = pipe_init(&i->pipe, s, fd, &why);
        if (r >= 0)
                r = receive_begin(&rec, vol);
        if (r >= 0)
                r = receive_all(&rec);
        if (r >= 0)
                r = receive_finish(&rec);
        if (r < 0 && rec.is_noted && take_back(s, i->image, i->name, spec->base, &unused) >= 0)
                (void) note_remove(s, rec.id); /* if this fails, the next user of the image finds the note */
        image_closep(&i->image);
        pipe_deinit(&i->pipe);
        if (r == -EBADMSG && !why.text[0])
                (void) error_set(&why, r,
                                 "storage '%s': " MSG(DATA_NOT_VALID_STREAM_DIFFERENCES,
                                                      "the data is not a valid %s stream of differences"),
                                 s->cluster.storage, spec->stream_format);
        if (r < 0)
                return error_set_param(err, r, why.param, "%s", why.text);
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", vol->volname);
        return 0;
}
