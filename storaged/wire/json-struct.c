/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts structs to and from JSON, by a table of their members. Where the table gives only a member's size and not
 * its C type, the member is accessed with memcpy().
 */
#include "base/try.h"
#include "wire/json-struct.h"

#include <assert.h>

#define MEMBER(M, data, f) ((M *) ((const char *) (data) + (f)->offset))
#define PRESENCE(data, f) ((bool *) ((const char *) (data) + (f)->presence - 1))

typedef VEC(char) AnyVec;

static AnyVec get_vec(const JsonField *f, const void *data)
{
        AnyVec v;

        (void) memcpy(&v, MEMBER(const char, data, f), sizeof(v));
        return v;
}

static void set_number(const JsonField *f, void *data, uint64_t value)
{
        uint32_t small = (uint32_t) value;

        assert(f->size == sizeof(small) || f->size == sizeof(value));
        (void) memcpy(MEMBER(char, data, f), f->size == sizeof(small) ? (void *) &small : (void *) &value, f->size);
}

static uint64_t get_number(const JsonField *f, const void *data)
{
        uint64_t value;
        uint32_t small;

        if (f->size == sizeof(value)) {
                (void) memcpy(&value, MEMBER(const char, data, f), sizeof(value));
                return value;
        }
        assert(f->size == sizeof(small));
        (void) memcpy(&small, MEMBER(const char, data, f), sizeof(small));
        return f->type == JSON_FIELD_INT ? (uint64_t) (int64_t) (int32_t) small : small;
}

static void field_deinit(const JsonField *f, void *data)
{
        if (f->presence)
                *PRESENCE(data, f) = false;
        if (f->type == JSON_FIELD_STRUCT) {
                json_struct_deinit(f->fields, MEMBER(char, data, f));
                return;
        }
        if (f->type == JSON_FIELD_STRING)
                free(*MEMBER(char *, data, f));
        if (f->type == JSON_FIELD_STRINGS)
                strlist_deinit(MEMBER(StrList, data, f));
        if (f->type == JSON_FIELD_TREE || f->type == JSON_FIELD_REST)
                json_object_put(*MEMBER(json_object *, data, f));
        if (f->type == JSON_FIELD_STRUCTS) {
                AnyVec v = get_vec(f, data);

                for (size_t i = 0; i < v.n; i++)
                        json_struct_deinit(f->fields, v.items + i * f->size);
                free(v.items);
        }
        (void) memset(MEMBER(char, data, f), 0, f->type == JSON_FIELD_STRUCTS ? sizeof(AnyVec) : f->size);
}

void json_struct_deinit(const JsonField *fields, void *data)
{
        for (const JsonField *f = fields; f->type; f++)
                field_deinit(f, data);
}

/* --- reading a struct from JSON */

/* Returns the value's text, or NULL if the value is not a string or contains a NUL. */
static const char *get_text(json_object *value)
{
        const char *text = json_object_is_type(value, json_type_string) ? json_object_get_string(value) : NULL;

        return text && strlen(text) == (size_t) json_object_get_string_len(value) ? text : NULL;
}

static int read_text(const JsonField *f, const char *text, void *data)
{
        if (!text)
                return -EBADMSG;
        if (f->type == JSON_FIELD_STRING)
                return (*MEMBER(char *, data, f) = strdup(text)) ? 0 : -ENOMEM;
        if (f->type == JSON_FIELD_CHARS && strlen(text) < f->size) {
                (void) memcpy(MEMBER(char, data, f), text, strlen(text) + 1);
                return 0;
        }
        for (size_t i = 0; i < f->n_names; i++)
                if (str_eq(f->names[i], text)) {
                        set_number(f, data, i);
                        return 0;
                }
        return -EBADMSG;
}

