/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The grammar is that of storage.cfg. Comments are percent-encoded; of two sections for one realm, the last counts. */
#include "access/login/domains.h"

#include <errno.h>

#include "base/parse.h"
#include "wire/http.h"
#include "wire/section.h"

typedef struct Parsed {
        const char *bytes; /* what the offsets of the lines refer to */
        TextFile text;
        SectionFile file;
} Parsed;

static void parsed_deinit(Parsed *p)
{
        section_file_deinit(&p->file);
        textfile_deinit(&p->text);
}

static int parsed_init(Parsed *p, const char *text)
{
        int r = textfile_read(text, strlen(text), 0, &p->text);

        p->bytes = str_eq(p->text.encoding, "UTF-8") ? text : p->text.text;
        return r < 0 ? r : section_file_parse(&p->text, &p->file);
}

static int add_section(json_object *realms, const Section *s)
{
        AUTO_JSON *realm = json_object_new_object();
        int r = json_add_string(realm, "type", s->type);

        for (size_t i = 0; r >= 0 && i < s->n_pairs; i++) {
                const SectionPair *p = &s->pairs[i];
                AUTO(freep) char *decoded = NULL;

                if (str_eq(p->key, "comment"))
                        (void) http_decode(p->value, strlen(p->value), false, &decoded); /* or show it as it is */
                if (!json_get(realm, p->key))
                        r = json_add_string(realm, p->key, decoded ?: p->value);
        }
        return r < 0 ? r : json_add(realms, s->id, TAKE(realm));
}

static int add_builtin(json_object *realms, const char *name, const char *comment)
{
        int r = json_get(realms, name) ? 0 : json_add_new(realms, name, json_object_new_object());
        json_object *realm = json_get(realms, name);

        if (r >= 0 && !json_get(realm, "comment"))
                r = json_add_string(realm, "comment", comment);
        return r < 0 ? r : json_add_string(realm, "type", name);
}

int domains_parse(const char *text, json_object **ret)
{
        AUTO(parsed_deinit) Parsed p = { 0 };
        AUTO_JSON *realms = json_object_new_object();
        bool has_default = false;
        int r = parsed_init(&p, text);

        for (size_t i = 0; r >= 0 && i < p.file.n_sections; i++)
                r = add_section(realms, &p.file.sections[i]);
        if (r >= 0)
                r = add_builtin(realms, "pam", "Linux PAM standard authentication");
        if (r >= 0)
                r = add_builtin(realms, "pve", "Built-in authentication");
        if (r < 0)
                return r;
        json_object_object_foreach (realms, name, realm) {
                (void) name;
                if (has_default)
                        json_object_object_del(realm, "default");
                has_default |= domain_get_flag(realm, "default", false);
        }
        *ret = TAKE(realms);
        return 0;
}

int domains_decode(const char *bytes, size_t len, char **ret)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        int r = textfile_read(bytes, len, 0, &t);

        if (r < 0 || t.nul_line > 0)
                return r < 0 ? r : -EBADMSG;
        *ret = str_eq(t.encoding, "UTF-8") ? strndup(bytes, len) : strdup(t.text ?: "");
        return *ret ? 0 : -ENOMEM;
}

static void print_changes(json_object *changes, StrBuf *ret)
{
        json_object_object_foreach (changes, key, value) {
                if (!value)
                        continue;
                strbuf_addf(ret, "\t%s ", key);
                for (const unsigned char *p = (const unsigned char *) json_object_get_string(value); *p; p++)
                        if (*p < ' ' || (str_eq(key, "comment") && (*p > '~' || *p == ':' || *p == '%')))
                                strbuf_addf(ret, "%%%02X", *p);
                        else
                                strbuf_addc(ret, (char) *p);
                strbuf_addc(ret, '\n');
        }
}

