/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by config*.c only. */
#include "core/config/config.h"
#include "wire/config/section-edit.h"

#define CONFIG_LOCAL_ID "local"
#define CONFIG_LOCAL_PATH "/var/lib/vz"
#define CONFIG_SEPARATORS ",; \t\n\v\f\r"

enum {
        PAIR_DEFAULT = 1 << 0,
        PAIR_UNKNOWN = 1 << 1,
};

int storage_config_new(StorageConfig **ret, const char *id, const char *type_name, const Type *type, unsigned line);
StorageConfig *storage_config_free(StorageConfig *s);
DEFINE_CLEANUP(StorageConfig *, storage_config_free)

int storage_config_add(StorageConfig *s, const char *key, const char *value, unsigned line, unsigned flags);
/* Also one that is ignored; NULL: there is none. */
const ConfigPair *storage_config_find_pair(const StorageConfig *s, const char *key);
/* Adds the path that a storage has by its type and id: /mnt/pve/ID for mounts. Other types have none. */
int storage_config_add_path(StorageConfig *s, unsigned flags);
/*
 * Call this once all pairs are added: sorts them, adds the defaults, evaluates them, and sets `broken` if a required
 * property is missing. `keep_empty`: an empty list of contents was meant, so the default does not apply.
 */
int storage_config_finish(StorageConfig *s, bool keep_empty);

/* --- config-text.c: changing the text */

/* Sets c->text and c->foreign; a warning goes to e->file. 0 or -ENOMEM. */
int config_text_take(Config *c, const Schema *schema, SectionEdit *e);
/*
 * Each returns the whole new text (the caller frees it) or -ENOMEM. Never call them for a foreign file. The first one
 * changes nothing but line ends and missing empty lines.
 */
int config_text_copy(const Config *c, char **ret);
int config_text_append(const Config *c, const StorageConfig *s, char **ret);
/* Replaces the section whose header is in that line. */
int config_text_replace(const Config *c, unsigned line, const StorageConfig *s, char **ret);
/*
 * In the section whose header is in that line, sets the pairs of `given` and removes those named in `remove` (or NULL).
 */
int config_text_change(const Config *c, unsigned line, const StorageConfig *given, const StrList *remove, char **ret);
/* Removes all sections with that id. */
int config_text_remove(const Config *c, const char *id, char **ret);
