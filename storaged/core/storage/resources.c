/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which rows exist follows from the members and storage.cfg, so they are complete even if a node is dead. Figures are
 * only taken from current answers: monitoring must not see a dead node's storages as available.
 */
#include "core/storage/resources.h"

#include <errno.h>

#include "core/config/config.h"
#include "core/nodes/gather.h"
#include "wire/json-rows.h"

static int copy_member(json_object *to, const char *key, json_object *from, const char *from_key)
{
        json_object *value = json_get(from, from_key);

        return value ? json_add(to, key, json_object_get(value)) : 0;
}

static int add_node(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        static const struct {
                const char *key, *group, *from;
        } figures[] = {
                { "cpu", NULL, "cpu" },          { "maxcpu", "cpuinfo", "cpus" }, { "mem", "memory", "used" },
                { "maxmem", "memory", "total" }, { "disk", "rootfs", "used" },    { "maxdisk", "rootfs", "total" },
                { "uptime", NULL, "uptime" },
        };
        AUTO_JSON *row = json_object_new_object();
        AUTO(freep) char *id = NULL;

        (void) c;
        if (str_printf(&id, "node/%s", m->name) < 0 || json_add_string(row, "id", id) < 0 ||
            json_add_string(row, "type", "node") < 0 || json_add_string(row, "node", m->name) < 0 ||
            json_add_string(row, "status", m->is_online ? "online" : "offline") < 0 ||
            json_add_string(row, "level", "") < 0)
                return -ENOMEM;
        for (size_t i = 0; !answer->err.code && i < sizeof(figures) / sizeof(figures[0]); i++) {
                json_object *from = figures[i].group ? json_get(answer->data, figures[i].group) : answer->data;

                if (copy_member(row, figures[i].key, from, figures[i].from) < 0)
                        return -ENOMEM;
        }
        return json_push(rows, TAKE(row));
}

static int add_storage(json_object *rows, const StorageConfig *s, const char *node, json_object *status,
                       const char *why_not)
{
        const char *content = storage_config_get(s, "content");
        bool is_active = json_get_int(status, "active", 0);
        AUTO_JSON *row = json_object_new_object();
        AUTO(freep) char *id = NULL;

        if (str_printf(&id, "storage/%s/%s", node, s->id) < 0 || json_add_string(row, "id", id) < 0 ||
            json_add_string(row, "type", "storage") < 0 || json_add_string(row, "node", node) < 0 ||
            json_add_string(row, "storage", s->id) < 0 || json_add_string(row, "plugintype", s->type_name) < 0 ||
            json_add_string(row, "content", content ? content : "") < 0 ||
            json_add_bool01(row, "shared", s->is_shared) < 0 ||
            json_add_string(row, "status", is_active ? "available" : "unknown") < 0 ||
            json_add_uint(row, "disk", json_get_uint(status, "used", 0)) < 0 ||
            json_add_uint(row, "maxdisk", json_get_uint(status, "total", 0)) < 0 ||
            json_add_string(row, "state", status ? json_get_string(status, "state") : "unknown") < 0 ||
            json_add_text(row, "reason", status ? json_get_string(status, "reason") : why_not) < 0)
                return -ENOMEM;
        return json_push(rows, TAKE(row));
}

static int add_storages(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        size_t n = answer->data && !answer->err.code ? json_object_array_length(answer->data) : 0;
        AUTO_JSON *by_id = json_object_new_object();
        int r = 0;

        for (size_t i = 0; r >= 0 && i < n; i++) {
                json_object *status = json_object_array_get_idx(answer->data, i);

                if (json_get_string(status, "storage"))
                        r = json_add(by_id, json_get_string(status, "storage"), json_object_get(status));
        }
        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (storage_config_is_enabled_on(s, m->name))
                        r = add_storage(rows, s, m->name, json_get(by_id, s->id), answer->err.text);
        }
        return r;
}

#define NODES { "/status", json_type_object, add_node }
#define STORAGES { "/storage", json_type_array, add_storages }

void resources_query(Core *c, const char *type, reply_fn fn, void *userdata)
{
        static const GatherSpec all[] = { NODES, STORAGES, { 0 } }, none[] = { { 0 } };
        static const GatherSpec nodes[] = { NODES, { 0 } }, storages[] = { STORAGES, { 0 } };

        gather_query(c,
                     !type                     ? all
                     : str_eq(type, "node")    ? nodes
                     : str_eq(type, "storage") ? storages
                                               : none,
                     fn, userdata);
}

/* --- tasks */

/* A task that has ended stays true when its node dies; nothing is known about one that was running. */
static int add_latest(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        int r = 0;

        (void) c;
        (void) m;
        for (size_t i = 0; r >= 0 && answer->data && i < json_object_array_length(answer->data); i++) {
                json_object *task = json_object_array_get_idx(answer->data, i);

                if (!answer->err.code || json_get(task, "endtime"))
                        r = json_push(rows, json_object_get(task));
        }
        return r;
}

/* Those that began before the latest ones. */
static int add_running(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        int r = 0;

        (void) c;
        (void) m;
        for (size_t i = 0; r >= 0 && answer->data && !answer->err.code && i < json_object_array_length(answer->data);
             i++) {
                json_object *task = json_object_array_get_idx(answer->data, i);

                if (!json_find_row(rows, "upid", json_get_string(task, "upid")))
                        r = json_push(rows, json_object_get(task));
        }
        return r;
}

void resources_query_tasks(Core *c, reply_fn fn, void *userdata)
{
        static const GatherSpec specs[] = {
                { "/tasks?source=all&limit=50", json_type_array, add_latest },
                { "/tasks?source=active&limit=0", json_type_array, add_running },
                { 0 },
        };

        gather_query(c, specs, fn, userdata);
}
