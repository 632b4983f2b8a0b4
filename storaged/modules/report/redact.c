/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each rule marks bytes of the unchanged text, so that no rule can hide a secret from another. */
#include "modules/report/redact.h"

#include <ctype.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ALNUM "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define NAME_CHARS ALNUM "-_."
#define BLANKS " \t\r"
#define LONG_WORD_MIN 20u

/* Tells whether a property, option or member of this name probably holds a secret. */
static bool is_secret_name(const char *name, size_t len)
{
        static const char *const parts[] = { "passw", "passphrase", "secret" };
        static const char *const endings[] = { "authorization", "community", "cookie", "key", "pass", "token" };

        for (size_t i = 0; i < ELEMENTSOF(parts); i++)
                for (size_t at = 0, n = strlen(parts[i]); at + n <= len; at++)
                        if (strncasecmp(name + at, parts[i], n) == 0)
                                return true;
        for (size_t i = 0; i < ELEMENTSOF(endings); i++) {
                size_t n = strlen(endings[i]);

                if (n <= len && strncasecmp(name + len - n, endings[i], n) == 0)
                        return true;
        }
        return false;
}

/* Reservation keys and SCSI's sense keys are no secrets, and a reader needs them. */
static bool is_numeric_key(const char *name, size_t len, const char *value)
{
        return len >= 3 && strncasecmp(name + len - 3, "key", 3) == 0 && str_skip(value, "0x");
}

/* --- the known values */

void secrets_deinit(Secrets *secrets)
{
        for (size_t i = 0; i < secrets->values.n; i++)
                explicit_bzero(secrets->values.items[i], strlen(secrets->values.items[i]));
        strlist_deinit(&secrets->values);
}

/* Hashes the first SECRET_LEN_MIN bytes to the number of a bit in Secrets.prefixes. */
static unsigned hash_prefix(const char *text)
{
        unsigned hash = 0;

        for (size_t i = 0; i < SECRET_LEN_MIN; i++)
                hash = (hash * 31 + (unsigned char) text[i]) % (8 * sizeof(((Secrets *) 0)->prefixes));
        return hash;
}

static void add_value(Secrets *secrets, const char *value, size_t len)
{
        unsigned bit;

        while (len > 0 && strchr(BLANKS, value[len - 1]))
                len--;
        if (len < SECRET_LEN_MIN)
                return;
        bit = hash_prefix(value);
        secrets->prefixes[bit / 8] |= (uint8_t) (1u << bit % 8);
        alloc_check(strlist_add(&secrets->values, value, len) >= 0);
}

static void add_long_words(Secrets *secrets, const char *text, const char *end)
{
        while (text < end) {
                size_t len = strspn(text, ALNUM "+/-.");

                if (len >= LONG_WORD_MIN)
                        add_value(secrets, text, len);
                text += len + 1;
        }
}

/* Adds the value of a property that begins at `text` and extends to one of the characters in `stops`. */
static void add_property(Secrets *secrets, const char *text, const char *stops)
{
        const char *name = text + strspn(text, BLANKS "#");
        size_t name_len = strspn(name, NAME_CHARS);
        const char *value = name + name_len + strspn(name + name_len, BLANKS "=:");
        size_t len = strcspn(value, stops);
        const char *blank = memchr(value, ' ', len);
        bool is_url = name_len == 3 && str_skip(name, "url");

        if (!is_url && !is_secret_name(name, name_len))
                return;
        add_value(secrets, value, len);
        if (blank && str_skip(name, "authorization")) /* as in `Bearer TOKEN` */
                add_value(secrets, blank + 1, len - (size_t) (blank + 1 - value));
}

static void add_line(Secrets *secrets, enum secret_syntax syntax, const char *line, const char *end)
{
        switch (syntax) {
        case SECRETS_IN_LINES:
                add_value(secrets, line, (size_t) (end - line));
                add_property(secrets, line, "\n");
                add_long_words(secrets, line, end);
                break;
        case SECRETS_IN_PROPERTIES:
                add_property(secrets, line, "\n");
                /* A value may be a list of options, as in `options vers=3,password=VALUE`. */
                for (const char *p = line; p < end; p++)
                        if (strchr(", ", *p) && p[1 + strspn(p + 1, NAME_CHARS)] == '=')
                                add_property(secrets, p + 1, ",\n");
                break;
        case SECRETS_IN_LONG_WORDS:
                add_long_words(secrets, line, end);
                break;
        }
}

