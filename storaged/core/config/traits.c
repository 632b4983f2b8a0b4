/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers questions about a storage from its "traits", the characteristics that its plugin declares. A type that
 * declares none, or is unknown, gets default traits that follow from the standard properties.
 */
#include "core/config/traits.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/message.h"
#include "wire/new-space.h"

#define QCOW2_TABLES_PART 7000 /* the ratio of a thin disk's size to the size of its qcow2 tables */
#define THIN_STEP_MIB 1024     /* the default of the property `thin-step` */

static const struct storaged_traits no_traits;
static const struct storaged_traits directory_traits = { .location = "{path}" };
static const struct storaged_traits tree_traits = { .flags = STORAGED_TRAIT_CONTENT_DIRS, .location = "{path}" };
static const struct storaged_traits group_traits = {
        .location = "/dev/{vgname}",
        .source = "vgname thinpool",
        .revoke_remedy = MSG(UNMAP_LUNS_NODE_ARRAY, "unmap the LUNs from that node on the array"),
};

const struct storaged_traits *storage_get_traits(const StorageConfig *s)
{
        if (!s)
                return &no_traits;
        if (s->type && s->type->traits)
                return s->type->traits;
        if (storage_get_volume_group(s))
                return &group_traits;
        if (!storage_config_get(s, "path"))
                return &no_traits;
        return !s->type || s->type->naming == STORAGED_NAMING_FILE ? &tree_traits : &directory_traits;
}

bool storage_has_trait(const StorageConfig *s, enum storaged_trait trait)
{
        return storage_get_traits(s)->flags & trait;
}

const char *storage_get_volume_group(const StorageConfig *s)
{
        return s ? storage_config_get(s, VOLUME_GROUP_PROPERTY) : NULL;
}

const char *storage_get_server(const StorageConfig *s)
{
        const char *last = strrchr(storage_get_traits(s)->source ?: "", ' ');

        return last ? storage_config_get(s, last + 1) : NULL;
}

bool storage_is_thin(const StorageConfig *s)
{
        return storage_has_trait(s, STORAGED_TRAIT_CHAIN_ONLY) && str_eq(storage_config_get(s, "thin"), "1");
}

uint64_t storage_get_thin_step(const StorageConfig *s)
{
        return (strtoull(storage_config_get(s, "thin-step") ?: "", NULL, 10) ?: THIN_STEP_MIB) << 20;
}

uint64_t storage_count_thin(const StorageConfig *s, uint64_t size, uint64_t data, uint64_t n_layers)
{
        return MIN(data + (n_layers + 1) * storage_get_thin_step(s), n_layers * size) + size / QCOW2_TABLES_PART;
}

bool storage_has_sessions(const StorageConfig *s)
{
        return s && s->type && s->type->has_plugin && type_find_action(s->type, "initiator");
}

bool storage_has_follow_ups(const StorageConfig *s)
{
        return s && s->type && str_eq(s->type_name, "rbd") && type_find_action(s->type, "purge");
}

static bool has_naming(const StorageConfig *s, enum storaged_naming naming)
{
        return s && s->type && s->type->naming == naming;
}

bool type_has_files(const Type *type)
{
        return type && type->naming == STORAGED_NAMING_FILE;
}

bool storage_has_files(const StorageConfig *s)
{
        return s && type_has_files(s->type);
}

bool storage_depends_on_server(const StorageConfig *s)
{
        return s && s->is_shared && (storage_has_files(s) || has_naming(s, STORAGED_NAMING_RBD));
}

bool storage_numbers_disks(const StorageConfig *s)
{
        return s && s->type && type_find_action(s->type, "inode");
}

bool storage_hides_renames(const StorageConfig *s)
{
        return storage_numbers_disks(s) && has_naming(s, STORAGED_NAMING_RBD);
}

bool storage_has_raw_by_name(const StorageConfig *s)
{
        return has_naming(s, STORAGED_NAMING_LVM);
}

uint32_t storage_get_default_format(const StorageConfig *s)
{
        if (has_naming(s, STORAGED_NAMING_LVM) && storage_has_chains(s))
                return STORAGED_FORMAT_QCOW2;
        return s->type->default_format;
}

bool storage_has_whole_luns(const StorageConfig *s)
{
        return s && s->type && (s->type->naming == STORAGED_NAMING_ISCSI || s->type->naming == STORAGED_NAMING_LUN);
}

bool storage_maps_images(const StorageConfig *s)
{
        return s && str_eq(storage_config_get(s, "krbd"), "1");
}

bool storage_has_chains(const StorageConfig *s)
{
        return s && (str_eq(storage_config_get(s, "snapshot-as-volume-chain"), "1") || storage_is_thin(s));
}

bool storage_zeroes_new_space(const StorageConfig *s)
{
        return storage_has_trait(s, STORAGED_TRAIT_ZEROES_NEW_SPACE) &&
               zero_new_space_is_on(storage_config_get(s, ZERO_NEW_SPACE_PROPERTY));
}

bool storage_can_hold_snapshots(const StorageConfig *s)
{
        return !storage_has_trait(s, STORAGED_TRAIT_CHAIN_ONLY) || storage_has_chains(s);
}

