/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers questions about the fenced nodes. */
#include "core/nodes/fenced.h"

#include "base/alloc.h"
#include "core/module.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int fenced_load(const Paths *p, json_object **ret, struct storaged_error *err)
{
        if (MODULE_HOOK(load_fenced_nodes))
                return MODULE_HOOK(load_fenced_nodes)(p, ret, err);
        *ret = json_empty_object();
        return 0;
}

static int load_in_thread(Core *c, void *ret, struct storaged_error *err)
{
        return fenced_load(&c->paths, ret, err);
}

int job_fenced_read(Job *j, json_object **ret, struct storaged_error *err)
{
        return job_in_io_thread(j, load_in_thread, (void *) ret, err);
}

bool fenced_has(json_object *nodes, const char *node)
{
        const char *state = json_get_string(json_get(nodes, node), "state");

        return state && !str_eq(state, "separated");
}

bool fenced_is_detached(json_object *nodes, const char *node)
{
        return json_get(nodes, node) && !fenced_has(nodes, node);
}

json_object *fenced_get_row(json_object *nodes, const char *node, const char *storage)
{
        return json_get(json_get(json_get(nodes, node), "storages"), storage);
}

bool fenced_is_proven(json_object *nodes, const char *node, const char *storage)
{
        return fenced_has(nodes, node) && json_get_int(fenced_get_row(nodes, node, storage), "fenced", 0) == 1;
}

bool fenced_has_rebooted(json_object *nodes, const char *node, const char *boot)
{
        const char *then = json_get_string(json_get(nodes, node), "boot");

        return then && *then && *boot && !str_eq(then, boot);
}

bool fenced_covers_volume(json_object *nodes, const char *node, const char *volid)
{
        json_object *entry = json_get(nodes, node);

        if (!fenced_has(nodes, node) || !json_get(entry, "only"))
                return fenced_has(nodes, node);
        JSON_EACH (id, json_get(entry, "only"))
                if (str_skip(str_skip(volid, json_object_get_string(id)) ?: "", ":"))
                        return true;
        JSON_EACH (held, json_get(entry, "held"))
                if (str_eq(json_object_get_string(held), volid))
                        return true;
        return false;
}

bool fenced_is_automatic(json_object *nodes, const char *node)
{
        return fenced_has(nodes, node) && json_get_int(json_get(nodes, node), "automatic", 0) == 1;
}

bool fenced_limit_storages(json_object *nodes, const char *node, StrList *storages)
{
        json_object *only = json_get(json_get(nodes, node), "only");
        StrList kept = STRLIST_INIT;

        if (!only)
                return false;
        JSON_EACH (storage, only)
                if (strlist_has(storages, json_object_get_string(storage) ?: ""))
                        strlist_append(&kept, json_object_get_string(storage));
        strlist_deinit(storages);
        *storages = kept;
        return true;
}