static int read_number(const JsonField *f, json_object *value, void *data)
{
        int64_t n;
        uint64_t bits;

        if (!json_object_is_type(value, json_type_int))
                return -EBADMSG;
        n = json_object_get_int64(value);
        bits = n < 0 ? (uint64_t) n : json_object_get_uint64(value);
        set_number(f, data, bits);
        if (f->type == JSON_FIELD_INT ? bits != (uint64_t) n : n < 0)
                return -EBADMSG;
        return get_number(f, data) == bits ? 0 : -EBADMSG;
}

static int read_array(const JsonField *f, json_object *rows, void *data)
{
        AnyVec v = { .size = json_count_rows(rows) };
        int r = json_object_is_type(rows, json_type_array) ? 0 : -EBADMSG;

        if (f->type == JSON_FIELD_STRINGS) {
                for (size_t i = 0; r >= 0 && i < v.size; i++) {
                        const char *text = get_text(json_get_row(rows, i));

                        r = text ? strlist_adds(MEMBER(StrList, data, f), text) : -EBADMSG;
                }
                return r;
        }
        if (v.size > 0 && !(v.items = calloc(v.size, f->size)))
                return -ENOMEM;
        for (; r >= 0 && v.n < v.size; v.n++)
                r = json_struct_read(f->fields, json_get_row(rows, v.n), v.items + v.n * f->size, NULL);
        (void) memcpy(MEMBER(char, data, f), &v, sizeof(v));
        return r;
}

static int read_value(const JsonField *f, json_object *value, void *data)
{
        switch (f->type) {
        case JSON_FIELD_STRING:
        case JSON_FIELD_CHARS:
        case JSON_FIELD_ENUM:
                return read_text(f, get_text(value), data);
        case JSON_FIELD_INT:
        case JSON_FIELD_UINT:
                return read_number(f, value, data);
        case JSON_FIELD_BOOL:
                if (!json_object_is_type(value, json_type_boolean) && !json_object_is_type(value, json_type_int))
                        return -EBADMSG;
                *MEMBER(bool, data, f) = json_object_get_boolean(value);
                return 0;
        case JSON_FIELD_STRINGS:
        case JSON_FIELD_STRUCTS:
                return read_array(f, value, data);
        case JSON_FIELD_STRUCT:
                return json_struct_read(f->fields, value, MEMBER(char, data, f), NULL);
        default:
                *MEMBER(json_object *, data, f) = json_object_get(value);
                return 0;
        }
}

/* Reads one member. Returns 1 if the member was read, and 0 if it counts as absent. */
static int read_field(const JsonField *f, json_object *o, void *data, struct storaged_error *err)
{
        json_object *value = json_get(o, f->key);
        int r;

        if (!value)
                return f->is_required ? error_set(err, -EBADMSG, MSG(MEMBER_MISSING, "'%s' is missing"), f->key) : 0;
        r = read_value(f, value, data);
        if (r == -EBADMSG && f->is_lenient && !f->is_required) {
                field_deinit(f, data);
                return 0;
        }
        if (r < 0)
                return r == -EBADMSG ? error_set(err, r, MSG(IS_INVALID, "'%s' is invalid"), f->key) : error_oom(err);
        if (f->presence)
                *PRESENCE(data, f) = true;
        return 1;
}

/* Copies the members that `to` lacks. */
static int add_missing(json_object *to, json_object *from)
{
        json_object_object_foreach (from, key, value)
                if (!json_object_object_get_ex(to, key, NULL) && json_add(to, key, json_object_get(value)) < 0)
                        return -ENOMEM;
        return 0;
}

int json_struct_read(const JsonField *fields, json_object *o, void *ret, struct storaged_error *err)
{
        const JsonField *last = fields;
        json_object *rest = NULL;
        int r = 0;

        if (!json_object_is_type(o, json_type_object))
                return error_set(err, -EBADMSG, MSG(NOT_OBJECT, "it is not an object"));
        while (last->type && last->type != JSON_FIELD_REST)
                last++;
        if (last->type) {
                rest = *MEMBER(json_object *, ret, last) = json_object_new_object();
                r = !rest || add_missing(rest, o) < 0 ? error_oom(err) : 0;
        }
        for (const JsonField *f = fields; r >= 0 && f < last; f++) {
                r = read_field(f, o, ret, err);
                if (r > 0 && rest)
                        json_object_object_del(rest, f->key);
        }
        if (r < 0)
                json_struct_deinit(fields, ret);
        if (r < 0)
                return r;
        return 0;
}

