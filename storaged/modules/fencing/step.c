/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the fencing actions of storage plugins. Each action gets a new worker, because the storage's usual worker may be
 * waiting for a lock of the node that is to be fenced.
 */
#include "modules/fencing/step.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/vec.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/nodes/node-call.h"
#include "core/storage/storage.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define TIMEOUT_USEC (130 * USEC_PER_SEC) /* enough for two calls of an export hook */
#define TRIAL_TIMEOUT_USEC (45 * USEC_PER_SEC)

bool fencing_step_is_offered(const StorageConfig *s, const char *action)
{
        return s && s->type && !s->broken && type_find_action(s->type, action);
}

static bool has_plugin(const Type *type)
{
        return type && type->has_plugin;
}

bool fencing_step_may_be_offered(const Core *c, const StorageConfig *s, const char *action)
{
        if (!s || has_plugin(s->type))
                return fencing_step_is_offered(s, action);
        return type_has_package(s->type_name) && s->nodes.n > 0 && !strlist_has(&s->nodes, c->node);
}

/* Answers "fence-lockspaces" on a node without the LVM plugin, from the kernel's list of DLM's lockspaces. */
static int check_lockspaces(const Core *c, const char *groups, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList spaces = STRLIST_INIT, fenced = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r;

        dir = xasprintf("%s/sys/kernel/dlm", c->paths.root);
        if (strlist_split(&fenced, groups, ",") < 0)
                return error_oom(err);
        r = fs_list_dir(dir, &spaces);
        if (r < 0 && r != -ENOENT)
                return error_set(err, r, MSG(CANNOT_LIST, "can't list %s: %s"), dir, strerror(-r));
        VEC_EACH (space, &spaces) {
                const char *vg = str_skip(*space, "lvm_");

                if (!vg || (!str_eq(vg, "global") && !strlist_has(&fenced, vg)))
                        return error_set(err, -EBUSY,
                                         MSG(DLM_ALSO_LOCKSPACE_NODE_NOT_FENCED,
                                             "DLM also has the lockspace %s, from which the node is not fenced"),
                                         *space);
        }
        return 0;
}

static int run_here(Job *j, const FencingStep *step, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, step->storage);
        AUTO_JSON *args = json_empty_object();
        StorageCall call = { .op = "act",
                             .args = args,
                             .fd = -1,
                             .timeout_usec = str_eq(step->action, "fence-try") ? TRIAL_TIMEOUT_USEC : TIMEOUT_USEC };

        if (str_eq(step->action, "fence-lockspaces") && !has_plugin(schema_find(c->schema, VOLUME_GROUP_PLUGIN)))
                return check_lockspaces(c, json_get_string(step->params, "groups") ?: "", err);
        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       step->storage);
        if (!has_plugin(s->type) && !storage_is_foreign(c->schema, s))
                return storage_refuse_unserved(c->schema, s, c->node, err);
        if (!fencing_step_is_offered(s, step->action))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGES_TYPE_CANNOT_FENCE_NODE, "storages of type %s can't fence a node"),
                                 s->type_name);
        JSON_SET(args, J_STRING("action", step->action));
        if (step->params)
                json_set_or_null(args, "params", json_object_get(step->params));
        return job_worker(j, s->type, s, &call, ret, err);
}

/*
 * Runs one fencing action on its node. A local action runs within the caller's job, so that a node at its limit of jobs
 * can still fence.
 */
int job_fencing_step(Job *j, const FencingStep *step, json_object **ret, struct storaged_error *err)
{
        const char *params = step->params ? json_text(step->params) : "{}";
        const NodeCall call = {
                .node = step->node,
                .method = "POST",
                .path = { "fence-step" },
                .form = { { "storage", step->storage }, { "action", step->action }, { "params", params } }
        };

        if (str_eq(step->node, job_get_core(j)->node))
                return run_here(j, step, ret, err);
        return params ? job_node_call(j, &call, ret, err)
                      : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}
