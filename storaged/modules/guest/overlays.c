/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds image files that use a volume as their backing file. The search is needed because qemu-img can build such an
 * overlay on any file, while the storages themselves protect only templates from being deleted under their clones.
 */
#include "modules/guest/overlays.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/places.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define STALL_USEC (2 * USEC_PER_SEC)
#define OWN_TIMEOUT_USEC (80 * USEC_PER_SEC)
#define OTHER_TIMEOUT_USEC (10 * USEC_PER_SEC)

const DiskRef *overlays_get(const Inventory *v, const char *volid)
{
        INVENTORY_SEARCH_EACH (overlay, v, overlays, OVERLAYS_BY_VOLUME, volid)
                if (disk_ref_is_on(overlay, volid) || disk_ref_is_on_snapshot_of(overlay, volid))
                        return overlay;
        return NULL;
}

/* Adds an image's reference to its backing file. Takes over the strings of `location`. */
static int add_overlay(Inventory *v, json_object *row, DiskRef *location)
{
        DiskRef *n;

        VEC_APPEND(&v->overlays, (DiskRef) { 0 });
        n = &v->overlays.items[v->overlays.n - 1];
        if (disk_ref_from_json(row, n) < 0)
                return -ENOMEM;
        n->volid = TAKE(location->volid);
        n->aliases = location->aliases;
        location->aliases = STRLIST_INIT;
        return 0;
}

/*
 * Reads the image headers below `dir`, and adds their backing files to the inventory. `storage` is the storage whose
 * volumes those images may be built on.
 */
static int read_directory(Job *j, const Places *places, const char *storage, const char *dir, uint64_t timeout_usec,
                          Inventory *v, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("dir", dir)), *rows = NULL;
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO(locations_deinit) Locations direct = { 0 }, indirect = { 0 };
        int r = job_agent_within(j, timeout_usec, "overlays", args, &rows, err);

        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                strlist_append(&paths, json_get_string(json_get_row(rows, i), "path") ?: "");
                r = 0;
        }
        if (r >= 0)
                r = job_guest_locate_all(j, &(LocateQuery) { places, &paths }, &direct, err);
        /* An image may name its backing file through a second mount of the storage. */
        if (r >= 0)
                r = job_guest_locate_all(j, &(LocateQuery) { places, &paths, .subject = storage }, &indirect, err);
        for (size_t i = 0; i < direct.n && r != -ENOMEM; i++) {
                DiskRef *other = i < indirect.n ? &indirect.items[i] : NULL;
                bool is_new = other && other->volid && !disk_ref_has_id(&direct.items[i], other->volid);

                if (add_overlay(v, json_get_row(rows, i), &direct.items[i]) < 0 ||
                    (is_new && add_overlay(v, json_get_row(rows, i), other) < 0))
                        r = -ENOMEM;
        }
        return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

/*
 * Returns the storage to which `place` belongs, if the place is a directory tree of images and this node uses the
 * storage. Otherwise returns NULL.
 */
static const StorageConfig *find_storage(Core *c, const Place *place)
{
        return place->is_flat || place->prefix ? NULL : core_find_usable(c, place->storage, NULL);
}

/*
 * Finds the overlays on all of this node's storages. A storage other than `storage` is skipped if it does not answer,
 * so that it does not block work on the others.
 */
int job_find_overlays(Job *j, const char *storage, Inventory *v, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(places_deinit) Places places = { 0 };
        int r;

        if (places_collect(c, NULL, &places) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        VEC_EACH (place, &places.all) {
                const StorageConfig *s = find_storage(c, place);
                bool is_own = s && str_eq(s->id, storage);

                if (!s || (!is_own && storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE))
                        continue;
                r = read_directory(j, &places, storage, place->dir, is_own ? OWN_TIMEOUT_USEC : OTHER_TIMEOUT_USEC, v,
                                   err);
                if (r >= 0)
                        continue;
                if (r == -ENOMEM || is_own)
                        return r;
                TRY(job_check_stop(j, err));
                log_warning("can't look for overlays on storage '%s': %s", place->storage, err->text);
        }
        return 0;
}

int job_find_overlays_beside(Job *j, const char *volid, Inventory *v, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(places_deinit) Places places = { 0 };

        if (places_collect(c, volid, &places) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        VEC_EACH (place, &places.all) {
                const StorageConfig *s = find_storage(c, place);
                const char *rest = s ? str_skip(volid, s->id) : NULL;
                const char *name = rest && rest[0] == ':' ? volname_canonical(rest + 1) : NULL;
                uint64_t late_usec = now_usec() + STALL_USEC;
                AUTO(freep) char *dir = NULL;
                int r;

                if (!name || storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE)
                        /*
                         * Skip an unresponsive storage. The caller's operation reports that storage itself, or repeats
                         * its check.
                         */
                        continue;
                dir = xasprintf("%s/%.*s", place->dir, (int) strcspn(name, "/"), name);
                r = read_directory(j, &places, place->storage, dir, OWN_TIMEOUT_USEC, v, err);
                /*
                 * Record a slow read as a stall of the storage, because the other nodes may have stopped waiting for
                 * its images meanwhile.
                 */
                if (now_usec() > late_usec)
                        storage_note_stall(c, place->storage);
                return r;
        }
        return 0;
}

int job_check_unmerged_overlay(Job *j, const char *volid, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const uint64_t late_usec = now_usec() + STALL_USEC;
        AUTO_JSON *place = NULL, *args = NULL, *found = NULL;
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        int r;

        TRY(volid_split(volid, storage, &volname, err));
        s = core_find_usable(c, storage, NULL);
        /* A storage that stalls is treated as in job_find_overlays_beside(). */
        if (!s || s->type->naming != STORAGED_NAMING_FILE || storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE)
                return 0;
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, volid, json_empty_object(), &place, err));
        args = JSON_OBJECT(J_STRING("path", json_get_string(place, "path")), J_BOOL01("with-unwritten", true));
        r = job_agent_within(j, OWN_TIMEOUT_USEC, "newer-overlay", args, &found, err);
        if (now_usec() > late_usec)
                storage_note_stall(c, storage);
        if (r < 0 || !json_get(found, "overlay"))
                return r;
        return error_set(err, -EBUSY,
                         MSG(OVERLAY_BUILT_VOLUME,
                             "the overlay %s is built on volume '%s', and may have newer data: merge it "
                             "with `virsh blockcommit` or `qemu-img commit`, and remove it first"),
                         json_get_string(found, "overlay"), volid);
}
