/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A struct with every type of member, for the unit test and the fuzzer of wire/json-struct.h. */
#include "wire/json-struct.h"

typedef struct Part {
        char *id;
        uint64_t size;
        bool has_size;
} Part;

typedef struct Sample {
        char *name, tag[4];
        int level;
        uint32_t count;
        int64_t time;
        bool is_on, is_true;
        enum { STATE_NONE, STATE_NEW, STATE_DONE } state, mood;
        StrList words;
        Part first;
        VEC(Part) parts;
        json_object *tree, *rest;
} Sample;

static const char *const states[] = { [STATE_NEW] = "new", [STATE_DONE] = "done" };

static const JsonField part_fields[] = {
        JSON_STRING(Part, id, "id"),
        JSON_UINT(Part, size, "size", JSON_IF(Part, has_size)),
        { 0 },
};

static const JsonField sample_fields[] = {
        JSON_STRING(Sample, name, "name", JSON_REQUIRED),
        JSON_CHARS(Sample, tag, "tag"),
        JSON_INT(Sample, level, "level"),
        JSON_UINT(Sample, count, "count"),
        JSON_INT(Sample, time, "time"),
        JSON_BOOL(Sample, is_on, "on", JSON_ALWAYS),
        JSON_BOOL(Sample, is_true, "true", JSON_LITERAL),
        JSON_ENUM(Sample, state, "state", states),
        JSON_ENUM(Sample, mood, "mood", states, JSON_LENIENT),
        JSON_STRINGS(Sample, words, "words"),
        JSON_STRUCT(Sample, first, "first", part_fields),
        JSON_STRUCTS(Sample, parts, "parts", part_fields),
        JSON_TREE(Sample, tree, "tree"),
        JSON_REST(Sample, rest),
        { 0 },
};

static inline void sample_deinit(Sample *s)
{
        json_struct_deinit(sample_fields, s);
}
