/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes of storage.cfg. Each checks everything first and then returns the whole new text (config-text.c). The
 * configuration that it starts from is not changed.
 */
#include "core/config/config-parts.h"

#include <errno.h>
#include <string.h>

#include "wire/volname-types.h"
#include "wire/volname.h"

typedef struct Edit {
        const Type *type;
        const char *id;
        const StorageConfig *old; /* NULL: a new storage */
        const struct storaged_pair *pairs;
        size_t n_pairs;
        const StrList *remove; /* or NULL */
} Edit;

/* Text from the caller, cut and cleaned for a message. */
typedef struct Shown {
        char text[84];
} Shown;

static Shown show(const char *s)
{
        Shown r;

        (void) str_show(s, strnlen(s, sizeof(r.text)), r.text, sizeof(r.text));
        return r;
}

static const struct storaged_pair *find_given(const Edit *e, const char *key)
{
        for (size_t i = 0; i < e->n_pairs; i++)
                if (str_eq(e->pairs[i].key, key))
                        return &e->pairs[i];
        return NULL;
}

/* Known to the type, and `none` only alone. `value` is sorted and separated by commas. */
static int check_contents(const Edit *e, const char *value, struct storaged_error *err)
{
        bool has_whole_luns = e->type->naming == STORAGED_NAMING_ISCSI || e->type->naming == STORAGED_NAMING_LUN;
        StrList words = STRLIST_INIT;
        int r;

        r = strlist_split(&words, value, ",");
        for (size_t i = 0; r == 0 && i < words.n; i++) {
                uint32_t bit = content_from_string(words.items[i]);

                if (!(bit & e->type->contents) || (has_whole_luns && str_eq(words.items[i], "vm-state")))
                        r = error_set_param(err, -EINVAL, "content",
                                            PUBLIC_MSG(CONTENT_UNSUPPORTED,
                                                       "content type '%s' is not supported by storage type '%s'",
                                                       content, type),
                                            words.items[i], e->type->name);
                else if (bit == STORAGED_CONTENT_NONE && words.n > 1)
                        r = error_set_param(err, -EINVAL, "content",
                                            MSG(CONTENT_NONE_CANNOT_COMBINED,
                                                "content 'none' can't be combined with other contents"));
        }
        strlist_deinit(&words);
        return r;
}

/* Rules for a value that depend on the storage. `value` is normalised. */
static int check_meaning(const Edit *e, const char *key, const char *value, struct storaged_error *err)
{
        static const char path_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@/";

        if (str_eq(key, "content"))
                return check_contents(e, value, err);
        if (str_eq(key, "format") && !(format_from_string(value) & e->type->formats))
                return error_set_param(err, -EINVAL, "format",
                                       PUBLIC_MSG(FORMAT_UNSUPPORTED,
                                                  "format '%s' is not supported by storage type '%s'", format, type),
                                       value, e->type->name);
        if (str_eq(key, "nodes") && str_eq(e->id, CONFIG_LOCAL_ID))
                return error_set_param(err, -EINVAL, "nodes",
                                       MSG(STORAGE_LOCAL_EXISTS_EVERY_NODE_RESTRICTED,
                                           "storage 'local' exists on every node: it can't be restricted to some"));
        if (str_eq(key, "path") && (str_eq(e->type->name, "dir") || str_eq(e->type->name, "btrfs")) &&
            (value[1] == '\0' || strspn(value, path_characters) != strlen(value)))
                return error_set_param(
                        err, -EINVAL, "path",
                        PUBLIC_MSG(PATH_INVALID,
                                   "invalid path '%s': expected '/', then letters, digits and '-', '_', '.', '@', '/'",
                                   value),
                        show(value).text);
        return 0;
}

/* Whether somebody has chosen the value. A path that was left out may still be set. */
static bool is_settled(const StorageConfig *s, const char *key)
{
        const ConfigPair *p = storage_config_find_pair(s, key);

        return storage_config_get(s, key) && (!p->is_default || str_eq(s->id, CONFIG_LOCAL_ID));
}

/* Replaces *value by the list without its redundant volume types. */
static int tidy_contents(char **value)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        char *tidy = strlist_split(&words, *value, ",") < 0 ? NULL : content_list_join(&words);

        if (!tidy)
                return -ENOMEM;
        free(*value);
        *value = tidy;
        return 0;
}

