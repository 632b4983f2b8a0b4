/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interprets storage.cfg. wire/config/section.c has split the text into sections and pairs; here each section is
 * checked against its type. A section of an unknown type, an unknown key, and an invalid value are kept with the
 * storage, marked as ignored, and written back unchanged. Each section is checked separately, so an invalid one does
 * not affect the others.
 */
#include "core/config/config.h"

#include <errno.h>
#include <string.h>

#include "base/parse.h"
#include "core/config/config-parts.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

int storage_config_new(StorageConfig **ret, const char *id, const char *type_name, const Type *type, unsigned line)
{
        AUTO(storage_config_freep) StorageConfig *s = calloc(1, sizeof(*s));

        if (!s)
                return -ENOMEM;
        s->id = strdup(id);
        s->type_name = strdup(type_name);
        if (!s->id || !s->type_name)
                return -ENOMEM;
        s->type = type;
        s->line = line;

        *ret = TAKE(s);
        return 0;
}

static void pair_deinit(ConfigPair *p)
{
        free(p->key);
        free(p->value);
}

StorageConfig *storage_config_free(StorageConfig *s)
{
        if (!s)
                return NULL;
        for (size_t i = 0; i < s->n_pairs; i++)
                pair_deinit(&s->pairs[i]);
        free(s->pairs);
        free(s->id);
        free(s->type_name);
        free(s->listed);
        free(s->broken);
        strlist_deinit(&s->nodes);
        free(s);
        return NULL;
}

int storage_config_add(StorageConfig *s, const char *key, const char *value, unsigned line, unsigned flags)
{
        ConfigPair p = { .line = line, .is_default = flags & PAIR_DEFAULT, .is_unknown = flags & PAIR_UNKNOWN };

        if ((s->n_pairs & (s->n_pairs + 1)) == 0) { /* its size doubles */
                ConfigPair *pairs = reallocarray(s->pairs, (s->n_pairs + 1) * 2, sizeof(*pairs));

                if (!pairs)
                        return -ENOMEM;
                s->pairs = pairs;
        }
        p.key = strdup(key);
        p.value = strdup(value);
        if (!p.key || !p.value) {
                pair_deinit(&p);
                return -ENOMEM;
        }
        s->pairs[s->n_pairs++] = p;
        return 0;
}

const ConfigPair *storage_config_find_pair(const StorageConfig *s, const char *key)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                if (str_eq(s->pairs[i].key, key))
                        return &s->pairs[i];
        return NULL;
}

const char *storage_config_get(const StorageConfig *s, const char *key)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                if (str_eq(s->pairs[i].key, key) && (!s->pairs[i].is_unknown || !s->type))
                        return s->pairs[i].value;
        return NULL;
}

bool storage_config_is_enabled_on(const StorageConfig *s, const char *node)
{
        return !s->is_disabled && (s->nodes.n == 0 || strlist_has(&s->nodes, node));
}

bool storage_config_is_usable_on(const StorageConfig *s, const char *node)
{
        return s->type && s->type->has_plugin && !s->broken && storage_config_is_enabled_on(s, node);
}

const StorageConfig *config_find(const Config *c, const char *id)
{
        return strmap_get(&c->by_id, id);
}

char *content_mask_to_text(uint32_t contents)
{
        StrList words = STRLIST_INIT;
        char *text = NULL;
        int r = 0;

        for (unsigned i = 0; i < 32 && r == 0; i++)
                if (contents & (UINT32_C(1) << i))
                        r = strlist_adds(&words, content_to_string(UINT32_C(1) << i));
        strlist_sort(&words);
        if (r == 0)
                text = strlist_join(&words, ",");
        strlist_deinit(&words);
        return text;
}

static uint32_t content_text_to_mask(const char *text)
{
        uint32_t mask = 0;

        while (*text) {
                size_t n = strcspn(text, ",");
                char word[16] = "";

                if (n < sizeof(word)) {
                        memcpy(word, text, n);
                        mask |= content_from_string(word);
                }
                text += n + (text[n] == ',');
        }
        return mask;
}

static int compare_pairs(const void *a, const void *b)
{
        const ConfigPair *x = a, *y = b;
        int r = strcmp(x->key, y->key);

        return r ? r : (x->line > y->line) - (x->line < y->line);
}

