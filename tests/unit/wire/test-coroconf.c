/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how the corosync.conf of a real cluster is told apart from the default file that Corosync's package installs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "wire/config/coroconf.h"

static void packaged_default_is_not_a_cluster(void **state)
{
        (void) state;
        assert_true(coroconf_is_alone("# Please read the corosync.conf.5 manual page\n"
                                      "totem {\n\tversion: 2\n\tcluster_name: debian\n}\n"
                                      "nodelist {\n"
                                      "\t# Change/uncomment/add node sections to match cluster configuration\n"
                                      "\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\t\tring0_addr: 127.0.0.1\n\t}\n"
                                      "}\n"));
        assert_true(coroconf_is_alone("ring0_addr:127.0.0.1\r\nring1_addr : ::1  "));
        assert_true(coroconf_is_alone("ring0_addr: localhost\n#ring0_addr: 10.0.0.1\n  # ring0_addr: 10.0.0.2\n"));
}

static void any_other_address_is_a_cluster(void **state)
{
        (void) state;
        assert_false(coroconf_is_alone(""));
        assert_false(coroconf_is_alone("totem {\n}\n"));
        assert_false(coroconf_is_alone("ring0_addr: 10.0.0.1\n"));
        assert_false(coroconf_is_alone("ring0_addr: 127.0.0.1\nring1_addr: 10.0.0.1\n"));
        assert_false(coroconf_is_alone("ring0_addr: node1\n"));
        assert_false(coroconf_is_alone("ring0_addr: 127.0.0.1\n}\nring1_addr: 10.0.0.1 # {\n")); /* invalid */
        /* two nodes on one machine */
        assert_false(coroconf_is_alone("ring0_addr: 127.0.0.1\nring0_addr: 127.0.0.2\n"));
}

static void config_versions(void **state)
{
        static const struct {
                const char *text;
                uint64_t version;
        } cases[] = {
                { "totem {\n  config_version: 12\n}\n", 12 },
                { "config_version:7", 7 },
                { "\tconfig_version : 3 \r\n", 3 },
                { "", 0 },
                { "config_version: x\n", 0 },
                { "# config_version: 9\n", 0 },
                { "my_config_version: 4\n", 0 },
                { "config_version_old: 4\nconfig_version: 5\n", 5 },
                { "}\nnonsense\nconfig_version: 6\n", 6 },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
                assert_true(coroconf_scan_version(cases[i].text, strlen(cases[i].text)) == cases[i].version);
        assert_int_equal(coroconf_scan_version("config_version: 123", strlen("config_version: 12")), 12);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(packaged_default_is_not_a_cluster),
                cmocka_unit_test(any_other_address_is_a_cluster),
                cmocka_unit_test(config_versions),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
