/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Searches for disk images that are newer than a guest's published definition. libvirt calls no hook for a snapshot or
 * a pivot, so a node may always die before it has published such a change.
 */
#include "modules/guest-domain/newest.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/mounts.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/storage.h"
#include "core/volume/records.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/places.h"
#include "modules/guest/volumes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

/* A margin that covers the time to publish a change, the interval between two heartbeats, and clock skew. */
#define PUBLISH_S 10
#define LINGER_S 60 /* for how long the guests of a lost node may run on */
#define QUICK_USEC (10 * USEC_PER_SEC)
#define PATIENT_USEC (80 * USEC_PER_SEC)

static bool is_until_end(const KnownLayers *known, json_object *found)
{
        return MAX(known->published_s, json_get_uint(found, "written", 0)) + PUBLISH_S >= known->lost_s;
}

/*
 * Returns whether a quick search for newer images is enough. It is if the guest was not taking a snapshot, and its node
 * kept publishing changes or writing the disk until it was lost.
 */
static bool is_accounted_for(const KnownLayers *known, json_object *found)
{
        return !known->was_taking_snapshot && is_until_end(known, found);
}

/* Returns the target of the disk's block job, to which the guest may have switched, or NULL. The result is borrowed. */
static const char *find_mirror(const KnownLayers *known, const DiskRef *disk)
{
        for (size_t i = 0; i + 1 < known->mirrors->n; i += 2)
                if (str_eq(known->mirrors->items[i], disk->volid) || str_eq(known->mirrors->items[i], disk->path))
                        return known->mirrors->items[i + 1];
        return NULL;
}

/* Adds the directories of shared storages to the search. *ret_missing gets the path of one that is not active here. */
static int add_trees(Core *c, json_object *args, const char **ret_missing)
{
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                const char *path = storage_config_get(s, "path");

                if (!s->is_shared || !path || !core_find_usable(c, s->id, NULL))
                        continue;
                if (storage_get_status(c, s)->state == STORAGE_ACTIVE)
                        TRY(json_push_unique(json_ensure(args, "trees", json_array), path));
                else if (s->contents & STORAGED_CONTENT_IMAGES)
                        *ret_missing = path;
        }
        return 0;
}

static int search(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const bool is_patient = json_get_bool(args, "patient", false);
        const char *missing = NULL;
        AUTO(freep) char *unsearched = NULL;
        int r;

        if (add_trees(job_get_core(j), args, &missing) < 0)
                return error_oom(err);
        unsearched = xstrdup(missing);
        r = job_agent_within(j, is_patient ? PATIENT_USEC : QUICK_USEC, "newer-overlay", args, ret, err);
        json_object_object_del(args, "trees");
        if (r == -ETIMEDOUT) {
                str_assign(&unsearched, "the shared storages");
                r = TRY(job_agent_within(j, PATIENT_USEC, "newer-overlay", args, ret, err));
        }
        if (r < 0)
                return r;
        JSON_SET(*ret, J_STRING("unsearched", unsearched));
        return 0;
}

/* Returns a volume's size, or 0 if its storage can't tell. */
static uint64_t get_size(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_STAT, storage, .is_part = true };
        AUTO_JSON *row = NULL;

        if (volid && volid_split(volid, storage, &call.volname, NULL) >= 0)
                (void) job_volume(j, &call, &row, &ignored);
        return json_get_uint(row, "size", 0);
}

/*
 * Returns whether to search for an unrecorded block copy of the disk. Any file of the same size, such as a backup,
 * looks like a copy, so that search is used only if there is no better evidence.
 */
static bool may_have_unknown_copy(const KnownLayers *known)
{
        if (known->is_vouched_for)
                return false;
        return known->lost_s > 0 && !(known->has_guards_note && known->published_s + PUBLISH_S >= known->lost_s);
}

/*
 * Searches for a newer image of one disk. A quick search is enough if the guest's node published every change of the
 * definition until the node was lost.
 */
static int find_newer(Job *j, const DiskRef *disk, const KnownLayers *known, json_object **ret,
                      struct storaged_error *err)
{
        const uint64_t silent_s = known->published_s - MIN(known->published_s, PUBLISH_S);
        AUTO_JSON *args =
                JSON_OBJECT(J_STRING("path", disk->path), J_STRING("format", disk->format),
                            J_STRING("mirror", find_mirror(known, disk)), J_UINT("after", known->time_s),
                            J_BOOL01("idle-base", known->are_bases_idle), J_UINT("written-after", silent_s),
                            J_UINT("born-after", silent_s),
                            J_UINT("born-before", may_have_unknown_copy(known) ? known->lost_s + LINGER_S : 0));

