/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that a guest's name is unique in the cluster. libvirt makes names unique only on each node. */
#include "modules/guest/inventory.h"

/*
 * Returns -ENOTUNIQ if another node has a different guest called `name`, whether the two guests run or not. `found` is
 * the guest that inventory_find_named() has chosen. Does no I/O.
 */
int name_conflict_check(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err);
/* Like name_conflict_check(), for commands on libvirt's guests that have no --node. The message offers both UUIDs. */
int name_conflict_check_uuid(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err);
