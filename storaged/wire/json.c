/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * JSON from outside and to the outside. json-c parses it, but untrusted text is checked here first: strict UTF-8, no
 * NUL byte, nothing after the value, limited depth, finite numbers. Long answers are written without building a tree:
 * the writer appends to a buffer. It sees from the last byte whether a comma is needed, because a complete value never
 * ends in one of "[{:,".
 */
#include "wire/json.h"

#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>

#define INT64_SAFE_DIGITS 18
#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD, for each invalid byte */

bool json_is_utf8(const char *text, size_t len)
{
        for (size_t i = 0; i < len;) {
                size_t n = (unsigned char) text[i] < 0x80 ? 1 : str_utf8_sequence(text + i, len - i);

                if (n == 0 || text[i] == '\0')
                        return false;
                i += n;
        }
        return true;
}

/*
 * json-c accepts some text that is not JSON: control characters in strings, and characters between strings that have no
 * place there, for example 'quoted' names.
 */
static bool text_is_plausible(const char *text, size_t len)
{
        static const char between[] = "{}[]:,\" \t\r\n0123456789+-.eEtrufalsn";
        bool in_string = false;

        for (size_t i = 0; i < len; i++) {
                if (in_string ? (unsigned char) text[i] < 0x20 : !memchr(between, text[i], sizeof(between) - 1))
                        return false;
                if (text[i] == '"')
                        in_string = !in_string;
                else if (text[i] == '\\' && i + 1 < len && (text[i + 1] == '"' || text[i + 1] == '\\'))
                        i++;
        }
        return true;
}

/* json-c accepts NaN and Infinity, and reads 1e999 as Infinity. They are not JSON, and no caller expects them. */
static bool numbers_are_finite(json_object *o)
{
        switch (json_object_get_type(o)) {
        case json_type_double:
                return isfinite(json_object_get_double(o));
        case json_type_array:
                for (size_t i = 0; i < json_object_array_length(o); i++)
                        if (!numbers_are_finite(json_object_array_get_idx(o, i)))
                                return false;
                return true;
        case json_type_object: {
                json_object_object_foreach (o, key, value) {
                        (void) key;
                        if (!numbers_are_finite(value))
                                return false;
                }
                return true;
        }
        default:
                return true;
        }
}

static int tokenize(const char *text, size_t len, int flags, json_object **ret)
{
        json_tokener *tokener = json_tokener_new_ex(JSON_DEPTH_MAX + 1); /* the innermost scalar counts as a level */
        AUTO_JSON *o = NULL;
        enum json_tokener_error e;

        if (!tokener)
                return -ENOMEM;
        json_tokener_set_flags(tokener, flags);
        o = json_tokener_parse_ex(tokener, text, (int) len);
        e = json_tokener_get_error(tokener);
        if (e == json_tokener_continue) { /* a number at the end of the text is complete only with the NUL */
                o = json_tokener_parse_ex(tokener, "", 1);
                e = json_tokener_get_error(tokener);
        } else if (e == json_tokener_success && json_tokener_get_parse_end(tokener) != len) {
                e = json_tokener_error_parse_unexpected;
        }
        json_tokener_free(tokener);
        if (e != json_tokener_success || !numbers_are_finite(o))
                return -EINVAL;

        *ret = TAKE(o);
        return 0;
}

/* Copies the text with '_' for each byte beyond ASCII, and with numbers cut to fit 64 bits. The syntax is unchanged. */
static size_t simplify(const char *text, size_t len, char *ret)
{
        size_t n = 0, n_digits = 0;

        for (size_t i = 0; i < len; i++) {
                n_digits = text[i] >= '0' && text[i] <= '9' ? n_digits + 1 : 0;
                if (n_digits <= INT64_SAFE_DIGITS)
                        ret[n++] = (unsigned char) text[i] < 0x80 ? text[i] : '_';
                else if (text[i] != '0') /* json-c refuses leading zeros only if the number is not 0 */
                        ret[n - 1] = text[i];
        }
        return n;
}

