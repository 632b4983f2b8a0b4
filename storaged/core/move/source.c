/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts about a volume that its plan is made from. */
#include "core/move/parts.h"

#include "core/guest/guest.h"
#include "core/guest/overlays.h"
#include "core/guest/places.h"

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
            !json_get(row, "inner-snapshots") != !json_get(json_get(source, "row"), "inner-snapshots") ||
            size != json_get_uint(json_get(source, "row"), "size", size))
                return error_set(err, -EBUSY, "volume '%s' has changed since its move was planned: repeat the move",
                                 volid);
        return move_check_memory(json_add(source, "row", TAKE(row)), err);
}

static int read_use(const Inventory *guests, const char *volid, json_object *source, struct storaged_error *err)
{
        const Need *overlay = overlays_get(guests, volid);
        AUTO_JSON *use = NULL;
        int r;

        if (overlay && json_add_string(source, "overlay", overlay->slot) < 0)
                return move_check_memory(-ENOMEM, err);
        r = guest_find_use(guests, volid, &use, err);
        if (r == -EBUSY)
                return move_check_memory(json_add_string(source, "problem", err->text), err);
        if (json_get(use, "is_in_snapshot") && json_count_rows(json_get(source, "snapshots")) > 0)
                r = move_check_memory(json_add_bool01(source, "is_in_guest_snapshot", true), err);
        return r < 0 ? r : move_check_memory(json_add(source, "use", TAKE(use)), err);
}

static int read_base(Job *j, const char *volid, json_object *source, struct storaged_error *err)
{
        const char *name = json_get_string(json_get(source, "name"), "basename");
        const char *at = name ? strstr(strchr(volid, ':'), name) : NULL;
        AUTO(freep) char *base = at ? strndup(volid, (size_t) (at - volid) + strlen(name)) : NULL;
        AUTO_JSON *mark = NULL, *row = NULL;
        int r = base ? marks_read(j, base, &mark, err) : 0;
        const char *to = json_get_string(mark, "to");

        if (r >= 0 && base && move_call(j, VOLUME_STAT, base, json_object_new_object(), &row, err) >= 0)
                r = move_check_memory(json_add_uint(source, "base_used", json_get_uint(row, "used", 0)), err);
        if (r < 0 || !to || !str_eq(json_get_string(mark, "state"), "moved") || move_do(j, VOLUME_STAT, to, err) < 0)
                return r;
        return move_check_memory(json_add_string(source, "base", to), err);
}

/* A storage lists a link to an ISO image or the like as a file that takes no space. */
static int read_link(Job *j, const char *volid, json_object *source, struct storaged_error *err)
{
        int r = source_is_image(source) || json_get_uint(json_get(source, "row"), "used", 0) > 0
                        ? 0
                        : job_is_link(j, volid, err);

        return r <= 0 ? r : move_check_memory(json_add_bool01(source, "is_link", true), err);
}

int source_read(Job *j, const Inventory *guests, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *source = NULL, *name = NULL, *row = NULL, *mark = NULL;
        AUTO(inventory_deinit) Inventory own = { 0 };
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
        if (r >= 0 && !json_get(source, "mark") && !guests)
                r = job_guests_for_moves(j, NULL, volid, &own, err);
        if (r >= 0 && !json_get(source, "mark"))
                r = read_use(guests ?: &own, volid, source, err);
        if (r >= 0)
                r = read_base(j, volid, source, err) ?: read_link(j, volid, source, err);
        if (r >= 0)
                *ret = TAKE(source);
        return r;
}
