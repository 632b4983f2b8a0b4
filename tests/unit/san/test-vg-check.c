/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which LUNs a volume group may use, and the reasons against the others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/str.h"
#include "modules/san/vg/vg.h"
#include "wire/json.h"

#define WWID "3600"
#define GOOD                                                                                    \
        "\"size\":1024,\"n_paths\":4,\"n_active\":4,\"state\":\"ok\",\"device\":\"/dev/mapper/" \
        "3600\",\"content\":\"none\""

static StrList bystanders;

/* The reasons with `n2` on node n2 and a good LUN on n1. */
static char *reasons(const char *n2, const char *wipe, uint32_t n_paths, bool *ret_is_open)
{
        AUTO(freep) char *text = NULL;
        StrBuf b = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        VgLunNeeds needs = { wipe, n_paths, .bystanders = &bystanders };

        assert_true(asprintf(&text,
                             "{\"nodes\":[{\"node\":\"n1\",\"online\":1},{\"node\":\"n2\",\"online\":1}],\"luns\":[{"
                             "\"wwid\":\"" WWID "\",\"nodes\":{\"n1\":{" GOOD "}%s%s}}]}",
                             n2 ? "," : "", n2 ? n2 : "") > 0);
        assert_int_equal(json_parse(text, strlen(text), &matrix), 0);
        assert_int_equal(vg_check_lun(matrix, WWID, &needs, ret_is_open, &b), 0);
        return b.data ? b.data : strdup("");
}

static void assert_reason(const char *n2, const char *wipe, uint32_t n_paths, const char *expected)
{
        AUTO(freep) char *text = reasons(n2, wipe, n_paths, NULL);

        if (*expected ? !strstr(text, expected) : *text != '\0')
                fail_msg("expected '%s', found '%s'", expected, text);
}

#define DEGRADED "\"n2\":{\"size\":1024,\"n_paths\":4,\"n_active\":1,\"state\":\"degraded\",\"device\":\"/dev/x\""

static void one_path_is_enough_if_it_can_write(void **state)
{
        (void) state;
        assert_reason(DEGRADED "}", NULL, 1, "");
        assert_reason(DEGRADED ",\"read_only\":1}", NULL, 1, "node n2 reports it as degraded");
}

static void a_bystander_counts_only_if_it_uses_the_lun(void **state)
{
        (void) state;
        assert_int_equal(strlist_adds(&bystanders, "n2"), 0);
        assert_reason(NULL, NULL, 0, "");
        assert_reason("\"n2\":{\"size\":2048,\"n_paths\":8}", NULL, 0, "");
        assert_reason("\"n2\":{\"mounts\":[\"/srv\"]}", NULL, 0, "node n2 has it mounted");
        strlist_deinit(&bystanders);
}

static void usable_lun(void **state)
{
        (void) state;
        assert_reason("\"n2\":{" GOOD "}", NULL, 0, "");
        assert_reason("\"n2\":{" GOOD "}", NULL, 4, "");
}

static void unusable_lun(void **state)
{
        (void) state;
        assert_reason(NULL, NULL, 0, "node n2 does not see it");
        assert_reason("\"n2\":{" GOOD "}", NULL, 8, "node n1 has 4 of 8 paths; node n2 has 4 of 8 paths");
        assert_reason(
                "\"n2\":{\"size\":1024,\"n_paths\":4,\"n_active\":2,\"state\":\"degraded\",\"device\":\"/dev/x\"}",
                NULL, 0, "node n2 has 2 of 4 paths");
        assert_reason("\"n2\":{\"size\":512,\"n_paths\":4,\"n_active\":4,\"device\":\"/dev/x\"}", NULL, 0,
                      "node n2 sees 512 bytes");
        assert_reason("\"n2\":{" GOOD ",\"mounts\":[\"/mnt\"]}", NULL, 0, "node n2 has it mounted");
        assert_reason("\"n2\":{" GOOD ",\"holders\":[\"dm-7\"]}", NULL, 0, "node n2 has devices on it");
        assert_reason("\"n2\":{" GOOD ",\"n_open\":1}", NULL, 0, "node n2 has it open");
        assert_reason("\"n2\":{" GOOD ",\"storages\":[\"ibm\"]}", NULL, 0, "node n2 uses it for");
}