void secrets_add_file(Secrets *secrets, enum secret_syntax syntax, const char *text)
{
        while (*text) {
                const char *end = strchrnul(text, '\n');

                add_line(secrets, syntax, text, end);
                text = *end ? end + 1 : end;
        }
        strlist_sort(&secrets->values);
}

/* --- the rules. Each returns the bytes to remove, given a place in a line. */

typedef struct Span {
        const char *begin, *end;
} Span;

static Span find_known_value(const Secrets *secrets, const char *at, Span line)
{
        char *const *values = secrets->values.items;
        size_t low = 0, high = secrets->values.n;
        Span longest = { at, at };
        unsigned bit;

        if ((size_t) (line.end - at) < SECRET_LEN_MIN)
                return longest;
        bit = hash_prefix(at);
        if (!(secrets->prefixes[bit / 8] & (1u << bit % 8)))
                return longest;
        while (low < high) {
                size_t middle = (low + high) / 2;

                if (strncmp(values[middle], at, SECRET_LEN_MIN) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        for (; low < secrets->values.n && strncmp(values[low], at, SECRET_LEN_MIN) == 0; low++) {
                const char *end = str_skip(at, values[low]);

                if (end && end > longest.end)
                        longest.end = end;
        }
        return longest;
}

/* Returns what follows "://" up to the next blank, without the punctuation of the sentence around it. */
static Span get_url(const char *at)
{
        Span url = { at + 3, at + 3 + strcspn(at + 3, BLANKS "\n") };

        while (url.end > url.begin && strchr("'\"`,.:;)", url.end[-1]))
                url.end--;
        return url;
}

static Span find_url_login(const char *at, Span line)
{
        Span url = get_url(at);

        (void) line;
        if (*url.begin == '/')
                return (Span) { 0 };
        url.end = memrchr(url.begin, '@', (size_t) (url.end - url.begin));
        return url.end ? url : (Span) { 0 };
}

/* The secret of a webhook or of a signed download is in the path or the query. */
static Span find_url_path(const char *at, Span line)
{
        size_t before = (size_t) (at - line.begin);
        bool is_http = before >= 4 && strncasecmp(at - 4, "http", 4) == 0;
        bool is_https = before >= 5 && strncasecmp(at - 5, "https", 5) == 0;
        Span url = get_url(at);

        if (!is_http && !is_https)
                return (Span) { 0 };
        while (url.begin < url.end && !strchr("/?#", *url.begin))
                url.begin++;
        return url.begin < url.end ? (Span) { url.begin + 1, url.end } : (Span) { 0 };
}

/* A password may contain any character, so the value extends to the end of the line. */
static Span find_assigned_value(const char *at, Span line)
{
        const char *name_end = at, *name, *value = at + strspn(at, "\":= ");

        if (name_end > line.begin && name_end[-1] == ' ' && *at == '=')
                name_end--;
        for (name = name_end; name > line.begin && strchr(NAME_CHARS, name[-1]); name--)
                ;
        if (!is_secret_name(name, (size_t) (name_end - name)))
                return (Span) { 0 };
        return is_numeric_key(name, (size_t) (name_end - name), value) ? (Span) { 0 } : (Span) { value, line.end };
}

/* Finds the value in `--password VALUE`. */
static Span find_option_value(const char *at, Span line)
{
        const char *name = at + strlen(" --");
        size_t len = strspn(name, NAME_CHARS);

        if (name[len] != ' ' || !is_secret_name(name, len) || is_numeric_key(name, len, name + len + 1))
                return (Span) { 0 };
        return (Span) { name + len + 1, line.end };
}

static Span find_rest_after_colon(const char *at, Span line)
{
        const char *rest = strchr(at, ':') + 1;

        return (Span) { rest + strspn(rest, " "), line.end };
}

static Span find_rest_in_quotes(const char *at, Span line)
{
        return (Span) { memchr(at, '"', (size_t) (line.end - at)), line.end };
}

/* The parsers of configuration files quote a line that they don't understand. */
static Span find_quoted_line(const char *at, Span line)
{
        const char *begin = strchr(at, '\'') + 1, *end = memrchr(begin, '\'', (size_t) (line.end - begin));

        return (Span) { begin, end ?: line.end };
}

static Span find_nvme_key(const char *at, Span line)
{
        (void) line;
        return (Span) { at, at + strspn(at, ALNUM "+/=:-") };
}

static Span find_ceph_key(const char *at, Span line)
{
        (void) line;
        if (strspn(at, ALNUM "+/") != 38 || !str_skip(at + 38, "=="))
                return (Span) { 0 };
        return (Span) { at, at + 40 };
}

/* A key in PEM spans several lines. Without its last line, it extends to the end of the text. */
static Span find_private_key(const char *at, Span line)
{
        const char *end;

        if (!memmem(at, (size_t) (line.end - at), "PRIVATE KEY", strlen("PRIVATE KEY")))
                return (Span) { 0 };
        end = strstr(at, "-----END ");
        return (Span) { at, end ? strchrnul(end, '\n') : strchr(at, '\0') };
}

/* A rule applies wherever the text has its trigger. */
static const struct {
        const char *trigger;
        Span (*find)(const char *at, Span line);
} rules[] = {
        { "://", find_url_login },
        { "://", find_url_path },
        { "=", find_assigned_value },
        { "\":", find_assigned_value },
        { " --", find_option_value },
        { "Authorization:", find_rest_after_colon },
        /* The kernel's command line has the CHAP secrets of a node that boots from iSCSI. */
        { "Command line:", find_rest_after_colon },
        { "Kernel command line:", find_rest_after_colon },
        { "command line parameters ", find_rest_in_quotes },
        { "line '", find_quoted_line },
        { "DHHC-1:", find_nvme_key },
        { "NVMeTLSkey-1:", find_nvme_key },
        { "AQ", find_ceph_key },
        { "-----BEGIN ", find_private_key },
};

/* --- applying the rules */

static void mark(char *marks, const char *text, Span span)
{
        if (span.begin && span.begin < span.end)
                (void) memset(marks + (span.begin - text), 1, (size_t) (span.end - span.begin));
}

static void mark_line(const Secrets *secrets, char *marks, const char *text, Span line)
{
        for (const char *at = line.begin; at < line.end; at++)
                mark(marks, text, find_known_value(secrets, at, line));
        for (size_t i = 0; i < ELEMENTSOF(rules); i++) {
                const char *at = line.begin;

                while ((at = memmem(at, (size_t) (line.end - at), rules[i].trigger, strlen(rules[i].trigger))))
                        mark(marks, text, rules[i].find(at++, line));
        }
}

char *redact_text(const Secrets *secrets, const char *text)
{
        size_t len = strlen(text);
        AUTO(freep) char *marks = calloc(len + 1, 1);
        AUTO(strbuf_deinit) StrBuf clean = STRBUF_INIT;

        if (!marks)
                return xstrdup(REDACTED);
        for (size_t at = 0; at < len;) {
                Span line = { text + at, strchrnul(text + at, '\n') };

                mark_line(secrets, marks, text, line);
                at = (size_t) (line.end - text) + 1;
        }
        for (size_t i = 0; i < len; i++)
                if (!marks[i])
                        strbuf_addc(&clean, text[i]);
                else if (i == 0 || !marks[i - 1])
                        strbuf_adds(&clean, REDACTED);
        if (strbuf_error(&clean) < 0)
                return xstrdup(REDACTED);
        return strbuf_take(&clean);
}

static json_object *redact_member(const Secrets *secrets, const char *key, json_object *value)
{
        bool is_text = json_object_is_type(value, json_type_string);

        if (is_text && is_secret_name(key, strlen(key)) &&
            !is_numeric_key(key, strlen(key), json_object_get_string(value)))
                return json_string(REDACTED);
        return redact_json(secrets, value);
}

static json_object *redact_object(const Secrets *secrets, json_object *object)
{
        json_object *clean = json_empty_object();

        json_object_object_foreach (object, key, value) {
                /* These members repeat the values of a message without its words, by which the rules find them. */
                if (str_eq(key, "msg") || str_ends_with(key, "_msg"))
                        continue;
                json_set_or_null(clean, key, redact_member(secrets, key, value));
        }
        return clean;
}

json_object *redact_json(const Secrets *secrets, json_object *value)
{
        if (json_object_is_type(value, json_type_object))
                return redact_object(secrets, value);
        if (json_object_is_type(value, json_type_array)) {
                json_object *clean = json_array();

                JSON_EACH (item, value)
                        alloc_check(json_object_array_add(clean, redact_json(secrets, item)) >= 0);
                return clean;
        }
        if (json_object_is_type(value, json_type_string)) {
                AUTO(freep) char *clean = redact_text(secrets, json_object_get_string(value));

                return json_string(clean);
        }
        return json_object_get(value);
}
