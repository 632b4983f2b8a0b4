/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A guest's name is unique only on its node, so a command for the whole cluster has to check it. */
#include "modules/guest/inventory.h"

/*
 * -ENOTUNIQ if another node has another guest with that name, whether the two run or not. `found` is the guest that
 * inventory_find_named() has chosen. Pure.
 */
int name_conflict_check(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err);
/* The same for libvirt's guests, where a command has no --node to choose one. The message offers both UUIDs. */
int name_conflict_check_uuid(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err);
