/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognizes "foreign" storages, which only Proxmox VE serves. A storage of an unknown type counts as foreign, too,
 * because Proxmox VE may have a third-party plugin for it.
 */
#include "core/config/foreign.h"

#include <errno.h>

#include "core/config/schema-parts.h"

void schema_set_beside_pve(Schema *s, bool is_beside_pve)
{
        s->is_beside_pve = is_beside_pve;
}

bool schema_is_beside_pve(const Schema *s)
{
        return s->is_beside_pve;
}

bool storage_is_foreign(const Schema *schema, const StorageConfig *s)
{
        return schema->is_beside_pve && !(s->type && s->type->has_plugin) && !storage_is_added_type(s);
}

bool storage_is_added_type(const StorageConfig *s)
{
        /*
         * These two types count as added by storaged only if storaged's plugin for them is installed. Otherwise Proxmox
         * VE 8 or a third-party plugin may provide the type.
         */
        bool may_be_theirs = str_eq(s->type_name, "nvme") || str_eq(s->type_name, "glusterfs");

        return str_eq(s->type_name, "multipath") || (may_be_theirs && s->type && s->type->has_plugin);
}

bool storage_is_dropped_type(const StorageConfig *s)
{
        return str_eq(s->type_name, "glusterfs");
}

bool type_has_package(const char *name)
{
        static const char *const ours[] = { "cephfs",    "cifs", "dir",  "glusterfs", "iscsi", "lvm", "lvmthin",
                                            "multipath", "nfs",  "nvme", "nvmeof",    "rbd",   "zfs", "zfspool" };

        for (size_t i = 0; i < sizeof(ours) / sizeof(ours[0]); i++)
                if (str_eq(name, ours[i]))
                        return true;
        return false;
}

int storage_refuse_unserved(const Schema *schema, const StorageConfig *s, const char *node, struct storaged_error *err)
{
        if (storage_is_foreign(schema, s))
                return error_set(err, -EOPNOTSUPP,
                                 PUBLIC_MSG(STORAGE_OF_PVE,
                                            "storage '%s' is served by Proxmox VE: use its own tools for type '%s'",
                                            storage, type),
                                 s->id, s->type_name);
        return error_set(err, -EOPNOTSUPP,
                         "storage '%s': " PUBLIC_MSG(NO_PLUGIN_ON_NODE,
                                                     "no plugin for type '%s' is installed on node '%s'", type, node),
                         s->id, s->type_name, node);
}