static int set_broken(StorageConfig *s, const char *what, const char *name, const char *why)
{
        return s->broken ? 0 : str_printf(&s->broken, "%s '%s' %s", what, name, why);
}

/* Evaluates the pairs. */
static int derive(StorageConfig *s)
{
        const char *content = storage_config_get(s, "content"), *nodes = storage_config_get(s, "nodes"),
                   *disable = storage_config_get(s, "disable");
        int r = 0;

        s->contents = content && s->type ? content_text_to_mask(content) : 0;
        if ((s->contents & STORAGED_CONTENT_NONE) && s->contents != STORAGED_CONTENT_NONE)
                s->contents = 0; /* contradictory */
        s->is_disabled = disable && (str_eq(disable, "1") || (!s->type && disable[0] == '\0'));
        s->is_shared = str_eq(storage_config_get(s, "shared"), "1");
        if (nodes)
                r = strlist_split(&s->nodes, nodes, CONFIG_SEPARATORS);
        strlist_sort(&s->nodes);
        return r;
}

int storage_config_add_path(StorageConfig *s, unsigned flags)
{
        AUTO(freep) char *path = NULL;

        if (str_eq(s->id, CONFIG_LOCAL_ID) && str_eq(s->type_name, CONFIG_LOCAL_TYPE))
                return storage_config_add(s, "path", CONFIG_LOCAL_PATH, 0, flags);
        if (!storage_has_trait(s, STORAGED_TRAIT_MOUNTED))
                return 0;
        if (str_printf(&path, "/mnt/pve/%s", s->id) < 0)
                return -ENOMEM;
        return storage_config_add(s, "path", path, 0, flags);
}

int storage_config_finish(StorageConfig *s, bool keep_empty)
{
        int r = 0;

        if (s->type) {
                const char *content = storage_config_get(s, "content");
                uint32_t contents = content ? content_text_to_mask(content) : 0;

                if ((contents & STORAGED_CONTENT_NONE) && contents != STORAGED_CONTENT_NONE)
                        r = set_broken(s, "content", "none",
                                       MSG(CANNOT_COMBINED_OTHER_CONTENTS, "can't be combined with other contents"));
                if (r == 0 && !content && !keep_empty) {
                        AUTO(freep) char *text = content_mask_to_text(s->type->default_contents);

                        if (!text)
                                return -ENOMEM;
                        r = *text ? storage_config_add(s, "content", text, 0, PAIR_DEFAULT) : 0;
                }
                if (r == 0 && s->type->sharing == STORAGED_SHARED_ALWAYS)
                        r = storage_config_add(s, "shared", "1", 0, PAIR_DEFAULT);
                if (r == 0 && !storage_config_find_pair(s, "path"))
                        r = storage_config_add_path(s, PAIR_DEFAULT);
                for (size_t i = 0; r == 0 && i < s->type->n_properties; i++) {
                        const Property *p = &s->type->properties[i];

                        if ((p->flags & STORAGED_PROPERTY_REQUIRED) && !(p->flags & STORAGED_PROPERTY_SECRET) &&
                            !storage_config_get(s, p->name))
                                r = set_broken(s, MSG(REQUIRED_PROPERTY, "required property"), p->name,
                                               MSG(IS_MISSING, "is missing"));
                }
        }
        if (r < 0)
                return r;
        if (s->n_pairs > 1)
                qsort(s->pairs, s->n_pairs, sizeof(*s->pairs), compare_pairs);
        return derive(s);
}

/* --- reading one section */

/* Splits a list. If it contains NUL bytes, only they separate words. */
static int split_list(const SectionPair *p, StrList *ret)
{
        int r = 0;

        if (strlen(p->value) == p->value_len)
                return strlist_split(ret, p->value, CONFIG_SEPARATORS);
        for (size_t i = 0; i < p->value_len && r == 0; i += strlen(p->value + i) + 1)
                if (p->value[i] != '\0')
                        r = strlist_adds(ret, p->value + i);
        return r;
}

/* Keeps an ignored line, unless it has a NUL byte. */
static int keep_line(StorageConfig *s, const SectionPair *p)
{
        if (strlen(p->value) != p->value_len)
                return 0;
        return storage_config_add(s, p->key, p->value, p->line, PAIR_UNKNOWN);
}

