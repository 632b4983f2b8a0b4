/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Probes which storages can fence this node. A wrong result is safe either way: a false positive makes a failover wait
 * for the fence, and a false negative makes a lost node reset itself.
 */
#include "modules/fencing/ability.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "core/job/each.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/step.h"
#include "wire/json-literal.h"

typedef struct Scan {
        const StrList *storages;
        FencingState fencing_state;
        bool *is_able;
        StrList *silent;
} Scan;

static void scan_deinit(Scan *s)
{
        fencing_state_deinit(&s->fencing_state);
        free(s->is_able);
}

static int probe(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *params = json_object_new_object();
        const Core *c = job_get_core(j);
        Scan *scan = data;
        const char *id = scan->storages->items[i];
        const StorageConfig *s = config_find(c->config, id);
        const char *action = fencing_step_is_offered(s, "fence-probe") ? "fence-probe" : "fence-register";
        char key[FENCING_STATE_KEY_SIZE];
        int r = 0;

        if (!fencing_step_is_offered(s, "fence") || !s->is_shared || s->nodes.n == 1)
                return 0;
        JSON_SET(params, J_STRING("key", fencing_state_get_key(&scan->fencing_state, c, c->node, key)));
        if (fencing_step_is_offered(s, action) && !fencing_state_is_out(&scan->fencing_state, c->node, id)) {
                r = fault_point("fencing.probe");
                if (r == 0)
                        r = job_fencing_step(j, &(FencingStep) { c->node, id, action, params }, NULL, &why);
        }
        /* -ESHUTDOWN means that the LUN is reserved, and that this node's key is yet to be registered. */
        scan->is_able[i] = r >= 0 || r == -ESHUTDOWN;
        if (scan->silent && !scan->is_able[i] && !fencing_is_refusal(r))
                strlist_append(scan->silent, id);
        if (!scan->is_able[i])
                log_debug("storage '%s' can't fence this node: %s", id, why.text);
        return job_check_stop(j, err);
}

int job_fencing_list_able(Job *j, const StrList *storages, StrList *ret, StrList *ret_silent,
                          struct storaged_error *err)
{
        AUTO(scan_deinit)
        Scan s = { storages, .is_able = calloc(storages->n + 1, sizeof(*s.is_able)), .silent = ret_silent };
        int r = s.is_able ? job_fencing_state_load(j, &s.fencing_state, err) : error_oom(err);

        if (r >= 0)
                r = job_each(j, storages->n, FENCING_STEPS_AT_ONCE, probe, &s, err);
        for (size_t i = 0; r >= 0 && i < storages->n; i++)
                if (s.is_able[i])
                        strlist_append(ret, storages->items[i]);
        return r;
}
