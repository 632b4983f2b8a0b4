/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A libvirt guest's name is unique only on its node, and may change or be reused. So user.cfg binds each name that has
 * rights to the UUID of the guest that they were given for (decision 0101). Pure.
 */
#include "access/users.h"
#include "wire/guest.h"

/* The libvirt guests that are defined in the cluster. Each has an id, a UUID and a node. Borrowed. */
typedef struct KnownGuests {
        const Guest *items;
        size_t n;
        const char *here; /* the name of this node; what is known of other nodes' guests may be outdated */
} KnownGuests;

/*
 * Returns the id below /vms whose ACLs decide what the caller may do with a guest, or NULL if the ACLs on /vms itself
 * decide. `name` is NULL if the guest's name can't be part of a path. `u` must have been indexed. The result is
 * borrowed from the arguments.
 */
const char *bindings_choose_id(const UserConfig *u, const char *caller, const char *name, const char *uuid);

/* Whether bindings_update() would change nothing. */
bool bindings_are_current(const UserConfig *u, const KnownGuests *guests);
/* Binds the names that have rights, moves the rights of renamed guests, and drops unused bindings. 0 or -ENOMEM. */
int bindings_update(UserConfig *u, const KnownGuests *guests);

/* Whether the name has rights that were given for another guest than `uuid`, which may be NULL. */
bool bindings_is_taken(const UserConfig *u, const char *name, const char *uuid);
/* Binds the name to `uuid`, or to nothing if that is NULL. A former guest's rights move to its UUID. 0 or -ENOMEM. */
int bindings_assign(UserConfig *u, const char *name, const char *uuid);
