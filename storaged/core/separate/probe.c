/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which data a node reaches under the definition of a storage, whether or not the storage is meant for that node. */
#include "base/clock.h"
#include "core/config/config-file.h"
#include "core/nodes/stream.h"
#include "core/separate/parts.h"
#include "core/storage/storage.h"

#define TIMEOUT_USEC (60 * USEC_PER_SEC)

/* A failure is an answer: as an error, its errno would not reach the asking node. */
int probe_work(Job *j, void *given, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *args = NULL;
        const StorageConfig *s;
        int r = job_read_config(j, err);

        if (r < 0)
                return r;
        s = config_find(c->config, row_text(given, "storage"));
        if (!side_is_provable(s))
                return error_set(err, -EINVAL, "node '%s' can't try storage '%s': it is missing, disabled or invalid",
                                 c->node, row_text(given, "storage"));
        args = storage_start_args(c, s);
        if (json_copy_members(args, given, (const char *const[]) { "mark", "name", NULL }) < 0)
                return no_memory(err);
        r = job_worker(j, s->type, NULL,
                       &(StorageCall) { .op = "try", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC }, ret, err);
        if (r >= 0 || r == -ECANCELED)
                return r;
        json_object_put(*ret);
        *ret = json_object_new_object();
        return json_add_int(*ret, "errno", -r) < 0 || row_printf(*ret, "reason", "%s", err->text) < 0 ? no_memory(err)
                                                                                                      : 0;
}

int probe_storage(Job *j, const char *node, const char *storage, const char *mark, const char *name, json_object **ret,
                  struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        char token[STREAM_TOKEN_SIZE];

        stream_make_token(token);
        if (json_add_string(args, "storage", storage) < 0 || json_add_string(args, "mark", mark) < 0 ||
            json_add_string(args, "name", name ? name : token) < 0)
                return no_memory(err);
        return ask_work(j, node, "probe", args, ret, err);
}

bool probe_is_same(json_object *written, json_object *seen)
{
        if (row_is(written, "mark", "write"))
                return row_is(seen, "mark", "look");
        return row_is(seen, "kind", row_text(written, "kind")) && str_eq(row_text(seen, "id"), row_text(written, "id"));
}
