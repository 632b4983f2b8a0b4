/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Compares a storage with the copy of its settings that Proxmox VE would delete without storaged's plugin. Pure.
 *
 * A copy is {"type", "source", "is-whole", "settings": {property: value}}. "source" tells a later storage of the same
 * id apart. "is-whole" is set if Proxmox VE would delete the whole section; "settings" then has all its properties.
 */
#include "core/config/config.h"

/* Whether only storaged's plugin adds this property to Proxmox VE's schema. */
bool pve_is_added_property(const StorageConfig *s, const char *key);

/*
 * Sets *ret to what the copy should be, or to NULL if none is needed. Settings that have vanished stay in the copy.
 * `s` is NULL if storage.cfg lacks the storage, and `old` is NULL if there is no copy yet. 0 or -ENOMEM.
 */
int settings_copy_update(const StorageConfig *s, json_object *old, json_object **ret);

/* Appends the command that restores what the storage has lost. Returns false, and appends nothing, if it is complete.
 */
bool settings_copy_format_restore(const char *id, const StorageConfig *s, json_object *copy, StrBuf *command);
