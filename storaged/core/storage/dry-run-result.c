/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the result of a dry run. The result is only advice, as the real call checks everything again. So it is not an
 * error if a JSON member can't be added for lack of memory.
 */
#include "core/storage/dry-run-result.h"

#include "wire/json-literal.h"
#include "wire/message-codes.h"
#include "wire/json-rows.h"

json_object *dry_run_result_new(void)
{
        return JSON_OBJECT(J_BOOL01("ok", false), J_VALUE("errors", json_empty_object()),
                           J_VALUE("errors_msg", json_empty_object()), J_VALUE("nodes", json_array()));
}

void dry_run_result_refuse_field(void *verdict, const struct storaged_error *err)
{
        if (json_get(json_get(verdict, "errors"), err->param))
                return;
        JSON_SET(json_get(verdict, "errors"), J_STRING(err->param, err->text));
        JSON_SET(json_get(verdict, "errors_msg"), J_VALUE(err->param, message_code_find(err->text)));
}

bool dry_run_result_has_errors(json_object *verdict)
{
        return json_object_object_length(json_get(verdict, "errors")) > 0;
}

json_object *dry_run_result_get_node(json_object *verdict, const char *node)
{
        json_object *rows = json_get(verdict, "nodes"), *row;

        for (size_t i = 0; (row = json_get_row(rows, i)); i++)
                if (str_eq(json_get_string(row, "node"), node))
                        return row;
        row = json_push_object(rows);
        JSON_SET(row, J_STRING("node", node), J_BOOL01("ok", true));
        return row;
}

void dry_run_result_refuse_node(json_object *row, const char *reason, const char *fix)
{
        if (!json_get_bool(row, "ok", false))
                return;
        (void) json_object_set_int(json_get(row, "ok"), 0);
        (void) message_code_add(row, "reason", reason);
        (void) message_code_add(row, "fix", fix);
}

void dry_run_result_finish(json_object *verdict)
{
        json_object *rows = json_get(verdict, "nodes");
        size_t n = json_count_rows(rows), n_ok = 0, n_offline = 0;

        for (size_t i = 0; i < n; i++) {
                n_ok += json_get_bool(json_get_row(rows, i), "ok", false);
                n_offline += json_get_bool(json_get_row(rows, i), "offline", false);
        }
        JSON_SET(verdict, J_BOOL01("ok", !dry_run_result_has_errors(verdict) && n_ok > 0 && n_ok + n_offline == n));
}
