/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/try.h"
#include "wire/json-scan.h"

#include <errno.h>

static bool is_blank(char c)
{
        return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static Slice cut(Slice *text, size_t n)
{
        Slice head = { text->data, n };

        *text = (Slice) { text->data + n, text->len - n };
        return head;
}

static void skip_blanks(Slice *text)
{
        while (text->len > 0 && is_blank(text->data[0]))
                (void) cut(text, 1);
}

static bool skip_sign(Slice *text, char sign)
{
        skip_blanks(text);
        return text->len > 0 && text->data[0] == sign && cut(text, 1).len > 0;
}

/* Returns the index of the quote that closes the string at i, or else that of the last byte. */
static size_t skip_string(Slice text, size_t i)
{
        for (i++; i < text.len && text.data[i] != '"'; i++)
                i += text.data[i] == '\\';
        return i < text.len ? i : text.len - 1;
}

static bool ends_value(char c)
{
        return c == ']' || c == '}' || c == ',' || c == ':' || is_blank(c);
}

static Slice cut_value(Slice *text)
{
        size_t depth = 0, i;

        skip_blanks(text);
        for (i = 0; i < text->len; i++) {
                char c = text->data[i];

                if (c == '"')
                        i = skip_string(*text, i);
                else if (c == '[' || c == '{')
                        depth++;
                else if (depth == 0 && ends_value(c))
                        break;
                else if (c == ']' || c == '}')
                        depth--;
        }
        return cut(text, i);
}

bool json_scan_begin(JsonScan *s, Slice text, char kind)
{
        *s = (JsonScan) { .rest = text, .end = kind == '[' ? ']' : '}' };
        return skip_sign(&s->rest, kind);
}

int json_scan_enter_next(JsonScan *s)
{
        if (skip_sign(&s->rest, s->end))
                return 0;
        if (s->is_begun && !skip_sign(&s->rest, ','))
                return -EINVAL;
        s->is_begun = true;
        if (s->end == '}') {
                s->name = cut_value(&s->rest);
                if (s->name.len < 2 || s->name.data[0] != '"' || !skip_sign(&s->rest, ':'))
                        return -EINVAL;
        }
        skip_blanks(&s->rest);
        s->value = s->rest;
        return s->value.len > 0 ? 1 : -EINVAL;
}

void json_scan_leave(JsonScan *s, const JsonScan *inner)
{
        s->rest = inner->rest;
}

int json_scan_next(JsonScan *s)
{
        if (!TRY(json_scan_enter_next(s)))
                return 0;
        s->value = cut_value(&s->rest);
        return s->value.len > 0 ? 1 : -EINVAL;
}

int json_scan_parse_next(JsonScan *s, json_object **row)
{
        int r = json_scan_next(s);

        json_object_put(TAKE(*row));
        if (r <= 0)
                return r;
        TRY(json_parse(s->value.data, s->value.len, row));
        return 1;
}

Slice json_scan_find_start(Slice object, const char *name)
{
        JsonScan s;

        if (json_scan_begin(&s, object, '{'))
                while (json_scan_enter_next(&s) > 0) {
                        if (json_scan_is_named(&s, name))
                                return s.value;
                        if (cut_value(&s.rest).len == 0)
                                break;
                }
        return (Slice) { "", 0 };
}

Slice json_scan_find(Slice object, const char *name)
{
        Slice rest = json_scan_find_start(object, name);

        return cut_value(&rest);
}

size_t json_scan_count(Slice text)
{
        size_t n = 1;

        for (size_t i = 0; i < text.len; i++)
                if (text.data[i] == '"')
                        i = skip_string(text, i);
                else
                        n += text.data[i] == ',' || text.data[i] == '[' || text.data[i] == '{';
        return n;
}

void jsonw_repaired(StrBuf *b, Slice text)
{
        size_t start = 0, i = 0;

        jsonw_raw(b, "", 0); /* writes the separating comma, if one is needed */
        while (i < text.len) {
                size_t n = (unsigned char) text.data[i] < 0x80 ? 1 : str_utf8_sequence(text.data + i, text.len - i);

                if (n == 0) {
                        strbuf_add(b, text.data + start, i - start);
                        strbuf_adds(b, "\xef\xbf\xbd");
                        start = i + 1;
                }
                i += n ?: 1;
        }
        strbuf_add(b, text.data + start, text.len - start);
}

void jsonw_tree(StrBuf *b, json_object *o)
{
        const char *text = json_text(o);

        if (text)
                jsonw_repaired(b, (Slice) { text, strlen(text) });
        else
                b->error = -ENOMEM;
}

void jsonw_members(StrBuf *b, json_object *o)
{
        const char *text = json_text(o);

        if (!text)
                b->error = -ENOMEM;
        else if (json_object_is_type(o, json_type_object) && json_object_object_length(o) > 0)
                jsonw_raw(b, text + 1, strlen(text) - 2);
}