        VEC_EACH (file, known->scratch)
                JSON_SET(json_ensure(args, "except", json_empty_object), J_BOOL01(volid_get_file_name(*file), true));
        TRY(search(j, args, ret, err));
        if (is_accounted_for(known, *ret))
                return 0;
        /*
         * Drop the limit on the creation time, because the newer image may have been created well before it was used.
         */
        json_object_object_del(args, "born-after");
        JSON_SET(args, J_BOOL01("patient", true));
        /*
         * Search for copies of a device by size only if a time limits the search. Otherwise each backup of the device
         * would count as its copy.
         */
        if (!json_get_uint(*ret, "written", 0) && known->published_s > 0)
                JSON_SET(args, J_UINT("size", get_size(j, disk->volid)));
        json_object_put(TAKE(*ret));
        return search(j, args, ret, err);
}

static const DiskRef *find_file(const Guest *g, const char *path, const char *volid)
{
        const DiskRef *drive = guest_find_drive(g, path);

        return drive || !volid ? drive : guest_find_disk_ref(g, volid);
}

/*
 * Returns whether the file is, or has replaced, a disk that the guest had when its node was lost. A disk that was added
 * later may be the very copy that has the last writes, which somebody has attached to look at it.
 */
static bool was_disk_at_loss(const Guest *g, const KnownLayers *known, const char *path, const char *volid)
{
        const DiskRef *disk = find_file(g, path, volid);

        return strlist_has(known->detached, path) || (disk && (!known->slots || strlist_has(known->slots, disk->slot)));
}

/* Returns 1 if the volume is the target of an unfinished move, or is being switched to one of the guest's disks. */
static int is_part_of_move(Job *j, const Guest *g, const char *volid, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_move_state(j, volid, &v, err));
        if (!v->is_moving)
                return 0;
        return volid_is_same(v->move_state.to, volid) || guest_find_disk_ref(g, v->move_state.to);
}

/*
 * Returns 1 if another guest or a move uses the file, or if it was another disk of this guest, even through another
 * mount of its file system.
 */
static int is_taken(Job *j, const Guest *g, const KnownLayers *known, const Inventory *all, const char *file,
                    struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;

        strlist_append(&paths, file);
        if (mounts_list_aliases(file, &paths) == -ENOMEM)
                return error_oom(err);
        VEC_EACH (path, &paths) {
                AUTO(disk_ref_deinit) DiskRef place = { 0 };

                TRY(job_guest_locate(j, *path, &place, err));
                if (was_disk_at_loss(g, known, *path, place.volid))
                        return 1;
                if (place.volid && TRY(is_part_of_move(j, g, place.volid, err)))
                        return 1;
                INVENTORY_EACH (other, all)
                        if (!str_eq(other->uuid, g->uuid) && find_file(other, *path, place.volid))
                                return 1;
        }
        return 0;
}

/* Whether the file lies on a storage for backups, and on none for disks. */
static bool is_among_backups(const Core *c, const char *file)
{
        uint32_t contents = 0;

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const char *top = storage_config_get(c->config->storages[i], "path");
                const char *rest = top ? str_skip(file, top) : NULL;

                if (rest && (rest[0] == '/' || str_ends_with(top, "/")))
                        contents |= c->config->storages[i]->contents;
        }
        return (contents & STORAGED_CONTENT_BACKUP) && !(contents & STORAGED_CONTENT_IMAGES);
}

/*
 * Removes backups and other guests' disks from the suspected copies of the disk in answer["copies"]. If storaged is
 * moving the volume, its recorded move state decides which copy is current instead.
 */
static int drop_foreign_copies(Job *j, const Guest *g, const DiskRef *disk, const KnownLayers *known,
                               json_object *answer, struct storaged_error *err)
{
        json_object *copies = json_get(answer, "copies");
        AUTO(inventory_deinit) Inventory all = { 0 };
        GuestVolumeState state = { 0 };
        int r = json_count_rows(copies) > 0 ? job_add_recorded_domains(j, &all, err) : 0;

        if (r >= 0 && json_count_rows(copies) > 0 && disk->volid)
                r = job_guest_volume_state(j, disk->volid, &state, err);
        for (size_t i = json_count_rows(copies); r >= 0 && i-- > 0;) {
                const char *file = json_object_get_string(json_get_row(copies, i));
                const bool is_backup =
                        is_among_backups(job_get_core(j), file) && !is_among_backups(job_get_core(j), disk->path);

                r = state.is_moving || is_backup ? 1 : is_taken(j, g, known, &all, file, err);
                if (r > 0)
                        (void) json_object_array_del_idx(copies, i, 1);
        }
        return MIN(r, 0);
}

