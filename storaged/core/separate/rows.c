/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/separate/rows.h"

const char *row_text(json_object *row, const char *key)
{
        const char *text = json_get_string(row, key);

        return text ? text : "";
}

bool row_is(json_object *row, const char *key, const char *value)
{
        return str_eq(json_get_string(row, key), value);
}

json_object *row_list(json_object *row, const char *key)
{
        return json_ensure(row, key, json_object_new_array);
}

int row_printf(json_object *row, const char *key, const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = str_vprintf(&text, fmt, ap);
        va_end(ap);
        return r < 0 ? r : json_add_string(row, key, text);
}
