/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/proxmox/record-kinds.h"

#include "core/job/record-table.h"

static bool is_settings_copy(json_object *copy)
{
        if (!has_object(copy, "settings"))
                return false;
        json_object_object_foreach (json_get(copy, "settings"), key, value)
                if (!*key || !json_object_is_type(value, json_type_string))
                        return false;
        return true;
}

const RecordKind pve_settings_record_kind = {
        .path = OURS "settings/*",
        ABOUT("0.5.0", "The settings that Proxmox VE would delete without the plugin. Written under "
                       "the lock of storage.cfg."),
        .decision = "0061",
        .writer = WRITER_ANY_NODE,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .required = KEYS("type"),
        .is_valid = is_settings_copy,
};

const RecordKind *const proxmox_record_kinds[] = {
        &pve_settings_record_kind,
        NULL,
};
