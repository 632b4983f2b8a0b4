/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What disks and multipathd say, as recorded on a lab node (tests/data/san) and as a broken device might say it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "multipath/identify.c"
#include "multipath/lvmlabel.c"
#include "multipath/maps.c"
#include "common/mda.c"
#include "common/sysfs.c"
#include "common/vpd.c"

#include "base/fs.h"

static uint8_t pv[65536];
static size_t pv_len;

static void load(const char *path, uint8_t *ret, size_t size, size_t *ret_len)
{
        AUTO(freep) char *text = NULL;

        assert_int_equal(fs_read_file(path, size, &text, ret_len), 0);
        memcpy(ret, text, *ret_len);
}

static int read_pv(void *userdata, uint64_t offset, uint8_t *ret, size_t len)
{
        (void) userdata;
        if (offset >= pv_len)
                return 0;
        if (len > pv_len - offset)
                len = pv_len - (size_t) offset;
        memcpy(ret, pv + offset, len);
        return (int) len;
}

/* --- LVM */

static void group_is_read_from_a_real_pv(void **state)
{
        LvmLabel l = { 0 };

        (void) state;
        load("tests/data/san/pv.bin", pv, sizeof(pv), &pv_len);
        assert_int_equal(lvm_label_read(read_pv, NULL, &l), 0);
        assert_string_equal(l.vg, "labvg");
        assert_int_equal(strlen(l.pv_uuid), 38);
        assert_int_equal(strlen(l.vg_uuid), 38);
        assert_string_equal(l.lock_type, "");
}

static void disk_without_label_is_no_pv(void **state)
{
        LvmLabel l = { 0 };

        (void) state;
        memset(pv, 0, sizeof(pv));
        pv_len = sizeof(pv);
        assert_int_equal(lvm_label_read(read_pv, NULL, &l), -ENODATA);
        pv_len = 100; /* shorter than a sector */
        assert_int_equal(lvm_label_read(read_pv, NULL, &l), -ENODATA);
}

static void broken_metadata_keeps_the_pv(void **state)
{
        LvmLabel l = { 0 };
        uint8_t *magic;

        (void) state;
        load("tests/data/san/pv.bin", pv, sizeof(pv), &pv_len);
        magic = memmem(pv, pv_len, HEADER_MAGIC, 16);
        assert_non_null(magic);
        magic[3] ^= 1;
        assert_int_equal(lvm_label_read(read_pv, NULL, &l), -EINVAL);
        assert_string_equal(l.vg, "");
        assert_int_equal(strlen(l.pv_uuid), 38);
}

/* --- VPD */

static void naa_of_16_bytes_wins(void **state)
{
        static const uint8_t page[] = {
                0, 0x83, 0, 60,  2,    0x01, 0,    8,    'L',  'A',  'B', ' ', '0', '0', '1', ' ', /* T10 */
                1, 0x03, 0, 8,   0x50, 0x05, 0x07, 0x68, 0,    0,    0,   1,                       /* NAA, 8 */
                1, 0x03, 0, 16,  0x60, 0x05, 0x07, 0x68, 0x0c, 0x80, 1,   2,   3,   4,   5,   6,
                7, 8,    9, 0xa,                      /* NAA, 16 */
                1, 0x14, 0, 4,   0,    0,    0,    2, /* port */
                1, 0x15, 0, 4,   0,    0,    0,    7, /* group */
        };
        VpdIdentity id;

        (void) state;
        assert_int_equal(vpd_parse_page(page, sizeof(page), NULL, NULL, &id), 0);
        assert_string_equal(id.wwid, "3600507680c800102030405060708090a");
        assert_int_equal(id.port, 2);
        assert_int_equal(id.port_group, 7);
}