/* Checks one given pair, normalises it, and adds it to `s`. */
static int take_pair(const Edit *e, size_t i, StorageConfig *s, struct storaged_error *err)
{
        const char *key = e->pairs[i].key;
        const Property *p = type_find_property(e->type, key);
        AUTO(freep) char *value = NULL;
        int r;

        if (!p)
                return error_set_param(
                        err, -EINVAL, show(key).text,
                        PUBLIC_MSG(PROPERTY_UNKNOWN, "storage type '%s' has no property '%s'", type, property),
                        e->type->name, show(key).text);
        if (find_given(e, key) != &e->pairs[i])
                return error_set_param(err, -EINVAL, key, MSG(PROPERTY_GIVEN_TWICE, "property '%s' is given twice"),
                                       key);
        if (p->flags & STORAGED_PROPERTY_SECRET)
                return error_set_param(err, -EINVAL, key,
                                       MSG(PROPERTY_SECRET_NOT_BELONG_STORAGE,
                                           "property '%s' is a secret: it does not belong in storage.cfg"),
                                       key);
        if (e->old && (p->flags & STORAGED_PROPERTY_FIXED) &&
            (is_settled(e->old, key) || !(p->flags & STORAGED_PROPERTY_REQUIRED)))
                return error_set_param(
                        err, -EINVAL, key,
                        PUBLIC_MSG(
                                PROPERTY_FIXED,
                                "property '%s' of storage '%s' can't be changed: remove the storage and add it again",
                                property, storage),
                        key, e->id);
        if (e->remove && strlist_has(e->remove, key))
                return error_set_param(
                        err, -EINVAL, "delete",
                        MSG(PROPERTY_CANNOT_SET_DELETED_ONCE, "property '%s' can't be set and deleted at once"), key);
        r = property_normalize(p, e->pairs[i].value, &value, err);
        if (r == 0)
                r = check_meaning(e, key, value, err);
        if (r == 0 && str_eq(key, "content"))
                r = tidy_contents(&value);
        return r < 0 ? r : storage_config_add(s, key, value, 0, 0);
}

static int take_pairs(const Edit *e, StorageConfig *s, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < e->n_pairs; i++)
                r = take_pair(e, i, s, err);
        return r;
}

static int check_present(const StorageConfig *s, const Property *p, struct storaged_error *err)
{
        if ((p->flags & STORAGED_PROPERTY_REQUIRED) && !(p->flags & STORAGED_PROPERTY_SECRET) &&
            !storage_config_get(s, p->name))
                return error_set_param(err, -EINVAL, p->name,
                                       PUBLIC_MSG(PROPERTY_MISSING,
                                                  "property '%s' is missing: a storage of type '%s' needs it", property,
                                                  type),
                                       p->name, s->type->name);
        return 0;
}

static int check_required(const StorageConfig *s, struct storaged_error *err)
{
        for (size_t i = 0; i < s->type->n_properties; i++) {
                int r = check_present(s, &s->type->properties[i], err);

                if (r < 0)
                        return r;
        }
        if (s->broken)
                return error_set_param(err, -EINVAL, "content",
                                       PUBLIC_MSG(STORAGE_BROKEN, "storage '%s' can't be used: %s", storage, reason),
                                       s->id, s->broken);
        return 0;
}

/* A damaged or foreign file stays as it is, for whoever repairs it. */
static int check_writable(const Config *c, struct storaged_error *err)
{
        if (!c->foreign)
                return 0;
        return error_set(err, -EBADMSG,
                         MSG(STORAGE_CFG_NOT_WRITTEN, "storage.cfg is not written: %s Nothing was changed; repair the "
                                                      "file or move it away, then try again"),
                         c->foreign);
}

static int refuse_type(const Schema *schema, const char *type, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf known = STRBUF_INIT;
        size_t n = 0;
        const Type *const *types = schema_get_types(schema, &n);

        for (size_t i = 0; i < n; i++)
                if (types[i]->has_plugin)
                        strbuf_addf(&known, "%s%s", known.len ? ", " : "", types[i]->name);
        return error_set_param(
                err, -EINVAL, "type",
                MSG(UNKNOWN_STORAGE_TYPE_NODE, "unknown storage type '%s'; this node has plugins for %s"),
                show(type).text, known.len ? known.data : "none");
}

