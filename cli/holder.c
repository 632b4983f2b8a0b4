/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/holder.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/json.h"
#include "wire/volname.h"

/* Whether the node reports that the storage hangs there. A command would then only wait on that node. */
static bool is_storage_stuck(Cli *c, const char *node, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *path = xasprintf("/nodes/%s/storage/%s/status", node, storage);
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        client_add_param(&params, "fresh", "1");
        if (cli_try_call(c, &(Request) { .method = "GET", .path = path, .params = &params }, &a, &ignored) < 0)
                return false;
        return str_eq(json_get_string(a.data, "state"), "unresponsive");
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
