/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derived from storage.cfg alone: disabled storages and those that hang may have running guests, too. */
#include "core/guest/places.h"

#include "core/config/config.h"
#include "core/guest/agent.h"
#include "core/volume/volume.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define BATCH_BYTES (32u << 10) /* of names; a call of storaged-guest has a size limit */

static json_object *add_place(json_object *places, const StorageConfig *s, const char *top, const char *below)
{
        AUTO(strlist_deinit) StrList parts = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf dir = STRBUF_INIT;
        json_object *place = json_push_object(places);

        if (strlist_split(&parts, top, "/") < 0 || strlist_split(&parts, below ?: "", "/") < 0)
                return NULL;
        for (size_t i = 0; i < parts.n; i++)
                strbuf_addf(&dir, "%s%s", i > 0 || top[0] == '/' ? "/" : "rbd:", parts.items[i]);
        if (strbuf_error(&dir) < 0 || json_add_string(place, "storage", s->id) < 0 ||
            json_add_string(place, "dir", dir.data) < 0)
                return NULL;
        return place;
}

static int add_pool(json_object *places, const StorageConfig *s)
{
        json_object *place =
                add_place(places, s, storage_config_get(s, "pool") ?: "rbd", storage_config_get(s, "namespace"));
        json_object *hints = json_ensure(place, "hints", json_object_new_array);
        AUTO(strlist_deinit) StrList hosts = STRLIST_INIT;
        int r = hints ? strlist_split(&hosts, storage_config_get(s, "monhost") ?: "/ceph.conf", " ,;") : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < hosts.n; i++) {
                char *port = strchr(hosts.items[i], ':');

                if (port && port > hosts.items[i] && !strchr(port + 1, ':'))
                        *port = '\0';
                r = json_push_unique(hints, hosts.items[i]);
        }
        return r;
}

static int add_directory(const Core *c, json_object *places, const StorageConfig *s, bool may_hang, const char *key,
                         const char *dir, const char *prefix)
{
        AUTO(strlist_deinit) StrList overrides = STRLIST_INIT;
        AUTO(freep) char *top = NULL;
        json_object *place;
        int r = paths_of_storage(&c->paths, storage_config_get(s, "path"), &top);

        if (r >= 0)
                r = strlist_split(&overrides, storage_config_get(s, "content-dirs") ?: "", ",");
        if (r < 0)
                return r;
        for (size_t i = 0; i < overrides.n; i++)
                if (str_skip(overrides.items[i], key))
                        dir = overrides.items[i] + strlen(key);
        place = add_place(places, s, top, dir);
        r = json_add_bool01(place, "remote", may_hang || !str_eq(s->type_name, "dir"));
        return r < 0 ? r : json_add_string(place, "prefix", prefix);
}

static int add_storage(const Core *c, json_object *places, const StorageConfig *s, const char *volid)
{
        static const struct {
                const char *key, *dir, *prefix; /* in content-dirs; by default; of the volumes' names */
        } directories[] = {
                { "images=", "images", NULL },
                { "iso=", "template/iso", "iso/" },
                { "snippets=", "snippets", "snippets/" },
                { "import=", "import", "import/" },
                { "vztmpl=", "template/cache", "vztmpl/" },
                { "backup=", "dump", "backup/" },
        };
        bool is_subject = volid && (str_skip(volid, s->id) ?: "")[0] == ':';
        int r = 0;

        if (s->nodes.n > 0 && !strlist_has(&s->nodes, c->node) && !is_subject)
                return 0;
        if (str_eq(s->type_name, "rbd"))
                return add_pool(places, s);
        if (storage_config_get(s, "vgname"))
                return add_place(places, s, "/dev", storage_config_get(s, "vgname")) ? 0 : -ENOMEM;
        if (!storage_config_get(s, "path"))
                return 0;
        for (size_t i = 0; r >= 0 && i < sizeof(directories) / sizeof(directories[0]); i++)
                r = add_directory(c, places, s, volid && !is_subject, directories[i].key, directories[i].dir,
                                  directories[i].prefix);
        return r;
}

json_object *guest_places_for(const Core *c, const char *volid)
{
        AUTO_JSON *args = json_object_new_object();
        json_object *places = json_ensure(args, "places", json_object_new_array);
        int r = places ? json_add_string(args, "volume", volid) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++)
                r = add_storage(c, places, c->config->storages[i], volid);
        return r < 0 ? NULL : TAKE(args);
}

json_object *guest_places(const Core *c)
{
        return guest_places_for(c, NULL);
}

