/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of volume groups that a storage's worker can't make, because it sees only its own devices on one node. */
#include "core/doctor/doctor.h"

#include "core/san/lun.h"
#include "core/storage/group.h"
#include "wire/json-rows.h"

static void report_lookalike(Doctor *d, const char *wwid, json_object *of)
{
        const char *storage = json_get_string(of, "storage"), *vg = json_get_string(of, "vg");
        AUTO(freep) char *action = NULL;

        if (str_eq(json_get_string(of, "kind"), "copy")) {
                (void) str_printf(&action, "when the copy is no longer needed here, run `pvesm lun remove %s --force`",
                                  wwid);
                doctor_row(d, "warning", "VG_COPY", storage, action,
                           "LUN %s has a copy of volume group %s, such as a snapshot of the array: storaged does not "
                           "use it, but LVM's own commands may",
                           wwid, vg);
        } else {
                doctor_row(d, "warning", "VG_NAMESAKE", storage,
                           "if it belongs to a guest, run `pvesm vg guard` on each node",
                           "LUN %s has another volume group called %s: storaged does not use it, but LVM's own "
                           "commands may",
                           wwid, vg);
        }
}

static void take_luns(Doctor *d, const char *object, json_object *inventory, const struct storaged_error *err)
{
        json_object *lun, *of;

        (void) object, (void) err; /* the plugin's own check reports it */
        for (size_t i = 0; (lun = json_get_row(json_get(inventory, "luns"), i)); i++)
                for (size_t k = 0; (of = json_get_row(json_get(lun, "lookalike_of"), k)); k++)
                        report_lookalike(d, json_get_string(lun, "wwid"), of);
}

void check_lookalikes(Doctor *d)
{
        const Config *config = d->core->config;
        bool has_group = false;
        JobCall *call;

        for (size_t i = 0; i < config->n_storages; i++)
                has_group |= group_get_name(config->storages[i]) != NULL;
        call = has_group ? doctor_ask(d, "", take_luns) : NULL;
        if (call)
                luns_query(d->core, 0, job_call_on_reply, call);
}
