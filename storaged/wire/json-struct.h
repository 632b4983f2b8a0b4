/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes a struct as a JSON object, by a table of its members. Pure; fuzzed.
 *
 *      static const JsonField disk_fields[] = {
 *              JSON_STRING(Disk, from, "from", JSON_REQUIRED),
 *              JSON_ENUM(Disk, state, "state", disk_states),
 *              JSON_UINT(Disk, size, "size", JSON_IF(Disk, has_size)),
 *              JSON_REST(Disk, rest),
 *              { 0 },
 *      };
 *
 * Members are written in the order of the table. By default a member is optional: if it is absent or null, the struct
 * keeps its zero, and a zero (NULL, false, 0, an empty array or list, an enum without a name) is not written.
 */
#include "base/macro.h"
#include "base/vec.h"
#include "wire/json-rows.h"

enum json_field_type {
        JSON_FIELD_STRING = 1,
        JSON_FIELD_CHARS,
        JSON_FIELD_INT,
        JSON_FIELD_UINT,
        JSON_FIELD_BOOL,
        JSON_FIELD_ENUM,
        JSON_FIELD_STRINGS,
        JSON_FIELD_STRUCT,
        JSON_FIELD_STRUCTS,
        JSON_FIELD_TREE,
        JSON_FIELD_REST,
};

typedef struct JsonField {
        enum json_field_type type; /* 0 ends the table */
        const char *key;
        size_t offset, size;      /* the member's offset and size; for an array of structs, the size of an item */
        const char *const *names; /* the names of an enum's values */
        size_t n_names;
        const struct JsonField *fields; /* the table of a nested struct */
        /* 1 + the offset of the bool that says whether the member is present; see JSON_IF() */
        size_t presence;
        bool is_required, is_always, is_lenient, is_literal;
} JsonField;

/* The following options may be appended to the arguments of a field macro such as JSON_STRING(). */
#define JSON_REQUIRED .is_required = true /* reading fails without the member; implies JSON_ALWAYS */
#define JSON_ALWAYS .is_always = true     /* the member is written even if false, 0 or empty, but not if NULL */
#define JSON_LENIENT .is_lenient = true   /* a value of another type, or an unknown name, counts as absent */
#define JSON_LITERAL .is_literal = true   /* a boolean is written as true or false, not as 1 or 0 */
/* Names a bool `has` in the struct that says whether the JSON member is present, so that 0 differs from "absent". */
#define JSON_IF(T, has) .presence = 1 + JSON_OFFSET(T, has, bool)

/* The offset of a member; does not compile if it has another type. */
#define JSON_OFFSET(T, m, M) _Generic(((T *) 0)->m, M: offsetof(T, m))
#define JSON_ROW(t, T, m, k, at, ...) \
        { .type = (t), .key = (k), .offset = (at), .size = sizeof(((T *) 0)->m), __VA_ARGS__ }

/* A member of type char *, which the struct owns. */
#define JSON_STRING(T, m, k, ...) JSON_ROW(JSON_FIELD_STRING, T, m, k, JSON_OFFSET(T, m, char *), __VA_ARGS__)
/* A member of type char[N]. A longer text is invalid. */
#define JSON_CHARS(T, m, k, ...) JSON_ROW(JSON_FIELD_CHARS, T, m, k, offsetof(T, m[0]), __VA_ARGS__)
/* Signed and unsigned integers of 32 or 64 bits; a value that does not fit is invalid. */
#define JSON_INT(T, m, k, ...) JSON_ROW(JSON_FIELD_INT, T, m, k, offsetof(T, m), __VA_ARGS__)
#define JSON_UINT(T, m, k, ...) JSON_ROW(JSON_FIELD_UINT, T, m, k, offsetof(T, m), __VA_ARGS__)
/* A member of type bool, read from a number, true or false. */
#define JSON_BOOL(T, m, k, ...) JSON_ROW(JSON_FIELD_BOOL, T, m, k, JSON_OFFSET(T, m, bool), __VA_ARGS__)
/* A member of an enum type, which is written as a name. `array` has the names, indexed by the enum's values. */
#define JSON_ENUM(T, m, k, array, ...) \
        JSON_ROW(JSON_FIELD_ENUM, T, m, k, offsetof(T, m), .names = (array), .n_names = ELEMENTSOF(array), __VA_ARGS__)
/* A member of type StrList. */
#define JSON_STRINGS(T, m, k, ...) JSON_ROW(JSON_FIELD_STRINGS, T, m, k, JSON_OFFSET(T, m, StrList), __VA_ARGS__)
/* An embedded struct. It counts as empty if none of its members is written. */
#define JSON_STRUCT(T, m, k, table, ...) \
        JSON_ROW(JSON_FIELD_STRUCT, T, m, k, offsetof(T, m), .fields = (table), __VA_ARGS__)
/* A member that is a VEC() of structs. */
#define JSON_STRUCTS(T, m, k, table, ...) \
        JSON_ROW(JSON_FIELD_STRUCTS, T, m.items[0], k, offsetof(T, m), .fields = (table), __VA_ARGS__)
/* A member of type json_object *, which holds a reference to a value that is only passed on. */
#define JSON_TREE(T, m, k, ...) JSON_ROW(JSON_FIELD_TREE, T, m, k, JSON_OFFSET(T, m, json_object *), __VA_ARGS__)
/* A json_object * that collects all unknown members, such as those of a newer release. Must be last in its table. */
#define JSON_REST(T, m) JSON_ROW(JSON_FIELD_REST, T, m, NULL, JSON_OFFSET(T, m, json_object *), )

/*
 * Reads the JSON object `o` into the struct `ret`. The struct members that `fields` lists must be zero beforehand, and
 * are zero again after a failure. Fails with -ENOMEM, or with -EBADMSG and the name of the invalid member in `err`,
 * which may be NULL.
 */
int json_struct_read(const JsonField *fields, json_object *o, void *ret, struct storaged_error *err);
/* Adds the members to an object. 0 or -ENOMEM, also if `o` is NULL. */
int json_struct_write(const JsonField *fields, const void *data, json_object *o);
/* Writes the struct into a new object. Returns NULL if memory is short. */
json_object *json_struct_new(const JsonField *fields, const void *data);
/* Frees the members in the table, and sets them to zero. */
void json_struct_deinit(const JsonField *fields, void *data);
