/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/vg-nodes.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/vec.h"
#include "cluster/membership.h"
#include "core/config/traits.h"

#define SEPARATORS ",; "

int vg_list_storages(const Config *config, const char *vg, StrList *ret, struct storaged_error *err)
{
        (void) err;
        for (size_t i = 0; i < config->n_storages; i++)
                if (str_eq(storage_config_get(config->storages[i], VOLUME_GROUP_PROPERTY), vg))
                        strlist_append(ret, config->storages[i]->id);
        return 0;
}

bool vg_is_used_on(const Config *config, const char *vg, const char *node)
{
        bool has_storage = false;

        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];

                if (!str_eq(storage_config_get(s, VOLUME_GROUP_PROPERTY), vg))
                        continue;
                if (s->nodes.n == 0 || strlist_has(&s->nodes, node))
                        return true;
                has_storage = true;
        }
        return !has_storage;
}

int vg_check_node_names(const Core *c, const char *users, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList named = STRLIST_INIT;

        if (users && strlist_split(&named, users, SEPARATORS) < 0)
                return error_oom(err);
        VEC_EACH (node, &named)
                if (!str_eq(*node, c->node) && !membership_find(c->members, *node))
                        return error_set_param(
                                err, -EINVAL, "nodes",
                                PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node), *node);
        return 0;
}

int vg_list_bystanders(const Core *c, const char *vg, const char *users, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList named = STRLIST_INIT;

        if (users && strlist_split(&named, users, SEPARATORS) < 0)
                return error_oom(err);
        MEMBER_EACH (m, c->members) {
                const char *node = m->is_local ? c->node : m->name;
                const bool is_user = named.n > 0 ? strlist_has(&named, node) : vg_is_used_on(c->config, vg, node);

                if (!is_user)
                        strlist_append(ret, node);
        }
        return 0;
}

int vg_list_other_members(const Core *c, const StrList *except, StrList *ret, struct storaged_error *err)
{
        (void) err;
        if (!strlist_has(except, c->node))
                strlist_append(ret, c->node);
        MEMBER_EACH (m, c->members)
                if (!m->is_local && !strlist_has(except, m->name))
                        strlist_append(ret, m->name);
        return 0;
}
