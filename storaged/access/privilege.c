/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the privileges and built-in roles of Proxmox VE 9. storaged makes little use of those for guests and
 * networks. They are defined because user.cfg is shared with Proxmox VE, and because some clients refuse to start
 * without them.
 */
#include "access/privilege.h"

#include <fnmatch.h>

const char *const privilege_names[N_PRIVILEGES + 1] = {
        "Datastore.Allocate",
        "Datastore.AllocateSpace",
        "Datastore.AllocateTemplate",
        "Datastore.Audit",
        "Group.Allocate",
        "Mapping.Audit",
        "Mapping.Modify",
        "Mapping.Use",
        "Permissions.Modify",
        "Pool.Allocate",
        "Pool.Audit",
        "Realm.Allocate",
        "Realm.AllocateUser",
        "SDN.Allocate",
        "SDN.Audit",
        "SDN.Use",
        "Sys.AccessNetwork",
        "Sys.Audit",
        "Sys.Console",
        "Sys.Incoming",
        "Sys.Modify",
        "Sys.PowerMgmt",
        "Sys.Syslog",
        "User.Modify",
        "VM.Allocate",
        "VM.Audit",
        "VM.Backup",
        "VM.Clone",
        "VM.Config.CDROM",
        "VM.Config.CPU",
        "VM.Config.Cloudinit",
        "VM.Config.Disk",
        "VM.Config.HWType",
        "VM.Config.Memory",
        "VM.Config.Network",
        "VM.Config.Options",
        "VM.Console",
        "VM.GuestAgent.Audit",
        "VM.GuestAgent.FileRead",
        "VM.GuestAgent.FileSystemMgmt",
        "VM.GuestAgent.FileWrite",
        "VM.GuestAgent.Unrestricted",
        "VM.Migrate",
        "VM.PowerMgmt",
        "VM.Replicate",
        "VM.Snapshot",
        "VM.Snapshot.Rollback",
};

#define SYS_ADMIN "Sys.Audit Sys.Console Sys.Syslog"
#define USER_ADMIN "Group.Allocate Realm.AllocateUser User.Modify"

const BuiltinRole builtin_roles[] = {
        { "Administrator", "*" },
        { "NoAccess", "" },
        { "PVEAdmin", "Datastore.* Pool.* SDN.* VM.* Mapping.Audit Mapping.Use " SYS_ADMIN " " USER_ADMIN },
        { "PVEAuditor", "*.Audit" },
        { "PVEDatastoreAdmin", "Datastore.*" },
        { "PVEDatastoreUser", "Datastore.AllocateSpace Datastore.Audit" },
        { "PVEMappingAdmin", "Mapping.*" },
        { "PVEMappingUser", "Mapping.Audit Mapping.Use" },
        { "PVEPoolAdmin", "Pool.*" },
        { "PVEPoolUser", "Pool.Audit" },
        { "PVESDNAdmin", "SDN.*" },
        { "PVESDNUser", "SDN.Audit SDN.Use" },
        { "PVESysAdmin", SYS_ADMIN },
        { "PVETemplateUser", "VM.Audit VM.Clone" },
        { "PVEUserAdmin", USER_ADMIN },
        { "PVEVMAdmin", "VM.*" },
        { "PVEVMUser",
          "VM*.Audit VM.Backup VM.Config.CDROM VM.Config.Cloudinit VM.Console VM.GuestAgent.File* VM.PowerMgmt" },
        { 0 },
};

Privileges privilege_from_name(const char *name)
{
        for (unsigned i = 0; i < N_PRIVILEGES; i++)
                if (str_eq(privilege_names[i], name))
                        return PRIV(i);
        return 0;
}

Privileges privileges_matching(const char *patterns)
{
        Privileges set = 0;

        while (*patterns) {
                size_t len = strcspn(patterns, " ");
                char pattern[64];

                (void) snprintf(pattern, sizeof(pattern), "%.*s", (int) len, patterns);
                for (unsigned i = 0; i < N_PRIVILEGES; i++)
                        if (fnmatch(pattern, privilege_names[i], 0) == 0)
                                set |= PRIV(i);
                patterns += len + (patterns[len] == ' ');
        }
        return set;
}

void privileges_format(Privileges set, const char *separator, StrBuf *to)
{
        for (unsigned i = 0; i < N_PRIVILEGES; i++)
                if (set & PRIV(i))
                        strbuf_addf(to, "%s%s", set & (PRIV(i) - 1) ? separator : "", privilege_names[i]);
}