/* --- writing a struct as JSON */

static int write_strings(const char *key, const StrList *list, json_object *o)
{
        json_object *rows = json_object_new_array();

        TRY(json_add_new(o, key, rows));
        for (size_t i = 0; i < list->n; i++)
                TRY(json_push(rows, json_object_new_string(list->items[i])));
        return 0;
}

static int write_structs(const JsonField *f, AnyVec v, json_object *o)
{
        json_object *rows = json_object_new_array();
        int r = json_add_new(o, f->key, rows);

        for (size_t i = 0; r >= 0 && i < v.n; i++)
                r = json_struct_write(f->fields, v.items + i * f->size, json_push_object(rows));
        return r;
}

static int write_struct(const JsonField *f, const void *data, bool is_wanted, json_object *o)
{
        AUTO_JSON *inner = json_struct_new(f->fields, MEMBER(const char, data, f));

        if (inner && !is_wanted && json_object_object_length(inner) == 0)
                return 0;
        return json_add_new(o, f->key, TAKE(inner));
}

/* Writes one member. With `is_wanted`, the member is written even if it is zero. */
static int write_field(const JsonField *f, const void *data, bool is_wanted, json_object *o)
{
        const void *member = MEMBER(const char, data, f);

        switch (f->type) {
        case JSON_FIELD_STRING:
                return json_add_string(o, f->key, *(char *const *) member);
        case JSON_FIELD_CHARS:
                return (is_wanted ? json_add_string : json_add_text)(o, f->key, member);
        case JSON_FIELD_ENUM:
                assert(get_number(f, data) < f->n_names);
                return json_add_string(o, f->key, f->names[get_number(f, data)]);
        case JSON_FIELD_INT:
                return is_wanted || get_number(f, data) ? json_add_int(o, f->key, (int64_t) get_number(f, data)) : 0;
        case JSON_FIELD_UINT:
                return is_wanted || get_number(f, data) ? json_add_uint(o, f->key, get_number(f, data)) : 0;
        case JSON_FIELD_BOOL:
                if (!is_wanted && !*(const bool *) member)
                        return 0;
                return f->is_literal ? json_add_new(o, f->key, json_object_new_boolean(*(const bool *) member))
                                     : json_add_bool01(o, f->key, *(const bool *) member);
        case JSON_FIELD_STRINGS:
                return is_wanted || ((const StrList *) member)->n > 0 ? write_strings(f->key, member, o) : 0;
        case JSON_FIELD_STRUCTS:
                return is_wanted || get_vec(f, data).n > 0 ? write_structs(f, get_vec(f, data), o) : 0;
        case JSON_FIELD_STRUCT:
                return write_struct(f, data, is_wanted, o);
        default:
                if (!*(json_object *const *) member)
                        return 0;
                return f->type == JSON_FIELD_REST
                               ? add_missing(o, *(json_object *const *) member)
                               : json_add(o, f->key, json_object_get(*(json_object *const *) member));
        }
}

int json_struct_write(const JsonField *fields, const void *data, json_object *o)
{
        int r = o ? 0 : -ENOMEM;

        for (const JsonField *f = fields; r >= 0 && f->type; f++)
                if (!f->presence || *PRESENCE(data, f))
                        r = write_field(f, data, f->presence || f->is_required || f->is_always, o);
        return r;
}

json_object *json_struct_new(const JsonField *fields, const void *data)
{
        AUTO_JSON *o = json_object_new_object();

        return json_struct_write(fields, data, o) < 0 ? NULL : TAKE(o);
}
