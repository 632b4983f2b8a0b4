/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/reach.h"

#include "cluster/membership.h"
#include "core/module.h"

bool move_keeps_nodes(const Core *c, const StorageConfig *from, const StorageConfig *to)
{
        if (!from || !to || !from->is_shared)
                return true;
        MEMBER_EACH (m, c->members)
                if (storage_config_is_enabled_on(from, m->name) && !storage_config_is_enabled_on(to, m->name))
                        return false;
        return to->is_shared;
}

bool move_is_on_several_nodes(const Core *c, const StorageConfig *s)
{
        size_t n_enabled = 0;

        MEMBER_EACH (m, c->members)
                n_enabled += storage_config_is_enabled_on(s, m->name);
        return s->is_shared && n_enabled > 1;
}

bool move_adds_lasting_lock(const Core *c, const StorageConfig *from, const StorageConfig *to)
{
        bool (*has_lasting_locks)(const Core *c, const char *storage) = MODULE_HOOK(has_lasting_locks);

        if (!to || !has_lasting_locks || !has_lasting_locks(c, to->id))
                return false;
        return !from || (from->is_shared && !has_lasting_locks(c, from->id));
}
