/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gathers what modules/ha-state/rules/hazard.h judges. */
#include "modules/ha-state/rules/hazard.h"
#include "modules/ha/view.h"

/* This node's part: {"pve", "pacemaker", "watchdog"}. New reference. */
int job_ha_probe_setup(Job *j, json_object **ret, struct storaged_error *err);
/* Asks all nodes, so don't hold HA_LOCK. */
int job_ha_find_hazards(Job *j, const HaView *v, HaHazards *ret, struct storaged_error *err);
/* -EBUSY with the first hazard. `what` follows "can't". */
int job_ha_check_setup(Job *j, const char *what, struct storaged_error *err);
/* -EBUSY if this change of storage.cfg takes a volume from an HA resource. */
int job_ha_check_storage(Job *j, const Defining *d, struct storaged_error *err);
/* -EOPNOTSUPP on Proxmox VE, where the files below ha/ are not ours. */
int ha_check_host(const Core *c, struct storaged_error *err);
/* -EBUSY if the mode would not have its effect, because HA keeps the watchdogs armed. */
int job_ha_check_fencing_mode(Job *j, const char *mode, struct storaged_error *err);
