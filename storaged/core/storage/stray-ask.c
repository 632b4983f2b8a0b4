/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The nodes publish their stray devices only every few seconds, and a script may create a disk right after
 * vgcfgrestore. So they are also asked directly. If they don't answer soon, the plugin goes by what they have
 * published, because a node that hangs must not stop the others.
 */
#include "core/storage/stray-ask.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/running.h"
#include "core/storage/sharing.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/vg-record.h"

#define PATIENCE_USEC (5 * USEC_PER_SEC)
#define POLL_USEC (10 * USEC_PER_MSEC)

bool stray_can_be_elsewhere(const Core *c, const StorageConfig *s)
{
        if (!s || !s->is_shared || !s->type)
                return false;
        return type_find_action(s->type, "stray-list") && membership_is_cluster(c->members);
}

/* The answers may come after the job has ended, so this function has its own reference to the result. */
static void on_answers(void *userdata, const NodeAnswer *answers, size_t n)
{
        AUTO_JSON *result = userdata;

        for (size_t i = 0; i < n; i++)
                if (json_count_rows(json_get(answers[i].data, "stray")) > 0)
                        JSON_SET(result, J_STRING("node", answers[i].node));
        JSON_SET(result, J_BOOL01("done", true));
}

static int ask(Core *c, const StorageConfig *s, json_object *result)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT, nodes = STRLIST_INIT;
        AUTO(freep) char *path = xasprintf("/actions/%s/stray-list?storage=%s", s->type->name, s->id);
        EverywhereCall call = { .method = "GET", .path = path, .fn = on_answers, .userdata = result };
        int r;

        TRY(sharing_list_nodes(c, s, &all));
        VEC_EACH (node, &all)
                if (!str_eq(*node, c->node) && !running_is_late(c, *node))
                        strlist_append(&nodes, *node);
        call.nodes = (const char *const *) nodes.items;
        (void) json_object_get(result);
        r = nodes.n > 0 ? everywhere_ask(c, &call) : 0;
        if (nodes.n == 0 || r < 0)
                on_answers(result, NULL, 0);
        return r;
}

int job_stray_ask_nodes(Job *j, const char *storage, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + PATIENCE_USEC;
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, err);
        AUTO_JSON *result = json_empty_object();
        AUTO(freep) char *vg = s ? xstrdup(storage_get_volume_group(s)) : NULL;

        if (!s)
                return err->code;
        if (ask(job_get_core(j), s, result) < 0)
                return error_oom(err);
        while (!json_get(result, "done") && now_usec() < end_usec)
                TRY(job_sleep(j, POLL_USEC, err));
        return json_get(result, "node") ? vg_record_refuse_stray(vg, json_get_string(result, "node"), err) : 0;
}
