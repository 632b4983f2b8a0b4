/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Publishes the volumes of each node's libvirt definitions, so that they are known while the node can't be asked. */
#include "core/job/background-task.h"
#include "modules/guest/inventory.h"

#define DEFINITION_PATH_SIZE 320

extern const BackgroundTask definitions_background_task;

/*
 * Whether libvirt has a definition on this node, and where; also true if that can't be found out. Empty files don't
 * count, nor those that a removed libvirt has left.
 */
bool definitions_find(const Core *c, char ret_path[static DEFINITION_PATH_SIZE]);
/* Appends the guests that the `silent` nodes have published, except those of HA: ha-volumes.h follows them to their
 * next node. */
int job_add_published_guests(Job *j, const StrList *silent, Inventory *v, struct storaged_error *err);
/*
 * Completes this node's guests from what it has published, because a storage that does not answer hides where links
 * lead and what lies below images. Returns -EBUSY if an image that was never published may be built on the volume of
 * the query.
 */
int job_recall_unresolved(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err);
/*
 * Removes from `nodes` those that have published no guest with this UUID. The records are not parsed, so this is cheap
 * even with thousands of guests.
 */
int job_keep_nodes_that_define(Job *j, const char *uuid, StrList *nodes, struct storaged_error *err);
/* Appends the domains that the other members have published, and `with_own` also those that this node has. */
int job_add_members_domains(Job *j, bool with_own, Inventory *v, struct storaged_error *err);
/* Appends the domains of all members: ours from libvirt's files, the others as their nodes have published them. */
int job_add_recorded_domains(Job *j, Inventory *v, struct storaged_error *err);
/* Whether another guest is defined, on any node, with an overlay of its own on this layer of `g`. */
bool job_has_other_clone(Job *j, const Guest *g, const DiskRef *layer);
