/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts declared parameters to rows of a route's table, and checks them like all others. */
#include "api/declared.h"

#include <errno.h>

#include "wire/json.h"

/* 0 or -ENOMEM. The caller frees ret->values. */
static int declared_param(json_object *declared, ParamSpec *ret)
{
        const char *type = json_get_string(declared, "type"), **values = NULL;
        json_object *list = json_get(declared, "values");
        size_t n = json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;

        if (n > 0 && !(values = calloc(n + 1, sizeof(*values))))
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                values[i] = json_object_get_string(json_object_array_get_idx(list, i));
        *ret = (ParamSpec) {
                .name = json_get_string(declared, "name"),
                .type = n > 0                     ? PARAM_ENUM
                        : str_eq(type, "integer") ? PARAM_INTEGER
                        : str_eq(type, "boolean") ? PARAM_BOOLEAN
                                                  : PARAM_STRING,
                .flags = json_get_bool(declared, "required", false) ? PARAM_REQUIRED : 0,
                .min = json_get_int(declared, "min", 0),
                .max = json_get_int(declared, "max", 0),
                .max_length = (uint32_t) json_get_uint(declared, "max-length", 0),
                .values = values,
                .description = json_get_string(declared, "description"),
        };
        return 0;
}

int declared_check(const Type *type, json_object *declared, const Params *given, DeclaredArgs *ret,
                   struct storaged_error *err)
{
        size_t n = declared ? json_object_array_length(declared) : 0;
        AUTO(freep) ParamSpec *specs = calloc(n + 1, sizeof(*specs));
        int r = specs ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < n; i++)
                r = declared_param(json_object_array_get_idx(declared, i), &specs[i]);
        if (r >= 0)
                r = params_check(given, specs, false, err);
        for (size_t i = 0; specs && i < n; i++)
                free((void *) specs[i].values);
        for (size_t i = 0; r >= 0 && i < given->n; i++) {
                const Property *p = type_find_property(type, given->items[i].name);
                struct storaged_pair pair = { given->items[i].name, given->items[i].value };

                r = p ? property_check(p, pair.value, err) : 0;
                if (r >= 0)
                        r = VEC_PUSH(ret, pair);
        }
        return r < 0 ? r : 0;
}
