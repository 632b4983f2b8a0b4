/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps with which a setup may begin: the scan for its LUN, and the test of the LUN's array. Neither needs the
 * setup's journal, because a scan changes no LUN, and the test has a journal of its own.
 */
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/module.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/setup.h"
#include "modules/san/vg/vg.h"
#include "wire/json-rows.h"

#define EMPTY_LUNS_SHOWN 8u

/* Names the empty LUNs, because the caller has probably meant one of them. */
static int refuse_unknown_lun(Job *j, const char *wwid, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf empty = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        size_t n = 0;

        TRY(job_luns(j, NULL, 0, &matrix, err));
        JSON_EACH (lun, json_get(matrix, "luns"))
                if (str_eq(json_get_string(lun, "content"), "none") && n++ < EMPTY_LUNS_SHOWN)
                        strbuf_addf(&empty, "%s%s (%.1f GiB)", empty.len > 0 ? ", " : "", json_get_string(lun, "wwid"),
                                    (double) json_get_uint(lun, "size", 0) / (1u << 30));
        if (n == 0)
                return error_set(err, -ENODEV,
                                 MSG(SETUP_NO_EMPTY_LUN,
                                     "no node sees LUN %s, or another empty LUN: map it to the nodes on the array"),
                                 wwid);
        return error_set(err, -ENODEV,
                         MSG(SETUP_LUN_UNKNOWN,
                             "no node sees LUN %s: map it to the nodes on the array, or choose an empty LUN: %s%s"),
                         wwid, empty.data, n > EMPTY_LUNS_SHOWN ? ", ..." : "");
}

int job_setup_scan(Job *j, json_object *plan, struct storaged_error *err)
{
        const char *wwid = json_get_string(plan, "wwid");
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *matrix = NULL;

        if (!json_get_bool(plan, "scan", false))
                return 0;
        job_log(j, "scanning for new LUNs");
        /* A node whose scan fails may not need the LUN. The check of the LUN decides that. */
        if (job_lun_scan_all(j, json_get_string(plan, "user"), &why) < 0)
                job_log(j, "warning: %s", why.text);
        TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
        return luns_find_in(matrix, wwid) ? 0 : refuse_unknown_lun(j, wwid, err);
}

/* Fails with the objections of the setup's dry run, so that a setup that would be refused tests no array. */
static int check_plan(Job *j, json_object *plan, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *verdict = NULL;

        TRY(job_setup_check(j, plan, &verdict, err));
        json_object_object_foreach (json_get(verdict, "errors"), field, text)
                return error_set_param(err, -EINVAL, field, "%s", json_object_get_string(text));
        JSON_EACH (node, json_get(verdict, "nodes"))
                if (json_get_string(node, "reason"))
                        strbuf_addf(&reasons, "%s%s", reasons.len > 0 ? "; " : "", json_get_string(node, "reason"));
        if (reasons.len == 0)
                return 0;
        return error_set(err, -EBUSY,
                         PUBLIC_MSG(LUN_UNUSABLE, "can't use LUN %s for volume group \"%s\": %s", wwid, vg, reason),
                         json_get_string(plan, "wwid"), json_get_string(plan, "vgname"), reasons.data);
}

int job_setup_test_array(Job *j, json_object *plan, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *lun;
        int r;

        if (!json_get_bool(plan, "test", false))
                return 0;
        TRY(job_vg_read_lun(j, json_get_string(plan, "wwid"), &matrix, err));
        lun = luns_find_in(matrix, json_get_string(plan, "wwid"));
        if (!lun) /* the check of the LUN refuses that */
                return 0;
        if (TRY(MODULE_CALL(needs_array_test, 1, j, lun, err)) == 0) {
                job_log(j, "the array has passed a test already");
                return 0;
        }
        TRY(check_plan(j, plan, err));
        job_reach(j, "test");
        job_log(j, "testing the array");
        r = MODULE_CALL(test_array, 0, j, json_get_string(lun, "wwid"), setup_get_nodes(plan), &why);
        if (r >= 0)
                return 0;
        TRY(job_check_stop(j, err));
        return error_set(err, r, MSG(SETUP_TEST_FAILED, "%.900s. --test-array 0 adds the storage without the test"),
                         why.text);
}
