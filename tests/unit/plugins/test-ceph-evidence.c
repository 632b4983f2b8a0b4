/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pools without application: which raise the check, what one is for by the names of its objects, and the verdict from
 * what was counted. A wrong "sure" would cost data. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "rbd/admin-evidence.c"
#include "rbd/admin-pool.c"

/* The verdict is under test, not the cluster. */
const char *admin_get(const Admin *a, const char *key)
{
        (void) a;
        (void) key;
        return NULL;
}

static void names_of_objects(void **state)
{
        static const struct {
                const char *name, *application;
        } rows[] = {
                { "rbd_directory", "rbd" },
                { "rbd_id.vm-100-disk-0", "rbd" },
                { "rbd_data.10f62ae8944a.0000000000000000", "rbd" },
                { "rbd_data.3.10f62ae8944a.0000000000000000", "rbd" },
                { "rbd_header.10f62ae8944a", "rbd" },
                { "1.00000000", "cephfs" },
                { "10000000000.00000000", "cephfs" },
                { "mds0_inotable", "cephfs" },
                { "200.00000001", "cephfs" },
                { ".dir.3f6c.4155.1", "rgw" },
                { "default.realm", "rgw" },
                { "zone_info.5a7e", "rgw" },
                { "obj", NULL },
                { "rbd", NULL },
                { "1.0000000", NULL },
                { "1.000000000", NULL },
                { "xyz.00000000", NULL },
                { "", NULL },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                const char *got = object_application(rows[i].name);

                if (rows[i].application ? !got || strcmp(got, rows[i].application) != 0 : got != NULL)
                        fail_msg("'%s' is %s", rows[i].name, got ? got : "nobody's");
        }
}

static void judge(PoolEvidence e, const char *application)
{
        pool_evidence_judge(&e);
        if (application)
                assert_string_equal(e.application, application);
        else
                assert_null(e.application);
        assert_true(strlen(e.because) > 0);
}

static void consistent_evidence_is_conclusive(void **state)
{
        (void) state;
        judge((PoolEvidence) { .n_rbd = 3 }, "rbd");
        judge((PoolEvidence) { .file_system = "fs", .n_cephfs = 9 }, "cephfs");
        judge((PoolEvidence) { .file_system = "fs" }, "cephfs");
        judge((PoolEvidence) { .storages = "kube" }, "rbd");
        judge((PoolEvidence) { .storages = "kube", .n_rbd = 2, .n_other = 1, .other_example = "x" }, "rbd");
        judge((PoolEvidence) { .storages = "kube", .n_other = 1, .other_example = "x" }, "rbd");
}

static void all_else_is_left_to_the_administrator(void **state)
{
        (void) state;
        judge((PoolEvidence) { 0 }, NULL);
        judge((PoolEvidence) { .n_other = 1, .other_example = "x" }, NULL);
        judge((PoolEvidence) { .n_rbd = 3, .n_other = 1, .other_example = "x" }, NULL);
        judge((PoolEvidence) { .n_rbd = 3, .n_rgw = 1 }, NULL);
        judge((PoolEvidence) { .n_rbd = 3, .n_cephfs = 1 }, NULL);
        judge((PoolEvidence) { .n_rgw = 30 }, NULL);
        judge((PoolEvidence) { .n_cephfs = 30 }, NULL);
        judge((PoolEvidence) { .storages = "kube", .n_cephfs = 1 }, NULL);
        judge((PoolEvidence) { .storages = "kube", .n_rgw = 1, .n_rbd = 5 }, NULL);
        judge((PoolEvidence) { .file_system = "fs", .n_rbd = 1 }, NULL);
        judge((PoolEvidence) { .file_system = "fs", .storages = "kube" }, NULL);
}

/* One pool with an application, one with objects and none, one that is empty, and a tier. */
static void empty_pools_count_where_the_check_counts_them(void **state)
{
        static const char map[] =
                "{\"pools\":[{\"pool_name\":\"tagged\",\"tier_of\":-1,\"application_metadata\":{\"rbd\":{}}},"
                "{\"pool_name\":\"full\",\"tier_of\":-1,\"application_metadata\":{}},"
                "{\"pool_name\":\"empty\",\"tier_of\":-1,\"application_metadata\":{}},"
                "{\"pool_name\":\"tier\",\"tier_of\":2,\"application_metadata\":{}}]}";
        static const char usage[] = "{\"pools\":[{\"name\":\"tagged\",\"stats\":{\"objects\":9}},"
                                    "{\"name\":\"full\",\"stats\":{\"objects\":9}},"
                                    "{\"name\":\"empty\",\"stats\":{\"objects\":0}},"
                                    "{\"name\":\"tier\",\"stats\":{\"objects\":9}}]}";
        static const char *const checks_raised[] = { "{\"summary\":{\"count\":1}}", "{\"summary\":{\"count\":2}}" };
        AUTO(pool_map_deinit) PoolMap m = { json_tokener_parse(map), json_tokener_parse(usage) };
        json_object *pools = json_get(m.osd_map, "pools");

        (void) state;
        assert_false(pool_map_counts_empty(&m, NULL));
        for (int since_18 = 0; since_18 < 2; since_18++) {
                AUTO_JSON *check = json_tokener_parse(checks_raised[since_18]);
                const bool expected[] = { false, true, since_18, false };

                assert_int_equal(pool_map_counts_empty(&m, check), since_18);
                for (size_t i = 0; i < 4; i++)
                        assert_int_equal(pool_is_untagged(&m, json_object_array_get_idx(pools, i), since_18),
                                         expected[i]);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(names_of_objects),
                cmocka_unit_test(consistent_evidence_is_conclusive),
                cmocka_unit_test(all_else_is_left_to_the_administrator),
                cmocka_unit_test(empty_pools_count_where_the_check_counts_them),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