/*
 * The strict mode of json-c 0.18 refuses two kinds of valid JSON: it takes bytes beyond ASCII for control characters,
 * and integers beyond 64 bits for syntax errors. So it checks a copy without these, and the lenient mode reads the
 * text.
 */
static int tokenize_in_two_passes(const char *text, size_t len, json_object **ret)
{
        AUTO(freep) char *copy = malloc(len);
        json_object *checked = NULL;
        int r;

        if (!copy)
                return -ENOMEM;
        r = tokenize(copy, simplify(text, len, copy), JSON_TOKENER_STRICT, &checked);
        json_object_put(checked);
        return r < 0 ? r : tokenize(text, len, 0, ret);
}

int json_parse(const char *text, size_t len, json_object **ret)
{
        int r;

        while (len > 0 && strchr(" \t\r\n", text[len - 1]) && text[len - 1] != '\0')
                len--;
        if (len == 0 || len >= INT_MAX || !json_is_utf8(text, len) || !text_is_plausible(text, len))
                return -EINVAL;
        r = tokenize(text, len, JSON_TOKENER_STRICT, ret);
        return r == -EINVAL ? tokenize_in_two_passes(text, len, ret) : r;
}

json_object *json_get(json_object *o, const char *key)
{
        json_object *v = NULL;

        if (json_object_is_type(o, json_type_object))
                (void) json_object_object_get_ex(o, key, &v);
        return v;
}

const char *json_get_string(json_object *o, const char *key)
{
        json_object *v = json_get(o, key);
        const char *s;

        if (!json_object_is_type(v, json_type_string))
                return NULL;
        s = json_object_get_string(v);
        return s && strlen(s) == (size_t) json_object_get_string_len(v) ? s : NULL;
}

int64_t json_get_int(json_object *o, const char *key, int64_t dflt)
{
        json_object *v = json_get(o, key);

        return json_object_is_type(v, json_type_int) ? json_object_get_int64(v) : dflt;
}

uint64_t json_get_uint(json_object *o, const char *key, uint64_t dflt)
{
        json_object *v = json_get(o, key);

        return json_object_is_type(v, json_type_int) && json_object_get_int64(v) >= 0 ? json_object_get_uint64(v)
                                                                                      : dflt;
}

bool json_get_bool(json_object *o, const char *key, bool dflt)
{
        json_object *v = json_get(o, key);

        if (json_object_is_type(v, json_type_boolean))
                return json_object_get_boolean(v);
        if (json_object_is_type(v, json_type_int) && (json_object_get_int64(v) == 0 || json_object_get_int64(v) == 1))
                return json_object_get_int64(v) == 1;
        return dflt;
}

int json_add(json_object *o, const char *key, json_object *value)
{
        if (!o || json_object_object_add(o, key, value) < 0) {
                json_object_put(value);
                return -ENOMEM;
        }
        return 0;
}

int json_add_new(json_object *o, const char *key, json_object *value)
{
        return value ? json_add(o, key, value) : -ENOMEM;
}

/*
 * A message may be cut inside a character, or quote a foreign name. json_parse() would refuse the whole record for
 * that, so invalid bytes are replaced, as by the streaming writer.
 */
json_object *json_new_text(const char *text)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t len = strlen(text), n;

        if (json_is_utf8(text, len))
                return json_object_new_string(text);
        for (size_t i = 0; i < len; i += n ?: 1) {
                n = str_utf8_sequence(text + i, len - i);
                strbuf_add(&b, n > 0 ? text + i : REPLACEMENT, n ?: strlen(REPLACEMENT));
        }
        return strbuf_error(&b) < 0 ? NULL : json_object_new_string(b.data);
}

int json_add_string(json_object *o, const char *key, const char *value)
{
        return value ? json_add_new(o, key, json_new_text(value)) : 0;
}

int json_add_text(json_object *o, const char *key, const char *value)
{
        return value && *value ? json_add_string(o, key, value) : 0;
}

int json_add_int(json_object *o, const char *key, int64_t value)
{
        return json_add_new(o, key, json_object_new_int64(value));
}

int json_add_uint(json_object *o, const char *key, uint64_t value)
{
        return json_add_new(o, key, json_object_new_uint64(value));
}

