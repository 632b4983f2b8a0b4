/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds two things to the doctor's findings for the API: the codes of their messages, and the time when each problem
 * began.
 */
#include <time.h>

#include "core/problem/doctor.h"
#include "wire/json-literal.h"
#include "wire/message-codes.h"
#include "wire/json-rows.h"
#include "wire/first-seen.h"

bool doctor_is_problem(json_object *row)
{
        const char *severity = json_get_string(row, "severity");

        return str_eq(severity, "warning") || str_eq(severity, "error");
}

void doctor_annotate(Doctor *d)
{
        static const char *const keys[] = { "node", "code", "object", NULL };
        AUTO_JSON *problems = json_array();

        for (size_t i = 0; i < json_count_rows(d->rows); i++) {
                json_object *row = json_get_row(d->rows, i);

                if (!doctor_is_problem(row) && !json_get(row, "action"))
                        continue;
                message_code_annotate(row, "summary");
                message_code_annotate(row, "action");
                if (doctor_is_problem(row))
                        json_array_append(problems, json_object_get(row));
        }
        if (d->report)
                first_seen_update(&d->core->first_seen, d->report, problems, keys, time(NULL));
}
