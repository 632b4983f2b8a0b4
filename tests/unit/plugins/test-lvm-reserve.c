/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a volume group keeps of its metadata area for the growth of thin disks. */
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
        assert_int_equal(spare(10, growing, 1024 * KIB, 31 * KIB), 0);
        assert_int_equal(spare(10, growing, 1024 * KIB, 30 * KIB), -ENOSPC);
        assert_int_equal(spare(N_DISKS, growing, 1024 * KIB, 129 * KIB), 0);
        assert_int_equal(spare(N_DISKS, growing, 1024 * KIB, 128 * KIB), -ENOSPC);
        assert_int_equal(spare(10, full, 1024 * KIB, 0), 0);
        assert_int_equal(spare(10, "", 1024 * KIB, 0), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(new_volumes_leave_the_reserve),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
