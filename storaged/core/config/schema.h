/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The storage types that this node knows: those of Proxmox VE's storage.cfg from a table, and those of installed
 * plugins as the plugins declare them. Checks, help, API, GUI and manual all use this.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <storaged/plugin.h>

/* Standard properties are complete here. The strings belong to the schema. */
typedef struct Property {
        const char *name;
        uint32_t type;  /* enum storaged_property_type, but never STANDARD */
        uint32_t flags; /* enum storaged_property_flags */
        const char *format;
        int64_t min, max;
        uint32_t max_length;
        const char *const *values;
        const char *dflt;
        const char *description;
} Property;

typedef struct Feature {
        char *format;
        bool is_base;
        uint32_t current, snap;                 /* enum storaged_feature */
        char *exports, *exports_with_snapshots; /* separated by spaces */
        char *snapshot_method;
} Feature;

typedef struct Type {
        const char *name, *summary, *version;
        uint32_t naming;  /* enum storaged_naming */
        uint32_t sharing; /* enum storaged_sharing */
        uint32_t contents, default_contents;
        uint32_t formats, default_format;
        Property *properties; /* by name */
        size_t n_properties;
        Feature *features;
        size_t n_features;
        const struct storaged_traits *traits; /* or NULL; ask through core/config/traits.h */
        bool has_plugin;
        bool is_probed, is_pooled, streams_upload;
        bool has_check_config;
        bool has_identify;
        char *plugin_path;        /* of the shared object, or NULL */
        uint32_t operations;      /* bits by SCHEMA_OP_* */
        json_object *scan;        /* as declared, or NULL */
        json_object *actions;     /* as declared, an array, or NULL */
        json_object *description; /* the plugin's whole self-description, or NULL */
} Type;

/* A plugin's optional operations, in the order of schema_operation_names. */
enum {
        SCHEMA_OP_HEALTH,
        SCHEMA_OP_REPAIR,
        SCHEMA_OP_LIST,
        SCHEMA_OP_STAT,
        SCHEMA_OP_ALLOC,
        SCHEMA_OP_FREE,
        SCHEMA_OP_RESIZE,
        SCHEMA_OP_PATH,
        SCHEMA_OP_ACTIVATE_VOLUME,
        SCHEMA_OP_DEACTIVATE_VOLUME,
        SCHEMA_OP_HOLDERS,
        SCHEMA_OP_SNAPSHOT,
        SCHEMA_OP_ROLLBACK,
        SCHEMA_OP_DELETE_SNAPSHOT,
        SCHEMA_OP_LIST_SNAPSHOTS,
        SCHEMA_OP_CLONE,
        SCHEMA_OP_TEMPLATE,
        SCHEMA_OP_RENAME,
        SCHEMA_OP_EXPORT_STREAM,
        SCHEMA_OP_IMPORT_STREAM,
        SCHEMA_OP_UPLOAD,
        SCHEMA_OP_SET_NOTES,
        SCHEMA_OP_SET_PROTECTED,
        SCHEMA_OP_SCAN,
        SCHEMA_OP_ACT,
        SCHEMA_OP_GET_CLIENT,
        SCHEMA_OP_FENCE,
        SCHEMA_OP_EXPORT_DIFFERENCE,
        SCHEMA_OP_PARTIAL,
        SCHEMA_OP_MAX,
};
extern const char *const schema_operation_names[SCHEMA_OP_MAX]; /* "health", "repair", … as in `operations` */

typedef struct Schema Schema;

/* Has the built-in types, and no plugins. */
int schema_new(Schema **ret);
Schema *schema_free(Schema *s);
DEFINE_CLEANUP(Schema *, schema_free)
/*
 * Adds the type of a plugin by its self-description, which host/worker/describe.c writes and docs/dev/protocol.md
 * shows. If the type is a built-in one, its standard properties that the plugin does not declare stay as unknown: they
 * are kept with a warning. -EINVAL with `err`: the description is unusable.
 */
int schema_add_plugin(Schema *s, const char *plugin_path, json_object *description, struct storaged_error *err);

/* The directory of the plugins, for messages; "" until it is set. */
int schema_set_plugin_dir(Schema *s, const char *dir);
const char *schema_get_plugin_dir(const Schema *s);

const Type *schema_find(const Schema *s, const char *type);
/* Sorted by name. */
const Type *const *schema_get_types(const Schema *s, size_t *ret_n);
const Property *type_find_property(const Type *t, const char *name);
bool type_has_op(const Type *t, unsigned op);
/* NULL: unknown. */
const Feature *type_find_feature(const Type *t, const char *format, bool is_base);

/* The declaration of an action, borrowed; or NULL. */
json_object *type_find_action(const Type *t, const char *name);

/* Checks one value against the property (type, format, limits, control characters); -EINVAL with param = name. */
int property_check(const Property *p, const char *value, struct storaged_error *err);
/*
 * The same for a new value, and returns it as storage.cfg has it: booleans as 1 or 0, paths without a trailing slash.
 * The caller frees it.
 */
int property_normalize(const Property *p, const char *value, char **ret, struct storaged_error *err);
/* The length of the significant part of a valid value: without the slash at the end of a path. */
size_t property_length(const Property *p, const char *value);
/* A standard property by name, including `storage` and `type`; or NULL. */
const Property *schema_find_standard(const Schema *s, const char *name);
/*
 * Whether some release of Proxmox VE defines this property for the type. For a type that is not in the built-in table,
 * every standard property counts.
 */
bool schema_pve_defines(const char *type, const char *name);
/* The reply of GET /schema: all types with their properties. New reference. */
json_object *schema_to_json(const Schema *s);
