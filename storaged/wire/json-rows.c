/* SPDX-License-Identifier: GPL-2.0-or-later */
/* These functions check the type first, because json-c aborts if an array function gets anything but an array. */
#include "wire/json-rows.h"

#include <errno.h>

#include "base/str.h"
#include "base/try.h"

size_t json_count_rows(json_object *rows)
{
        return json_object_is_type(rows, json_type_array) ? json_object_array_length(rows) : 0;
}

json_object *json_get_row(json_object *rows, size_t i)
{
        return i < json_count_rows(rows) ? json_object_array_get_idx(rows, i) : NULL;
}

json_object *json_find_row(json_object *rows, const char *key, const char *value)
{
        for (size_t i = 0; i < json_count_rows(rows); i++)
                if (str_eq(json_get_string(json_get_row(rows, i), key), value))
                        return json_get_row(rows, i);
        return NULL;
}

json_object *json_push_object(json_object *rows)
{
        json_object *row = json_object_is_type(rows, json_type_array) ? json_object_new_object() : NULL;

        return row && json_push(rows, row) >= 0 ? row : NULL;
}

int json_copy_members(json_object *to, json_object *from, const char *const *keys)
{
        if (!to)
                TRY(-ENOMEM);
        for (; *keys; keys++)
                if (json_get(from, *keys))
                        TRY(json_add(to, *keys, json_object_get(json_get(from, *keys))));
        return 0;
}

int json_increase(json_object *o, const char *key, uint64_t by)
{
        return json_add_uint(o, key, json_get_uint(o, key, 0) + by);
}

json_object *json_ensure(json_object *o, const char *key, json_object *(*make)(void) )
{
        if (!json_get(o, key))
                (void) json_add_new(o, key, make());
        return json_get(o, key);
}

void json_release(void *o)
{
        json_object_put(o);
}

int json_push_unique(json_object *strings, const char *text)
{
        for (size_t i = 0; i < json_count_rows(strings); i++)
                if (str_eq(json_object_get_string(json_get_row(strings, i)), text))
                        return 0;
        return json_push(strings, json_object_new_string(text));
}
