/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Walks JSON text without building a tree, which takes ten to several hundred times its size. It only finds where the
 * values end: json_parse() checks each piece. Pure; fuzzed.
 */
#include "wire/json.h"
#include "wire/protocol/http.h"

typedef struct JsonScan {
        Slice rest;
        char end; /* ']' or '}' */
        bool is_begun;
        Slice name, value; /* of the current item; the name with its quotes, and empty in an array */
} JsonScan;

/* `kind`: '[' or '{'. False if the text begins with something else. */
bool json_scan_begin(JsonScan *s, Slice text, char kind);
/* 1: there is another item; 0: the end; -EINVAL. */
int json_scan_next(JsonScan *s);
/* The same, and replaces *row by the parsed value. */
int json_scan_parse_next(JsonScan *s, json_object **row);
bool json_scan_is_named(const JsonScan *s, const char *name);
/* The text of an object's member; its length is 0 if there is none. */
Slice json_scan_find(Slice object, const char *name);
/* An upper limit for the number of values in the text, at any depth. */
size_t json_scan_count(Slice text);

/* As jsonw_raw(), with U+FFFD for invalid UTF-8: json-c prints that, but json_parse() refuses it. */
void jsonw_repaired(StrBuf *b, Slice text);
/* Appends a tree in that way. */
void jsonw_tree(StrBuf *b, json_object *o);
/* The same for the members of an object, without its braces. */
void jsonw_members(StrBuf *b, json_object *o);
