/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Silence only moves a duty to another node, and proves nothing. If the silent node works after all, both nodes check
 * the fence. That is harmless, because they change the record and the storages under the cluster's fencing lock.
 */
#include "modules/fencing/silent-nodes.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/each.h"
#include "core/nodes/releases.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/module-state.h"
#include "modules/fencing/step.h"

#define SECOND_CHANCE_USEC (5 * USEC_PER_SEC) /* enough for a restart of storaged */

typedef struct RollCall {
        FencingState fencing_state;
        StrList silent;
} RollCall;

static void roll_call_deinit(RollCall *r)
{
        fencing_state_deinit(&r->fencing_state);
        strlist_deinit(&r->silent);
}

static bool answers(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        return job_release_check(j, node, &ignored) >= 0;
}

static int ask_node(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        RollCall *call = data;
        const char *node = call->fencing_state.nodes.items[i];

        if (str_eq(node, c->node) || !fencing_state_is_online(c, node) || fenced_has(call->fencing_state.fenced, node))
                return 0;
        if (answers(j, node))
                return 0;
        TRY(job_sleep(j, SECOND_CHANCE_USEC, err));
        if (!answers(j, node))
                strlist_append(&call->silent, node);
        return job_check_stop(j, err);
}

int job_silent_nodes_update(Job *j, struct storaged_error *err)
{
        AUTO(roll_call_deinit) RollCall call = { 0 };
        Core *c = job_get_core(j);
        StrList *known = &fencing_module_state(c)->silent_nodes;
        bool has_changed;

        TRY(job_fencing_state_load(j, &call.fencing_state, err));
        if (json_object_object_length(call.fencing_state.fenced) > 0)
                TRY(job_each(j, call.fencing_state.nodes.n, FENCING_STEPS_AT_ONCE, ask_node, &call, err));
        has_changed = call.silent.n != known->n;
        VEC_EACH (node, &call.silent) {
                if (strlist_has(known, *node))
                        continue;
                log_info("storaged does not answer on node '%s', so the other nodes look after the fences", *node);
                has_changed = true;
        }
        if (!has_changed)
                return 0;
        strlist_deinit(known);
        *known = call.silent;
        call.silent = (StrList) STRLIST_INIT;
        return SILENT_NODES_E_CHANGED;
}

bool silent_nodes_has(const Core *c, const char *node)
{
        return strlist_has(&fencing_module_state(c)->silent_nodes, node);
}