static int check_new_id(const Config *c, const char *id, struct storaged_error *err)
{
        if (!storage_id_is_valid(id, strlen(id)))
                return error_set_param(
                        err, -EINVAL, "storage",
                        PUBLIC_MSG(STORAGE_ID_INVALID, "invalid storage id '%s': " STORAGE_ID_RULE, value, reason),
                        show(id).text);
        if (config_find(c, id))
                return error_set_param(
                        err, -EEXIST, "storage",
                        PUBLIC_MSG(
                                STORAGE_EXISTS,
                                "storage '%s' is already defined: choose another id, or change it with `pvesm set %s`",
                                storage, storage),
                        id, id);
        return 0;
}

/* Proxmox VE attributes an NVMe subsystem to one storage. */
static int check_subsystem_is_free(const Config *c, const StorageConfig *s, struct storaged_error *err)
{
        const char *nqn = storage_config_get(s, "subsysnqn");

        for (size_t i = 0; nqn && i < c->n_storages; i++)
                if (str_eq(storage_config_get(c->storages[i], "subsysnqn"), nqn))
                        return error_set_param(
                                err, -EEXIST, "subsysnqn",
                                MSG(STORAGE_ALREADY_USES_SUBSYSTEM, "storage '%s' already uses this subsystem"),
                                c->storages[i]->id);
        return 0;
}

int config_check_fields(const Config *c, const Type *type, const char *id, const struct storaged_pair *pairs,
                        size_t n_pairs, void (*fn)(void *userdata, const struct storaged_error *err), void *userdata)
{
        Edit e = { .type = type, .id = id, .pairs = pairs, .n_pairs = n_pairs };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(storage_config_freep) StorageConfig *s = NULL;

        if (storage_config_new(&s, id, type->name, type, 0) < 0)
                return -ENOMEM;
        if (check_new_id(c, id, &err) < 0)
                fn(userdata, &err);
        for (size_t i = 0; i < n_pairs; i++) {
                int r = take_pair(&e, i, s, &err);

                if (r == -ENOMEM)
                        return r;
                if (r < 0)
                        fn(userdata, &err);
        }
        if ((!find_given(&e, "path") && storage_config_add_path(s, 0) < 0) || storage_config_finish(s, false) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < type->n_properties; i++)
                if (!find_given(&e, type->properties[i].name) && check_present(s, &type->properties[i], &err) < 0)
                        fn(userdata, &err);
        return 0;
}

int config_add(const Config *c, const Schema *schema, const char *type, const char *id,
               const struct storaged_pair *pairs, size_t n_pairs, char **ret_text, struct storaged_error *err)
{
        Edit e = { .type = schema_find(schema, type), .id = id, .pairs = pairs, .n_pairs = n_pairs };
        AUTO(storage_config_freep) StorageConfig *s = NULL;
        const char *dir = schema_get_plugin_dir(schema);
        int r = check_writable(c, err);

        if (r < 0)
                return r;
        if (!e.type)
                return refuse_type(schema, type, err);
        if (!e.type->has_plugin)
                return error_set_param(
                        err, -EOPNOTSUPP, "type",
                        MSG(NO_PLUGIN_STORAGE_TYPE_NODE, "there is no plugin for storage type '%s' on this node%s%s%s"),
                        e.type->name, *dir ? " (looked in " : "", dir, *dir ? ")" : "");
        r = check_new_id(c, id, err);
        if (r == 0)
                r = storage_config_new(&s, id, e.type->name, e.type, 0);
        if (r == 0)
                r = take_pairs(&e, s, err);
        if (r == 0 && !find_given(&e, "path"))
                r = storage_config_add_path(s, 0);
        if (r == 0)
                r = storage_config_finish(s, false);
        if (r == 0)
                r = check_required(s, err);
        if (r == 0)
                r = check_subsystem_is_free(c, s, err);
        if (r < 0)
                return r;
        return config_text_append(c, s, ret_text);
}

