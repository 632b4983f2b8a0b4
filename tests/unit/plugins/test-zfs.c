/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the decision logic of the ZFS storage types. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common-zfs/dataset.c"
#include "zfs/table.c"

#define VOLUME(name, origin) name "\tvolume\t1048576\t-\t0\t1\t" origin "\t8192\t-\t7\t-\n"
#define SNAPSHOT(name, holds, clones) "tank/v@" name "\tsnapshot\t1048576\t-\t0\t1\t-\t-\t" holds "\t8\t" clones "\n"
#define DISK VOLUME("tank/v", "-")

static int check_free(const char *text)
{
        AUTO(datasets_deinit) Datasets family = { .text = strdup(text) };
        int r = datasets_parse(&family, "tank");

        if (r != 0)
                return r;
        return family_check_free(&family, NULL);
}

static void free_needs_evidence(void **state)
{
        (void) state;
        assert_int_equal(check_free(DISK SNAPSHOT("a", "0", "")), 0);
        assert_int_equal(check_free(DISK SNAPSHOT("a", "1", "")), -EBUSY);
        assert_int_equal(check_free(DISK SNAPSHOT("a", "-", "")), -EBUSY);
        assert_int_equal(check_free(DISK SNAPSHOT("a", "0", "tank/c")), -EBUSY);
        assert_int_equal(check_free(DISK VOLUME("tank/v/inner", "-")), -EBUSY);
        assert_int_equal(check_free(DISK "tank/v@a\tsnapshot"), -EBADMSG);
}

static void volume_comes_before_its_snapshots(void **state)
{
        AUTO(datasets_deinit) Datasets f = { .text = strdup(SNAPSHOT("a", "0", "") SNAPSHOT("b", "0", "") DISK) };

        (void) state;
        assert_int_equal(datasets_parse(&f, "tank"), 0);
        assert_ptr_equal(family_find_snapshot(&f, NULL), f.items);
        assert_int_equal(family_check_latest(&f, family_find_snapshot(&f, "a"), NULL), -EBUSY);
        assert_int_equal(family_check_latest(&f, family_find_snapshot(&f, "b"), NULL), 0);
}

static void only_a_template_is_a_base(void **state)
{
        static const char *const rows[][2] = { { "base-100-a@__base__", "base-100-a" },
                                               { "base-100-a@one", "" },
                                               { "vm-100-a@__base__", "" },
                                               { "base-100-a/b@__base__", "" },
                                               { NULL, "" } };
        char base[ZFS_NAME_MAX];

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                dataset_get_base(&(Dataset) { .origin = rows[i][0] }, base);
                assert_string_equal(base, rows[i][1]);
        }
}

static void any_origin_makes_a_clone(void **state)
{
        AUTO(datasets_deinit)
        Datasets all = { .text = strdup(DISK VOLUME("tank/a", "tank/v@one") VOLUME("tank/b", "base-1@__base__")) };
        char base[ZFS_NAME_MAX];

        (void) state;
        assert_int_equal(datasets_parse(&all, "tank"), 0);
        assert_null(all.items[0].parent);
        assert_string_equal(all.items[1].parent, "v@one");
        assert_string_equal(all.items[2].parent, "base-1@__base__");
        dataset_get_base(&all.items[2], base);
        assert_string_equal(base, "");
}

static void temporary_of_another_node(void **state)
{
        (void) state;
        assert_int_equal(zfs_name_get_owner("storaged-tmp-n1-77", "n1"), 77);
        assert_int_equal(zfs_name_get_owner("storaged-tmp-n1-2-77", "n1"), 0);
        assert_int_equal(zfs_name_get_owner("storaged-tmp-n11-77", "n1"), 0);
}

static void sizes(void **state)
{
        (void) state;
        assert_int_equal(zfs_parse_block_size("16k"), 16384);
        assert_int_equal(zfs_parse_block_size("3k") + zfs_parse_block_size("256") + zfs_parse_block_size("1024G"), 0);
        assert_int_equal(zfs_round_size(1024, 0), MIB);
        assert_int_equal(zfs_round_size(5 * MIB, 4 * MIB), 8 * MIB);
}

static void health_names_the_device(void **state)
{
        PoolHealth h;

        (void) state;
        pool_parse_status("\ttank ONLINE 0 0 0\n\t sda ONLINE 0 0 2\n\t sdb ONLINE 0 0 0\nerrors: 2 data errors\n", &h);
        assert_string_equal(h.device, "sda");
        assert_true(h.has_lost_data);
        pool_parse_status("\ttank ONLINE 0 0 0\n\t sdc AVAIL\nerrors: No known data errors\n", &h);
        assert_false(h.device[0] || h.has_lost_data);
}

static void devices_tell_whether_a_pool_is_degraded(void **state)
{
        PoolHealth h;

        (void) state;
        pool_parse_status("\tcache ONLINE 0 0 0\n\t sda FAULTED 3 9 0  too many errors\n\t sdb ONLINE 0 0 0\n", &h);
        assert_true(h.is_degraded);
        pool_parse_status("\ttank ONLINE 0 0 0\n\t sda ONLINE 0 0 2\n\tcache\n\t sdb FAULTED 0 0 0\n", &h);
        assert_false(h.is_degraded);
        assert_string_equal(h.device, "sdb");
}

#define BACKSTORES                                                                                               \
        "core/iblock_0/a/udev_path:/dev/tank/a\ncore/iblock_1/b/udev_path:/dev/zvol/other/tank/b\n"              \
        "core/iblock_0/a/wwn/vpd_unit_serial:T10 VPD Unit Serial Number: 01234567-89AB-cdef-0123-456789abcdef\n" \
        "iscsi/t/tpgt_1/lun/lun_255 ../core/iblock_0/a\niscsi/t/tpgt_11/lun/lun_0 ../core/iblock_1/b\n"

static void luns_are_known_by_device_and_group(void **state)
{
        AUTO(table_deinit) Table t = { .text = strdup(BACKSTORES "end\n") }, cut = { .text = strdup(BACKSTORES) };

        (void) state;
        assert_int_equal(table_parse(&cut, "iscsi/t/tpgt_1"), -EBADMSG);
        assert_int_equal(table_parse(&t, "iscsi/t/tpgt_1"), 0);
        assert_ptr_equal(table_find(&t, "/dev/zvol", "tank/a"), t.items);
        assert_null(table_find(&t, "/dev/zvol", "tank/b"));
        VEC_EACH (b, &t)
                assert_true(b == t.items ? b->lun == 255 && !b->is_foreign : b->lun < 0 && b->is_foreign);
        assert_true(table_has_wwid(&t, "360014050123456789abcdef012345678"));
        assert_int_equal(table_pick_lun(&t, 255), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(free_needs_evidence),
                cmocka_unit_test(volume_comes_before_its_snapshots),
                cmocka_unit_test(only_a_template_is_a_base),
                cmocka_unit_test(any_origin_makes_a_clone),
                cmocka_unit_test(temporary_of_another_node),
                cmocka_unit_test(sizes),
                cmocka_unit_test(health_names_the_device),
                cmocka_unit_test(devices_tell_whether_a_pool_is_degraded),
                cmocka_unit_test(luns_are_known_by_device_and_group),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