static void text_names_are_cleaned(void **state)
{
        static const uint8_t page[] = { 0,   0x83, 0,   16,  2, 0x01, 0,   12, ' ', 'A',
                                        ' ', ' ',  'B', '/', 7, 'C',  ' ', 0,  0,   0 };
        VpdIdentity id;

        (void) state;
        assert_int_equal(vpd_parse_page(page, sizeof(page), NULL, NULL, &id), 0);
        assert_string_equal(id.wwid, "1A_B\\x2f.C");
}

/* Designators of one page: code set, type, what is in it (hexadecimal with code set 1). */
typedef struct Word {
        unsigned code_set, type;
        const char *data;
} Word;

static size_t build_page(const Word *words, uint8_t *ret)
{
        size_t at = 4;

        for (; words->data; words++) {
                size_t n = strlen(words->data);

                if (words->code_set == 1)
                        for (n = 0; words->data[2 * n]; n++)
                                assert_int_equal(sscanf(words->data + 2 * n, "%2hhx", ret + at + 4 + n), 1);
                else
                        memcpy(ret + at + 4, words->data, n);
                ret[at] = (uint8_t) words->code_set;
                ret[at + 1] = (uint8_t) words->type;
                ret[at + 2] = 0;
                ret[at + 3] = (uint8_t) n;
                at += 4 + n;
        }
        ret[0] = 0;
        ret[1] = 0x83;
        ret[2] = 0;
        ret[3] = (uint8_t) (at - 4);
        return at;
}

/* Expected: ID_SERIAL by 55-scsi-sg3_id.rules from what `sg_inq --export` 1.46 says of these pages. */
static void the_name_is_the_one_that_udev_takes(void **state)
{
        static const struct {
                Word words[4];
                const char *wwid;
        } table[] = {
                { { { 2, 0, "lun-shared-1" } }, "0QEMU_QEMU_HARDDISK_lun-shared-1" },
                { { { 2, 0, "one" }, { 2, 0, "two" } }, "0QEMU_QEMU_HARDDISK_two" },
                { { { 2, 0, "a,b (c)&d/e#f" } }, "0QEMU_QEMU_HARDDISK_a\\x2cb_\\x28c\\x29\\x26d\\x2fe#f" },
                { { { 1, 0, "00112233" } }, "0QEMU_QEMU_HARDDISK_00112233" },
                { { { 2, 1, "LIO-ORG disk one  :uuid 77  " } }, "1LIO-ORG_disk_one_:uuid_77" },
                { { { 1, 1, "4c494f2d4f5247200102ff" } }, "14c494f2d4f5247200102ff" },
                { { { 2, 1, "IET     00010001" }, { 1, 3, "3000000000010001" } }, "1IET_00010001" },
                { { { 1, 2, "0011223344556677" }, { 1, 3, "3000000000010001" } }, "20011223344556677" },
                { { { 2, 0, "one" }, { 1, 3, "3000000000010001" } }, "33000000000010001" },
                { { { 1, 3, "2000000000010001" }, { 1, 3, "5000000000010001" } }, "35000000000010001" },
                { { { 1, 3, "5000000000010001" }, { 1, 3, "6001405aaaaaaaaaaaaaaaaaaaaaaaaa" } },
                  "36001405aaaaaaaaaaaaaaaaaaaaaaaaa" },
                { { { 3, 8, "iqn.2001-05.com.example:lun1" } }, "8iqn.2001-05.com.example:lun1" },
                { { { 2, 1, "ATA     ST2000DM001-1CH1                                S1E0ABCD" },
                    { 1, 3, "5000c5004a4b4c4d" } },
                  "ST2000DM001-1CH1_S1E0ABCD" },
        };
        uint8_t page[512];
        VpdIdentity id;

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                size_t n = build_page(table[i].words, page);

                assert_int_equal(vpd_parse_page(page, n, "QEMU", "QEMU HARDDISK", &id), 0);
                assert_string_equal(id.wwid, table[i].wwid);
                assert_true(vpd_has_name(id.names, id.wwid));
                assert_false(vpd_is_other(id.names, id.names, id.wwid));
        }
}

