/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Publishes the volumes of each node's libvirt definitions, so that they are known while the node can't be asked. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"

#define DEFINITION_PATH_SIZE 320

extern const BackgroundTask definitions_background_task;
/* Reports that this node's list does not fit into the cluster directory. */
void problems_of_unpublished(Problems *list);

/*
 * Whether libvirt has a definition on this node, and where; also true if that can't be found out. Empty files don't
 * count, nor those that a removed libvirt has left.
 */
bool definitions_find(const Core *c, char ret_path[static DEFINITION_PATH_SIZE]);
/*
 * Appends the guests that the `silent` nodes, which don't answer, have published. HA guests are left out, because
 * ha-volumes.h tracks them on whichever node they run next.
 */
int job_add_published_guests(Job *j, const StrList *silent, Inventory *v, struct storaged_error *err);
/*
 * Fills in missing link targets and backing files of this node's guests, from the list that this node has published
 * earlier. They can't be read while their storage does not answer. Returns -EBUSY if an image that was never published
 * may be built on the volume of the query.
 */
int job_recall_unresolved(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err);
/*
 * Removes from `nodes` those that have published no guest with this UUID. The records are not parsed, so this is cheap
 * even with thousands of guests.
 */
int job_keep_nodes_that_define(Job *j, const char *uuid, StrList *nodes, struct storaged_error *err);
/*
 * Appends the libvirt domains that the other members have published. With `with_own`, this node's domains are included.
 */
int job_add_members_domains(Job *j, bool with_own, Inventory *v, struct storaged_error *err);
/* Appends the domains of all members: ours from libvirt's files, the others as their nodes have published them. */
int job_add_recorded_domains(Job *j, Inventory *v, struct storaged_error *err);
/* Whether another guest is defined, on any node, with an overlay of its own on this layer of `g`. */
bool job_has_other_clone(Job *j, const Guest *g, const DiskRef *layer);