/* Copies the lines after *done, up to and including line `last`. */
static void copy_lines(const Parsed *p, size_t *done, size_t last, StrBuf *ret)
{
        for (; *done < last; (*done)++) {
                const char *line = p->bytes + p->text.lines[*done].offset;
                size_t len = p->text.lines[*done].size;

                while (len > 0 && (line[len - 1] == '\n' || line[len - 1] == '\r'))
                        len--;
                strbuf_add(ret, line, len);
                strbuf_addc(ret, '\n');
        }
}

static void drop_line(const Parsed *p, size_t *done, size_t line, StrBuf *ret)
{
        copy_lines(p, done, line - 1, ret);
        *done = line;
}

int domains_set(const char *text, const char *realm, const char *type, json_object *changes, StrBuf *ret)
{
        AUTO(parsed_deinit) Parsed p = { 0 };
        bool is_default = domain_get_flag(changes, "default", false), is_found = false;
        size_t done = 0;
        int r = parsed_init(&p, text);

        if (r < 0)
                return r;
        for (size_t i = 0; i < p.file.n_sections; i++) {
                const Section *s = &p.file.sections[i];
                bool is_ours = str_eq(s->id, realm);

                for (size_t k = 0; k < s->n_pairs; k++)
                        if ((is_ours && json_object_object_get_ex(changes, s->pairs[k].key, NULL)) ||
                            (is_default && str_eq(s->pairs[k].key, "default")))
                                drop_line(&p, &done, s->pairs[k].line, ret);
                if (!is_ours)
                        continue;
                copy_lines(&p, &done, s->n_pairs > 0 ? s->pairs[s->n_pairs - 1].line : s->line, ret);
                print_changes(changes, ret);
                is_found = true;
        }
        copy_lines(&p, &done, p.text.n_lines, ret);
        if (!is_found) {
                strbuf_addf(ret, "%s%s: %s\n", ret->len == 0 || str_ends_with(ret->data, "\n\n") ? "" : "\n", type,
                            realm);
                print_changes(changes, ret);
                strbuf_addc(ret, '\n');
        }
        return strbuf_error(ret);
}

int domains_remove(const char *text, const char *realm, StrBuf *ret)
{
        AUTO(parsed_deinit) Parsed p = { 0 };
        size_t done = 0;
        int r = parsed_init(&p, text);

        if (r < 0)
                return r;
        strbuf_adds(ret, "");
        for (size_t i = 0; i < p.file.n_sections; i++) {
                const Section *s = &p.file.sections[i];

                if (!str_eq(s->id, realm))
                        continue;
                drop_line(&p, &done, s->line, ret);
                if (s->n_pairs > 0)
                        done = s->pairs[s->n_pairs - 1].line;
                if (done < p.text.n_lines && p.text.lines[done].len == 0 &&
                    (ret->len == 0 || str_ends_with(ret->data, "\n\n")))
                        done++;
        }
        copy_lines(&p, &done, p.text.n_lines, ret);
        return strbuf_error(ret);
}

bool domain_is_type(json_object *realm, const char *type)
{
        return str_eq(json_get_string(realm, "type"), type);
}

bool domain_is_directory(json_object *realm)
{
        return domain_is_type(realm, "ldap") || domain_is_type(realm, "ad");
}

bool domain_get_flag(json_object *realm, const char *key, bool dflt)
{
        const char *text = json_get_string(realm, key);
        bool value;

        if (!text)
                return dflt;
        /* A key without a value is set. So is a mistyped one: "verify ture" must not turn a check off. */
        return parse_bool(text, &value) < 0 || value;
}

const char *domain_get_part(json_object *realm, const char *key, const char *part, char buf[static DOMAIN_PART_SIZE])
{
        for (const char *p = json_get_string(realm, key); p; p = strchr(p, ',')) {
                const char *rest;

                p += strspn(p, ", ");
                rest = str_skip(p, part);
                if (rest && *rest == '=') {
                        (void) snprintf(buf, DOMAIN_PART_SIZE, "%.*s", (int) strcspn(rest + 1, ", "), rest + 1);
                        return buf;
                }
        }
        return NULL;
}
