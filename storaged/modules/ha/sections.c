/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the sections of HA's configuration files to JSON. Defaults are left out, because clients compare the answer
 * with what they have sent.
 */
#include "modules/ha/sections.h"

#include "base/digest.h"
#include "base/macro.h"
#include "base/parse.h"
#include "modules/ha-state/rules/edit.h"
#include "wire/config/section-edit.h"
#include "wire/json.h"

static const char *const id_keys[HA_FILE_MAX] = { "sid", "group", "rule" };

static bool is_among(const char *key, const char *const *keys)
{
        while (*keys && !str_eq(*keys, key))
                keys++;
        return *keys;
}

static bool is_repeated(const Section *raw, const SectionPair *pair)
{
        for (const SectionPair *p = raw->pairs; p < pair; p++)
                if (str_eq(p->key, pair->key))
                        return true;
        return false;
}

static void write_pair(const HaSection *s, const SectionPair *pair, StrBuf *b)
{
        static const char *const flags[] = { "failback", "nofailback", "restricted", "strict", "auto-rebalance", NULL };
        static const char *const texts[] = { "domain", "volumes", "nodes", "resources", "affinity", NULL };
        bool is_on = true;

        if (is_among(pair->key, flags) && (!*pair->value || parse_bool(pair->value, &is_on) >= 0))
                jsonw_add_uint(b, pair->key, is_on);
        else if (str_eq(pair->key, "domain") && s->domain) /* without the slashes that may quote it */
                jsonw_add_string(b, pair->key, s->domain);
        else if (is_among(pair->key, texts))
                jsonw_add_string(b, pair->key, pair->value);
        else if (str_eq(pair->key, "state"))
                jsonw_add_string(b, pair->key, ha_request_names[s->request]);
        else if (str_eq(pair->key, "max_restart"))
                jsonw_add_uint(b, pair->key, s->max_restart);
        else if (str_eq(pair->key, "max_relocate"))
                jsonw_add_uint(b, pair->key, s->max_relocate);
}

/*
 * Adds the section's last warning as the member "errors". The last one is chosen because it tells if the whole rule is
 * ignored.
 */
static void write_errors(const HaStore *store, enum ha_file file, const HaSection *s, StrBuf *b)
{
        static const char *const keys[HA_FILE_MAX] = { "group", "nodes", "resources" };
        const char *text = NULL;

        VEC_EACH (line, &store->policy.ignored[file])
                if (line->line == s->line)
                        text = line->text;
        if (!text)
                return;
        jsonw_key(b, "errors");
        jsonw_object_begin(b);
        jsonw_add_string(b, keys[file], text);
        jsonw_object_end(b);
}

static int compare_with_line(const void *line, const void *section)
{
        unsigned a = *(const unsigned *) line, b = ((const Section *) section)->line;

        return (a > b) - (a < b);
}

static void write_section(const HaStore *store, enum ha_file file, const HaSection *s, const SectionFile *parsed,
                          StrBuf *b)
{
        const Section *raw = bsearch(&s->line, parsed->sections, parsed->n_sections, sizeof(*raw), compare_with_line);

        jsonw_add_string(b, id_keys[file], s->id);
        jsonw_add_string(b, "type", ha_type_names[s->type]);
        jsonw_add_string(b, "comment", s->comment);
        jsonw_add_string(b, "group", s->group);
        for (size_t i = 0; raw && i < raw->n_pairs; i++)
                if (!is_repeated(raw, &raw->pairs[i]))
                        write_pair(s, &raw->pairs[i], b);
        if (s->is_disabled)
                jsonw_add_uint(b, "disable", 1);
        if (file == HA_FILE_RULES)
                jsonw_add_uint(b, "order", (uint64_t) (s - store->config.files[file].items) + 1);
        VEC_EACH (line, &store->policy.ignored_rules)
                if (file == HA_FILE_RULES && *line == s->line)
                        jsonw_add_uint(b, "ignored", 1);
        write_errors(store, file, s, b);
}

static bool matches(const HaSectionFilter *f, const HaSection *s)
{
        return (!f->id || str_eq(f->id, s->id)) && (!f->type || str_eq(f->type, ha_type_names[s->type])) &&
               (!f->resource || strlist_has(&s->resources, f->resource));
}

int ha_sections_write(const HaStore *s, enum ha_file file, const HaSectionFilter *filter, StrBuf *b,
                      struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        const char *text = s->texts[file] ?: "";
        char digest[DIGEST_SHA1_HEX];

        if (filter->id && !ha_config_find(&s->config, file, filter->id))
                return error_set(err, -ENOENT, MSG(NO_SUCH, "no such %s '%s'"), ha_file_nouns[file], filter->id);
        if (section_edit_begin(&e, text, strlen(text), 0) < 0)
                return error_oom(err);
        digest_sha1_hex(text, strlen(text), digest);
        if (!filter->id)
                jsonw_array_begin(b);
        VEC_EACH (section, &s->config.files[file]) {
                if (!matches(filter, section))
                        continue;
                jsonw_object_begin(b);
                write_section(s, file, section, &e.file, b);
                jsonw_add_string(b, "digest", digest);
                jsonw_object_end(b);
        }
        if (!filter->id)
                jsonw_array_end(b);
        return 0;
}