/* Keeps the line but ignores it. */
static int reject_line(StorageConfig *s, const SectionPair *p, SectionFile *f, const char *reason)
{
        int r = section_file_warn(f, p->line, "storage '%s': " MSG(THIS_LINE_IGNORED, "%.900s; this line is ignored"),
                                  s->id, reason);

        return r < 0 ? r : keep_line(s, p);
}

static int read_content(StorageConfig *s, const SectionPair *p, SectionFile *f, unsigned *empty_line)
{
        AUTO(strlist_deinit) StrList supported = STRLIST_INIT;
        StrList words = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        int r;

        r = split_list(p, &words);
        for (size_t i = 0; r == 0 && i < words.n; i++) {
                uint32_t bit = content_from_string(words.items[i]);
                char reason[200];

                if (bit == 0) {
                        (void) snprintf(reason, sizeof(reason),
                                        MSG(UNKNOWN_CONTENT_TYPE, "unknown content type '%.100s'"), words.items[i]);
                        strlist_deinit(&words);
                        return reject_line(s, p, f, reason);
                }
                if (bit & s->type->contents)
                        r = strlist_adds(&supported, words.items[i]);
                else
                        r = section_file_warn(
                                f, p->line,
                                "storage '%s': " MSG(CONTENT_TYPE_NOT_SUPPORTED_IGNORED,
                                                     "content type '%s' is not supported by type '%s' and is ignored"),
                                s->id, words.items[i], s->type_name);
        }
        strlist_deinit(&words);
        if (r < 0)
                return r;
        if (supported.n == 0) {
                *empty_line = *empty_line ? *empty_line : p->line;
                return keep_line(s, p);
        }
        text = content_list_join(&supported);
        return text ? storage_config_add(s, p->key, text, p->line, 0) : -ENOMEM;
}

static int read_nodes(StorageConfig *s, const Property *property, const SectionPair *p, SectionFile *f)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        StrList words = STRLIST_INIT;
        AUTO(freep) char *joined = NULL, *text = NULL;
        int r;

        if (str_eq(s->id, CONFIG_LOCAL_ID))
                return section_file_warn(f, p->line,
                                         MSG(STORAGE_LOCAL_EXISTS_EVERY_NODE,
                                             "storage 'local' exists on every node; 'nodes' is ignored"));
        r = split_list(p, &words);
        if (r == 0) {
                joined = strlist_join(&words, ",");
                r = joined ? 0 : -ENOMEM;
        }
        strlist_deinit(&words);
        if (r < 0)
                return r;
        r = property_normalize(property, joined, &text, &err);
        if (r == -EINVAL)
                return reject_line(s, p, f, err.text);
        return r < 0 ? r : storage_config_add(s, p->key, text, p->line, 0);
}

static int add_value(StorageConfig *s, const Property *property, const char *value, unsigned line)
{
        AUTO(freep) char *clean = strndup(value, property_length(property, value));

        return clean ? storage_config_add(s, property->name, clean, line, 0) : -ENOMEM;
}

/* Sets *empty_line to the first content line that has no supported content. */
static int read_pair(const Schema *schema, StorageConfig *s, const SectionPair *p, SectionFile *f, unsigned *empty_line)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Property *property = type_find_property(s->type, p->key);
        const char *value = p->value;
        char reason[256];
        int r;

        if (!property && schema_is_beside_pve(schema)) /* its release may be newer than our tables */
                return keep_line(s, p);
        if (!property)
                (void) snprintf(reason, sizeof(reason),
                                MSG(UNKNOWN_PROPERTY_TYPE, "unknown property '%.80s' for type '%.64s'"), p->key,
                                s->type_name);
        else if (property->flags & STORAGED_PROPERTY_SECRET)
                (void) snprintf(reason, sizeof(reason),
                                MSG(PROPERTY_SECRET_NOT_READ_STORAGE,
                                    "property '%s' is a secret, which is not read from storage.cfg"),
                                p->key);
        else if (p->is_legacy)
                (void) snprintf(reason, sizeof(reason),
                                MSG(VALUE_NOT_UTF, "the value of '%.80s' is not UTF-8 (save the file as UTF-8, not as "
                                                   "Windows-1252 or Latin-1)"),
                                p->key);
        else if (!p->has_value && property->type != STORAGED_PROPERTY_BOOLEAN)
                (void) snprintf(reason, sizeof(reason), MSG(PROPERTY_HAS_NO_VALUE, "property '%s' has no value"),
                                p->key);
        else if (str_eq(p->key, "content"))
                return read_content(s, p, f, empty_line);
        else if (str_eq(p->key, "nodes"))
                return read_nodes(s, property, p, f);
        else if (strlen(value) != p->value_len)
                (void) snprintf(reason, sizeof(reason), MSG(VALUE_HAS_NUL_BYTE, "the value of '%s' has a NUL byte"),
                                p->key);
        else {
                if (!p->has_value)
                        value = "1";
                r = property_check(property, value, &err);
                return r == -EINVAL ? reject_line(s, p, f, err.text)
                       : r < 0      ? r
                                    : add_value(s, property, value, p->line);
        }
        return reject_line(s, p, f, reason);
}

