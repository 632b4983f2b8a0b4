/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/held.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "core/config/traits.h"
#include "core/record-kinds.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/lease.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/volname.h"
#include "wire/wwid.h"

typedef struct Search {
        held_fn fn;
        void *userdata;
        const char *suspect; /* the node that counts as the holder of a damaged lease; or NULL */
} Search;

static int call_for_holders(json_object *record, const char *name, held_fn fn, void *userdata)
{
        const char *node = json_get_string(record, "node"), *partner = json_get_string(record, "partner");
        const char *volume = json_get_string(record, "volume") ?: name;

        if (node && *node)
                TRY(fn(userdata, node, volume));
        if (partner && *partner)
                TRY(fn(userdata, partner, volume));
        return 0;
}

/* Reports the holders of one lease. A damaged lease is no error here; the next use of its volume reports it. */
static int read_lease(const Paths *p, const Search *s, const char *name)
{
        AUTO_JSON *record = NULL;
        int r = record_load(p, &lease_record_kind, name, &record, NULL);
        AUTO(freep) char *volid = NULL;

        if (r == -EBADMSG && s->suspect) {
                volid = xasprintf("%.*s:unknown", (int) strcspn(name, "/"), name);
                return s->fn(s->userdata, s->suspect, volid);
        }
        if (r < 0)
                return r == -EBADMSG ? 0 : r;
        return call_for_holders(record, name, s->fn, s->userdata);
}

static int search(Core *c, void *data, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = record_list_names(&c->paths, &lease_record_kind, &names, NULL);

        for (size_t i = 0; r >= 0 && i < names.n; i++)
                r = read_lease(&c->paths, data, names.items[i]);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_LEASES, "can't read the leases in %s: %s"), c->paths.priv,
                                 fs_strerror(r))
                     : 0;
}

int job_each_held_volume(Job *j, held_fn fn, void *userdata, struct storaged_error *err)
{
        return job_in_io_thread(j, search, &(Search) { fn, userdata }, err);
}

int held_each(Core *c, held_fn fn, void *userdata, struct storaged_error *err)
{
        return search(c, &(Search) { fn, userdata }, err);
}

int held_list_storages(const Paths *p, StrList *ret)
{
        AUTO(freep) char *dir = NULL;

        TRY(record_directory(p, &lease_record_kind, &dir));
        return file_cache_list(dir, ret);
}

int held_each_on(const Paths *p, const char *storage, bool is_local, held_fn fn, void *userdata,
                 struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList leases = { 0 };
        int r = lease_list(p, storage, is_local, &leases, NULL), damage = 0;

        VEC_EACH (e, &leases) {
                if (r < 0 || record_is_temporary(e))
                        continue;
                damage = e->data ? damage : -EBADMSG;
                r = call_for_holders(e->data, e->name, fn, userdata);
        }
        if (r >= 0)
                r = damage;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_LEASES_STORAGE, "can't read the leases of storage '%s': %s"),
                                 storage, fs_strerror(r))
                     : 0;
}

bool held_note_once(json_object *seen, const char *volume)
{
        AUTO(freep) char *canonical = NULL;
        const char *key = volid_canonical(volume, &canonical) < 0 ? volume : canonical;

        if (json_get(seen, key))
                return false;
        JSON_SET(seen, J_BOOLEAN(key, true));
        return true;
}

typedef struct NodeSearch {
        const char *node;      /* the node whose volumes are wanted, or NULL */
        const StrList *others; /* if `node` is NULL, the volumes of all nodes except these are wanted */
        StrList *volumes;
        json_object *seen; /* for held_note_once() */
} NodeSearch;

static int add_if_held(void *userdata, const char *node, const char *volume)
{
        const NodeSearch *s = userdata;
        const bool is_wanted = s->node ? str_eq(node, s->node) : !strlist_has(s->others, node);

        if (is_wanted && held_note_once(s->seen, volume))
                strlist_append(s->volumes, volume);
        return 0;
}

/* `suspect` is the node that counts as the holder of a damaged lease, or NULL. */
static int list_held(Job *j, NodeSearch s, const char *suspect, struct storaged_error *err)
{
        AUTO_JSON *seen = s.seen = json_empty_object();

        VEC_EACH (volume, s.volumes)
                (void) held_note_once(seen, *volume);
        return job_in_io_thread(j, search, &(Search) { add_if_held, &s, suspect }, err);
}

