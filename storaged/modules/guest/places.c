/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the places where storages keep their volumes. They are derived from storage.cfg alone, because disabled and
 * hung storages may have running guests, too.
 */
#include "modules/guest/places.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/volume/held.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"
#include "wire/volname.h"

#define BATCH_BYTES (32u << 10) /* the bytes of names in one call of storaged-guest, which has a size limit */

static const JsonField place_fields[] = {
        JSON_STRING(Place, storage, "storage"),
        JSON_STRING(Place, dir, "dir"),
        JSON_STRING(Place, prefix, "prefix"),
        JSON_STRINGS(Place, hints, "hints"),
        JSON_BOOL(Place, is_flat, "flat"),
        JSON_BOOL(Place, is_strict, "strict"),
        JSON_BOOL(Place, is_remote, "remote"),
        JSON_BOOL(Place, is_whole, "whole"),
        { 0 },
};

static const JsonField places_fields[] = {
        JSON_STRUCTS(Places, all, "places", place_fields, JSON_ALWAYS),
        JSON_STRING(Places, volid, "volume"),
        { 0 },
};

typedef struct ContentDir {
        /* the key in content-dirs, the default directory, and the prefix of volume names */
        const char *key, *dir, *prefix;
} ContentDir;

static const ContentDir content_dirs[] = {
        { "images=", "images", NULL },
        { "iso=", "template/iso", "iso/" },
        { "snippets=", "snippets", "snippets/" },
        { "import=", "import", "import/" },
        { "vztmpl=", "template/cache", "vztmpl/" },
        { "backup=", "dump", "backup/" },
};

static const ContentDir loose_files = { "loose=", "", VOLNAME_LOOSE };

void places_deinit(Places *p)
{
        json_struct_deinit(places_fields, p);
}

json_object *places_to_args(const Places *p)
{
        return json_struct_new(places_fields, p);
}

/* Joins two paths, without repeated or trailing slashes. */
static char *join_path(const char *top, const char *below)
{
        AUTO(strlist_deinit) StrList parts = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf dir = STRBUF_INIT;

        if (strlist_split(&parts, top, "/") < 0 || strlist_split(&parts, below, "/") < 0)
                return NULL;
        for (size_t i = 0; i < parts.n; i++)
                strbuf_addf(&dir, "%s%s", i > 0 || path_is_local(top) ? "/" : "", parts.items[i]);
        return strbuf_take(&dir);
}

static int list_servers(const StorageConfig *s, StrList *ret)
{
        AUTO(strlist_deinit) StrList hosts = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        int r = storage_expand(s, storage_get_traits(s)->servers, &text);

        if (r == 0)
                r = strlist_split(&hosts, text, " ,;");
        for (size_t i = 0; r >= 0 && i < hosts.n; i++) {
                char *port = strchr(hosts.items[i], ':');

                if (port && port > hosts.items[i] && !strchr(port + 1, ':'))
                        *port = '\0';
                if (!strlist_has(ret, hosts.items[i]))
                        strlist_append(ret, hosts.items[i]);
        }
        return r == -ENOENT ? 0 : r;
}

/*
 * Returns whether the storage gives ids to files that are not named like volumes. Such ids exist only for leases, which
 * only a shared storage needs.
 */
static bool has_loose_files(const StorageConfig *s)
{
        return s->is_shared && storage_has_trait(s, STORAGED_TRAIT_LOOSE_FILES);
}

