/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/doctor-luns.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/san/multipath/multipath-config.h"
#include "modules/san/record-kinds.h"

static int read_removals(Core *c, void *doctor, struct storaged_error *err)
{
        Doctor *d = doctor;
        AUTO(record_list_deinit) RecordList journals = { 0 };

        TRY(record_list(&c->paths, &lun_removal_record_kind, &journals, err));
        VEC_EACH (journal, &journals) {
                const char *wwid = journal->name, *step = json_get_string(journal->data, "step");

                if (!step && record_damaged(&c->paths, &lun_removal_record_kind, wwid, err) < 0) {
                        problem_add(&d->problems, &(Problem) { "LUN_REMOVAL", SEVERITY_WARNING, .lun = wwid }, "%s",
                                    err->text);
                        continue;
                }
                AUTO(freep)
                char *action = xasprintf(str_eq(step, "unmap")
                                                 ? MSG(UNMAP_LUN_ARRAY_RUN_REMOVE_AGAIN,
                                                       "unmap the LUN on the array, then run pvesm lun remove %s again")
                                                 : MSG(RUN_LUN_REMOVE_AGAIN_UNLESS_TASK,
                                                       "run pvesm lun remove %s again, unless a task is doing it now"),
                                         wwid);
                problem_add(&d->problems, &(Problem) { "LUN_REMOVAL", SEVERITY_WARNING, .lun = wwid, .remedy = action },
                            PUBLIC_MSG(LUN_REMOVAL_UNFINISHED, "the removal of this LUN is unfinished; next step: %s",
                                       step),
                            step);
        }
        return 0;
}

void check_luns(Doctor *d)
{
        const char *error = multipath_config_get_error(d->core);

        if (error)
                problem_add(&d->problems,
                            &(Problem) { "MULTIPATH_CFG", SEVERITY_ERROR, .object = "multipath.cfg",
                                         .remedy = PUBLIC_MSG(
                                                 DO_CORRECT_MULTIPATH,
                                                 "correct it; pvesm lun multipath shows whether it is applied") },
                            PUBLIC_MSG(MULTIPATH_NOT_APPLIED,
                                       "the cluster's multipath.cfg is not applied on this node: %s", reason),
                            error);
        else if (multipath_config_is_applied(d->core))
                problem_add(&d->problems, &(Problem) { "MULTIPATH_CFG", SEVERITY_OK },
                            MSG(CLUSTER_MULTIPATH_CFG_APPLIED, "the cluster's multipath.cfg is applied"));
        doctor_read_files(d, "removals of LUNs", read_removals, d);
}
