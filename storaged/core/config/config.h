/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * storage.cfg in memory: an immutable snapshot, parsed against the schema, and functions that return the text after a
 * change. Parsing never fails because of the content: invalid lines give warnings, and an invalid section does not
 * affect the others.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#include "base/digest.h"
#include "base/str.h"
#include "base/strmap.h"
#include "core/config/schema.h"
#include "wire/config/section.h"

typedef struct ConfigPair {
        char *key, *value; /* normalised */
        bool is_default;   /* not in the file */
        bool is_unknown; /* ignored, because the property is unknown or its value is invalid; written back unchanged */
        unsigned line;   /* of the file; 0: not from there */
} ConfigPair;

typedef struct StorageConfig {
        char *id;
        char *type_name;
        const Type *type;  /* NULL: unknown; the section is written back unchanged */
        char *broken;      /* why it can't be used, or NULL */
        ConfigPair *pairs; /* sorted by key; includes defaults */
        size_t n_pairs;
        unsigned line;     /* 0: the implied `local`, which is not in the file */
        uint32_t contents; /* mask */
        StrList nodes;     /* sorted; empty: all */
        bool is_disabled, is_shared;
        bool is_implied; /* `local` with its built-in definition: the file has none, or (`line` is set) a different one
                          */
        char *listed;    /* its row of GET /storage as text, made on first use */
        char source[DIGEST_SHA1_HEX]; /* storage_get_source(), likewise */
        StrMapEntry by_id;
} StorageConfig;

typedef struct Config {
        StorageConfig **storages; /* as in the file; an implied `local` comes first */
        size_t n_storages;
        StrMap by_id;
        SectionWarning *warnings;
        size_t n_warnings;
        char digest[DIGEST_SHA1_HEX];
        char *text;    /* the file's text as the next change starts from it, UTF-16 converted to UTF-8 */
        char *foreign; /* why storaged must not write the file: it does not look like a storage.cfg; else NULL */
} Config;

/* 0 or -ENOMEM. */
int config_parse(const Schema *schema, const char *text, size_t len, Config **ret);
Config *config_free(Config *c);
DEFINE_CLEANUP(Config *, config_free)

const StorageConfig *config_find(const Config *c, const char *id);
/* The value that is in effect, or NULL. A storage of an unknown type has all its values. */
const char *storage_config_get(const StorageConfig *s, const char *key);
bool storage_config_is_enabled_on(const StorageConfig *s, const char *node);
/* Enabled there, complete, and of a type that has a plugin. */
bool storage_config_is_usable_on(const StorageConfig *s, const char *node);
/* "a,b" of a mask of contents, sorted; the caller frees it; NULL: out of memory. */
char *content_mask_to_text(uint32_t contents);

/*
 * Changes: each checks everything and returns the new text, which the caller frees, or fails with -EINVAL, -EEXIST,
 * -ENOENT or -EBADMSG (the file does not look like a storage.cfg). Only the lines of that storage differ. `pairs` are
 * as the user typed them, without secrets. `remove` has the keys to delete.
 */
int config_add(const Config *c, const Schema *schema, const char *type, const char *id,
               const struct storaged_pair *pairs, size_t n_pairs, char **ret_text, struct storaged_error *err);
int config_update(const Config *c, const Schema *schema, const char *id, const struct storaged_pair *pairs,
                  size_t n_pairs, const StrList *remove, char **ret_text, struct storaged_error *err);
int config_remove(const Config *c, const char *id, char **ret_text, struct storaged_error *err);

/* Where config_add() stops at the first wrong field, this calls `fn` for each. 0 or -ENOMEM. */
int config_check_fields(const Config *c, const Type *type, const char *id, const struct storaged_pair *pairs,
                        size_t n_pairs, void (*fn)(void *userdata, const struct storaged_error *err), void *userdata);

/* {"type", properties} with content and nodes as sorted arrays and booleans as 0 or 1. New reference. */
json_object *storage_config_to_json(const StorageConfig *s);
/* As in GET /storage/{id}: with the digest, and with content and nodes as text separated by commas. */
json_object *storage_config_to_api(const StorageConfig *s, const char *digest);
/* The same as text. */
void config_write_check(const Config *c, StrBuf *b);
