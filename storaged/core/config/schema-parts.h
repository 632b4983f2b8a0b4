/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by schema*.c only. */
#include <storaged/cleanup.h>

#include "core/config/schema.h"

#define LENGTH(a) (sizeof(a) / sizeof((a)[0]))
#define PROPERTIES_MAX 256u
#define STANDARD_MAX 96u /* a test checks that all fit */

/* The words of a description, indexed by the constants of the plugin contract. */
#define SCHEMA_N_SHARINGS 3
extern const char *const schema_sharing_names[SCHEMA_N_SHARINGS];
#define SCHEMA_N_PROPERTY_TYPES 5
extern const char *const schema_property_type_names[SCHEMA_N_PROPERTY_TYPES];

/* A type, and what has to be freed with it. The Type comes first, so that pointers to both are the same. */
typedef struct TypeEntry {
        Type type;
        const char ***values; /* the values of enumerations that a plugin has declared */
        size_t n_values;
        struct storaged_traits traits; /* as a plugin has declared them */
} TypeEntry;

struct Schema {
        Type **types; /* sorted by name; each the head of a TypeEntry */
        size_t n_types;
        Property standard[STANDARD_MAX]; /* sorted by name */
        size_t n_standard;
        char *plugin_dir;
        bool is_beside_pve;
};

Type *type_free(Type *t);
DEFINE_CLEANUP(Type *, type_free)
/* -EINVAL with `err`: the description lacks something or is invalid; -ENOMEM. */
int type_new_plugin(Type **ret, const Schema *s, const char *path, json_object *d, struct storaged_error *err);

/* By name, for qsort(3) and bsearch(3). */
int property_compare(const void *a, const void *b);

/* --- schema-pve.c: the storage types and properties of Proxmox VE's storage.cfg, as data */

/* Lists are words separated by one space. */
typedef struct PveType {
        const char *name, *summary;
        uint32_t naming; /* 0: the names of its volumes are unknown */
        uint32_t sharing;
        const char *required_fixed, *required, *fixed, *optional;
        const char *secrets; /* properties whose values are kept out of storage.cfg */
        const char *contents, *default_contents;
        const char *formats;                  /* the first one is the default */
        const struct storaged_traits *traits; /* for a node without the plugin, or with one that declares none */
} PveType;

/* Properties that only some releases of Proxmox VE define for a type, and that storaged's plugin declares itself. */
typedef struct PveReleaseProperties {
        const char *type, *names;
} PveReleaseProperties;

/* Ends with type NULL. */
extern const PveReleaseProperties pve_release_properties[];
/* Both end with name NULL. Properties are sorted by name, and their type is never STANDARD. */
extern const PveType pve_types[];
extern const struct storaged_property pve_properties[];
