/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses and edits domains.cfg, which has the same grammar as storage.cfg. The values of `comment` are percent-encoded.
 * If a realm has two sections, the last one counts.
 */
#include "access/login/domains.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/config/section-edit.h"
#include "wire/json-literal.h"
#include "wire/protocol/http.h"

static void add_section(json_object *realms, const Section *s)
{
        AUTO_JSON *realm = json_empty_object();

        JSON_SET(realm, J_STRING("type", s->type));
        for (size_t i = 0; i < s->n_pairs; i++) {
                const SectionPair *p = &s->pairs[i];
                AUTO(freep) char *decoded = NULL;

                if (str_eq(p->key, "comment"))
                        /* an invalid encoding is shown as it is */
                        (void) http_decode(p->value, strlen(p->value), false, &decoded);
                if (!json_get(realm, p->key))
                        JSON_SET(realm, J_STRING(p->key, decoded ?: p->value));
        }
        JSON_SET(realms, J_VALUE(s->id, TAKE(realm)));
}

static void add_builtin(json_object *realms, const char *name, const char *comment)
{
        if (!json_get(realms, name))
                JSON_SET(realms, J_VALUE(name, json_empty_object()));
        json_object *realm = json_get(realms, name);

        if (!json_get(realm, "comment"))
                JSON_SET(realm, J_STRING("comment", comment));
        JSON_SET(realm, J_STRING("type", name));
}

int domains_parse(const char *text, json_object **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO_JSON *realms = json_empty_object();
        bool has_default = false;

        TRY(section_edit_begin(&e, text, strlen(text), 0));
        for (size_t i = 0; i < e.file.n_sections; i++)
                add_section(realms, &e.file.sections[i]);
        add_builtin(realms, "pam", "Linux PAM standard authentication");
        add_builtin(realms, "pve", "Built-in authentication");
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

        TRY(textfile_read(bytes, len, 0, &t));
        if (t.nul_line > 0)
                return -EBADMSG;
        *ret = str_eq(t.encoding, "UTF-8") ? strndup(bytes, len) : xstrdup(t.text ?: "");
        return *ret ? 0 : -ENOMEM;
}

static bool needs_encoding(const char *key, unsigned char c)
{
        const bool is_special_in_comment = c > '~' || c == ':' || c == '%';

        return c < ' ' || (str_eq(key, "comment") && is_special_in_comment);
}

static void set_pairs(SectionEdit *e, const Section *s, json_object *changes, StrBuf *ret)
{
        json_object_object_foreach (changes, key, value) {
                section_edit_unset(e, s, key);
                if (!value)
                        continue;
                strbuf_addf(ret, "\t%s ", key);
                for (const unsigned char *p = (const unsigned char *) json_object_get_string(value); *p; p++)
                        if (needs_encoding(key, *p))
                                strbuf_addf(ret, "%%%02X", *p);
                        else
                                strbuf_addc(ret, (char) *p);
                strbuf_addc(ret, '\n');
        }
}

int domains_set(const char *text, const char *realm, const char *type, json_object *changes, StrBuf *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        bool is_default = domain_get_flag(changes, "default", false), is_found = false;

        TRY(section_edit_begin(&e, text, strlen(text), 0));
        for (size_t i = 0; i < e.file.n_sections; i++) {
                const Section *s = &e.file.sections[i];

                if (is_default)
                        section_edit_unset(&e, s, "default");
                if (!str_eq(s->id, realm))
                        continue;
                set_pairs(&e, s, changes, section_edit_extend(&e, s, type, realm));
                is_found = true;
        }
        if (!is_found)
                set_pairs(&e, NULL, changes, section_edit_extend(&e, NULL, type, realm));
        return section_edit_finish(&e, ret);
}

int domains_remove(const char *text, const char *realm, StrBuf *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };

        TRY(section_edit_begin(&e, text, strlen(text), 0));
        for (size_t i = 0; i < e.file.n_sections; i++)
                if (str_eq(e.file.sections[i].id, realm))
                        section_edit_remove(&e, &e.file.sections[i]);
        return section_edit_finish(&e, ret);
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
        /* A key without a value counts as true. So does an invalid value: "verify ture" must not turn a check off. */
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

const char *domain_get_mode(json_object *realm)
{
        const char *dflt = domain_get_flag(realm, "secure", false) ? "ldaps" : "ldap";

        return json_get_string(realm, "mode") ?: dflt;
}

void domain_add_safe_defaults(json_object *options)
{
        const char *port = json_get_string(options, "port");
        /* These ports, of LDAP and of Active Directory's global catalog, begin without TLS. */
        const bool begins_plain = str_eq(port, "389") || str_eq(port, "3268");

        if (!json_get(options, "mode") && !json_get(options, "secure"))
                JSON_SET(options, J_STRING("mode", begins_plain ? "ldap+starttls" : "ldaps"));
        if (!json_get(options, "verify") && !str_eq(domain_get_mode(options), "ldap"))
                JSON_SET(options, J_STRING("verify", "1"));
}
