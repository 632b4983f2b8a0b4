/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the lines of domains.cfg that have no effect. The valid keys are those of Proxmox VE, which shares the file. If
 * a line looks like a mistyped security setting, we don't guess its meaning: its realm accepts no passwords until the
 * line is corrected.
 */
#include "access/login/domains.h"

#include <ctype.h>

#include "access/names.h"
#include "base/alloc.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/config/section.h"
#include "wire/json-literal.h"

#define BLANKS " \t"
#define WORD_SIZE 32
#define LOCAL_KEYS "comment default tfa"
#define DIRECTORY_KEYS                                                                                               \
        LOCAL_KEYS " base_dn bind_dn capath case-sensitive cert certkey filter group_classes group_dn group_filter " \
                   "group_name_attr mode password port secure server1 server2 sslversion sync-defaults-options "     \
                   "sync_attributes user_attr user_classes verify"

static const struct {
        const char *type, *keys, *protections;
} types[] = {
        { "ad", DIRECTORY_KEYS " domain", "tfa capath mode secure sslversion verify" },
        { "ldap", DIRECTORY_KEYS, "tfa capath mode secure sslversion verify" },
        { "openid",
          "acr-values audiences autocreate client-id client-key comment default groups-autocreate groups-claim "
          "groups-overwrite issuer-url prompt query-userinfo scopes username-claim",
          "" },
        { "pam", LOCAL_KEYS, "tfa" },
        { "pve", LOCAL_KEYS, "tfa" },
};

typedef struct Check {
        TextFile text;
        SectionFile file;
        json_object *realms, *unprotected;
        IgnoredLines *ignored;
} Check;

static void check_deinit(Check *c)
{
        section_file_deinit(&c->file);
        textfile_deinit(&c->text);
        json_object_put(c->unprotected);
}

static int find_type(const char *name)
{
        for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
                if (str_eq(types[i].type, name))
                        return (int) i;
        return -1;
}

/* Copies the next word of a list. */
static bool next_word(const char **list, char ret[static WORD_SIZE])
{
        size_t n = strcspn(*list, " ");

        (void) snprintf(ret, WORD_SIZE, "%.*s", (int) n, *list);
        *list += n + ((*list)[n] == ' ');
        return n > 0;
}

static bool has_word(const char *list, const char *wanted)
{
        char word[WORD_SIZE];

        while (next_word(&list, word))
                if (str_eq(word, wanted))
                        return true;
        return false;
}

/* Returns NULL if the value is valid for the key, and else a description of the valid values. */
static const char *check_value(const char *key, const char *value)
{
        uint64_t port;
        bool flag;

        if (has_word("case-sensitive default secure verify", key))
                return !*value || parse_bool(value, &flag) >= 0 ? NULL : "0 or 1; it counts as 1";
        if (str_eq(key, "mode"))
                return has_word("ldap ldaps ldap+starttls", value) ? NULL : "ldap, ldaps or ldap+starttls";
        if (str_eq(key, "sslversion"))
                return has_word("tlsv1 tlsv1_1 tlsv1_2 tlsv1_3", value) ? NULL : "tlsv1_2 or tlsv1_3";
        if (str_eq(key, "port"))
                return parse_u64(value, &port) >= 0 && port > 0 && port <= UINT16_MAX ? NULL : "1 to 65535";
        if (str_eq(key, "tfa"))
                return strstr(value, "type=oath") || strstr(value, "type=yubico") ? NULL : "type=oath";
        return NULL;
}

static int check_pair(const Check *c, const Section *s, const SectionPair *p)
{
        const char *remedy = check_value(p->key, p->value);
        char shown[WORD_SIZE];

        /* Quote an unknown key only up to a colon or an equals sign, because the rest may be a secret. */
        if (!has_word(types[find_type(s->type)].keys, p->key))
                return ignored_add(c->ignored, p->line,
                                   MSG(REALM_TYPE_NO_KEY,
                                       "a realm of type '%s' has no key '%s'; write 'key value'. This line is ignored"),
                                   s->type,
                                   str_show(p->key, strcspn(p->key, ":=") + (strpbrk(p->key, ":=") != NULL), shown,
                                            sizeof(shown)));
        if (str_eq(p->key, "password"))
                return ignored_add(c->ignored, p->line,
                                   MSG(PASSWORD_NOT_READ, "the password is not read from here: use pvesm realm set"));
        for (const SectionPair *earlier = s->pairs; earlier < p; earlier++)
                if (str_eq(earlier->key, p->key))
                        return ignored_add(
                                c->ignored, p->line,
                                MSG(ALREADY_SET_LINE, "'%s' is already set in line %u; this line is ignored"), p->key,
                                earlier->line);
        if (str_eq(p->key, "default") && !json_get(json_get(c->realms, s->id), "default") && !str_eq(p->value, "0"))
                return ignored_add(c->ignored, p->line,
                                   MSG(EARLIER_REALM_DEFAULT, "an earlier realm is the default; this line is ignored"));
        return remedy ? ignored_add(c->ignored, p->line, MSG(INVALID_VALUE_OF_USE, "invalid value of '%s': use %s"),
                                    p->key, remedy)
                      : 0;
}

