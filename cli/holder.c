/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/holder.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/json.h"
#include "wire/volname.h"

/* A node waits 5 s for each fresh status. Together that is longer than it lets a storage be silent. */
#define STATUS_TRIES 8
#define FRESH_SECONDS 1.0

/*
 * Whether the storage hangs on the node, so that a command would only wait there. While an earlier call hangs, the node
 * reports the last known state with its age, so it is asked until it has an answer or has given up.
 */
static bool is_storage_stuck(Cli *c, const char *node, const char *storage)
{
        AUTO(freep) char *path = xasprintf("/nodes/%s/storage/%s/status", node, storage);
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        const Request request = { .method = "GET", .path = path, .params = &params };

        client_add_param(&params, "fresh", "1");
        for (int i = 0; i < STATUS_TRIES; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO(answer_deinit) Answer a = ANSWER_INIT;
                json_object *age;

                if (cli_try_call(c, &request, &a, &ignored) < 0 || a.status != 200)
                        return false;
                if (str_eq(json_get_string(a.data, "state"), "unresponsive"))
                        return true;
                if (json_object_object_get_ex(a.data, "age", &age) && json_object_get_double(age) < FRESH_SECONDS)
                        return false;
        }
        return true;
}

int holder_choose_node(Cli *c)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(freep) char *volid = cli_volume_id(c);
        char storage[STORAGE_ID_MAX];
        const char *volname, *node;

        if (args_get(&c->args, "node") || !volid || volid_split(volid, storage, &volname, NULL) < 0)
                return 0;
        strbuf_addf(&path, CLI_NODE "/storage/%s/holder", storage);
        client_add_param(&params, "volume", volid);
        if (strbuf_error(&path) < 0 || strbuf_error(&params) < 0)
                return cli_oom();
        if (cli_try_call(c, &(Request) { .method = "GET", .path = path.data, .params = &params }, &a, &ignored) < 0)
                return 0;
        node = a.status == 200 ? json_get_string(a.data, "node") : NULL;
        if (!node || is_storage_stuck(c, node, storage))
                return 0;
        if (args_set(&c->args, "node", node, verb_find_param(c->verb, "node")) < 0)
                return cli_oom();
        return 0;
}
