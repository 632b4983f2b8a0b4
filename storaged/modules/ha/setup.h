/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gathers the facts from which modules/ha-state/rules/hazard.h decides whether the setup is safe. */
#include "modules/ha-state/rules/hazard.h"
#include "modules/ha/manager/view.h"

/* Describes this node's setup in a new object: {"pve", "pacemaker", "watchdog", "lasting-locks"}. */
int job_ha_probe_setup(Job *j, json_object **ret, struct storaged_error *err);
/*
 * Lists the hazards of the cluster's setup. `ret_lasting_locks` is NULL, or has a list for each node, which gets that
 * node's answer of ha_list_lasting_locks(). This asks all nodes, so don't hold HA_LOCK.
 */
int job_ha_find_hazards(Job *j, const HaView *v, HaHazards *ret, StrList *ret_lasting_locks,
                        struct storaged_error *err);
/* Returns -EBUSY with the first hazard of the setup. The message begins with "can't" and `what`. */
int job_ha_check_setup(Job *j, const char *what, struct storaged_error *err);
/* Returns -EBUSY if this change of storage.cfg takes a volume from an HA resource, or ends its failover. */
int job_ha_check_storage(Job *j, const Defining *d, struct storaged_error *err);
/* Returns -EOPNOTSUPP on Proxmox VE, whose own manager owns the files below ha/. */
int ha_check_host(const Core *c, struct storaged_error *err);
/* Returns -EBUSY if the fencing mode would have no effect, because HA keeps the watchdogs armed. */
int job_ha_check_fencing_mode(Job *j, const char *mode, struct storaged_error *err);
/* Refuses to add the resource `id` if softdog would be the only proof that a node can't write to one of its storages.
 */
int job_ha_check_softdog(Job *j, const char *id, json_object *storages, struct storaged_error *err);