static int refuse_overlay(const char *overlay, const char *slot, const char *node, struct storaged_error *err)
{
        return error_set(err, -ENOTUNIQ,
                         MSG(OVERLAY_NEWER_DISK,
                             "the overlay %s is newer than disk %s, and may have its last writes: give the guest that "
                             "overlay with `virsh edit` on node '%s', or remove it if it was merged"),
                         overlay, slot, node);
}

int newest_judge(const DiskRef *disk, const KnownLayers *known, json_object *found, const char *node,
                 struct storaged_error *err)
{
        const char *mirror = json_get_bool(found, "older-mirror", false) ? NULL : find_mirror(known, disk);
        const char *copy = mirror ?: json_object_get_string(json_get_row(json_get(found, "copies"), 0));
        const char *overlay = json_get_string(found, "overlay");

        if (json_get_bool(found, "newer-base", false))
                return error_set(err, -ENOTUNIQ,
                                 MSG(BASE_MAY_LAST_WRITES,
                                     "the base of %s may have its last writes: if a blockcommit has ended, give the "
                                     "guest that base with `virsh edit` on node '%s'; otherwise touch the overlay"),
                                 disk->path, node);
        if (copy)
                return error_set(err, -ENOTUNIQ,
                                 MSG(MAY_HAVE_LAST_WRITES,
                                     "%s may have its last writes: if disk %s has switched to it, give "
                                     "the guest that image with `virsh edit` on node '%s'; otherwise %s"),
                                 copy, disk->slot, node, known->override);
        if (overlay && !json_get_bool(found, "certain", false))
                return refuse_overlay(overlay, disk->slot, node, err);
        if (known->is_vouched_for || is_accounted_for(known, found))
                return 0;
        if (json_get(found, "unsearched"))
                return error_set(err, -EIO,
                                 MSG(IMAGE_CANNOT_SEARCHED_MAY_LAST,
                                     "an image in %s, which can't be searched, may have its last writes: repair that "
                                     "storage; or if disk %s has had no snapshot or copy, %s"),
                                 json_get_string(found, "unsearched"), disk->slot, known->override);
        if (json_get_bool(found, "timeless-base", false) && !is_until_end(known, found))
                return error_set(
                        err, -ENOTUNIQ,
                        MSG(NODE_SILENT_BASE_MAY_LAST_WRITES,
                            "its node was silent, and the base of %s may have its last writes: if a blockcommit has "
                            "ended, give the guest that base with `virsh edit` on node '%s'; otherwise %s"),
                        disk->path, node, known->override);
        return 0;
}

int job_newest_find(Job *j, const Guest *g, const KnownLayers *known, json_object *tops, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (disk, g) {
                AUTO_JSON *found = NULL;

                if (!disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk) || !disk->path)
                        continue;
                TRY(find_newer(j, disk, known, &found, err));
                TRY(drop_foreign_copies(j, g, disk, known, found, err));
                TRY(newest_judge(disk, known, found, job_get_core(j)->node, err));
                JSON_SET(tops, J_STRING(disk->slot, json_get_string(found, "overlay")));
        }
        return 0;
}

int job_newest_check(Job *j, const Guest *g, const KnownLayers *known, struct storaged_error *err)
{
        AUTO_JSON *tops = json_empty_object();

        TRY(job_newest_find(j, g, known, tops, err));
        GUEST_EACH_DISK_REF (disk, g)
                if (json_get(tops, disk->slot))
                        return refuse_overlay(json_get_string(tops, disk->slot), disk->slot, job_get_core(j)->node,
                                              err);
        return 0;
}

static int check_beside(Job *j, const DiskRef *disk, const KnownLayers *known, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", disk->path), J_STRING("format", disk->format)), *found = NULL;

        JSON_SET(args, J_UINT("after", known->time_s), J_BOOL01("idle-base", known->are_bases_idle));
        TRY(job_agent_within(j, PATIENT_USEC, "newer-overlay", args, &found, err));
        if (json_get_bool(found, "certain", false))
                return refuse_overlay(json_get_string(found, "overlay"), disk->slot, job_get_core(j)->node, err);
        /* Ignore an uncertain overlay, because an interrupted backup also leaves one behind. */
        json_object_object_del(found, "overlay");
        return newest_judge(disk, known, found, job_get_core(j)->node, err);
}

int job_newest_check_beside(Job *j, const Guest *g, uint64_t time_s, bool are_bases_idle, struct storaged_error *err)
{
        const KnownLayers known = { time_s, .mirrors = &STRLIST_INIT, .are_bases_idle = are_bases_idle };

        GUEST_EACH_DISK_REF (disk, g) {
                if (!disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk))
                        continue;
                if (path_is_local(disk->path) && !path_is_device(disk->path))
                        TRY(check_beside(j, disk, &known, err));
        }
        return 0;
}
