/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the entry of message_codes[] that a sentence was formatted from. A placeholder's value ends at the first
 * occurrence of the fixed text after it, so there is no backtracking. If several entries match, the entry whose
 * placeholders cover the least text wins.
 */
#include "wire/message-codes.h"

#include <assert.h>
#include <stdio.h>

#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define VALUES_MAX 8
#define NESTING_MAX 4 /* each nested sentence adds two levels of JSON, which must stay within JSON_DEPTH_MAX */

typedef struct Value {
        char name[16];
        const char *text;
        size_t len;
} Value;

typedef struct Match {
        const char *code;
        Value values[VALUES_MAX];
        size_t n_values, n_fixed;
} Match;

static bool value_fits(const Value *v)
{
        if (str_eq(v->name, "reason") || str_eq(v->name, "text") || str_eq(v->name, "value"))
                return true;
        if (str_eq(v->name, "path"))
                return v->len > 0 && v->text[0] == '/';
        return v->len > 0 && !memchr(v->text, ' ', v->len);
}

/* Finds `n` bytes of an entry's fixed text in the sentence. The entry's last fixed text must end the sentence. */
static const char *find_fixed(const char *s, size_t len, const char *fixed, size_t n)
{
        if (fixed[n] != '\0')
                return memmem(s, len, fixed, n);
        return n <= len && memcmp(s + len - n, fixed, n) == 0 ? s + len - n : NULL;
}

static bool match(const MessageCode *entry, const char *s, const char *end, Match *m)
{
        const char *t = entry->text;

        m->code = entry->code;
        m->n_values = m->n_fixed = 0;
        for (; *t && *t != '{'; m->n_fixed++)
                if (s == end || *s++ != *t++)
                        return false;
        while (*t) {
                const char *fixed = strchr(t, '}') + 1;
                size_t n = strcspn(fixed, "{");
                const char *at = find_fixed(s, (size_t) (end - s), fixed, n);
                Value *v;

                if (!at)
                        return false;
                assert(m->n_values < VALUES_MAX);
                v = &m->values[m->n_values++];
                *v = (Value) { .text = s, .len = (size_t) (at - s) };
                (void) snprintf(v->name, sizeof(v->name), "%.*s", (int) (fixed - t - 2), t + 1);
                if (!value_fits(v))
                        return false;
                m->n_fixed += n;
                s = at + n;
                t = fixed + n;
        }
        return s == end;
}

static json_object *find(const char *s, size_t len, unsigned depth)
{
        AUTO_JSON *o = NULL;
        Match best = { 0 }, m = { 0 };

        for (const MessageCode *e = message_codes; depth < NESTING_MAX && e->code; e++)
                if (match(e, s, s + len, &m) && m.n_fixed > best.n_fixed)
                        best = m;
        if (!best.code)
                return NULL;
        o = JSON_OBJECT(J_STRING("code", best.code));
        JSON_SET(o, J_VALUE("values", json_empty_object()));
        for (const Value *v = best.values; v < best.values + best.n_values; v++) {
                json_object *inner = str_eq(v->name, "reason") ? find(v->text, v->len, depth + 1) : NULL;

                JSON_SET(json_get(o, "values"),
                         J_VALUE(v->name, inner ? inner : json_object_new_string_len(v->text, (int) v->len)));
        }
        return TAKE(o);
}

json_object *message_code_find(const char *sentence)
{
        size_t len = sentence ? strlen(sentence) : 0;

        if (!sentence || !json_is_utf8(sentence, len))
                return NULL;
        return find(sentence, str_ends_with(sentence, MESSAGE_NO_STORAGE) ? len - strlen(MESSAGE_NO_STORAGE) : len, 0);
}

void message_code_annotate(json_object *o, const char *key)
{
        json_object *found = message_code_find(json_get_string(o, key));
        char name[64];

        if (!found)
                return;
        (void) snprintf(name, sizeof(name), "%s_msg", key);
        JSON_SET(o, J_VALUE(name, found));
}

int message_code_add(json_object *o, const char *key, const char *sentence)
{
        JSON_SET(o, J_TEXT(key, sentence));

        message_code_annotate(o, key);
        return 0;
}

void message_code_write(StrBuf *b, const char *key, const char *sentence)
{
        AUTO_JSON *found = message_code_find(sentence);
        const char *text = found ? json_text(found) : NULL;

        if (!text)
                return;
        jsonw_key(b, key);
        jsonw_raw(b, text, strlen(text));
}

json_object *message_codes_to_json(void)
{
        AUTO_JSON *rows = json_array();

        for (const MessageCode *e = message_codes; e->code; e++) {
                json_object *row;

                if (e > message_codes && str_eq(e->code, e[-1].code))
                        continue;
                row = json_push_object(rows);
                JSON_SET(row, J_STRING("code", e->code), J_STRING("text", e->text));
        }
        return TAKE(rows);
}