static void lun_without_a_map(void **state)
{
        static const struct {
                const char *node, *lun, *reason;
                bool will_allow;
        } table[] = {
                { "", "", "", true },
                { "", "", "node n1 has no multipath map for it after `lun allow`", false },
                { ",\"no_multipathd\":\"not running\"", "", "start multipathd", true },
                { "", ",\"held\":1", "node n1 is removing it", true },
                { "", ",\"transport\":\"nvme\"", "nvme_core.multipath", true },
                { "", ",\"mounts\":[\"/mnt\"]", "node n1 has it mounted", true },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                const VgLunNeeds needs = { .will_allow = table[i].will_allow };
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
                AUTO(freep) char *text = NULL;
                AUTO_JSON *matrix = NULL;

                assert_true(asprintf(&text,
                                     "{\"nodes\":[{\"node\":\"n1\"%s}],\"luns\":[{\"wwid\":\"" WWID
                                     "\",\"nodes\":{\"n1\":{"
                                     "\"n_paths\":4,\"n_active\":4,\"state\":\"nomap\",\"device\":\"/dev/sda\"%s}}}]}",
                                     table[i].node, table[i].lun) > 0);
                assert_int_equal(json_parse(text, strlen(text), &matrix), 0);
                assert_true(vg_lun_lacks_map(matrix, WWID));
                assert_int_equal(vg_check_lun(matrix, WWID, &needs, NULL, &b), 0);
                assert_int_equal(b.len > 0, table[i].reason[0] != '\0');
                assert_true(b.len == 0 || strstr(b.data, table[i].reason));
        }
}

/* A LUN that is only open is reported apart; one that is mounted is always refused. */
static void open_lun(void **state)
{
        bool is_open = false, is_mounted_open = true, is_unused_open = true;
        AUTO(freep) char *open = reasons("\"n2\":{" GOOD ",\"n_open\":1}", NULL, 0, &is_open);
        AUTO(freep) char *unused = reasons("\"n2\":{" GOOD "}", NULL, 0, &is_unused_open);
        AUTO(freep)
        char *mounted = reasons("\"n2\":{" GOOD ",\"n_open\":1,\"mounts\":[\"/mnt\"]}", NULL, 0, &is_mounted_open);

        (void) state;
        assert_string_equal(open, "");
        assert_true(is_open);
        assert_string_equal(unused, "");
        assert_false(is_unused_open);
        assert_false(is_mounted_open);
        assert_string_equal(mounted, "node n2 has it mounted: [\"/mnt\"]");
}

static void signature_to_wipe(void **state)
{
        static const char *const swap = "\"n2\":{\"size\":1024,\"n_paths\":4,\"n_active\":4,\"device\":\"/dev/"
                                        "x\",\"content\":\"other\",\"signature\":\"swap\"}";
        static const char *const pv =
                "\"n2\":{\"size\":1024,\"n_paths\":4,\"n_active\":4,\"device\":\"/dev/x\",\"content\":\"pv\","
                "\"signature\":\"LVM2_member\",\"vg\":\"old\"}";

        (void) state;
        assert_reason(swap, NULL, 0, "--wipe-signature swap");
        assert_reason(swap, "ext4", 0, "--wipe-signature swap");
        assert_reason(swap, "swap", 0, "");
        assert_reason(pv, "LVM2_member", 0, "volume group \"old\"");
}

static void unknown_lun(void **state)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        VgLunNeeds needs = { 0 };

        (void) state;
        assert_int_equal(json_parse("{\"nodes\":[],\"luns\":[]}", 22, &matrix), 0);
        assert_int_equal(vg_check_lun(matrix, WWID, &needs, NULL, &b), 0);
        assert_non_null(strstr(b.data, "no node sees"));
}

static void offline_node(void **state)
{
        static const char text[] = "{\"nodes\":[{\"node\":\"n2\",\"online\":0,\"error\":\"it is offline\"}],"
                                   "\"luns\":[{\"wwid\":\"" WWID "\",\"nodes\":{}}]}";
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;

        (void) state;
        assert_int_equal(json_parse(text, strlen(text), &matrix), 0);
        assert_int_equal(vg_check_lun(matrix, WWID, &(VgLunNeeds) { 0 }, NULL, &b), 0);
        assert_non_null(strstr(b.data, "or fence it"));
}

static bool is_settling(const char *dm_state, const char *checker)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *matrix = NULL;

        assert_true(asprintf(&text,
                             "{\"nodes\":[{\"node\":\"n1\"},{\"node\":\"n2\"}],\"luns\":[{\"wwid\":\"" WWID "\","
                             "\"nodes\":{\"n2\":{\"paths\":[{},{\"dm_state\":\"%s\",\"checker\":\"%s\"}]}}}]}",
                             dm_state, checker) > 0);
        assert_int_equal(json_parse(text, strlen(text), &matrix), 0);
        return vg_lun_is_settling(matrix, WWID);
}

static void unchecked_path(void **state)
{
        (void) state;
        assert_true(is_settling("active", "i/o pending"));
        assert_true(is_settling("active", "undef"));
        assert_true(is_settling("undef", "ready"));
        assert_false(is_settling("active", "ready"));
        assert_false(is_settling("failed", "faulty"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(usable_lun),
                cmocka_unit_test(one_path_is_enough_if_it_can_write),
                cmocka_unit_test(a_bystander_counts_only_if_it_uses_the_lun),
                cmocka_unit_test(unusable_lun),
                cmocka_unit_test(lun_without_a_map),
                cmocka_unit_test(open_lun),
                cmocka_unit_test(signature_to_wipe),
                cmocka_unit_test(unknown_lun),
                cmocka_unit_test(offline_node),
                cmocka_unit_test(unchecked_path),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
