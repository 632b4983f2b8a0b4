/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the resources and rules of Proxmox VE's HA, together with the disks of their guests. */
#include "modules/guest/inventory.h"
#include "modules/ha-state/rules/policy.h"

typedef struct PveHa {
        StrList nodes;
        HaConfig config;
        HaPolicy policy;
        StrList replications; /* sorted: "VMID NODE" for each node to which a guest is replicated */
        Inventory inventory;
} PveHa;

void pve_ha_deinit(PveHa *h);
/* Without HA resources, the policy and the inventory stay empty. */
int job_pve_ha_load(Job *j, PveHa *h, struct storaged_error *err);
/* Returns the index of the guest's resource in the policy, or HA_NONE. */
int pve_ha_find_resource(const PveHa *h, const Guest *g);
/* Returns why the guest would not find the disk on that node, or NULL. */
const char *pve_ha_explain_missing_disk(const Core *c, const PveHa *h, const Guest *g, const DiskRef *n,
                                        const char *node);