/* Adds one place. `content` is NULL if the storage has all its volumes in `top`. */
static int add_place(Places *places, const StorageConfig *s, const char *top, const ContentDir *content, bool may_hang)
{
        AUTO(strlist_deinit) StrList overrides = STRLIST_INIT;
        const char *below = content ? content->dir : "";
        Place *p;

        if (strlist_split(&overrides, storage_config_get(s, "content-dirs") ?: "", ",") < 0)
                return -ENOMEM;
        VEC_APPEND(&places->all, (Place) { 0 });
        for (size_t i = 0; content && i < overrides.n; i++) {
                const char *own_dir = str_skip(overrides.items[i], content->key);

                if (own_dir)
                        below = own_dir;
        }
        p = &places->all.items[places->all.n - 1];
        p->storage = xstrdup(s->id);
        p->dir = join_path(top, below);
        p->is_flat = !content;
        p->is_strict = content && has_loose_files(s) && path_is_local(top);
        p->is_remote =
                (content || !path_is_device(top)) && (may_hang || !storage_has_trait(s, STORAGED_TRAIT_LOCAL_PATH));
        p->prefix = xstrdup(content ? content->prefix : NULL);
        if (!p->dir)
                return -ENOMEM;
        return list_servers(s, &p->hints);
}

/*
 * Adds the file name prefix under which QEMU's built-in client for the storage names the disks. Call this after adding
 * the storage's own place, because the lookup of a volume's name uses the first place that matches.
 */
static int add_qemu_place(Places *places, const StorageConfig *s)
{
        AUTO(freep) char *top = NULL;
        int r = storage_expand(s, storage_get_traits(s)->qemu_location, &top);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return add_place(places, s, top, &content_dirs[0], true);
}

/*
 * Returns whether the storage lists LUNs without offering them to guests. The volume ids of such a storage are
 * considered only for changes that are made through that storage, and for the leases that it still has.
 */
static bool only_watches_luns(const StorageConfig *s)
{
        return s && storage_has_trait(s, STORAGED_TRAIT_LUNS) &&
               (s->is_disabled || !(s->contents & STORAGED_CONTENT_IMAGES));
}

static int add_places(const Core *c, Places *places, const StorageConfig *s)
{
        bool may_hang = places->volid && !volid_is_on(places->volid, s->id);
        bool is_tree = storage_has_trait(s, STORAGED_TRAIT_CONTENT_DIRS);
        /* If the storage's type declares no traits, `path` may be a tree or a flat directory. */
        bool may_be_tree = is_tree || (s->type && !s->type->traits && !storage_get_volume_group(s));
        AUTO(freep) char *location = NULL, *top = NULL;
        int r;

        if (only_watches_luns(s) && !places->with_watchers && !volid_is_on(places->volid, s->id))
                return 0;
        r = storage_expand(s, storage_get_traits(s)->location, &location);
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return r;
        TRY(paths_of_storage(&c->paths, location, &top));
        for (size_t i = 0; may_be_tree && i < ELEMENTSOF(content_dirs); i++)
                TRY(add_place(places, s, top, &content_dirs[i], may_hang));
        if (is_tree && has_loose_files(s))
                TRY(add_place(places, s, top, &loose_files, may_hang));
        if (!is_tree)
                TRY(add_place(places, s, top, NULL, may_hang));
        return add_qemu_place(places, s);
}

static int add_storage(const Core *c, Places *places, const StorageConfig *s)
{
        bool is_here = s->nodes.n == 0 || strlist_has(&s->nodes, c->node);

        return is_here || volid_is_on(places->volid, s->id) ? add_places(c, places, s) : 0;
}

int places_collect_all(const Core *c, const Config *config, Places *ret)
{
        for (size_t i = 0; i < config->n_storages; i++)
                TRY(add_places(c, ret, config->storages[i]));
        return 0;
}

int places_collect(const Core *c, const char *volid, Places *ret)
{
        if (volid)
                ret->volid = xasprintf("%s", volid);
        for (size_t i = 0; i < c->config->n_storages; i++)
                TRY(add_storage(c, ret, c->config->storages[i]));
        return 0;
}

int places_add_whole(const Core *c, const StorageConfig *s, Places *places)
{
        const char *path = storage_config_get(s, "path");
        AUTO(freep) char *top = NULL;

        if (!path)
                return 0;
        if (paths_of_storage(&c->paths, path, &top) < 0 || add_place(places, s, top, NULL, false) < 0)
                return -ENOMEM;
        places->all.items[places->all.n - 1].is_whole = true;
        return 0;
}