static void changed_lun_is_detected(void **state)
{
        static const struct {
                const char *now, *before, *wwid;
                int is_other;
        } table[] = {
                { " 0lun-1 ", " 0lun-1 ", "0QEMU_QEMU_HARDDISK_lun-1", 0 }, /* the vendor's words are udev's */
                { " 0lun-2 ", " 0lun-1 ", "0QEMU_QEMU_HARDDISK_lun-1", 1 },
                { " 35000c5 1ATA_X_1 X_1 ", " 35000c5 1ATA_X_1 X_1 ", "X_1", 0 },
                { " 36001405aaaaaaaaa 1LIO ", "", "36001405aaaaaaaaa", 0 },
                { " 36001405aaaaaaaaa 1LIO ", "", "36001405bbbbbbbbb", 1 },
                { " 36001405aaaaaaaaa ", " 36001405aaaaaaaaa ", "36001405bbbbbbbbb",
                  1 },                                          /* the kernel has read it again */
                { " 1LIO ", " 1LIO ", "36001405bbbbbbbbb", 0 }, /* it says no such name */
                { "", " 36001405aaaaaaaaa ", "36001405aaaaaaaaa", 0 },
                { " 36001405aaaaaaaaa ", "", "3by-hand", 0 },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
                assert_int_equal(vpd_is_other(table[i].now, table[i].before, table[i].wwid), table[i].is_other);
}

static void cut_pages_are_read_as_far_as_they_go(void **state)
{
        static const uint8_t page[] = {
                0, 0x83, 0xff, 0xff, 1, 0x03, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8, 1, 0x03, 0, 200, 1
        };
        VpdIdentity id;

        (void) state;
        for (size_t n = 0; n < 4; n++)
                assert_int_equal(vpd_parse_page(page, n, NULL, NULL, &id), -EINVAL);
        assert_int_equal(vpd_parse_page(page, sizeof(page), NULL, NULL, &id), 0);
        assert_string_equal(id.wwid, "30102030405060708");
        assert_int_equal(vpd_parse_page((const uint8_t *) "\0\200\0\0", 4, NULL, NULL, &id), -EINVAL);
}

static void serial_is_trimmed_and_bounded(void **state)
{
        static const uint8_t page[] = { 0, 0x80, 0, 8, ' ', ' ', 'S', 'N', '1', ' ', ' ', ' ' };
        char serial[8];

        (void) state;
        assert_int_equal(vpd_parse_serial(page, sizeof(page), serial, sizeof(serial)), 0);
        assert_string_equal(serial, "SN1");
        assert_int_equal(vpd_parse_serial(page, 3, serial, sizeof(serial)), -EINVAL);
}

static void kernel_wwids_are_converted(void **state)
{
        char wwid[64];

        (void) state;
        assert_int_equal(vpd_wwid_from_sysfs("naa.6000000000000000000000000ab00001", wwid, sizeof(wwid)), 0);
        assert_string_equal(wwid, "36000000000000000000000000ab00001");
        assert_int_equal(vpd_wwid_from_sysfs("eui.0025385", wwid, sizeof(wwid)), 0);
        assert_string_equal(wwid, "20025385");
        assert_int_equal(vpd_wwid_from_sysfs("0123", wwid, sizeof(wwid)), -EINVAL);
}

static void wwids_allow_no_path_traversal(void **state)
{
        (void) state;
        assert_true(vpd_wwid_is_valid("36000000000000000000000000ab00001"));
        assert_false(vpd_wwid_is_valid(""));
        assert_false(vpd_wwid_is_valid("../x"));
        assert_false(vpd_wwid_is_valid("3600 1"));
        assert_false(vpd_wwid_is_valid("3\"}"));
        assert_false(vpd_wwid_is_valid("-w"));
}

/* --- multipathd */

static void maps_of_a_lab_node(void **state)
{
        AUTO(freep) char *text = NULL;
        AUTO(map_list_deinit) MapList l = MAP_LIST_INIT;
        const MapPath *p;
        const Map *m = NULL;
        size_t len;

        (void) state;
        assert_int_equal(fs_read_file("tests/data/san/iscsi.json", 1 << 20, &text, &len), 0);
        assert_int_equal(map_list_parse(text, len, &l), 0);
        assert_int_equal(l.n, 2);
        assert_string_equal(l.maps[0].wwid, "36000000000000000000000000ab00001");
        assert_string_equal(l.maps[0].dm, "dm-0");
        assert_int_equal(l.maps[0].n_paths, 4);
        p = map_list_find_path(&l, "sdh", &m);
        assert_non_null(p);
        assert_string_equal(m->wwid, "36000000000000000000000000ab00002");
        assert_true(map_path_is_usable(p));
        assert_null(map_list_find_path(&l, "sdz", &m));
}

static void invalid_answer_is_refused(void **state)
{
        static const char *const texts[] = { "",
                                             "timeout\n",
                                             "{}",
                                             "[]",
                                             "{\"maps\": [7]}",
                                             "{\"maps\": [{}]}",
                                             "{\"maps\": [{\"uuid\": \"3600\", \"sysfs\": \"../sda\"}]}" };
        MapList l = MAP_LIST_INIT;

        (void) state;
        for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
                assert_int_equal(map_list_parse(texts[i], strlen(texts[i]), &l), -EINVAL);
                assert_int_equal(l.n, 0);
        }
        assert_int_equal(map_list_parse("{\"maps\": []}", 12, &l), 0);
        assert_int_equal(l.n, 0);
}