/* If a known key is given several times, the first valid line counts, or else the first line. Drops the others. */
static int drop_repeated(StorageConfig *s, SectionFile *f)
{
        size_t kept = 0;
        int r = 0;

        if (s->n_pairs > 1)
                qsort(s->pairs, s->n_pairs, sizeof(*s->pairs), compare_pairs);
        for (size_t i = 0, end; i < s->n_pairs; i = end) {
                bool is_known = type_find_property(s->type, s->pairs[i].key);
                size_t best = i;
                bool best_counts;
                unsigned line;

                for (end = i + 1; end < s->n_pairs && str_eq(s->pairs[end].key, s->pairs[i].key); end++)
                        ;
                while (best < end && s->pairs[best].is_unknown)
                        best++;
                if (best == end)
                        best = i;
                line = s->pairs[best].line;
                best_counts = !s->pairs[best].is_unknown;
                for (size_t j = i; j < end; j++) {
                        if (j == best || !is_known) {
                                s->pairs[kept++] = s->pairs[j];
                                continue;
                        }
                        if (r == 0 && !(best_counts && s->pairs[j].is_unknown)) /* it already has a warning */
                                r = section_file_warn(
                                        f, s->pairs[j].line,
                                        "storage '%s': " MSG(
                                                PROPERTY_ALREADY_SET_LINE,
                                                "property '%s' is already set in line %u; this line is ignored"),
                                        s->id, s->pairs[j].key, line);
                        pair_deinit(&s->pairs[j]);
                }
        }
        s->n_pairs = kept;
        return r;
}

/* *ret stays NULL if the section has no valid id. */
static int read_section(StorageConfig **ret, const Schema *schema, const Section *section, SectionFile *f)
{
        AUTO(storage_config_freep) StorageConfig *s = NULL;
        const Type *type = schema_find(schema, section->type);
        const ConfigPair *content;
        size_t n_warnings = f->n_warnings;
        unsigned empty_line = 0;
        int r;

        if (!storage_id_is_valid(section->id, strlen(section->id)))
                return section_file_warn(f, section->line,
                                         MSG(INVALID_STORAGE_ID_SECTION,
                                             "invalid storage id '%.100s'; the section is ignored: " STORAGE_ID_RULE),
                                         section->id);
        r = storage_config_new(&s, section->id, section->type, type, section->line);
        if (r < 0)
                return r;
        if (!type)
                r = section_file_warn(f, section->line,
                                      "storage '%s': " MSG(UNKNOWN_TYPE_SECTION_KEPT,
                                                           "unknown type '%.64s'; the section is kept unchanged"),
                                      s->id, section->type);
        for (size_t i = 0; r == 0 && i < section->n_pairs; i++) {
                const SectionPair *p = &section->pairs[i];

                if (type)
                        r = read_pair(schema, s, p, f, &empty_line);
                else if (strlen(p->value) != p->value_len)
                        r = section_file_warn(f, p->line,
                                              "storage '%s': the value of '%.80s' has a NUL byte; this line is ignored",
                                              s->id, p->key);
                else
                        r = storage_config_add(s, p->key, p->value, p->line, PAIR_UNKNOWN);
        }
        if (r == 0 && type)
                r = drop_repeated(s, f);
        content = storage_config_find_pair(s, "content");
        if (r == 0)
                r = storage_config_finish(s, content && content->is_unknown && content->line == empty_line);
        if (r == 0 && s->broken)
                r = section_file_warn(f, s->line,
                                      PUBLIC_MSG(STORAGE_BROKEN, "storage '%s' can't be used: %s", storage, reason),
                                      s->id, s->broken);
        if (r < 0)
                return r;
        while (f->n_warnings > n_warnings && storage_is_foreign(schema, s)) /* Proxmox VE may know better */
                free(f->warnings[--f->n_warnings].text);

        *ret = TAKE(s);
        return 0;
}