json_object *places_make_args(const Core *c)
{
        AUTO(places_deinit) Places places = { 0 };

        return places_collect(c, NULL, &places) < 0 ? NULL : places_to_args(&places);
}

int job_places_ask_plugin(Job *j, const char *subject, Places *places, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *colon = strchr(subject, ':');
        char id[STORAGE_ID_MAX];
        VolumeCall call = { .op = VOLUME_PATH, .storage = id, .volname = colon ? colon + 1 : "vm-100-disk-0" };
        AUTO_JSON *answer = NULL;
        AUTO(freep) char *dir = NULL;
        const StorageConfig *s;
        char *name;
        int r;

        (void) snprintf(id, sizeof(id), "%.*s", (int) strcspn(subject, ":"), subject);
        s = core_find_usable(job_get_core(j), id, NULL);
        if (!s || s->type->traits || storage_get_traits(s)->location)
                return 0;
        r = job_volume(j, &call, &answer, &why);
        /*
         * The plugin's operation `path` may fail for a volume that is missing or inactive. That must not block the
         * volume's removal.
         */
        if (r < 0)
                return r == -ENOMEM || r == -ETIMEDOUT ? error_quote(err, r, &why, "%s", why.text)
                                                       : job_check_stop(j, err);
        str_assign(&dir, json_get_string(answer, "path") ?: "");
        name = strrchr(dir, '/');
        s = config_find(job_get_core(j)->config, id);
        if (!s || !name || !str_eq(name + 1, volid_get_file_name(call.volname)))
                return 0;
        *name = '\0';
        return add_place(places, s, dir, NULL, true) < 0 ? error_oom(err) : 0;
}

/* --- mapping file names to volumes, with the help of storaged-guest */

void locations_deinit(Locations *l)
{
        for (size_t i = 0; i < l->n; i++)
                disk_ref_deinit(&l->items[i]);
        VEC_DEINIT(l);
}

/* Asks storaged-guest for the volumes of the file names from index *next on, as many as fit into one call. */
static int locate_batch(Job *j, const LocateQuery *q, size_t *next, Locations *ret, struct storaged_error *err)
{
        AUTO_JSON *args = places_to_args(q->places), *found = NULL;
        json_object *names = json_ensure(args, "names", json_array);
        JSON_SET(args, J_BOOL01("ids", q->with_ids), J_STRING("subject", q->subject));
        for (size_t bytes = 0; *next < q->names->n && bytes < BATCH_BYTES; ++*next) {
                bytes += strlen(q->names->items[*next]) + strlen("\"\",");
                json_array_append(names, json_object_new_string(q->names->items[*next]));
        }
        TRY(job_agent(j, AGENT_QEMU, "locate", NULL, args, &found, err));
        for (size_t i = 0; i < json_count_rows(names); i++) {
                VEC_APPEND(ret, (DiskRef) { 0 });
                TRY(disk_ref_from_json(json_get_row(found, i), &ret->items[ret->n - 1]));
        }
        return 0;
}

