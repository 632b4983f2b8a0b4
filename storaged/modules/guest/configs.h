/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the guests' <vmid>.conf files. Other modules include inventory.h instead. */
#include "modules/guest/inventory.h"

/* As job_read_configs(). With a `volid`, guests whose configuration can't name that volume are left out. */
int job_read_configs_naming(Job *j, const char *node, const char *volid, Inventory *ret, struct storaged_error *err);
/* Reads the backing files of other nodes' guests, for those disks that are on shared storages. Defined in local.c. */
int job_add_foreign_layers(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err);
