/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-lvm/stray-record.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/text.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static char *locate(const Lvm *l)
{
        return xasprintf("%s" VG_STRAY_LOCAL "/%s.json", l->host->root, l->vg);
}

bool stray_record_exists(const Lvm *l)
{
        AUTO(freep) char *path = locate(l);

        return access(path, F_OK) == 0;
}

void stray_record_add_range(json_object *row, const ExtentRange *range)
{
        json_array_append(json_ensure(row, "ranges", json_array),
                          JSON_OBJECT(J_UINT("start", range->start), J_UINT("length", range->length),
                                      J_STRING("pv", range->pv_uuid), J_UINT("offset", range->offset)));
}

ExtentRange stray_record_get_range(json_object *element)
{
        return (ExtentRange) { json_get_uint(element, "start", 0), json_get_uint(element, "length", 0),
                               json_get_string(element, "pv") ?: "", json_get_uint(element, "offset", 0) };
}

/* --- the file */

/* Excludes the other workers of this node until the returned descriptor is closed. */
static int lock(const Lvm *l)
{
        AUTO(freep) char *path = xasprintf("%s" VG_STRAY_LOCAL, l->host->root);
        int fd, r;

        (void) mkdir(path, 0700); /* if this fails, the next call does, too */
        fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
                return -errno;
        if (flock(fd, LOCK_EX) == 0)
                return fd;
        r = -errno;
        (void) close(fd);
        return r;
}

/* Leaves *ret NULL if there is no record. */
static int load(const Lvm *l, json_object **ret)
{
        AUTO(freep) char *path = locate(l), *text = NULL;
        AUTO_JSON *record = NULL;

        TRY(text_read(path, VG_RECORD_BYTES_MAX, &text));
        if (!text)
                return 0;
        if (json_parse(text, strlen(text), &record) < 0 || json_count_rows(json_get(record, "stray")) == 0)
                return -EBADMSG;
        JSON_EACH (row, json_get(record, "stray"))
                if (!json_get_string(row, "lv") || !json_get_string(row, "uuid") || !json_get_string(row, "group"))
                        return -EBADMSG;
        *ret = json_object_get(json_get(record, "stray"));
        return 0;
}

static int store(const Lvm *l, json_object *rows)
{
        AUTO_JSON *record = JSON_OBJECT(J_VALUE("stray", json_object_get(rows)));
        AUTO(freep) char *path = locate(l);

        return json_count_rows(rows) > 0 ? text_write_private(path, json_text(record)) : text_write(path, NULL);
}

static int fail(const Lvm *l, int r, struct storaged_error *err)
{
        AUTO(freep) char *path = locate(l);

        return error_set(err, r, "%s: %s: %s", l->storage, path, strerror(-r));
}

/* --- deciding when a row ends */

/*
 * Whether nothing is left to protect: the volume owns its extents again, or somebody has removed it. A volume also
 * vanishes when a still older file is restored, but that sets the sequence number back.
 */
static bool is_repaired(const Lvm *l, const ExtentMap *map, json_object *row)
{
        if (!str_eq(json_get_string(row, "group"), l->state.uuid)) /* the group was created anew */
                return true;
        JSON_EACH (one, json_get(row, "ranges")) {
                const ExtentRange range = stray_record_get_range(one);
                const enum extent_verdict verdict = extent_map_judge(map, json_get_string(row, "uuid"), &range);

                if (verdict == EXTENTS_NO_VOLUME)
                        return extent_map_get_seqno(map) > json_get_uint(row, "seqno", UINT64_MAX);
                if (verdict != EXTENTS_OWN)
                        return false;
        }
        return true;
}

static void add_move(const ExtentMap *map, json_object *row, json_object *moves)
{
        bool has_ended = true;

        JSON_EACH (one, json_get(row, "ranges")) {
                const ExtentRange range = stray_record_get_range(one);

                has_ended &= extent_map_judge(map, json_get_string(row, "uuid"), &range) != EXTENTS_MOVING;
        }
        JSON_SET(moves, J_VALUE(json_get_string(row, "lv"),
                                JSON_OBJECT(J_BOOL01("ended", has_ended),
                                            J_BOOL01("read-only", json_get_bool(row, "read-only", false)))));
}

int stray_record_find(const Lvm *l, const char *name, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r = load(l, &rows);

        if (r < 0)
                return fail(l, r, err);
        *ret = json_object_get(json_find_row(rows, "lv", name));
        return 0;
}

int stray_record_update(const Lvm *l, const ExtentMap *map, json_object *open, StrList *ret_closed,
                        json_object *ret_moves, struct storaged_error *err)
{
        AUTO(closep) int fd = lock(l);
        AUTO_JSON *old = NULL, *rows = json_array();
        int r = load(l, &old);

        if (r < 0)
                return fail(l, r, err);
        JSON_EACH (row, open) {
                if (json_get(json_find_row(old, "uuid", json_get_string(row, "uuid")), "pvmove"))
                        JSON_SET(row, J_BOOL01("pvmove", true));
                json_array_append(rows, json_object_get(row));
        }
        JSON_EACH (row, old) {
                if (json_find_row(open, "uuid", json_get_string(row, "uuid")) || is_repaired(l, map, row))
                        continue;
                json_array_append(rows, json_object_get(row));
                strlist_append(ret_closed, json_get_string(row, "lv"));
        }
        JSON_EACH (row, rows)
                if (ret_moves && json_get(row, "pvmove"))
                        add_move(map, row, ret_moves);
        if (json_object_equal(rows, old))
                return 0;
        /* A full disk must not hide the devices that are open now, so the failure is only logged. */
        r = fd;
        if (r >= 0)
                r = store(l, rows);
        if (r < 0)
                l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s: can't record the stray devices: %s",
                             l->storage, strerror(-r));
        return 0;
}

int stray_record_dismiss(const Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(closep) int fd = lock(l);
        AUTO_JSON *old = NULL, *rows = json_array();
        int r;

        if (fd < 0)
                return fail(l, fd, err);
        r = load(l, &old);
        if (r < 0 && r != -EBADMSG)
                return fail(l, r, err);
        if (r >= 0 && !json_find_row(old, "lv", name))
                return error_set_param(
                        err, -ENOENT, "volume",
                        MSG(WRITTEN_NO_DATA_OUTSIDE_VOLUME,
                            "node '%s' has written no data outside volume %s:%s; see `pvesm doctor --all`"),
                        l->host->node, l->storage, name);
        JSON_EACH (row, old)
                if (!str_eq(json_get_string(row, "lv"), name))
                        json_array_append(rows, json_object_get(row));
        r = store(l, rows);
        return r < 0 ? fail(l, r, err) : 0;
}
