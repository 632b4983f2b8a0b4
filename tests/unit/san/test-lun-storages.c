/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how the record of a storage's volume group decides which LUNs belong to the storage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/lun/lun-storages.h"
#include "wire/json.h"

#define OURS "36000000000000000000000000ab00001"
#define OTHER "36000000000000000000000000ab00005"
#define PV(vg, uuid, pv) "'vg':'" vg "','vg_uuid':'" uuid "','pv_uuid':'" pv "'"

static enum vg_match judge(const char *wwid, const char *members)
{
        static const char text[] =
                "{\"version\":1,\"vg\":\"ibm\",\"uuid\":\"V\",\"pvs\":[{\"uuid\":\"A\",\"lun\":\"" OURS
                "\"},{\"uuid\":\"B\"}]}";
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        AUTO(freep) char *json = NULL;
        AUTO_JSON *lun = NULL;

        assert_int_equal(vg_record_parse(text, strlen(text), &record), 0);
        assert_int_equal(str_printf(&json, "{'wwid':'%s',%s}", wwid, members), 0);
        lun = json_tokener_parse(json);
        assert_non_null(lun);
        return lun_judge(lun, &record);
}

static void only_the_recorded_lun_is_the_storages(void **state)
{
        (void) state;
        assert_int_equal(judge(OURS, PV("ibm", "V", "A")), VG_MATCH_OWN);
        assert_int_equal(judge(OTHER, PV("ibm", "V", "A")), VG_MATCH_COPY);
        assert_int_equal(judge(OTHER, PV("", "", "A")), VG_MATCH_COPY);
        assert_int_equal(judge(OTHER, PV("ibm", "W", "C")), VG_MATCH_NAME_CONFLICT);
        assert_int_equal(judge(OURS, PV("ibm", "W", "C")), VG_MATCH_NAME_CONFLICT);
        assert_int_equal(judge(OTHER, PV("hp", "W", "C")), VG_MATCH_NONE);
        assert_int_equal(judge(OTHER, "'names':['" OURS "']," PV("ibm", "V", "A")), VG_MATCH_OWN);
}

static void what_is_not_known_counts_as_used(void **state)
{
        (void) state;
        assert_int_equal(judge(OURS, "'content':'unknown'"), VG_MATCH_OWN);
        assert_int_equal(judge(OURS, "'content':'other'"), VG_MATCH_OWN);
        assert_int_equal(judge(OURS, "'content':'none'"), VG_MATCH_NONE);
        assert_int_equal(judge(OTHER, "'content':'unknown'"), VG_MATCH_NONE);
        assert_int_equal(judge(OTHER, PV("ibm", "V", "new")), VG_MATCH_OWN);
        assert_int_equal(judge(OTHER, PV("ibm", "V", "B")), VG_MATCH_OWN); /* recorded without a WWID */
}

static void partitions_count(void **state)
{
        (void) state;
        assert_int_equal(judge(OURS, "'partitions':[{" PV("ibm", "W", "C") "},{" PV("ibm", "V", "A") "}]"),
                         VG_MATCH_OWN);
        assert_int_equal(judge(OTHER, "'partitions':[{" PV("hp", "W", "C") "},{" PV("ibm", "V", "A") "}]"),
                         VG_MATCH_COPY);
}

static void check_merged(const char *views, const char *storages, bool is_lookalike)
{
        AUTO_JSON *row = json_object_new_object();

        assert_int_equal(json_add_new(row, "nodes", json_tokener_parse(views)), 0);
        assert_int_equal(lun_merge_storages(row), 0);
        assert_string_equal(json_text(json_get(row, "storages")), storages);
        assert_int_equal(json_get(row, "lookalike_of") != NULL, is_lookalike);
}

#define BY_NAME "{'storages':['s'],'by_name':['s']}"
#define DENIED "{'storages':[],'lookalike_of':[{'storage':'s'}]}"

static void a_record_outweighs_a_name_but_not_another_record(void **state)
{
        (void) state;
        check_merged("{'n1':{'storages':[]},'n2':" BY_NAME "}", "[\"s\"]", false);
        check_merged("{'n1':" BY_NAME ",'n2':" DENIED "}", "[]", true);
        check_merged("{'n1':" DENIED ",'n2':{'storages':['s']}}", "[\"s\"]", false);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_the_recorded_lun_is_the_storages),
                cmocka_unit_test(what_is_not_known_counts_as_used),
                cmocka_unit_test(partitions_count),
                cmocka_unit_test(a_record_outweighs_a_name_but_not_another_record),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