static void namespace_tells_its_size(void **state)
{
        uint8_t data[IDENTIFY_SIZE] = { 0 };
        uint64_t bytes = 7;

        (void) state;
        assert_int_equal(identify_parse(data, &bytes), -ENODEV);
        data[1] = 4; /* 1024 blocks */
        assert_int_equal(identify_parse(data, &bytes), -EIO);
        assert_int_equal(bytes, 7);
        data[128 + 2] = 9;
        assert_int_equal(identify_parse(data, &bytes), 0);
        assert_int_equal(bytes, 1024 * 512);
        data[26] = 0x10 | 1; /* format 1; bit 4 is of metadata */
        data[128 + 4 + 2] = 12;
        assert_int_equal(identify_parse(data, &bytes), 0);
        assert_int_equal(bytes, 1024 * 4096);
        data[26] = 0x60 | 15; /* format 63, the last */
        data[128 + 63 * 4 + 2] = 31;
        assert_int_equal(identify_parse(data, &bytes), 0);
        assert_int_equal(bytes, UINT64_C(1024) << 31);
        memset(data, 0xff, 8);
        assert_int_equal(identify_parse(data, &bytes), -EIO);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(group_is_read_from_a_real_pv),  cmocka_unit_test(disk_without_label_is_no_pv),
                cmocka_unit_test(broken_metadata_keeps_the_pv),  cmocka_unit_test(naa_of_16_bytes_wins),
                cmocka_unit_test(text_names_are_cleaned),        cmocka_unit_test(the_name_is_the_one_that_udev_takes),
                cmocka_unit_test(changed_lun_is_detected),       cmocka_unit_test(cut_pages_are_read_as_far_as_they_go),
                cmocka_unit_test(serial_is_trimmed_and_bounded), cmocka_unit_test(kernel_wwids_are_converted),
                cmocka_unit_test(wwids_allow_no_path_traversal), cmocka_unit_test(maps_of_a_lab_node),
                cmocka_unit_test(invalid_answer_is_refused),     cmocka_unit_test(namespace_tells_its_size),
        };

        return cmocka_run_group_tests_name("multipath/parsers", tests, NULL, NULL);
}
