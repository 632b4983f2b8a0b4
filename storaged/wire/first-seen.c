/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers when each problem was first reported. The caller's *memory has the form {SOURCE: {KEY: time}}. A failed
 * allocation is ignored, because it only makes a problem look newer than it is.
 */
#include "wire/first-seen.h"

#include "wire/json-literal.h"
#include "wire/json-rows.h"

void first_seen_update(json_object **memory, const char *source, json_object *rows, const char *const *keys,
                       int64_t now)
{
        json_object *before = json_get(*memory, source), *present = json_empty_object();

        for (size_t i = 0; i < json_count_rows(rows); i++) {
                AUTO(strbuf_deinit) StrBuf key = STRBUF_INIT;
                json_object *row = json_get_row(rows, i);
                int64_t since;

                for (const char *const *k = keys; *k; k++)
                        strbuf_addf(&key, "%s\n", json_get_string(row, *k) ? json_get_string(row, *k) : "");
                if (strbuf_error(&key) < 0 || !json_object_is_type(row, json_type_object) || json_get(row, "since"))
                        continue;
                since = json_get_int(before, key.data, now);
                JSON_SET(present, J_INT(key.data, since));
                JSON_SET(row, J_INT("since", since));
        }
        if (!*memory)
                *memory = json_empty_object();
        JSON_SET(*memory, J_VALUE(source, present));
}
