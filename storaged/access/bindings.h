/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps the rights on /vms/NAME with the libvirt guest for which they were granted (decision 0048). The functions do no
 * I/O.
 *
 * A libvirt guest's name is unique only on its node, and may change or be reused. So for each name on which rights were
 * granted, user.cfg stores a "binding" with the UUID of the guest that was meant.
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
/*
 * Records the guest's UUID for each guest name on which rights were granted, moves the rights of renamed guests, and
 * drops the name-to-UUID bindings that are no longer used. Returns 0 or -ENOMEM.
 */
int bindings_update(UserConfig *u, const KnownGuests *guests);

/* Whether the name has rights that were given for another guest than `uuid`, which may be NULL. */
bool bindings_is_taken(const UserConfig *u, const char *name, const char *uuid);
/*
 * Records that the rights on the guest name are meant for the guest `uuid`. If `uuid` is NULL, that record is removed.
 * The rights of a former guest of this name move to that guest's UUID. Returns 0 or -ENOMEM.
 */
int bindings_assign(UserConfig *u, const char *name, const char *uuid);
