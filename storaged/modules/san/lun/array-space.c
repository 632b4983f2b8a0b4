/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The warning is the unit attention 6/38/07, which the kernel passes on as an event. An array never says that it has
 * space again, so the alarm ends a day after the last warning.
 */
#include "modules/san/lun/array-space.h"

#include <time.h>

#include "base/log.h"
#include "core/job/record.h"
#include "modules/san/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ATTENTION "THIN_PROVISIONING_SOFT_THRESHOLD_REACHED"
#define VALID_FOR_S (24 * 3600)
#define SPACING_S 60 /* some arrays repeat the warning for each write */

/* Returns the WWID of the LUN that has this SCSI address, or else the address. */
static const char *name_lun(json_object *inventory, const char *hctl)
{
        JSON_EACH (lun, json_get(inventory, "luns"))
                if (json_find_row(json_get(lun, "paths"), "hctl", hctl))
                        return json_get_string(lun, "wwid") ?: hctl;
        return hctl;
}

/* Returns {LUN: the time of its last warning}. The record is below /run, so reading it does not block. */
static json_object *load_warnings(const Core *c)
{
        json_object *warnings = NULL;

        (void) record_load(&c->paths, &array_warnings_record_kind, NULL, &warnings, NULL);
        return warnings ?: json_empty_object();
}

void array_space_note_event(Core *c, json_object *inventory, const Uevent *e)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *warnings = NULL;
        const char *lun;

        if (!str_eq(e->attention, ATTENTION))
                return;
        lun = name_lun(inventory, e->name);
        warnings = load_warnings(c);
        if (time(NULL) - json_get_int(warnings, lun, 0) < SPACING_S)
                return;
        JSON_SET(warnings, J_INT(lun, time(NULL)));
        if (record_store(&c->paths, &array_warnings_record_kind, NULL, warnings, NULL, &err) < 0)
                log_warning("%s", err.text);
}

void problems_of_array_space(Problems *list)
{
        AUTO_JSON *warnings = load_warnings(list->core);

        json_object_object_foreach (warnings, lun, when) {
                const Problem p = { "ARRAY_NEARLY_FULL", SEVERITY_WARNING, .lun = lun,
                                    .remedy = MSG(ADD_SPACE_ARRAY_POOL_FREE_WARNING,
                                                  "add space to the array's pool, or free some there; this warning "
                                                  "ends a day after the array's last one"),
                                    .alarm = { .name = "array-space", .is_immediate = true } };

                if (time(NULL) - json_object_get_int64(when) < VALID_FOR_S)
                        problem_add(list, &p,
                                    MSG(ARRAY_WARNS_POOL_LUN_NEARLY_FULL,
                                        "the array warns that the pool of LUN %s is nearly full"),
                                    lun);
        }
}
