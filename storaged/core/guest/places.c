/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derived from storage.cfg alone: disabled storages and those that hang may have running guests, too. */
#include "core/guest/places.h"

#include "core/config/config.h"
#include "core/guest/agent.h"
#include "wire/json-rows.h"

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

static int add_directory(const Core *c, json_object *places, const StorageConfig *s, const char *key, const char *dir,
                         const char *prefix)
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
        r = json_add_bool01(place, "remote", !str_eq(s->type_name, "dir"));
        return r < 0 ? r : json_add_string(place, "prefix", prefix);
}

static int add_storage(const Core *c, json_object *places, const StorageConfig *s)
{
        int r;

        if (s->nodes.n > 0 && !strlist_has(&s->nodes, c->node))
                return 0;
        if (str_eq(s->type_name, "rbd"))
                return add_pool(places, s);
        if (storage_config_get(s, "vgname"))
                return add_place(places, s, "/dev", storage_config_get(s, "vgname")) ? 0 : -ENOMEM;
        if (!storage_config_get(s, "path"))
                return 0;
        r = add_directory(c, places, s, "images=", "images", NULL);
        return r < 0 ? r : add_directory(c, places, s, "iso=", "template/iso", "iso/");
}

json_object *guest_places(const Core *c)
{
        AUTO_JSON *args = json_object_new_object();
        json_object *places = json_ensure(args, "places", json_object_new_array);
        int r = places ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++)
                r = add_storage(c, places, c->config->storages[i]);
        return r < 0 ? NULL : TAKE(args);
}

int job_guest_locate(Job *j, const char *name, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *args = guest_places(job_get_core(j)), *found = NULL;
        int r = json_add_string(args, "path", name);

        if (r >= 0)
                r = job_agent(j, AGENT_QEMU, "locate", NULL, args, &found, err);
        if (r >= 0)
                r = json_copy_members(disk, found, (const char *const[]) { "volume", "aliases", NULL });
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}
