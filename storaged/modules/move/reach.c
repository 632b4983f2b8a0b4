/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/reach.h"

#include "cluster/membership.h"
#include "core/module.h"

bool move_keeps_nodes(const Core *c, const StorageConfig *from, const StorageConfig *to)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        if (!from || !to || !from->is_shared)
                return true;
        for (size_t i = 0; i < n; i++)
                if (storage_config_is_enabled_on(from, members[i].name) &&
                    !storage_config_is_enabled_on(to, members[i].name))
                        return false;
        return to->is_shared;
}

bool move_is_on_several_nodes(const Core *c, const StorageConfig *s)
{
        size_t n = 0, n_enabled = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                n_enabled += storage_config_is_enabled_on(s, members[i].name);
        return s->is_shared && n_enabled > 1;
}

bool move_adds_lasting_lock(const Core *c, const StorageConfig *from, const StorageConfig *to)
{
        bool (*has_lasting_locks)(const Core *c, const char *storage) = MODULE_HOOK(has_lasting_locks);

        if (!to || !has_lasting_locks || !has_lasting_locks(c, to->id))
                return false;
        return !from || (from->is_shared && !has_lasting_locks(c, from->id));
}
