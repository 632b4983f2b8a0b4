/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how many extents and how much metadata space a volume group reserves for thin disks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common-lvm/reserve.c"

#define KIB UINT64_C(1024)
#define N_DISKS 100

bool vg_has_tag(const char *tags, const char *tag)
{
        return strstr(tags, tag);
}

uint64_t lvm_qcow2_bytes(uint64_t bytes)
{
        return bytes;
}

static int spare(size_t n_disks, const char *tags, uint64_t area, uint64_t left)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        static VgLv lvs[N_DISKS];
        static Lvm l;

        for (size_t i = 0; i < n_disks; i++)
                lvs[i] = (VgLv) { .name = "vm-100-disk-0.qcow2", .tags = tags, .bytes = KIB };
        l.state = (Vg) { .lvs = lvs, .n_lvs = n_disks, .mda_size = area, .mda_free = left };
        return thin_spare_metadata(&l, "new", &err);
}

static void new_volumes_leave_the_reserve(void **state)
{
        static const char growing[] = THIN_TAG "," LVM_SIZE_TAG "1048576", full[] = THIN_TAG "," LVM_SIZE_TAG "1024";

        (void) state;
        assert_int_equal(spare(10, growing, 1024 * KIB, 81 * KIB), 0);
        assert_int_equal(spare(10, growing, 1024 * KIB, 80 * KIB), -ENOSPC);
        assert_int_equal(spare(N_DISKS, growing, 1024 * KIB, 129 * KIB), 0);
        assert_int_equal(spare(N_DISKS, growing, 1024 * KIB, 128 * KIB), -ENOSPC);
        assert_int_equal(spare(10, full, 1024 * KIB, 0), 0);
        assert_int_equal(spare(10, "", 1024 * KIB, 0), 0);
}

static uint64_t for_guests(const char *snapshot_tags, uint64_t free_bytes)
{
        VgLv lvs[] = {
                { .name = "vm-100-disk-0.qcow2", .tags = THIN_TAG "," LVM_SIZE_TAG "1048576", .bytes = 4 * KIB },
                { .name = "snap_vm-101-disk-0_monday.qcow2", .tags = snapshot_tags, .bytes = 4 * KIB },
        };
        static Lvm l = { .thin_step = 20 * KIB };

        l.state = (Vg) { .lvs = lvs, .n_lvs = 2, .extent = 4 * KIB, .bytes = 1000 * KIB, .free = free_bytes };
        return thin_free_for_guests(&l);
}

static void guests_leave_half_of_the_reserve_to_merges(void **state)
{
        (void) state;
        assert_int_equal(for_guests(THIN_TAG, 100 * KIB), 88 * KIB);
        assert_int_equal(for_guests(THIN_TAG, 12 * KIB), 0);
        assert_int_equal(for_guests(THIN_TAG, 4 * KIB), 0);
        assert_int_equal(for_guests("", 12 * KIB), 12 * KIB);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(new_volumes_leave_the_reserve),
                cmocka_unit_test(guests_leave_half_of_the_reserve_to_merges),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
