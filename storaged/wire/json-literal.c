/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/json-literal.h"

#include "base/alloc.h"

json_object *json_checked(json_object *value)
{
        alloc_check(value);
        return value;
}

json_object *json_empty_object(void)
{
        return json_checked(json_object_new_object());
}

json_object *json_array(void)
{
        return json_checked(json_object_new_array());
}

json_object *json_string(const char *text)
{
        return text ? json_checked(json_new_text(text)) : NULL;
}

json_object *json_nonempty_string(const char *text)
{
        return text && *text ? json_string(text) : NULL;
}

void json_array_append(json_object *array, json_object *value)
{
        alloc_check(json_push(array, value) >= 0);
}

void json_set_or_null(json_object *object, const char *key, json_object *value)
{
        alloc_check(json_add(object, key, value) >= 0);
}

json_object *json_set_members(json_object *object, const JsonMember *members)
{
        for (const JsonMember *member = members; member->key; member++)
                if (member->value)
                        json_set_or_null(object, member->key, member->value);
        return object;
}
