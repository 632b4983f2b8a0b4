/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-record/record.h"
#include "modules/guest-domain/stranded.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/guest/domain/definitions.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int job_stranded_collect(Job *j, Inventory *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory all = { 0 };
        int r;

        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_online && !m->is_local)
                        strlist_append(&offline, m->name);
        r = job_add_published_guests(j, &offline, &all, err);
        INVENTORY_EACH (g, &all) {
                AUTO_JSON *record = NULL;

                if (r >= 0 && g->uuid)
                        r = job_record_read(j, &domain_record_kind, g->uuid, &record, err);
                if (str_eq(json_get_string(record, "node") ?: g->node, g->node) && inventory_add(ret, g) < 0)
                        return error_oom(err);
        }
        return r;
}

int job_stranded_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *rows = json_array();

        TRY(job_stranded_collect(j, &guests, err));
        INVENTORY_EACH (g, &guests)
                json_array_append(rows, guest_to_json(g));
        *ret = TAKE(rows);
        return 0;
}

char *job_find_home_node(Job *j, const char *uuid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the doctor reports a damaged record */
        AUTO_JSON *record = NULL;

        (void) job_record_read(j, &domain_record_kind, uuid, &record, &ignored);
        return xstrdup(json_get_string(record, "node"));
}
