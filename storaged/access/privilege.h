/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Privileges and built-in roles, with the names of Proxmox VE. A set of privileges is a bit mask. */
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"

typedef uint64_t Privileges;

/* The number is the index in privilege_names. Privileges for guests and networks that no route needs have no macro. */
#define PRIV(n) (UINT64_C(1) << (n))
#define PRIV_DATASTORE_ALLOCATE PRIV(0)
#define PRIV_DATASTORE_ALLOCATE_SPACE PRIV(1)
#define PRIV_DATASTORE_ALLOCATE_TEMPLATE PRIV(2)
#define PRIV_DATASTORE_AUDIT PRIV(3)
#define PRIV_GROUP_ALLOCATE PRIV(4)
#define PRIV_MAPPING_MODIFY PRIV(6)
#define PRIV_PERMISSIONS_MODIFY PRIV(8)
#define PRIV_POOL_ALLOCATE PRIV(9)
#define PRIV_POOL_AUDIT PRIV(10)
#define PRIV_REALM_ALLOCATE PRIV(11)
#define PRIV_REALM_ALLOCATE_USER PRIV(12)
#define PRIV_SYS_ACCESS_NETWORK PRIV(16)
#define PRIV_SYS_AUDIT PRIV(17)
#define PRIV_SYS_CONSOLE PRIV(18)
#define PRIV_SYS_MODIFY PRIV(20)
#define PRIV_USER_MODIFY PRIV(23)
#define PRIV_VM_ALLOCATE PRIV(24)
#define PRIV_VM_AUDIT PRIV(25)
#define PRIV_VM_BACKUP PRIV(26)
#define PRIV_VM_CLONE PRIV(27)
#define PRIV_VM_CONFIG_DISK PRIV(31)
#define PRIV_VM_MIGRATE PRIV(42)
#define PRIV_VM_POWER PRIV(43)
#define PRIV_VM_SNAPSHOT PRIV(45)
#define PRIV_VM_SNAPSHOT_ROLLBACK PRIV(46)
#define N_PRIVILEGES 47
#define PRIV_ALL (PRIV(N_PRIVILEGES) - 1)

/* Either of these privileges makes a storage visible. */
#define PRIV_SEE_STORAGE (PRIV_DATASTORE_AUDIT | PRIV_DATASTORE_ALLOCATE_SPACE)

extern const char *const privilege_names[N_PRIVILEGES + 1]; /* sorted; ends with NULL */

/* Returns the privilege with that name, or 0 if the name is unknown. */
Privileges privilege_from_name(const char *name);
/* All privileges whose names match one of the shell patterns, which are separated by blanks: "VM.* Sys.Audit". */
Privileges privileges_matching(const char *patterns);
void privileges_format(Privileges set, const char *separator, StrBuf *to);

typedef struct BuiltinRole {
        const char *name, *patterns;
} BuiltinRole;

extern const BuiltinRole builtin_roles[]; /* ends with name NULL */
