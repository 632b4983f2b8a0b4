/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/proxmox/settings-rules.h"

#include <errno.h>

#include "base/shell.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

bool pve_is_added_property(const StorageConfig *s, const char *key)
{
        const Property *declared;

        if (!s->type || !type_has_package(s->type_name) || schema_pve_defines(s->type_name, key))
                return false;
        /* Without the type's plugin, this node can't tell whether the other nodes use the property. */
        if (!s->type->has_plugin)
                return true;
        declared = type_find_property(s->type, key);
        return declared && !(declared->flags & STORAGED_PROPERTY_SECRET);
}

static bool is_in_file(const StorageConfig *s, const char *key)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                if (str_eq(s->pairs[i].key, key))
                        return !s->pairs[i].is_default;
        return false;
}

static bool is_copy_of(json_object *copy, const StorageConfig *s)
{
        return str_eq(json_get_string(copy, "type"), s->type_name) &&
               str_eq(json_get_string(copy, "source"), storage_get_source(s));
}

static void add_present_settings(const StorageConfig *s, json_object *settings)
{
        for (const ConfigPair *p = s->pairs; p < s->pairs + s->n_pairs; p++) {
                bool is_at_risk = storage_is_added_type(s) || pve_is_added_property(s, p->key);

                if (is_at_risk && !p->is_default && !p->is_unknown)
                        JSON_SET(settings, J_STRING(p->key, p->value));
        }
}

static void add_vanished_settings(const StorageConfig *s, json_object *old, json_object *settings)
{
        json_object_object_foreach (json_get(old, "settings"), key, value)
                if (!is_in_file(s, key))
                        json_set_or_null(settings, key, json_object_get(value));
}

int settings_copy_update(const StorageConfig *s, json_object *old, json_object **ret)
{
        AUTO_JSON *copy = NULL;
        json_object *settings;
        bool is_whole;

        /*
         * If the storage is gone from storage.cfg, keep its saved settings only if Proxmox VE does not know its type.
         * Proxmox VE never drops a section of its own types, so such a storage was removed on purpose.
         */
        if (!s) {
                *ret = json_get_bool(old, "is-whole", false) ? json_object_get(old) : NULL;
                return 0;
        }
        is_whole = storage_is_added_type(s);
        copy = json_empty_object();
        settings = copy ? json_ensure(copy, "settings", json_empty_object) : NULL;
        if (!settings)
                return -ENOMEM;
        add_present_settings(s, settings);

        /*
         * Keep vanished settings in the saved copy only if Proxmox VE knows the storage's type. For an unknown type,
         * Proxmox VE deletes the whole section and never single lines, so a missing line was removed on purpose.
         */
        if (old && !is_whole && is_copy_of(old, s))
                add_vanished_settings(s, old, settings);
        JSON_SET(copy, J_STRING("type", s->type_name), J_STRING("source", storage_get_source(s)),
                 J_BOOL01("is-whole", is_whole));
        *ret = is_whole || json_object_object_length(settings) > 0 ? TAKE(copy) : NULL;
        return 0;
}

bool settings_copy_format_restore(const char *id, const StorageConfig *s, json_object *copy, StrBuf *command)
{
        bool is_lost = !s;

        if (!s) {
                shell_add_word(command, "pvesm add ", json_get_string(copy, "type"));
                shell_add_word(command, " ", id);
        }
        json_object_object_foreach (json_get(copy, "settings"), key, value) {
                if (s && is_in_file(s, key))
                        continue;
                if (!is_lost)
                        shell_add_word(command, "pvesm set ", id);
                is_lost = true;
                shell_add_word(command, " --", key);
                shell_add_word(command, " ", json_object_get_string(value));
        }
        return is_lost;
}
