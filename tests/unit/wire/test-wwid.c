/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All spellings of a WWID name the same LUN; an invalid one is refused with a hint. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/wwid.c"

static void every_spelling_is_one_lun(void **state)
{
        static const char *const table[][2] = {
                /* WWIDs as a storage array shows them. */
                { "600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "600A098000000000000000000000ABCD", "3600a098000000000000000000000abcd" },
                { "0x600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "0X600A098000000000000000000000ABCD", "3600a098000000000000000000000abcd" },
                { "60:0a:09:80:00:00:00:00:00:00:00:00:00:00:ab:cd", "3600a098000000000000000000000abcd" },
                { "600A0980-00000000-00000000-0000ABCD", "3600a098000000000000000000000abcd" },
                { "naa.600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "NAA.600A098000000000000000000000ABCD", "3600a098000000000000000000000abcd" },
                { "naa.5000c5004a4b4c4d", "35000c5004a4b4c4d" },
                { "5000c5004a4b4c4d", "35000c5004a4b4c4d" },
                { "naa.2000000000010001", "32000000000010001" },
                { "eui.00173800ABCD0123", "200173800abcd0123" },
                { "00173800abcd0123", "200173800abcd0123" },
                { "eui.00173800ABCD012300000001", "200173800abcd012300000001" },
                { "D1B2C3D4E5F607186C9CE900A1B2C3D4", "2d1b2c3d4e5f607186c9ce900a1b2c3d4" },
                /* WWIDs as they appear in /dev/disk/by-id. */
                { "dm-name-3600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "/dev/disk/by-id/dm-name-3600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "scsi-3600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "/dev/disk/by-id/scsi-3600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "wwn-0x600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { "/dev/disk/by-id/dm-uuid-mpath-3600a098000000000000000000000abcd",
                  "3600a098000000000000000000000abcd" },
                { "scsi-0QEMU_QEMU_HARDDISK_lun-1", "0QEMU_QEMU_HARDDISK_lun-1" },
                { "0XYRATEX_F5404E_lun-1", "0XYRATEX_F5404E_lun-1" },
                { "scsi-1LIO-ORG_disk:uuid", "1LIO-ORG_disk:uuid" },
                { "ata-ST2000DM001-1CH1_S1E0ABCD", "ST2000DM001-1CH1_S1E0ABCD" },
                /* WWIDs as multipath spells them. */
                { "3600A098000000000000000000000ABCD", "3600a098000000000000000000000abcd" },
                { "(3600a098000000000000000000000abcd)", "3600a098000000000000000000000abcd" },
                { "/3600a098000000000000000000000abcd/", "3600a098000000000000000000000abcd" },
                { "/dev/mapper/3600a098000000000000000000000abcd", "3600a098000000000000000000000abcd" },
                { " 3600a098000000000000000000000abcd\r\n", "3600a098000000000000000000000abcd" },
                /* names that stay unchanged */
                { "3600a", "3600a" },
                { "nvme.1b36-4c564d3341-51454d55204e564d65204374726c-00000001",
                  "nvme.1b36-4c564d3341-51454d55204e564d65204374726c-00000001" },
                { "SVENDOR_Model_Serial", "SVENDOR_Model_Serial" },
                { "ABBA", "ABBA" },
        };
        char wwid[WWID_SIZE];

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;

                assert_int_equal(wwid_read(table[i][0], wwid, &err), 0);
                assert_string_equal(wwid, table[i][1]);
                assert_int_equal(wwid_read(wwid, wwid, &err), 0); /* a normalized WWID stays unchanged */
                assert_string_equal(wwid, table[i][1]);
                assert_true(wwid_is_same(table[i][0], table[i][1]));
        }
        assert_false(wwid_is_same("600a098000000000000000000000abcd", "3600a098000000000000000000000abce"));
}

static void invalid_wwid_is_refused(void **state)
{
        static const char *const table[][2] = {
                { "", "invalid WWID" },
                { "..", "invalid WWID" },
                { "../3600a", "invalid WWID" },
                { "-w", "invalid WWID" },
                { "3600 a b x", "invalid WWID" },
                { "wwn-wwn-0x600a098000000000000000000000abcd", "invalid WWID" },
                { "scsi-(x", "invalid WWID" },
                { "/dev/sda", "a device name of this node" },
                { "/dev/dm-3", "a device name of this node" },
                { "/dev/disk/by-id/dm-name-mpatha", "a device name of this node" },
                { "/dev/mapper/mpatha", "a device name of this node" },
                { "/dev/disk/by-id/scsi-3600a098000000000000000000000abcd-part1", "is a partition" },
                { "2000000000010001", "write naa.2000000000010001 or eui.2000000000010001" },
        };
        char wwid[WWID_SIZE];

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;

                assert_int_equal(wwid_read(table[i][0], wwid, &err), -EINVAL);
                assert_non_null(strstr(err.text, table[i][1]));
        }
}

static void lun_of_a_volume(void **state)
{
        static const char *const volumes[] = { "san:3600a", "san:0.0.1.scsi-3600a", "san:0.0.1.dm-uuid-mpath-3600a",
                                               "san:0.0.1.dm-uuid-part12-mpath-3600a" };

        (void) state;
        for (size_t i = 0; i < sizeof(volumes) / sizeof(volumes[0]); i++)
                assert_string_equal(wwid_in_volid(volumes[i]), "3600a");
        assert_true(wwid_is_same(wwid_in_volid("fabric:nvme-eui.0025385b71b0c1d2"), "eui.0025385b71b0c1d2"));
}

static void names_that_multipathd_derives_differently(void **state)
{
        (void) state;
        assert_false(wwid_can_be_rechecked("33333333000007d0"));
        assert_false(wwid_can_be_rechecked("14945540000000000ab00001000000000"));
        assert_true(wwid_can_be_rechecked("3600a098000000000000000000000ab01"));
        assert_true(wwid_can_be_rechecked("35000c500a1b2c3d4"));
        assert_true(wwid_can_be_rechecked("20017380030d10abc"));
        assert_true(wwid_can_be_rechecked("1IET_00010001"));
        assert_true(wwid_can_be_rechecked("eui.0025385b71b0c1d2"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_spelling_is_one_lun),
                cmocka_unit_test(invalid_wwid_is_refused),
                cmocka_unit_test(lun_of_a_volume),
                cmocka_unit_test(names_that_multipathd_derives_differently),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
