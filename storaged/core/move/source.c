/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts about a volume that its plan is made from. */
#include "core/move/parts.h"

#include <inttypes.h>

#include "core/config/config.h"
#include "core/guest/guest.h"
#include "wire/volname.h"

bool source_is_image(json_object *source)
{
        const char *content = json_get_string(json_get(source, "name"), "vtype");

        return str_eq(content, "images") || str_eq(content, "rootdir");
}

bool source_is_template(json_object *source)
{
        return json_get_bool(json_get(source, "name"), "isBase", false);
}

bool source_needs_lease(json_object *source)
{
        return source_is_image(source) && !source_is_template(source);
}

static int read_snapshots(Job *j, const char *volid, json_object *source, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r = source_is_image(source)
                        ? move_call(j, VOLUME_LIST_SNAPSHOTS, volid, json_object_new_object(), &rows, err)
                        : 0;

        if (r < 0 && r != -EOPNOTSUPP)
                return r;
        r = json_add_new(source, "snapshots", json_object_new_array());
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);

                r = json_push(json_get(source, "snapshots"), json_object_get(json_get(row, "name")));
                if (r >= 0 && json_get(row, "vmstate"))
                        r = json_add_bool01(source, "has_vmstate", true);
        }
        return move_check_memory(r, err);
}

int source_read_holder(Job *j, json_object *source, struct storaged_error *err)
{
        const char *volid = json_get_string(source, "volid");
        AUTO_JSON *rows = NULL;
        int r = move_call(j, VOLUME_HOLDERS, volid, json_object_new_object(), &rows, err);

        json_object_object_del(source, "holder");
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);
                const char *node = json_get_string(row, "node");

                /* Of the two nodes of a migration, the other one counts. */
                if (str_eq(json_get_string(row, "what"), "lease") &&
                    (!json_get(source, "holder") || !str_eq(node, job_get_core(j)->node)))
                        r = move_check_memory(json_add_string(source, "holder", node), err);
        }
        return r;
}

int source_check_unchanged(Job *j, json_object *source, struct storaged_error *err)
{
        const char *volid = json_get_string(source, "volid");
        AUTO_JSON *before = json_object_get(json_get(source, "snapshots")), *row = NULL;
        int r = read_snapshots(j, volid, source, err);
        uint64_t size;

        if (r >= 0)
                r = move_call(j, VOLUME_STAT, volid, json_object_new_object(), &row, err);
        if (r < 0)
                return r;
        size = json_get_uint(row, "size", 0);
        if (!json_object_equal(before, json_get(source, "snapshots")) ||
            size != json_get_uint(json_get(source, "row"), "size", size))
                return error_set(err, -EBUSY, "volume '%s' has changed since its move was planned: repeat the move",
                                 volid);
        return move_check_memory(json_add(source, "row", TAKE(row)), err);
}

static int read_use(Job *j, const Inventory *guests, const char *volid, json_object *source, struct storaged_error *err)
{
        AUTO_JSON *use = NULL;
        int r = guests ? guest_find_use(guests, volid, &use, err) : job_guest_find(j, volid, &use, err);

        if (r == -EBUSY)
                return move_check_memory(json_add_string(source, "problem", err->text), err);
        if (json_get(use, "is_in_snapshot") && json_count_rows(json_get(source, "snapshots")) > 0)
                r = move_check_memory(json_add_bool01(source, "is_in_guest_snapshot", true), err);
        return r < 0 ? r : move_check_memory(json_add(source, "use", TAKE(use)), err);
}

/* A header names its backing file by a path that is absolute, or relative to the image's directory. */
static bool is_backed_by(json_object *row, json_object *source)
{
        const char *parent = json_get_string(row, "parent") ?: "", *volid = json_get_string(source, "volid");
        const char *name = strrchr(volid, '/') ?: volid;
        uint64_t vmid = json_get_uint(json_get(source, "name"), "vmid", 0);
        char tail[STORAGED_VOLNAME_MAX + 24];

        if (volid_is_same(json_get_string(row, "volid"), volid))
                return false;
        if (str_eq(str_skip(parent, "./") ?: parent, name + 1))
                return json_get_uint(row, "vmid", 0) == vmid;
        (void) snprintf(tail, sizeof(tail), "/%" PRIu64 "%s", vmid, name);
        return str_ends_with(parent, tail);
}

/* Storages protect only templates from being deleted under their clones, but qemu-img can build on any file. */
static int read_overlay(Job *j, const char *volid, json_object *source, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, volid, err);
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        AUTO_JSON *rows = NULL;
        int r = s ? move_check_memory(storage ? 0 : -ENOMEM, err) : err->code;

        if (r >= 0 && s->type->naming == STORAGED_NAMING_FILE)
                r = job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = storage }, &rows, err);
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);

                if (is_backed_by(row, source))
                        return move_check_memory(json_add_string(source, "overlay", json_get_string(row, "volid")),
                                                 err);
        }
        return r;
}

static int read_base(Job *j, const char *volid, json_object *source, struct storaged_error *err)
{
        const char *name = json_get_string(json_get(source, "name"), "basename");
        const char *at = name ? strstr(strchr(volid, ':'), name) : NULL;
        AUTO(freep) char *base = at ? strndup(volid, (size_t) (at - volid) + strlen(name)) : NULL;
        AUTO_JSON *mark = NULL;
        int r = base ? marks_read(j, base, &mark, err) : 0;
        const char *to = json_get_string(mark, "to");

        if (r < 0 || !to || !str_eq(json_get_string(mark, "state"), "moved") || move_do(j, VOLUME_STAT, to, err) < 0)
                return r;
        return move_check_memory(json_add_string(source, "base", to), err);
}

int source_read(Job *j, const Inventory *guests, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *source = NULL, *name = NULL, *row = NULL, *mark = NULL;
        int r = volume_info(job_get_core(j), volid, &name, err);

        if (r >= 0)
                r = move_call(j, VOLUME_STAT, volid, json_object_new_object(), &row, err);
        if (r >= 0)
                r = marks_read(j, volid, &mark, err);
        if (r < 0)
                return r;
        source = move_with(move_with(TEXTS("volid", volid), "name", TAKE(name)), "row", TAKE(row));
        r = move_check_memory(json_add(source, "mark", TAKE(mark)), err);
        if (r >= 0)
                r = read_snapshots(j, volid, source, err);
        if (r >= 0 && source_needs_lease(source))
                r = source_read_holder(j, source, err);
        if (r >= 0 && source_needs_lease(source))
                r = read_overlay(j, volid, source, err);
        if (r >= 0 && !json_get(source, "mark"))
                r = read_use(j, guests, volid, source, err);
        if (r >= 0)
                r = read_base(j, volid, source, err);
        if (r >= 0)
                *ret = TAKE(source);
        return r;
}