static int locate_batch(Job *j, json_object *places, json_object *names, bool with_ids, json_object **ret,
                        struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();

        if (!places || json_copy_members(args, places, (const char *const[]) { "places", "subject", NULL }) < 0 ||
            json_add(args, "names", json_object_get(names)) < 0 || json_add_bool01(args, "ids", with_ids) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        return job_agent(j, AGENT_QEMU, "locate", NULL, args, ret, err);
}

int job_guest_locate_all(Job *j, json_object *places, json_object *names, bool with_ids, json_object **ret,
                         struct storaged_error *err)
{
        AUTO_JSON *all = json_object_new_array();
        size_t i = 0;

        do {
                AUTO_JSON *batch = json_object_new_array(), *found = NULL;
                int r = all && batch ? 0 : -ENOMEM;

                for (size_t bytes = 0; r >= 0 && i < json_count_rows(names) && bytes < BATCH_BYTES; i++) {
                        bytes += (size_t) json_object_get_string_len(json_get_row(names, i)) + strlen("\"\",");
                        r = json_object_array_add(batch, json_object_get(json_get_row(names, i))) < 0 ? -ENOMEM : 0;
                }
                if (r >= 0)
                        r = locate_batch(j, places, batch, with_ids, &found, err);
                for (size_t k = 0; r >= 0 && k < json_count_rows(batch); k++)
                        r = json_object_array_add(all, json_object_get(json_get_row(found, k))) < 0 ? -ENOMEM : 0;
                if (r < 0)
                        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
        } while (i < json_count_rows(names));
        *ret = TAKE(all);
        return 0;
}

int job_guest_locate(Job *j, const char *name, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *places = guest_places(job_get_core(j)), *names = json_object_new_array(), *found = NULL;
        int r = names ? json_push_unique(names, name ?: "") : -ENOMEM;

        if (r >= 0)
                r = job_guest_locate_all(j, places, names, false, &found, err);
        if (r >= 0)
                r = json_copy_members(disk, json_get_row(found, 0),
                                      (const char *const[]) { "volume", "aliases", NULL });
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}

int job_guest_choose_volume(Job *j, Need *n, struct storaged_error *err)
{
        for (size_t i = 0; i < n->aliases.n; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                char storage[STORAGE_ID_MAX];
                VolumeCall call = { .op = VOLUME_STAT, .storage = storage };

                if (volid_split(n->aliases.items[i], storage, &call.volname, &ignored) < 0 ||
                    job_volume(j, &call, NULL, &ignored) < 0)
                        continue;
                free(n->volid);
                n->volid = strdup(n->aliases.items[i]);
                return n->volid ? 0 : error_set(err, -ENOMEM, "out of memory");
        }
        return job_check_stop(j, err);
}

int job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *args = json_object_new_object(), *answer = NULL;
        json_object *places = json_ensure(args, "places", json_object_new_array);
        VolumeCall call = { .op = VOLUME_STAT, .storage = storage };
        const Core *c = job_get_core(j);
        const StorageConfig *from, *to = config_find(c->config, storage);
        AUTO(freep) char *other = NULL;
        char id[STORAGE_ID_MAX];
        int r = volid_split(volid, id, &call.volname, err);

        if (r < 0 || !(from = config_find(c->config, id)) || !to)
                return r;
        if (!places || add_storage(c, places, from, NULL) < 0 || add_storage(c, places, to, NULL) < 0 ||
            str_printf(&other, "%s:%s", storage, call.volname) < 0 || json_add_string(args, "volume", volid) < 0 ||
            json_add_string(args, "other", other) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = job_agent(j, AGENT_QEMU, "compare", NULL, args, &answer, err);
        if (r < 0 || !json_get_bool(answer, "same", false))
                return r;
        /* An lvm and an lvmthin storage may share a volume group. */
        return job_volume(j, &call, NULL, &ignored) >= 0 ? 1 : job_check_stop(j, err);
}

int job_is_link(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *args = guest_places_for(job_get_core(j), volid), *chains = NULL;
        json_object *disk = json_push_object(json_ensure(args, "disks", json_object_new_array));
        int r;

        if (json_add_string(disk, "volume", volid) < 0 || json_add_bool01(disk, "link", true) < 0 ||
            json_add_bool01(disk, "header", false) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = job_agent(j, AGENT_QEMU, "layers", NULL, args, &chains, err);
        return r < 0 ? r : json_count_rows(json_get_row(chains, 0)) > 0;
}

/* Any file may lie in a storage's directory, but only one with a valid name is a volume. */
static int locate_run(Job *j, void *name, json_object **ret, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *place = json_object_new_object(), *info = NULL;
        AUTO(need_deinit) Need n = { 0 };
        Core *c = job_get_core(j);
        int r = name ? job_guest_locate(j, name, place, err) : -ENOMEM;

        if (r >= 0)
                r = need_from_json(place, &n);
        if (r >= 0)
                r = job_guest_choose_volume(j, &n, err);
        if (r < 0 || !n.volid || volume_info(c, n.volid, &info, &ignored) < 0)
                return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
        *ret = json_object_new_string(n.volid);
        return *ret ? 0 : error_set(err, -ENOMEM, "out of memory");
}

void guest_locate(Core *c, const char *name, reply_fn fn, void *userdata)
{
        job_begin(
                c,
                &(JobSpec) { .name = "locate", .id = name, .run = locate_run, .data = strdup(name), .free_data = free },
                fn, userdata);
}
