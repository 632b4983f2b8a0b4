/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Storages protect only templates from being deleted under their clones, but qemu-img can build on any file. */
#include "core/guest/overlays.h"

#include "base/clock.h"
#include "base/log.h"
#include "core/config/config.h"
#include "core/guest/agent.h"
#include "core/guest/places.h"
#include "core/storage/storage.h"
#include "wire/guestconf.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define OWN_TIMEOUT_USEC (80 * USEC_PER_SEC)
#define OTHER_TIMEOUT_USEC (10 * USEC_PER_SEC)

const Need *overlays_get(const Inventory *v, const char *volid)
{
        for (size_t i = 0; i < v->overlays.n; i++)
                if (need_is_on(&v->overlays.items[i], volid) || need_is_on_snapshot_of(&v->overlays.items[i], volid))
                        return &v->overlays.items[i];
        return NULL;
}

static int add_overlay(Inventory *v, json_object *row, json_object *location)
{
        AUTO(need_deinit) Need n = { 0 };
        int r = json_copy_members(row, location, (const char *const[]) { "volume", "aliases", NULL });

        if (r >= 0)
                r = need_from_json(row, &n);
        if (r < 0 || !n.volid)
                return r;
        r = VEC_PUSH(&v->overlays, n);
        if (r >= 0)
                n = (Need) { 0 };
        return r;
}

/* An image may name its backing file through a second mount of the storage. */
static int add_indirect(Job *j, json_object *places, const char *storage, json_object *rows, json_object *paths,
                        Inventory *v, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *located = NULL;
        int r = json_copy_members(args, places, (const char *const[]) { "places", NULL })
                        ?: json_add_string(args, "subject", storage);

        if (r >= 0)
                r = job_guest_locate_all(j, args, paths, false, &located, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                const char *volid = json_get_string(json_get_row(located, i), "volume");

                if (!volid || guestconf_disk_is(json_get_row(rows, i), volid))
                        continue;
                json_object_object_del(json_get_row(rows, i), "aliases");
                r = add_overlay(v, json_get_row(rows, i), json_get_row(located, i));
        }
        return r;
}

/* `storage` is the one whose volumes the images in `dir` may be built on. */
static int read_directory(Job *j, json_object *places, const char *storage, const char *dir, uint64_t timeout_usec,
                          Inventory *v, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *paths = json_object_new_array(), *rows = NULL, *located = NULL;
        int r = json_add_string(args, "dir", dir) ?: job_agent_within(j, timeout_usec, "overlays", args, &rows, err);
        size_t n = json_count_rows(rows);

        for (size_t i = 0; r >= 0 && i < n; i++)
                r = json_push(paths, json_object_get(json_get(json_get_row(rows, i), "path")));
        if (r >= 0 && n > 0)
                r = job_guest_locate_all(j, places, paths, false, &located, err);
        for (size_t i = 0; r >= 0 && i < n; i++)
                r = add_overlay(v, json_get_row(rows, i), json_get_row(located, i));
        if (r >= 0 && n > 0)
                r = add_indirect(j, places, storage, rows, paths, v, err);
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}

/* The storage of a place that is a directory of images, if it is in use here; or NULL. */
static const StorageConfig *find_storage(Core *c, json_object *place)
{
        if (!json_get(place, "remote") || json_get(place, "prefix"))
                return NULL;
        return core_find_usable(c, json_get_string(place, "storage"), NULL);
}

/* Another storage that does not answer is left out, or it would stop the work on all. */
int job_find_overlays(Job *j, const char *storage, Inventory *v, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *places = guest_places(c);
        json_object *place;
        int r = places ? 0 : error_set(err, -ENOMEM, "out of memory");

        for (size_t i = 0; r >= 0 && (place = json_get_row(json_get(places, "places"), i)); i++) {
                const StorageConfig *s = find_storage(c, place);
                bool is_own = s && str_eq(s->id, storage);

                if (!s || (!is_own && storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE))
                        continue;
                r = read_directory(j, places, storage, json_get_string(place, "dir"),
                                   is_own ? OWN_TIMEOUT_USEC : OTHER_TIMEOUT_USEC, v, err);
                if (r < 0 && r != -ENOMEM && !is_own && (r = job_check_stop(j, err)) >= 0)
                        log_warning("can't look for overlays on storage '%s': %s", json_get_string(place, "storage"),
                                    err->text);
        }
        return r;
}

int job_find_overlays_beside(Job *j, const char *volid, Inventory *v, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *places = guest_places_for(c, volid);
        json_object *place;

        for (size_t i = 0; (place = json_get_row(json_get(places, "places"), i)); i++) {
                const StorageConfig *s = find_storage(c, place);
                const char *rest = s ? str_skip(volid, s->id) : NULL;
                const char *name = rest && rest[0] == ':' ? volname_canonical(rest + 1) : NULL;
                AUTO(freep) char *dir = NULL;

                if (!name || storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE)
                        continue; /* the operation itself reports that */
                if (str_printf(&dir, "%s/%.*s", json_get_string(place, "dir"), (int) strcspn(name, "/"), name) < 0)
                        return error_set(err, -ENOMEM, "out of memory");
                return read_directory(j, places, json_get_string(place, "storage"), dir, OTHER_TIMEOUT_USEC, v, err);
        }
        return places ? 0 : error_set(err, -ENOMEM, "out of memory");
}
