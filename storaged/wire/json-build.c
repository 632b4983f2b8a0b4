/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/json-build.h"

json_object *json_texts(const char *const *pairs)
{
        AUTO_JSON *o = json_object_new_object();

        for (; *pairs; pairs += 2)
                if (json_add_string(o, pairs[0], pairs[1]) < 0)
                        return NULL;
        return TAKE(o);
}

json_object *json_with(json_object *o, const char *key, json_object *value)
{
        if (json_add_new(o, key, value) >= 0)
                return o;
        json_object_put(o);
        return NULL;
}