/* --- the file as a whole */

static bool is_usable(const StorageConfig *s)
{
        return s->type && !s->broken;
}

static int compare_ids(const void *a, const void *b)
{
        const StorageConfig *const *x = a, *const *y = b;
        int r = strcmp((*x)->id, (*y)->id);

        return r ? r : ((*x)->line > (*y)->line) - ((*x)->line < (*y)->line);
}

/* Keeps one definition of each id: the last one, unless only an earlier one is usable. */
static int drop_duplicates(Config *c, SectionFile *f)
{
        AUTO(freep) StorageConfig **sorted = NULL;
        size_t kept = 0;
        int r = 0;

        if (c->n_storages < 2)
                return 0;
        sorted = calloc(c->n_storages, sizeof(*sorted));
        if (!sorted)
                return -ENOMEM;
        memcpy(sorted, c->storages, c->n_storages * sizeof(*sorted));
        qsort(sorted, c->n_storages, sizeof(*sorted), compare_ids);
        for (size_t i = 1; i < c->n_storages && r == 0; i++) {
                StorageConfig *first = sorted[i - 1], *second = sorted[i];
                bool keep_first = is_usable(first) && !is_usable(second);

                if (!str_eq(first->id, second->id))
                        continue;
                r = section_file_warn(f, second->line,
                                      "storage '%s' is already defined in line %u; %s definition is ignored",
                                      second->id, first->line, keep_first ? "this" : "that");
                if (keep_first)
                        sorted[i] = first; /* compare it with the next one */
                (keep_first ? second : first)->line = 0;
        }
        for (size_t i = 0; i < c->n_storages; i++) {
                if (c->storages[i]->line == 0)
                        storage_config_free(c->storages[i]);
                else
                        c->storages[kept++] = c->storages[i];
        }
        c->n_storages = kept;
        return r;
}

static int new_local(StorageConfig **ret, const Schema *schema, unsigned line)
{
        static const struct storaged_pair pairs[] = {
                { "content", "backup,images,iso,rootdir,snippets,vztmpl" },
                { "path", CONFIG_LOCAL_PATH },
                { "prune-backups", "keep-all=1" },
        };
        AUTO(storage_config_freep) StorageConfig *s = NULL;
        int r;

        r = storage_config_new(&s, CONFIG_LOCAL_ID, "dir", schema_find(schema, "dir"), line);
        if (r == 0)
                s->is_implied = true;
        for (size_t i = 0; r == 0 && i < sizeof(pairs) / sizeof(pairs[0]); i++)
                r = storage_config_add(s, pairs[i].key, pairs[i].value, 0, PAIR_DEFAULT);
        if (r == 0)
                r = storage_config_finish(s, false);
        if (r < 0)
                return r;

        *ret = TAKE(s);
        return 0;
}

/* A header alone, as when its properties are not indented. Proxmox VE uses its built-in definition then, too. */
static bool is_bare(const StorageConfig *s)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                if (!s->pairs[i].is_default)
                        return false;
        return true;
}

