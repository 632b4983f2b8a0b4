/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Previews the removal of a storage. One node lists the volumes of a shared storage. For a local storage, each node
 * that has it lists its own volumes.
 */
#include "modules/guest/removal-preview.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/volume/volume.h"
#include "modules/guest/guest.h"
#include "modules/guest/unlisted.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"
#include "wire/message-codes.h"

static void choose_nodes(const Core *c, const StorageConfig *s, StrList *ret)
{
        const Member *best = NULL;

        MEMBER_EACH (m, c->members) {
                if (!storage_config_is_enabled_on(s, m->name))
                        continue;
                if (!s->is_shared)
                        strlist_append(ret, m->name);
                if (!best || !best->is_online || m->is_local)
                        best = m;
        }
        /* If no node has the storage, ask the local node, whose error message then explains why. */
        if (ret->n <= 0)
                strlist_append(ret, best ? best->name : c->node);
}

/* Notes that the volumes on the node could not be counted. */
static int add_unknown(json_object *o, const char *node, const char *reason)
{
        json_object *row = json_push_object(json_get(o, "unknown"));

        JSON_SET(row, J_STRING("node", node));
        return message_code_add(row, "reason", reason);
}

static int add_answer(json_object *o, const NodeAnswer *a)
{
        json_object *contents = json_ensure(o, "contents", json_empty_object);
        const char *text = json_object_get_string(a->data) ?: "[]";
        AUTO_JSON *volume = NULL;
        uint64_t size = 0, n = 0;
        JsonScan s;
        int r = json_scan_begin(&s, (Slice) { text, strlen(text) }, '[') ? 0 : -EINVAL;

        if (!json_ensure(o, "unknown", json_array))
                return -ENOMEM;
        if (!a->data)
                TRY(add_unknown(o, a->node, a->err.text));
        for (; r >= 0 && (r = json_scan_parse_next(&s, &volume)) > 0; n++) {
                size += json_get_uint(volume, "size", 0);
                if (json_get_string(volume, "content") &&
                    json_increase(contents, json_get_string(volume, "content"), 1) < 0)
                        return -ENOMEM;
        }
        if (r != 0)
                return r;
        TRY(json_increase(o, "volumes", n));
        return json_increase(o, "size", size);
}

/* Keeps the preview from showing a storage as empty only because its listings are. */
static int doubt_emptiness(Job *j, const char *storage, const Answers *answers, json_object *o,
                           struct storaged_error *err)
{
        VEC_EACH (a, answers) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (!a->data || job_check_listing(j, a->node, storage, STORAGED_CONTENT_ANY, &why) >= 0)
                        continue;
                if (add_unknown(o, a->node, why.text) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        return job_check_stop(j, err);
}

static int add_volumes(Job *j, char *storage, json_object *o, struct storaged_error *err)
{
        EverywhereCall call = { .method = "GET", .keeps_text = true };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(freep) char *path = NULL;
        const Core *c = job_get_core(j);
        int r;

        choose_nodes(c, config_find(c->config, storage), &nodes);
        path = xasprintf("/storage/%s/content", storage);
        call.nodes = (const char *const *) nodes.items;
        call.path = path;
        r = job_ask(j, &call, &answers, err);
        for (size_t i = 0; i < answers.n; i++) {
                int n = add_answer(o, &answers.items[i]);

                if (n < 0)
                        return error_set(err, n == -EINVAL ? -EPROTO : n,
                                         MSG(CANNOT_COUNT_VOLUMES_NODE, "can't count the volumes on node '%s': %s"),
                                         answers.items[i].node, strerror(-n));
        }
        if (answers.n == 0)
                return r;
        return json_get_uint(o, "volumes", 0) == 0 ? doubt_emptiness(j, storage, &answers, o, err) : 0;
}

static int add_guests(const Inventory *guests, const char *storage, json_object *o)
{
        json_object *rows = json_ensure(o, "guests", json_array);

        TRY(guests_add_users(guests, storage, NULL, rows));
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i), *volumes = json_ensure(row, "volumes", json_array);
                const Guest *g = guests_find_vmid(guests, json_get_uint(row, "vmid", 0));

                if (!g)
                        g = inventory_find_named(guests, json_get_string(row, "guest"));
                GUEST_EACH_DISK_REF (n, g)
                        if (volid_is_on(n->volid, storage)) {
                                if (!volumes)
                                        return -ENOMEM;
                                TRY(json_push_unique(volumes, n->volid));
                        }
        }
        return 0;
}

static int removal_preview_run(Job *j, void *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *o = json_empty_object();
        AUTO(freep) char *text = NULL;
        const Core *c = job_get_core(j);

        if (storage)
                TRY(membership_check_quorum(c->members, err));
        else
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(config_remove(c->config, storage, &text, err));
        TRY(add_volumes(j, storage, o, err));
        TRY(job_guests_recorded(j, &guests, err));
        if (add_guests(&guests, storage, o) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = TAKE(o);
        return 0;
}

int job_removal_preview_guests(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *o = json_empty_object();

        TRY(job_guests_recorded(j, &guests, err));
        if (add_guests(&guests, storage, o) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = json_object_get(json_get(o, "guests"));
        return 0;
}

void removal_preview_query(Core *c, const char *storage, reply_fn fn, void *userdata)
{
        JobSpec spec = { .name = "removal-preview",
                         .id = storage,
                         .run = removal_preview_run,
                         .data = xstrdup(storage),
                         .free_data = free };

        job_begin(c, &spec, fn, userdata);
}