static int check_remove(const Edit *e, struct storaged_error *err)
{
        for (size_t i = 0; e->remove && i < e->remove->n; i++) {
                const char *key = e->remove->items[i];
                const Property *p = type_find_property(e->type, key);

                if (!p && !storage_config_find_pair(e->old, key))
                        return error_set_param(
                                err, -EINVAL, "delete",
                                PUBLIC_MSG(PROPERTY_UNKNOWN, "storage type '%s' has no property '%s'", type, property),
                                e->type->name, show(key).text);
                if (p && (p->flags & (STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED)))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(PROPERTY_STORAGE_CANNOT_DELETED,
                                                   "property '%s' of storage '%s' can't be deleted: it %s"),
                                               key, e->id,
                                               p->flags & STORAGED_PROPERTY_REQUIRED
                                                       ? MSG(IS_REQUIRED, "is required")
                                                       : MSG(CAN_ONLY_SET_WHEN_STORAGE_ADDED,
                                                             "can only be set when the storage is added"));
        }
        return 0;
}

/*
 * Adds required values that were filled in to the section, so that tools that don't fill them in can use the storage,
 * too. The implied `local` has only such values.
 */
static int add_defaults(const Edit *e, StorageConfig *s)
{
        int r = 0;

        for (size_t i = 0; i < e->old->n_pairs && r == 0; i++) {
                const ConfigPair *p = &e->old->pairs[i];
                const Property *property = type_find_property(e->type, p->key);

                if (p->is_default && !find_given(e, p->key) && !(e->remove && strlist_has(e->remove, p->key)) &&
                    (e->old->is_implied || (property && (property->flags & STORAGED_PROPERTY_REQUIRED))))
                        r = storage_config_add(s, p->key, p->value, 0, 0);
        }
        return r;
}

static int change_text(const Config *c, const Edit *e, StorageConfig *given, char **ret)
{
        int r;

        if (!e->old->is_implied)
                return config_text_change(c, e->old->line, given, e->remove, ret);
        r = storage_config_finish(given, false);
        if (r < 0)
                return r;
        return e->old->line > 0 ? config_text_replace(c, e->old->line, given, ret) : config_text_append(c, given, ret);
}

int config_update(const Config *c, const Schema *schema, const char *id, const struct storaged_pair *pairs,
                  size_t n_pairs, const StrList *remove, char **ret_text, struct storaged_error *err)
{
        Edit e = { .old = config_find(c, id), .id = id, .pairs = pairs, .n_pairs = n_pairs, .remove = remove };
        AUTO(storage_config_freep) StorageConfig *given = NULL;
        AUTO(config_freep) Config *after = NULL;
        AUTO(freep) char *text = NULL;
        int r = check_writable(c, err);

        if (r < 0)
                return r;
        if (!e.old)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       show(id).text);
        e.type = e.old->type ? schema_find(schema, e.old->type_name) : NULL;
        if (!e.type)
                return error_set_param(
                        err, -EOPNOTSUPP, "storage",
                        MSG(STORAGE_CANNOT_CHANGED, "storage '%s' can't be changed: its type '%s' is unknown"), id,
                        show(e.old->type_name).text);
        r = check_remove(&e, err);
        if (r == 0)
                r = storage_config_new(&given, id, e.type->name, e.type, 0);
        if (r == 0)
                r = take_pairs(&e, given, err);
        if (r == 0)
                r = add_defaults(&e, given);
        if (r == 0)
                r = change_text(c, &e, given, &text);
        if (r == 0)
                r = config_parse(schema, text, strlen(text), &after);
        if (r == 0)
                r = check_required(config_find(after, id), err);
        if (r < 0)
                return r;

        *ret_text = TAKE(text);
        return 0;
}

int config_remove(const Config *c, const char *id, char **ret_text, struct storaged_error *err)
{
        const StorageConfig *old = config_find(c, id);
        int r = check_writable(c, err);

        if (r < 0)
                return r;
        if (!old)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       show(id).text);
        for (size_t i = 0; i < c->n_storages; i++) {
                const ConfigPair *base = storage_config_find_pair(c->storages[i], "base");
                const char *volname;
                char base_id[STORAGE_ID_MAX];

                if (base && c->storages[i] != old && volid_split(base->value, base_id, &volname, NULL) == 0 &&
                    str_eq(base_id, id))
                        return error_set_param(err, -EBUSY, "storage",
                                               PUBLIC_MSG(STORAGE_IS_BASE,
                                                          "storage '%s' is the base of storage '%s': remove that first",
                                                          storage, other),
                                               id, c->storages[i]->id);
        }
        return config_text_remove(c, id, ret_text);
}