int json_add_bool01(json_object *o, const char *key, bool value)
{
        return json_add_int(o, key, value);
}

int json_push(json_object *array, json_object *value)
{
        if (!array || !value || json_object_array_add(array, value) < 0) {
                json_object_put(value);
                return -ENOMEM;
        }
        return 0;
}

const char *json_text(json_object *o)
{
        return json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE);
}

/* Before a value or a key: adds a comma, unless it is the first one or the value of a key. */
static void separate(StrBuf *b)
{
        char last = b->len > 0 ? b->data[b->len - 1] : '[';

        if (last != '[' && last != '{' && last != ':' && last != ',')
                strbuf_addc(b, ',');
}

void jsonw_object_begin(StrBuf *b)
{
        separate(b);
        strbuf_addc(b, '{');
}

void jsonw_object_end(StrBuf *b)
{
        strbuf_addc(b, '}');
}

void jsonw_array_begin(StrBuf *b)
{
        separate(b);
        strbuf_addc(b, '[');
}

void jsonw_array_end(StrBuf *b)
{
        strbuf_addc(b, ']');
}

void jsonw_key(StrBuf *b, const char *key)
{
        jsonw_string(b, key);
        strbuf_addc(b, ':');
}

static void add_escaped(StrBuf *b, unsigned char c)
{
        static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
        const char *p = memchr(from, c, sizeof(from) - 1);

        if (p) {
                strbuf_addc(b, '\\');
                strbuf_addc(b, to[p - from]);
        } else {
                strbuf_addf(b, "\\u%04x", c);
        }
}

void jsonw_string(StrBuf *b, const char *s)
{
        const unsigned char *p = (const unsigned char *) s;
        size_t len = strlen(s), start = 0, i = 0;

        separate(b);
        strbuf_addc(b, '"');
        while (i < len) {
                size_t n;

                if (p[i] >= 0x20 && p[i] < 0x7f && p[i] != '"' && p[i] != '\\') { /* nearly all characters */
                        i++;
                        continue;
                }
                n = str_utf8_sequence((const char *) p + i, len - i);
                if (n > 0 && p[i] >= 0x20 && p[i] != '"' && p[i] != '\\' && p[i] != 0x7f) {
                        i += n;
                        continue;
                }
                strbuf_add(b, s + start, i - start);
                if (n == 0)
                        strbuf_adds(b, REPLACEMENT);
                else
                        add_escaped(b, p[i]);
                start = ++i;
        }
        strbuf_add(b, s + start, len - start);
        strbuf_addc(b, '"');
}

static void add_number(StrBuf *b, uint64_t v, bool negative)
{
        char digits[24], *p = digits + sizeof(digits);

        separate(b);
        do
                *--p = (char) ('0' + v % 10);
        while ((v /= 10) > 0);
        if (negative)
                *--p = '-';
        strbuf_add(b, p, (size_t) (digits + sizeof(digits) - p));
}

void jsonw_uint(StrBuf *b, uint64_t v)
{
        add_number(b, v, false);
}

void jsonw_int(StrBuf *b, int64_t v)
{
        add_number(b, v < 0 ? 0 - (uint64_t) v : (uint64_t) v, v < 0);
}

void jsonw_raw(StrBuf *b, const char *text, size_t len)
{
        separate(b);
        strbuf_add(b, text, len);
}

void jsonw_add_string(StrBuf *b, const char *key, const char *value)
{
        if (!value)
                return;
        jsonw_key(b, key);
        jsonw_string(b, value);
}

void jsonw_add_uint(StrBuf *b, const char *key, uint64_t value)
{
        jsonw_key(b, key);
        jsonw_uint(b, value);
}

void jsonw_add_double(StrBuf *b, const char *key, double value)
{
        char text[32];

        (void) snprintf(text, sizeof(text), "%.17g", value);
        jsonw_key(b, key);
        strbuf_adds(b, text);
        if (!strpbrk(text, ".e")) /* like json-c, so that it is read back as a double */
                strbuf_adds(b, ".0");
}
