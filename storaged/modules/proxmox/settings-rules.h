/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Compares a storage's definition with a saved copy of its settings. The copy has the settings that Proxmox VE would
 * delete from storage.cfg without storaged's plugin. Does no I/O.
 *
 * A copy is {"type", "source", "is-whole", "settings": {property: value}}. "source" distinguishes the storage from a
 * later storage with the same id. "is-whole" is set if Proxmox VE would delete the storage's whole section; "settings"
 * then has all its properties.
 */
#include "core/config/config.h"

/*
 * Whether only storaged's plugin adds this property to Proxmox VE's schema: one of storaged's own types declares it, it
 * is stored in storage.cfg, and no release of Proxmox VE defines it. tools/pve-properties reads the same declarations.
 */
bool pve_is_added_property(const StorageConfig *s, const char *key);

/*
 * Computes the new saved copy of a storage's settings into *ret, which is NULL if no copy is needed. Settings that have
 * vanished from storage.cfg stay in the copy. `s` is NULL if storage.cfg lacks the storage, and `old` is NULL if there
 * is no copy yet. Returns 0 or -ENOMEM.
 */
int settings_copy_update(const StorageConfig *s, json_object *old, json_object **ret);

/*
 * Appends the command that restores the settings which are in the saved `copy`, but missing from the storage's
 * definition. Returns false, and appends nothing, if no setting is missing.
 */
bool settings_copy_format_restore(const char *id, const StorageConfig *s, json_object *copy, StrBuf *command);