static bool is_realm(const Section *s)
{
        return find_type(s->type) >= 0 && realm_id_is_valid(s->id);
}

static int check_section(const Check *c, const Section *s)
{
        if (!is_realm(s))
                return ignored_add(c->ignored, s->line,
                                   MSG(UNKNOWN_TYPE_INVALID_NAME_REALM,
                                       "unknown type or invalid name of a realm; the section is ignored"));
        for (const Section *later = s + 1; later < c->file.sections + c->file.n_sections; later++)
                if (str_eq(later->id, s->id))
                        return ignored_add(c->ignored, s->line,
                                           MSG(REALM_DEFINED_AGAIN_LINE,
                                               "realm '%s' is defined again in line %u; this section is ignored"),
                                           s->id, later->line);
        for (size_t i = 0; i < s->n_pairs; i++)
                TRY(check_pair(c, s, &s->pairs[i]));
        return 0;
}

/* Whether two words differ at most by one letter that is missing, added, replaced, or swapped with the next. */
static bool is_similar(const char *a, const char *b)
{
        while (*a && *a == *b)
                a++, b++;
        if (!*a || !*b)
                return strlen(a) + strlen(b) <= 1;
        return str_eq(a + 1, b) || str_eq(a, b + 1) || str_eq(a + 1, b + 1) ||
               (a[0] == b[1] && a[1] == b[0] && str_eq(a + 2, b + 2));
}

/* Returns whether the line looks like a mistyped security setting whose value is not in effect for the realm. */
static bool lacks_protection(json_object *realm, const char *line)
{
        int type = find_type(json_get_string(realm, "type"));
        const char *list = type < 0 ? "" : types[type].protections;
        char typed[WORD_SIZE] = "", key[WORD_SIZE];

        line += strspn(line, BLANKS "-");
        for (size_t n = 0; isalnum((unsigned char) *line) || *line == '-' || *line == '_'; line++)
                if (isalnum((unsigned char) *line) && n + 1 < sizeof(typed))
                        typed[n++] = (char) tolower((unsigned char) *line);
        line += strspn(line, BLANKS ":=");
        while (next_word(&list, key))
                if (is_similar(typed, key))
                        return !str_eq(json_get_string(realm, key), line) ||
                               (str_eq(key, "sslversion") && check_value(key, line));
        return false;
}

/*
 * Finds the realms with a mistyped security setting. A line belongs to the last realm above it, even after an empty
 * line.
 */
static int find_unprotected(const Check *c)
{
        const Section *s = c->file.sections, *end = s ? s + c->file.n_sections : NULL;
        const char *realm = NULL;

        for (unsigned n = 1; n <= c->text.n_lines; n++) {
                const TextLine *line = &c->text.lines[n - 1];
                AUTO(freep) char *copy = xstrndup(line->s, line->len);

                if (s < end && s->line == n && is_realm(s++)) {
                        realm = s[-1].id;
                } else if (realm && !json_get(c->unprotected, realm) &&
                           lacks_protection(json_get(c->realms, realm), copy)) {
                        JSON_SET(c->unprotected, J_UINT(realm, n));
                        TRY(ignored_add(c->ignored, n,
                                        MSG(REALM_REFUSES_ALL_LOGINS,
                                            "realm '%s' refuses all logins until this line is corrected or removed"),
                                        realm));
                }
        }
        return 0;
}

int domains_check(const char *text, json_object *realms, IgnoredLines *ignored, json_object **ret_unprotected)
{
        AUTO(check_deinit) Check c = { .realms = realms, .unprotected = json_empty_object(), .ignored = ignored };
        AUTO(textfile_deinit) TextFile exact = TEXTFILE_INIT;

        TRY(textfile_read(text, strlen(text), TEXTFILE_TRIM, &c.text));
        TRY(textfile_read(text, strlen(text), 0, &exact)); /* untrimmed, as domains_parse() reads the file */
        TRY(section_file_parse(&exact, &c.file));
        for (size_t i = 0; i < c.file.n_warnings; i++) {
                const SectionWarning *w = &c.file.warnings[i];
                bool is_secret = strcasestr(w->text, "key") || strcasestr(w->text, "password");

                TRY(ignored_add(ignored, w->line, "%s",
                                is_secret ? MSG(EXPECTED_TYPE_NAME_AFTER_EMPTY,
                                                "expected 'type: name' after an empty line, or an indented key")
                                          : w->text));
        }
        for (size_t i = 0; i < c.file.n_sections; i++)
                TRY(check_section(&c, &c.file.sections[i]));
        TRY(find_unprotected(&c));
        *ret_unprotected = TAKE(c.unprotected);
        return 0;
}