/* Copies the next word of a list, and advances `words`. Returns false at the end. */
static bool read_word(const char **words, char ret[static STORAGED_ERROR_PARAM])
{
        const char *word = *words ? *words + strspn(*words, " ") : "";
        size_t n = strcspn(word, " ");

        (void) snprintf(ret, STORAGED_ERROR_PARAM, "%.*s", (int) n, word);
        *words = word + n;
        return n > 0;
}

bool storage_can_punch_holes(const StorageConfig *s)
{
        const char *words = storage_get_traits(s)->no_holes_options;
        char option[STORAGED_ERROR_PARAM];

        while (read_word(&words, option))
                if (strstr(storage_config_get(s, "options") ?: "", option))
                        return false;
        return true;
}

const char *storage_get_qemu_driver(const StorageConfig *s, const char *path)
{
        if (path_is_local(path))
                return path_is_device(path) ? "host_device" : "file";
        return storage_get_traits(s)->qemu_protocol;
}

static const char *get_value(const void *storage, const char *key)
{
        const StorageConfig *s = storage;

        return str_eq(key, "storage") ? s->id : storage_config_get(s, key);
}

int storage_expand(const StorageConfig *s, const char *template, char **ret)
{
        return template ? traits_expand(template, get_value, s, ret) : -ENOENT;
}

static bool is_within(const char *inner, const char *outer)
{
        const char *rest = inner && outer ? str_skip(inner, outer) : NULL;

        return rest && (!*rest || *rest == '/' || str_ends_with(outer, "/"));
}

static bool overlaps_by(const StorageConfig *a, const StorageConfig *b, const char *keys)
{
        char key[STORAGED_ERROR_PARAM];

        if (!read_word(&keys, key) || !(is_within(storage_config_get(a, key), storage_config_get(b, key)) ||
                                        is_within(storage_config_get(b, key), storage_config_get(a, key))))
                return false;
        while (read_word(&keys, key))
                if (!str_eq(storage_config_get(a, key), storage_config_get(b, key)))
                        return false;
        return true;
}

bool storage_overlaps(const StorageConfig *s, const StorageConfig *other)
{
        return s && other && (overlaps_by(s, other, "path") || overlaps_by(s, other, storage_get_traits(s)->source));
}

/* Appends a path or name without leading, repeated and trailing slashes. A server's name is put into lower case. */
static void add_normalized(StrBuf *b, const char *text, size_t len, bool is_server)
{
        for (size_t i = strspn(text, "/"); i < len; i++)
                if (text[i] != '/' || (i + 1 < len && text[i + 1] != '/'))
                        strbuf_addc(b, (char) (is_server ? tolower((unsigned char) text[i]) : text[i]));
        strbuf_addc(b, '\n');
}

/* Appends the subdirectory in which the storage keeps a content type that guests use: images, iso or snippets. */
static void add_content_dir(StrBuf *b, const StorageConfig *s, const char *content)
{
        const char *given, *dir;
        char key[32];

        (void) snprintf(key, sizeof(key), "%s=", content);
        given = strstr(storage_config_get(s, "content-dirs") ?: "", key);
        dir = str_eq(content, "iso") ? "template/iso" : content;
        if (given)
                dir = given + strlen(key);
        add_normalized(b, dir, strcspn(dir, ",; "), false);
}

const char *storage_get_source(const StorageConfig *s)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const char *keys = storage_get_traits(s)->source;
        char key[STORAGED_ERROR_PARAM];

        if (s->source[0] || s->broken || storage_has_whole_luns(s))
                return s->source;
        if (!keys && !storage_config_get(s, "path"))
                return s->source;
        keys = keys ?: "path";
        while (read_word(&keys, key)) {
                const char *value = storage_config_get(s, key) ?: "";

                strbuf_addf(&b, "%s=", key);
                add_normalized(&b, value, strlen(value), str_eq(key, "server"));
        }
        add_content_dir(&b, s, "images");
        if (strbuf_error(&b) >= 0)
                digest_sha1_hex(b.data, b.len, ((StorageConfig *) s)->source);
        return s->source;
}

bool storage_has_same_dir(const StorageConfig *a, const StorageConfig *b, const char *content)
{
        AUTO(strbuf_deinit) StrBuf x = STRBUF_INIT, y = STRBUF_INIT;

        add_content_dir(&x, a, content);
        add_content_dir(&y, b, content);
        return str_eq(x.data, y.data);
}

bool storage_changes_place(const StorageConfig *now, const StorageConfig *next, const char *content)
{
        const char *location = storage_get_traits(next)->location;
        AUTO(freep) char *from = NULL, *to = NULL;

        if (!now || now->broken)
                return false;
        if (storage_expand(now, location, &from) < 0 || storage_expand(next, location, &to) < 0)
                return false;
        return !str_eq(from, to) || !storage_has_same_dir(now, next, content);
}

bool storage_has_common_node(const StorageConfig *a, const StorageConfig *b)
{
        for (size_t i = 0; i < a->nodes.n; i++)
                if (strlist_has(&b->nodes, a->nodes.items[i]))
                        return true;
        return a->nodes.n == 0 || b->nodes.n == 0;
}

StorageConfig storage_of_plain_files(const Schema *schema)
{
        return (StorageConfig) { .id = (char *) "",
                                 .type = schema_find(schema, "dir"),
                                 .contents = STORAGED_CONTENT_IMAGES };
}
