/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/held.h"

#include <errno.h>

#include "core/storage/twins.h"
#include "core/volume/lease.h"
#include "wire/json.h"
#include "wire/volname.h"
#include "wire/wwid.h"

typedef struct Search {
        held_fn fn;
        void *userdata;
        StrList *names; /* or NULL */
} Search;

/* A record that is damaged is reported when its volume is used. */
static int read_lease(const Paths *p, const Search *s, const char *name)
{
        AUTO_JSON *record = NULL;
        int r = record_load(p, RECORD_LEASE, name, &record, NULL);
        const char *node = json_get_string(record, "node"), *partner = json_get_string(record, "partner"),
                   *volume = json_get_string(record, "volume") ?: name;

        if (r < 0)
                return r == -EBADMSG ? 0 : r;
        if (node && *node)
                r = s->fn(s->userdata, node, volume);
        return r >= 0 && partner && *partner ? s->fn(s->userdata, partner, volume) ?: r : r;
}

/* One at a time: monitoring does this regularly, and there may be thousands. */
static int search(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Search *s = data;
        int r = 0;

        if (s->names && s->names->n > 0) {
                names = *s->names;
                *s->names = STRLIST_INIT;
        } else {
                r = record_list_names(&c->paths, RECORD_LEASE, &names, NULL);
        }
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                r = read_lease(&c->paths, s, names.items[i]);
                if (r > 0 && s->names)
                        r = strlist_adds(s->names, names.items[i]);
        }
        return r < 0 ? error_set(err, r, "can't read the leases in %s: %s", c->paths.priv, fs_strerror(r)) : 0;
}

int job_each_held_volume(Job *j, StrList *names, held_fn fn, void *userdata, struct storaged_error *err)
{
        return job_aside(j, search, &(Search) { fn, userdata, names }, err);
}

int held_add_once(StrList *volumes, const char *volume)
{
        for (size_t i = 0; i < volumes->n; i++)
                if (volid_is_same(volumes->items[i], volume))
                        return 0;
        return strlist_adds(volumes, volume) < 0 ? -ENOMEM : 1;
}

typedef struct NodeSearch {
        const char *node;      /* or NULL, and: */
        const StrList *others; /* any node but these */
        StrList *volumes;
} NodeSearch;

static int add_if_held(void *userdata, const char *node, const char *volume)
{
        const NodeSearch *s = userdata;

        return (s->node ? str_eq(node, s->node) : !strlist_has(s->others, node)) ? held_add_once(s->volumes, volume)
                                                                                 : 0;
}

int job_held_volumes(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        return job_each_held_volume(j, NULL, add_if_held, &(NodeSearch) { .node = node, .volumes = ret }, err);
}

int job_held_by_rest(Job *j, const StrList *others, StrList *ret, struct storaged_error *err)
{
        return job_each_held_volume(j, NULL, add_if_held, &(NodeSearch) { .others = others, .volumes = ret }, err);
}

typedef struct Choice {
        const StrList *volids;
        const char *leased;
} Choice;

static int pick(Core *c, void *data, struct storaged_error *err)
{
        Choice *choice = data;

        for (size_t i = 0; !choice->leased && i < choice->volids->n; i++) {
                AUTO(freep) Lease *lease = calloc(1, sizeof(*lease));
                AUTO(freep) char *path = NULL;
                const char *volid = choice->volids->items[i], *volname;
                char storage[STORAGE_ID_MAX];

                if (!lease || volid_split(volid, storage, &volname, err) < 0 ||
                    lease_path(&c->paths, storage, volname, false, &path) < 0 ||
                    lease_load(path, volid, lease, err) < 0 || lease_is_held(lease))
                        choice->leased = volid;
        }
        return 0;
}

const char *job_held_pick(Job *j, const StrList *volids)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the activation reports it */
        Choice choice = { volids };

        return job_aside(j, pick, &choice, &ignored) < 0 ? volids->items[0] : choice.leased;
}

typedef struct LunSearch {
        const char *volid;
        struct storaged_error found;
} LunSearch;

static int note_same_lun(void *userdata, const char *node, const char *volume)
{
        LunSearch *s = userdata;

        if (!str_eq(volume, s->volid) && wwid_is_same(wwid_in_volid(volume), wwid_in_volid(s->volid)))
                (void) error_set(&s->found, -EBUSY,
                                 "volume '%s' is the same LUN as '%s', which is active on node '%s': use that name, or "
                                 "deactivate it first; if its storage is removed or disabled, restore that to do so",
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
                                               "volume '%s' of the removed storage with this id is still active on "
                                               "node '%s': stop its guest, choose another id, or use --force",
                                               json_get_string(e->data, "volume"), json_get_string(e->data, "node"));
        return r;
}

/* Without a successor, nothing reaches that data, and its leases could not be released. */
int job_held_check_new_id(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (!twins_id_was_elsewhere(c, s) || str_eq(twins_find_successor(c, s->id), s->id))
                return 0;
        return job_aside(j, check_no_leases, s->id, err);
}
