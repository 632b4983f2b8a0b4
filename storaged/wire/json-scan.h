/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Walks JSON text without building a tree, because a tree takes ten to several hundred times the size of the text. The
 * scanner only finds where each value ends, and leaves its validation to json_parse(). Does no I/O, and is fuzzed.
 */
#include <string.h>

#include "wire/json.h"
#include "wire/protocol/http.h"

typedef struct JsonScan {
        Slice rest;
        char end; /* ']' or '}' */
        bool is_begun;
        Slice name, value; /* the current item; the name includes its quotes, and is empty in an array */
} JsonScan;

/* Begins to scan an array or object; `kind` is '[' or '{'. Returns false if the text begins with something else. */
bool json_scan_begin(JsonScan *s, Slice text, char kind);
/* Advances to the next item. Returns 1, 0 at the end, or -EINVAL. */
int json_scan_next(JsonScan *s);
/*
 * Like json_scan_next(), but s->value extends to the end of the text, so that nothing is read twice. Scan that value to
 * its end with another JsonScan, and pass that to json_scan_leave().
 */
int json_scan_enter_next(JsonScan *s);
void json_scan_leave(JsonScan *s, const JsonScan *inner);
/* Like json_scan_next(), but also replaces *row by the parsed value. */
int json_scan_parse_next(JsonScan *s, json_object **row);

static inline bool json_scan_is_named(const JsonScan *s, const char *name)
{
        return s->name.len == strlen(name) + 2 && memcmp(s->name.data + 1, name, s->name.len - 2) == 0;
}

/* The text of an object's member; its length is 0 if there is none. */
Slice json_scan_find(Slice object, const char *name);
/* The same, but the result extends to the end of `object`, which may be incomplete. */
Slice json_scan_find_start(Slice object, const char *name);
/* An upper limit for the number of values in the text, at any depth. */
size_t json_scan_count(Slice text);

/*
 * Appends JSON text like jsonw_raw(), but replaces invalid UTF-8 with U+FFFD. That is needed because json-c prints
 * invalid UTF-8, which json_parse() would refuse.
 */
void jsonw_repaired(StrBuf *b, Slice text);
/* Appends a tree, and repairs invalid UTF-8 as jsonw_repaired() does. */
void jsonw_tree(StrBuf *b, json_object *o);
/* Like jsonw_tree(), but appends the members of an object without its braces. */
void jsonw_members(StrBuf *b, json_object *o);
