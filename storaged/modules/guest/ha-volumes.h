/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the volumes of HA resources. They count as needed even if no reachable node has their guest now, because the
 * cluster will start that guest.
 */
#include "modules/guest/in-use.h"

/* Appends the volumes that the query selects to v->ha_volumes. Without HA it reads nothing. */
int job_add_ha_volumes(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err);
/* Fails with -EBUSY if an HA resource could not start after the intended operation. Does no I/O. */
int ha_volumes_check(const Inventory *v, const char *volid, enum in_use_intent intent, struct storaged_error *err);
/* Appends the UUIDs of the libvirt guests that HA manages, and sorts the list. */
int job_list_ha_domains(Job *j, StrList *uuids, struct storaged_error *err);
/* Like job_list_ha_domains(), but without the guests that HA has released for now, as while it is disarmed. */
int job_list_watched_domains(Job *j, StrList *uuids, struct storaged_error *err);
/* Appends the UUIDs of the HA resources in the state `ignored`. */
int job_list_ignored_domains(Job *j, StrList *uuids, struct storaged_error *err);
/* Returns 1 if storaged's or Proxmox VE's HA is configured to manage the guest, else 0. */
int job_guest_is_under_ha(Job *j, const Guest *g, struct storaged_error *err);