int job_guest_locate_all(Job *j, const LocateQuery *q, Locations *ret, struct storaged_error *err)
{
        int r = 0;

        for (size_t next = 0; r >= 0 && next < q->names->n;)
                r = locate_batch(j, q, &next, ret, err);
        return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

int job_guest_locate(Job *j, const char *name, DiskRef *ret, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { .with_watchers = true };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };

        if (places_collect(job_get_core(j), NULL, &places) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        strlist_append(&names, name ?: "");
        TRY(job_guest_locate_all(j, &(LocateQuery) { &places, &names }, &found, err));
        *ret = found.items[--found.n];
        return 0;
}

static const StorageConfig *storage_of(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return volid_split(volid, storage, &volname, &ignored) < 0 ? NULL
                                                                   : config_find(job_get_core(j)->config, storage);
}

int job_guest_choose_volume(Job *j, DiskRef *n, struct storaged_error *err)
{
        const char *leased = n->aliases.n > 0 && storage_has_whole_luns(storage_of(j, n->aliases.items[0]))
                                     ? job_held_pick(j, &n->aliases)
                                     : NULL;

        if (leased) {
                str_assign(&n->volid, leased);
                return 0;
        }
        for (size_t i = 0; i < n->aliases.n; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                char storage[STORAGE_ID_MAX];
                VolumeCall call = { .op = VOLUME_STAT, .storage = storage };

                if (volid_split(n->aliases.items[i], storage, &call.volname, &ignored) < 0 ||
                    job_volume(j, &call, NULL, &ignored) < 0)
                        continue;
                free(n->volid);
                n->volid = xstrdup(n->aliases.items[i]);
                return n->volid ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        return job_check_stop(j, err);
}

int job_guest_choose_volumes(Job *j, Guest *g, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g)
                TRY(job_guest_choose_volume(j, n, err));
        return 0;
}

int job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(places_deinit) Places places = { 0 };
        AUTO_JSON *args = NULL, *answer = NULL;
        VolumeCall call = { .op = VOLUME_STAT, .storage = storage };
        const Core *c = job_get_core(j);
        const StorageConfig *from, *to = config_find(c->config, storage);
        AUTO(freep) char *other = NULL;
        char id[STORAGE_ID_MAX];

        TRY(volid_split(volid, id, &call.volname, err));
        if (!(from = config_find(c->config, id)) || !to)
                return 0;
        if (add_storage(c, &places, from) < 0 || add_storage(c, &places, to) < 0)
                return error_oom(err);
        args = places_to_args(&places);
        other = xasprintf("%s:%s", storage, call.volname);
        JSON_SET(args, J_STRING("volume", volid), J_STRING("other", other));
        TRY(job_agent(j, AGENT_QEMU, "compare", NULL, args, &answer, err));
        if (!json_get_bool(answer, "same", false))
                return 0;
        /* Ask the storage whether it really has the volume, because storages of two types may share a volume group. */
        return job_volume(j, &call, NULL, &ignored) >= 0 ? 1 : job_check_stop(j, err);
}

int job_is_link(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { 0 };
        AUTO_JSON *args = places_collect(job_get_core(j), volid, &places) < 0 ? NULL : places_to_args(&places),
                  *chains = NULL;
        json_object *disk = json_push_object(json_ensure(args, "disks", json_array));

        JSON_SET(disk, J_STRING("volume", volid), J_BOOL01("link", true), J_BOOL01("header", false));
        TRY(job_agent(j, AGENT_QEMU, "layers", NULL, args, &chains, err));
        return json_count_rows(json_get_row(chains, 0)) > 0;
}

static void drop_watchers_without_lease(Job *j, DiskRef *n)
{
        AUTO(strlist_deinit) StrList all = n->aliases;
        AUTO(freep) char *first = TAKE(n->volid);

        if (first && all.n == 0)
                strlist_append(&all, first);

        n->aliases = STRLIST_INIT;
        for (size_t i = 0; i < all.n; i++)
                if (!only_watches_luns(storage_of(j, all.items[i])) ||
                    job_held_pick(j, &(StrList) { all.items + i, 1 }))
                        strlist_append(&n->aliases, all.items[i]);
        if (n->aliases.n > 0)
                str_assign(&n->volid, n->aliases.items[0]);
        if (n->aliases.n == 1)
                strlist_deinit(&n->aliases);
}

void job_guest_drop_watchers(Job *j, Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                drop_watchers_without_lease(j, n);
}

/*
 * Looks up the volume id for a file name. Any file may lie in a storage's directory, but only a file with a valid name
 * is a volume.
 */
int job_guest_find_volid(Job *j, const char *name, json_object **ret, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;
        AUTO(disk_ref_deinit) DiskRef n = { 0 };
        Core *c = job_get_core(j);
        int r = job_guest_locate(j, name, &n, err);

        if (r >= 0)
                drop_watchers_without_lease(j, &n);
        if (r >= 0)
                r = job_guest_choose_volume(j, &n, err);
        if (r < 0 || !n.volid || volume_info(c, n.volid, &info, &ignored) < 0)
                return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
        *ret = json_object_new_string(n.volid);
        return *ret ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}