int job_held_volumes(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        return list_held(j, (NodeSearch) { .node = node, .volumes = ret }, NULL, err);
}

int job_held_or_damaged(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        return list_held(j, (NodeSearch) { .node = node, .volumes = ret }, node, err);
}

int job_held_by_rest(Job *j, const StrList *others, StrList *ret, struct storaged_error *err)
{
        return list_held(j, (NodeSearch) { .others = others, .volumes = ret }, NULL, err);
}

typedef struct Question {
        const char *volid, *node;
} Question;

/* Builds the path of a shared volume's lease, which the caller frees. */
static int locate_lease(const Core *c, const char *volid, char **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        return lease_path(&c->paths, storage, volname, false, ret);
}

static int is_held_by(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const Question *q = data;
        Lease lease = LEASE_INIT;
        int r = locate_lease(c, q->volid, &path, err);

        if (r >= 0)
                r = lease_load_listed(path, q->volid, &lease, err);
        if (r == -EBADMSG || r == -EINVAL)
                return 0;
        if (r < 0)
                return r;
        return lease_holds(&lease, q->node);
}

int job_held_is_by(Job *j, const char *volid, const char *node, struct storaged_error *err)
{
        return job_in_io_thread(j, is_held_by, &(Question) { volid, node }, err);
}

typedef struct Choice {
        const StrList *volids;
        const char *leased;
} Choice;

static int pick(Core *c, void *data, struct storaged_error *err)
{
        Choice *choice = data;

        for (size_t i = 0; !choice->leased && i < choice->volids->n; i++) {
                AUTO(freep) Lease *lease = xcalloc(1, sizeof(*lease));
                AUTO(freep) char *path = NULL;
                const char *volid = choice->volids->items[i];

                if (locate_lease(c, volid, &path, err) < 0 || lease_load(path, volid, lease, err) < 0 ||
                    lease_is_held(lease))
                        choice->leased = volid;
        }
        return 0;
}

const char *job_held_pick(Job *j, const StrList *volids)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the activation reports an unreadable lease */
        Choice choice = { volids };

        return job_in_io_thread(j, pick, &choice, &ignored) < 0 ? volids->items[0] : choice.leased;
}

typedef struct LunSearch {
        const char *volid;
        struct storaged_error found;
} LunSearch;

static int note_same_lun(void *userdata, const char *node, const char *volume)
{
        LunSearch *s = userdata;

        if (!str_eq(volume, s->volid) && wwid_is_same(wwid_in_volid(volume), wwid_in_volid(s->volid)))
                (void) error_set(
                        &s->found, -EBUSY,
                        MSG(VOLUME_SAME_LUN,
                            "volume '%s' is the same LUN as '%s', which is active on node '%s': use that name, or "
                            "deactivate it first; if its storage is removed or disabled, restore that to do so"),
                        s->volid, volume, node);
        return 0;
}

int held_check_lun(Core *c, const char *volid, struct storaged_error *err)
{
        LunSearch s = { volid };
        int r = search(c, &(Search) { note_same_lun, &s }, err);

        return s.found.code < 0 ? error_set(err, s.found.code, "%s", s.found.text) : r;
}

static int check_no_leases(Core *c, void *storage, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList leases = { 0 };
        int r = lease_list(&c->paths, storage, false, &leases, err);

        VEC_EACH (e, &leases)
                if (e->data && lease_is_valid(e->data))
                        return error_set_param(err, -EBUSY, "storage",
                                               MSG(REMOVED_STORAGE_ID_ACTIVE_NODE,
                                                   "volume '%s' of the removed storage with this id is still active on "
                                                   "node '%s': stop its guest, choose another id, or use --force"),
                                               json_get_string(e->data, "volume"), json_get_string(e->data, "node"));
        return r;
}

/*
 * Checks a new storage for leases that an earlier storage with the same id has left. They block the new storage only if
 * the old data is still reachable under another storage id, because otherwise nobody could release them.
 */
