/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest is affected if its configuration refers to the storage, and it is on the node that has the problem. */
#include "core/doctor/affects.h"

#include <errno.h>

#include "base/log.h"
#include "core/config/config.h"
#include "core/doctor/doctor.h"
#include "core/guest/guest.h"
#include "wire/json-rows.h"

static const char *storage_in_trouble(const Core *c, json_object *row)
{
        const char *check = json_get_string(row, "check"), *object = json_get_string(row, "object");

        if (!check)
                return json_get(row, "reason") || json_get(row, "node_reason") ? json_get_string(row, "storage") : NULL;
        if (!str_skip(check, "storage") && !str_eq(check, "identity"))
                return NULL;
        return doctor_is_problem(row) && config_find(c->config, object) ? object : NULL;
}

static int add_to_row(const Core *c, const Inventory *guests, json_object *row)
{
        json_object *storages = json_get(row, "storages"),
                    *affects = json_ensure(row, "affects", json_object_new_array);
        int r = guests_add_users(guests, storage_in_trouble(c, row), json_get_string(row, "node"), affects);

        for (size_t i = 0; r >= 0 && i < json_count_rows(storages); i++)
                r = guests_add_users(guests, json_object_get_string(json_get_row(storages, i)), NULL, affects);
        return r;
}

static int affects_run(Job *j, void *answer, json_object **ret, struct storaged_error *err)
{
        json_object *rows = json_get(answer, "checks") ? json_get(answer, "checks") : answer;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        bool is_read = false;
        const Core *c = job_get_core(j);

        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);

                if (!json_get(row, "storages") && !storage_in_trouble(c, row))
                        continue;
                if (!is_read && job_guests_recorded(j, &guests, err) < 0) {
                        log_debug("%s", err->text); /* the problems themselves must still be shown */
                        break;
                }
                is_read = true;
                if (add_to_row(c, &guests, row) < 0)
                        return error_set(err, -ENOMEM, "out of memory");
        }
        *ret = json_object_get(answer);
        return 0;
}

void affects_add(Core *c, json_object *answer, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) { .name = "affects",
                               .id = "guests",
                               .run = affects_run,
                               .data = json_object_get(answer),
                               .free_data = json_release },
                  fn, userdata);
}
