/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The storages of all nodes. A node that does not answer is shown with its last answer, and the age of that. */
#include "core/storage/overview.h"

#include <errno.h>

#include "base/clock.h"
#include "base/message.h"
#include "core/config/config.h"
#include "core/nodes/gather.h"
#include "wire/message-codes.h"
#include "wire/json.h"

static int add_age(json_object *row, json_object *said, uint64_t more_usec)
{
        json_object *age = json_get(said, "age");

        if (!age)
                return 0;
        return json_add(row, "age",
                        json_object_new_double(json_object_get_double(age) + (double) more_usec / USEC_PER_SEC));
}

static int add_said(json_object *rows, const char *node, const Gathered *s, json_object *said)
{
        AUTO_JSON *row = json_object_new_object();
        int r = row ? json_add_string(row, "node", node) : -ENOMEM;

        json_object_object_foreach (said, key, value) {
                if (r >= 0 && !str_eq(key, "age"))
                        r = json_add(row, key, json_object_get(value));
        }
        if (r >= 0)
                r = add_age(row, said, now_usec() - s->usec);
        if (r >= 0 && s->err.code)
                r = message_code_add(row, "node_reason", s->err.text);
        if (r >= 0 && s->err.code)
                r = json_add_uint(row, "node_since",
                                  (clock_usec(CLOCK_REALTIME) - (now_usec() - s->usec)) / USEC_PER_SEC);
        return r < 0 ? r : json_push(rows, TAKE(row));
}

/* A node that has never answered: the storages that it should have. */
static int add_unknown(json_object *rows, const Core *c, const char *node, const char *reason)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                AUTO_JSON *row = json_object_new_object();

                if (!storage_config_is_enabled_on(s, node))
                        continue;
                r = row ? json_add_string(row, "node", node) : -ENOMEM;
                if (r >= 0)
                        r = json_add_string(row, "storage", s->id);
                if (r >= 0)
                        r = json_add_string(row, "type", s->type_name);
                if (r >= 0)
                        r = json_add_int(row, "shared", s->is_shared);
                if (r >= 0)
                        r = json_add_int(row, "active", 0);
                if (r >= 0)
                        r = json_add_string(row, "state", "unknown");
                if (r >= 0)
                        r = message_code_add(row, "node_reason", reason);
                if (r >= 0)
                        r = json_push(rows, TAKE(row));
        }
        return r;
}

static int add_node(json_object *rows, const Core *c, const Member *m, const Gathered *s)
{
        int r = 0;

        if (!s->data)
                return add_unknown(rows, c, m->name,
                                   s->err.code ? s->err.text : MSG(NOT_ASKED_YET, "it was not asked yet"));
        for (size_t i = 0; r >= 0 && i < json_object_array_length(s->data); i++)
                r = add_said(rows, m->name, s, json_object_array_get_idx(s->data, i));
        return r;
}

void overview_query(Core *c, reply_fn fn, void *userdata)
{
        static const GatherSpec specs[] = { { "/storage", json_type_array, add_node }, { 0 } };

        gather_query(c, specs, fn, userdata);
}