int job_held_check_new_id(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (!storage_aliases_id_was_elsewhere(c, s) || str_eq(storage_aliases_find_successor(c, s->id), s->id))
                return 0;
        return job_in_io_thread(j, check_no_leases, s->id, err);
}

static int check_none_active(Core *c, void *storage, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList leases = { 0 };
        int r = lease_list(&c->paths, storage, false, &leases, err);

        VEC_EACH (e, &leases)
                if (e->data && !record_is_temporary(e) && lease_is_valid(e->data))
                        return error_set(
                                err, -EBUSY,
                                MSG(VOLUME_ACTIVE_NODE_FOUND,
                                    "volume '%s' is active on node '%s', and would not be found after this change: add "
                                    "another storage instead. If the data is already at the new place, use --force"),
                                json_get_string(e->data, "volume"), json_get_string(e->data, "node"));
        return r;
}

int job_held_check_new_place(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        const StorageConfig *now = config_find(job_get_core(j)->config, next->id);

        return storage_changes_place(now, next, "images") ? job_in_io_thread(j, check_none_active, next->id, err) : 0;
}

/* --- adding lease information to a storage's list of volumes */

/* How many leases are read at a time. The number is limited because activations wait for the same I/O thread. */
#define BATCH 32

typedef struct Listing {
        char storage[STORAGE_ID_MAX];
        bool is_local;
        json_object *rows;
        json_object *leases; /* the names of the storage's lease files, as keys */
        size_t n_done;
} Listing;

static const char *volname_of(json_object *row)
{
        const char *volid = json_get_string(row, "volid"), *colon = volid ? strchr(volid, ':') : NULL;

        return colon ? colon + 1 : "";
}

static int list_leases(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        const Listing *l = data;
        int r = lease_path(&c->paths, l->storage, "", l->is_local, &dir);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                JSON_SET(l->leases, J_BOOL01(names.items[i], true));
        return r < 0 && r != -ENOENT
                       ? error_set(err, r, "storage '%s': " MSG(CANNOT_LIST_LEASES, "can't list its leases: %s"),
                                   l->storage, fs_strerror(r))
                       : 0;
}

static bool has_lease(const Listing *l, json_object *row)
{
        AUTO(freep) char *name = NULL, *canonical = NULL;

        return record_name(volname_of(row), &name) < 0 || json_get(l->leases, name) ||
               record_name(volname_canonical(volname_of(row)), &canonical) < 0 || json_get(l->leases, canonical);
}

static int add_holders(const Core *c, const Listing *l, json_object *row, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Lease lease = LEASE_INIT;
        json_object *holders;
        int r;

        if (lease_path(&c->paths, l->storage, volname_of(row), l->is_local, &path) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = lease_load_listed(path, json_get_string(row, "volid"), &lease, err);
        if (r < 0 || !lease_is_held(&lease))
                return r == -EBADMSG ? 0 : r; /* one damaged lease must not hide all volumes */
        holders = json_ensure(row, "holders", json_array);
        if (!holders || lease_add_holders(holders, &lease) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

static int read_leases(Core *c, void *data, struct storaged_error *err)
{
        Listing *l = data;
        int r = 0;

        for (size_t n = 0; r >= 0 && n < BATCH && l->n_done < json_count_rows(l->rows); l->n_done++) {
                json_object *row = json_get_row(l->rows, l->n_done);

                if (!has_lease(l, row))
                        continue;
                r = add_holders(c, l, row, err);
                n++;
        }
        return r;
}

int job_held_describe(Job *j, const StorageConfig *s, json_object *rows, bool with_holders, json_object *leased,
                      struct storaged_error *err)
{
        AUTO_JSON *names = json_empty_object();
        Listing l = { .is_local = !s->is_shared, .rows = rows, .leases = names };

        (void) snprintf(l.storage, sizeof(l.storage), "%s", s->id);
        TRY(job_in_io_thread(j, list_leases, &l, err));
        JSON_EACH (row, rows)
                if (has_lease(&l, row))
                        JSON_SET(leased, J_BOOL01(json_get_string(row, "volid") ?: "", true));
        while (with_holders && l.n_done < json_count_rows(rows))
                TRY(job_in_io_thread(j, read_leases, &l, err));
        return 0;
}
