/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The LUN that a storage's `base` names, in the spellings of arrays, multipath, the kernel and /dev/disk/by-id. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common-lvm/disk.c"
#include "lvm/base.c"

#define LUN "3600507680c80810c2000000000000001"

static void one_lun_has_many_names(void **state)
{
        static const char *const names[] = { LUN,
                                             "600507680c80810c2000000000000001",
                                             "600507680C80810C2000000000000001",
                                             "0x600507680c80810c2000000000000001",
                                             "naa.600507680c80810c2000000000000001",
                                             "wwn-0x600507680c80810c2000000000000001",
                                             "dm-uuid-mpath-3600507680c80810c2000000000000001",
                                             "60050768-0C80810C-20000000-00000001",
                                             "60:05:07:68:0c:80:81:0c:20:00:00:00:00:00:00:01" };

        (void) state;
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
                assert_true(is_same_lun(names[i], LUN));
        assert_true(is_same_lun("22000000000010001", "20:00:00:00:00:01:00:01"));
        assert_true(is_same_lun("35000c500a1b2c3d4", "0x5000C500A1B2C3D4"));
}

static void different_luns_do_not_match(void **state)
{
        (void) state;
        assert_false(is_same_lun(LUN, "3600507680c80810c2000000000000002"));
        assert_false(is_same_lun("300507680c80810c2", "00507680c80810c20")); /* the extra digit is no type prefix */
        assert_false(is_same_lun("0QEMU_QEMU_HARDDISK_a", "0QEMU_QEMU_HARDDISK_b"));
        assert_false(is_same_lun("", LUN));
}

static void invalid_base_is_refused(void **state)
{
        (void) state;
        assert_string_equal(base_wwid("san:" LUN), LUN);
        assert_string_equal(base_wwid("iscsi:0.0.1.scsi-" LUN), LUN);
        assert_string_equal(base_wwid("iscsi:0.0.12.dm-uuid-mpath-" LUN), LUN);
        assert_null(base_wwid("san"));
        assert_null(base_wwid("san:x"));
        assert_null(base_wwid("san:../../etc/passwd"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(one_lun_has_many_names),
                cmocka_unit_test(different_luns_do_not_match),
                cmocka_unit_test(invalid_base_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
