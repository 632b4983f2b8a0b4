/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Recognizes foreign storages: those that Proxmox VE serves alone, because storaged has no plugin for their type. */
#include "base/message.h"
#include "core/config/config.h"

#define FOREIGN_REASON PUBLIC_MSG(SERVED_BY_PVE, "served by Proxmox VE")

void schema_set_beside_pve(Schema *s, bool is_beside_pve);
bool schema_is_beside_pve(const Schema *s);
bool storage_is_foreign(const Schema *schema, const StorageConfig *s);
/* Says why there is no plugin for the storage on `node`, and returns -EOPNOTSUPP. */
int storage_refuse_unserved(const Schema *schema, const StorageConfig *s, const char *node, struct storaged_error *err);
/* Tells whether Proxmox VE knows the storage's type only through storaged's plugin. */
bool storage_is_added_type(const StorageConfig *s);
/* Tells whether Proxmox VE 8 has the storage's type, but later versions don't. */
bool storage_is_dropped_type(const StorageConfig *s);
/* Whether storaged comes with a plugin for that type, installed or not. */
bool type_has_package(const char *name);
