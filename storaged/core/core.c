/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/core.h"

#include <errno.h>
#include <unistd.h>

#include "cluster/lock.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/job/job.h"
#include "host/worker.h"
#include "wire/json.h"

const StorageConfig *core_find_usable(Core *c, const char *id, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, id);

        if (!s)
                (void) error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), id);
        else if (!s->type || !s->type->has_plugin)
                (void) storage_refuse_unserved(c->schema, s, c->node, err);
        else if (s->broken)
                (void) error_set(err, -EINVAL,
                                 PUBLIC_MSG(STORAGE_BROKEN, "storage '%s' can't be used: %s", storage, reason), id,
                                 s->broken);
        else if (s->is_disabled)
                (void) error_set(err, -EINVAL, PUBLIC_MSG(STORAGE_DISABLED, "storage '%s' is disabled", storage), id);
        else if (!storage_config_is_enabled_on(s, c->node))
                (void) error_set(
                        err, -EINVAL,
                        PUBLIC_MSG(STORAGE_NOT_ON_NODE, "storage '%s' is not available on node '%s'", storage, node),
                        id, c->node);
        else
                return s;
        return NULL;
}

char *core_locate_file(const Core *c, const char *name)
{
        const char *worker = worker_pool_get_program(c->workers), *slash = strrchr(worker, '/');
        char *path = NULL;

        return str_printf(&path, "%.*s%s", slash ? (int) (slash - worker + 1) : 0, worker, name) < 0 ? NULL : path;
}

json_object *core_locks_to_json(Core *c)
{
        return cluster_locks_to_json(c->locks);
}

json_object *core_workers_to_json(const Core *c)
{
        AUTO_JSON *o = json_object_new_object();
        WorkerLimits limits = worker_pool_get_limits(c->workers);
        int r;

        r = json_add_uint(o, "running", worker_pool_count(c->workers));
        if (r >= 0)
                r = json_add_uint(o, "abandoned", worker_pool_count_abandoned(c->workers));
        if (r >= 0)
                r = json_add_uint(o, "max_workers", limits.max_workers);
        if (r >= 0)
                r = json_add_uint(o, "max_abandoned", limits.max_abandoned);
        if (r >= 0)
                r = json_add_new(o, "jobs", jobs_to_json(c));
        return r < 0 ? NULL : TAKE(o);
}

bool core_has_file(const Core *c, const char *name)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, "%s%s", c->paths.root, name) >= 0 && access(path, F_OK) == 0;
}

bool pve_is_host(const Core *c)
{
        return core_has_file(c, GUEST_QM) || core_has_file(c, "/usr/bin/pveversion");
}
