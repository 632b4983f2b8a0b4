/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how the name of a moved disk is chosen. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/move/name.h"

#define FILES STORAGED_NAMING_FILE
#define LVM STORAGED_NAMING_LVM
#define RBD STORAGED_NAMING_RBD

static void disk_keeps_its_name_and_takes_no_other(void **state)
{
        static const struct {
                const char *from, *format;
                enum storaged_naming naming;
                const char *taken, *awaited, *name;
        } cases[] = {
                { "a:100/vm-100-data.v2.raw", "qcow2", FILES, "", "", "vm-100-data.v2.qcow2" },
                { "a:100/vm-100-data.v2.raw", "raw", LVM, "b:vm-100-data", "", "vm-100-data.v2" },
                { "a:vm-100-data.v2", "raw", FILES, "", "", "vm-100-data.v2.raw" },
                { "a:100/windows10.raw", "raw", FILES, "", "", "windows10.raw" },
                { "a:100/windows10.raw", "raw", RBD, "", "", "vm-100-windows10" },
                { "a:100/a@b.raw", "raw", RBD, "", "a:100/vm-100-disk-0.qcow2", "vm-100-disk-1" },
                { "a:100/vm-100-a.qcow2.raw", "raw", LVM, "", "", "vm-100-disk-0" },
                { "a:100/data.raw", "raw", RBD, "", "a:vm-100-data", "vm-100-disk-0" },
                { "a:100/data.raw", "raw", RBD, "", "a:100/vm-100-data.raw", "vm-100-disk-0" },
                { "a:100/vm-100-a.raw", "raw", FILES, "b:100/vm-100-a.qcow2", "", "vm-100-a.raw" },
                { "a:100/vm-100-a.raw", "qcow2", FILES, "", "a:100/vm-100-a.qcow2", "vm-100-disk-0.qcow2" },
                { "a:100/vm-100-a.raw", "raw", RBD, "", "a:100/vm-100-a.qcow2", "vm-100-a" },
                { "a:vm-100-disk-0", "raw", RBD, "b:base-100-disk-0", "a:vm-100-disk-1", "vm-100-disk-2" },
                { "a:base-9-disk-0/vm-100-disk-3", "raw", FILES, "", "", "vm-100-disk-3.raw" },
                { "a:100/vm-100-cloudinit.raw", "raw", FILES, "b:100/vm-100-cloudinit.qcow2", "", "" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO(strlist_deinit) StrList taken = STRLIST_INIT, awaited = STRLIST_INIT;
                NameSpec spec = { cases[i].from, cases[i].format, cases[i].naming, 100, false, &taken, &awaited };
                char name[DISK_NAME_SIZE];

                assert_int_equal(strlist_split(&taken, cases[i].taken, " "), 0);
                assert_int_equal(strlist_split(&awaited, cases[i].awaited, " "), 0);
                assert_string_equal(name_choose(&spec, name) < 0 ? "" : name, cases[i].name);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(disk_keeps_its_name_and_takes_no_other) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