/* `local` is always the directory /var/lib/vz, on every node. */
static int ensure_local(Config *c, const Schema *schema, SectionFile *f)
{
        StorageConfig *local = NULL;
        size_t at;
        int r;

        for (at = 0; at < c->n_storages; at++)
                if (str_eq(c->storages[at]->id, CONFIG_LOCAL_ID))
                        break;
        if (at == c->n_storages) {
                r = new_local(&local, schema, 0);
                if (r < 0)
                        return r;
                memmove(c->storages + 1, c->storages,
                        c->n_storages * sizeof(*c->storages)); /* config_parse() has allocated one more */
                c->storages[0] = local;
                c->n_storages++;
                return 0;
        }
        if (is_usable(c->storages[at]) && str_eq(c->storages[at]->type_name, "dir") && !is_bare(c->storages[at]) &&
            str_eq(storage_config_get(c->storages[at], "path"), CONFIG_LOCAL_PATH))
                return 0;
        r = section_file_warn(
                f, c->storages[at]->line,
                MSG(STORAGE_LOCAL_DEFINITION_IGNORED, "storage 'local' %s; this definition is ignored"),
                is_bare(c->storages[at])
                        ? MSG(HAS_NO_INDENTED_PROPERTIES, "has no indented properties, so it keeps the built-in ones")
                        : MSG(ALWAYS_DIRECTORY, "is always the directory " CONFIG_LOCAL_PATH));
        if (r == 0)
                r = new_local(&local, schema, c->storages[at]->line);
        if (r < 0)
                return r;
        storage_config_free(c->storages[at]);
        c->storages[at] = local;
        return 0;
}

/* Proxmox VE deletes sections of types that it does not know, and then can't activate what is based on them. */
static int check_base(const Config *c, const StorageConfig *s, SectionFile *f)
{
        const ConfigPair *base = s->type ? storage_config_find_pair(s, "base") : NULL;
        char id[STORAGE_ID_MAX];
        const char *volname;

        if (!base || base->is_unknown || volid_split(base->value, id, &volname, NULL) < 0 || config_find(c, id))
                return 0;
        return section_file_warn(f, base->line,
                                 "storage '%s': " MSG(BASE_STORAGE_NOT_EXIST,
                                                      "its base is on storage '%s', which does not exist; add "
                                                      "that storage again, or delete this line"),
                                 s->id, id);
}

/* By line; warnings for the same line stay in their order. There are at most SECTION_WARNINGS_MAX + 1. */
static void sort_warnings(SectionFile *f)
{
        for (size_t i = 1; i < f->n_warnings; i++) {
                SectionWarning w = f->warnings[i];
                size_t j = i;

                if (w.line == 0)
                        continue;
                for (; j > 0 && f->warnings[j - 1].line > w.line; j--)
                        f->warnings[j] = f->warnings[j - 1];
                f->warnings[j] = w;
        }
}

int config_parse(const Schema *schema, const char *text, size_t len, Config **ret)
{
        AUTO(config_freep) Config *c = calloc(1, sizeof(*c));
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        SectionFile *f = &e.file;
        int r;

        if (!c)
                return -ENOMEM;
        text = text ? text : "";
        digest_sha1_hex(text, len, c->digest);
        r = section_edit_begin(&e, text, len, 0);
        if (r < 0)
                return r;
        c->storages = calloc(f->n_sections + 1, sizeof(*c->storages)); /* one more for `local` */
        if (!c->storages)
                r = -ENOMEM;
        for (size_t i = 0; r == 0 && i < f->n_sections; i++) {
                StorageConfig *s = NULL;

                r = read_section(&s, schema, &f->sections[i], f);
                if (r == 0 && s)
                        c->storages[c->n_storages++] = s;
        }
        if (r == 0)
                r = drop_duplicates(c, f);
        if (r == 0)
                r = ensure_local(c, schema, f);
        for (size_t i = 0; r == 0 && i < c->n_storages; i++)
                strmap_add(&c->by_id, &c->storages[i]->by_id, c->storages[i]->id, c->storages[i]);
        for (size_t i = 0; r == 0 && i < c->n_storages; i++)
                r = check_base(c, c->storages[i], f);
        if (r == 0)
                r = config_text_take(c, schema, &e);
        if (r == 0) {
                sort_warnings(f);
                c->warnings = f->warnings;
                c->n_warnings = f->n_warnings;
                f->warnings = NULL;
                f->n_warnings = 0;
        }
        if (r < 0)
                return r;

        *ret = TAKE(c);
        return 0;
}

Config *config_free(Config *c)
{
        if (!c)
                return NULL;
        for (size_t i = 0; i < c->n_storages; i++)
                storage_config_free(c->storages[i]);
        free(c->storages);
        strmap_deinit(&c->by_id);
        for (size_t i = 0; i < c->n_warnings; i++)
                free(c->warnings[i].text);
        free(c->warnings);
        free(c->text);
        free(c->foreign);
        free(c);
        return NULL;
}
