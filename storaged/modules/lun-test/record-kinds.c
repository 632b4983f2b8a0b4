/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/record-kinds.h"

#include "core/job/record-table.h"
#include "modules/lun-test/journal.h"

static bool is_journal(json_object *record)
{
        AUTO(lun_test_deinit) LunTest t = { 0 };

        return lun_test_parse(record, &t) >= 0;
}

static bool is_result(json_object *record)
{
        AUTO(results_deinit) TestResults results = { 0 };

        return results_read_record(record, &results) >= 0;
}

static int work_of_lun_test(json_object *record, Work w, WorkList *list)
{
        work_take_task(record, &w);
        w.node = WORK_TEXT(record, "node");
        w.step = WORK_TEXT(record, "step");
        w.undo = "pvesm lun test {name} --abort";
        if (str_eq(w.step, LUN_TEST_STEP_HOLD)) {
                w.state = WORK_WAITING;
                w.resume = "pvesm lun test {name} --continue";
        }
        return work_list_add(list, &w);
}

const RecordKind lun_test_record_kind = {
        .path = OURS "lun-tests/*.json",
        ABOUT("0.6.0", "The journal of a LUN's test. Written before each step, and removed after the clean-up."),
        .decision = "0157",
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .name_key = "wwid",
        .is_valid = is_journal,
        .remedy = "remove it; then remove the keys from LUN {name} with `sg_persist`, and zero 16 MiB from 16 MiB on",
        WORK("lun-test", work_of_lun_test, 105),
        SETTLED(BY_ANY_NODE, "Another node cleans the LUN. The journal stays until the lost node is back, removed or "
                             "confirmed to be off. A held test waits for the administrator."),
};

const RecordKind lun_test_result_record_kind = {
        .path = OURS "array-results/*.json",
        ABOUT("0.6.0", "The result of a LUN's last test, and earlier ones that it has not replaced. They apply to the "
                       "LUN's array."),
        .decision = "0157",
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .restore = RESTORE_MISSING,
        .name_key = "wwid",
        .is_valid = is_result,
        .remedy = "run `pvesm lun-test remove {name}`, and test the array again",
};

static const RecordKind permit_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "lun-test/*",
        ABOUT("0.6.0", "Permits a running test to write to its LUN from this node. Written by the test's workers."),
        .decision = "0157",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const lun_test_record_kinds[] = {
        &lun_test_record_kind,
        &lun_test_result_record_kind,
        &permit_record_kind,
        NULL,
};
