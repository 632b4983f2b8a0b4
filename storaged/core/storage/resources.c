/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the cluster's nodes and storages. The rows come from the member list and storage.cfg, so the list is complete
 * even if a node is dead. Figures are taken only from current answers, because monitoring must not see a dead node's
 * storages as available.
 */
#include "core/storage/resources.h"

#include <errno.h>

#include "base/alloc.h"
#include "core/config/config.h"
#include "core/nodes/gather.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static void copy_member(json_object *to, const char *key, json_object *from, const char *from_key)
{
        json_object *value = json_get(from, from_key);

        if (value)
                JSON_SET(to, J_VALUE(key, json_object_get(value)));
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
        AUTO_JSON *row = json_empty_object();
        AUTO(freep) char *id = NULL;

        (void) c;
        id = xasprintf("node/%s", m->name);
        JSON_SET(row, J_STRING("id", id), J_STRING("type", "node"), J_STRING("node", m->name),
                 J_STRING("status", m->is_online ? "online" : "offline"), J_STRING("level", ""));
        for (size_t i = 0; !answer->err.code && i < sizeof(figures) / sizeof(figures[0]); i++) {
                json_object *from = figures[i].group ? json_get(answer->data, figures[i].group) : answer->data;

                copy_member(row, figures[i].key, from, figures[i].from);
        }
        json_array_append(rows, TAKE(row));
        return 0;
}

static void add_storage(json_object *rows, const StorageConfig *s, const char *node, json_object *status,
                        const char *why_not)
{
        const char *content = storage_config_get(s, "content");
        bool is_active = json_get_int(status, "active", 0);
        AUTO_JSON *row = json_empty_object();
        AUTO(freep) char *id = xasprintf("storage/%s/%s", node, s->id);

        JSON_SET(row, J_STRING("id", id), J_STRING("type", "storage"), J_STRING("node", node),
                 J_STRING("storage", s->id), J_STRING("plugintype", s->type_name),
                 J_STRING("content", content ? content : ""), J_BOOL01("shared", s->is_shared),
                 J_STRING("status", is_active ? "available" : "unknown"),
                 J_UINT("disk", json_get_uint(status, "used", 0)), J_UINT("maxdisk", json_get_uint(status, "total", 0)),
                 J_STRING("state", status ? json_get_string(status, "state") : "unknown"),
                 J_TEXT("reason", status ? json_get_string(status, "reason") : why_not));
        json_array_append(rows, TAKE(row));
}

static int add_storages(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        size_t n = answer->data && !answer->err.code ? json_object_array_length(answer->data) : 0;
        AUTO_JSON *by_id = json_empty_object();

        for (size_t i = 0; i < n; i++) {
                json_object *status = json_object_array_get_idx(answer->data, i);

                if (json_get_string(status, "storage"))
                        JSON_SET(by_id, J_VALUE(json_get_string(status, "storage"), json_object_get(status)));
        }
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (storage_config_is_enabled_on(s, m->name))
                        add_storage(rows, s, m->name, json_get(by_id, s->id), answer->err.text);
        }
        return 0;
}

#define NODES { "/status", json_type_object, add_node }
#define STORAGES { "/storage", json_type_array, add_storages }

void resources_query(Core *c, const char *type, reply_fn fn, void *userdata)
{
        static const GatherSpec all[] = { NODES, STORAGES, { 0 } }, none[] = { { 0 } };
        static const GatherSpec nodes[] = { NODES, { 0 } }, storages[] = { STORAGES, { 0 } };

        if (!type)
                gather_query(c, all, fn, userdata);
        else if (str_eq(type, "node"))
                gather_query(c, nodes, fn, userdata);
        else
                gather_query(c, str_eq(type, "storage") ? storages : none, fn, userdata);
}

/* --- listing the tasks of all nodes */

/*
 * Adds a node's latest tasks to `rows`. If the node's answer is outdated, adds only the tasks that had ended, because
 * the state of the others may have changed.
 */
static int add_latest(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        (void) c;
        (void) m;
        for (size_t i = 0; answer->data && i < json_object_array_length(answer->data); i++) {
                json_object *task = json_object_array_get_idx(answer->data, i);

                if (!answer->err.code || json_get(task, "endtime"))
                        json_array_append(rows, json_object_get(task));
        }
        return 0;
}

/* Adds a node's running tasks that are too old to be among its latest ones. */
static int add_running(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        (void) c;
        (void) m;
        for (size_t i = 0; answer->data && !answer->err.code && i < json_object_array_length(answer->data); i++) {
                json_object *task = json_object_array_get_idx(answer->data, i);

                if (!json_find_row(rows, "upid", json_get_string(task, "upid")))
                        json_array_append(rows, json_object_get(task));
        }
        return 0;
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
