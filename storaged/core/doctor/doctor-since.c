/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the API adds to the doctor's rows: the codes of their sentences, and since when each problem exists. */
#include <time.h>

#include "core/doctor/doctor.h"
#include "core/storage/storage.h"
#include "wire/catalog.h"
#include "wire/json-rows.h"
#include "wire/onset.h"

bool doctor_is_problem(json_object *row)
{
        const char *severity = json_get_string(row, "severity");

        return str_eq(severity, "warning") || str_eq(severity, "error");
}

/* The state of a storage is known without the doctor, and so for longer. */
static void add_storage_time(Core *c, json_object *row)
{
        const char *code = json_get_string(row, "code");
        const StorageConfig *s = config_find(c->config, json_get_string(row, "object"));

        if (s && str_eq(json_get_string(row, "node"), c->node) &&
            (str_eq(code, "UNRESPONSIVE") || str_eq(code, "INACTIVE")))
                (void) json_add_uint(row, "since", storage_get_status(c, s)->since);
}

void doctor_annotate(Doctor *d)
{
        static const char *const keys[] = { "node", "code", "object", NULL };
        AUTO_JSON *problems = json_object_new_array();

        for (size_t i = 0; i < json_count_rows(d->rows); i++) {
                json_object *row = json_get_row(d->rows, i);

                if (!doctor_is_problem(row))
                        continue;
                catalog_annotate(row, "summary");
                catalog_annotate(row, "action");
                add_storage_time(d->core, row);
                (void) json_push(problems, json_object_get(row));
        }
        if (d->report)
                onset_mark(&d->core->onsets, d->report, problems, keys, time(NULL));
}
