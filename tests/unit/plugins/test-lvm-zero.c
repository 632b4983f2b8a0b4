/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the steps in which new space is zeroed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "lvm/zero.c"

#define MIB (UINT64_C(1) << 20)

typedef struct Progress {
        uint64_t done, cancel_at;
} Progress;

static int note_progress(void *progress, uint64_t done, uint64_t total)
{
        Progress *p = progress;

        assert_in_range(done, p->done + 1, MIN(p->done + 2 * MIB, total));
        p->done = done;
        return done == p->cancel_at;
}

static int make_used_file(uint64_t bytes)
{
        const int fd = memfd_create("used", MFD_CLOEXEC);

        for (uint64_t at = 0; at < bytes; at += SAMPLE_BYTES)
                assert_int_equal(pwrite(fd, "old", 3, (off_t) at), 3);
        assert_int_equal(ftruncate(fd, (off_t) bytes), 0);
        return fd;
}

static void the_step_follows_the_speed_of_the_array(void **state)
{
        (void) state;
        assert_int_equal(zero_choose_step(4 * MIB, STEP_USEC / 4, 32 * MIB), 8 * MIB);
        assert_int_equal(zero_choose_step(4 * MIB, STEP_USEC, 32 * MIB), 4 * MIB);
        assert_int_equal(zero_choose_step(4 * MIB, 2 * STEP_USEC, 32 * MIB), 2 * MIB);
        assert_int_equal(zero_choose_step(32 * MIB, 0, 32 * MIB), 32 * MIB);
        assert_int_equal(zero_choose_step(ZERO_STEP_MIN, 2 * STEP_USEC, 32 * MIB), ZERO_STEP_MIN);
}

static void every_byte_is_zeroed_in_small_steps(void **state)
{
        const uint64_t bytes = 6 * MIB + 512;
        AUTO(closep) int fd = make_used_file(bytes);
        Progress p = { 0 };

        (void) state;
        assert_int_equal(zero_device(&(Zeroing) { fd, bytes, 2 * MIB, note_progress, &p }), 0);
        assert_int_equal(p.done, bytes);
        for (uint64_t at = 0; at < bytes; at += SAMPLE_BYTES)
                assert_int_equal(check_sample(fd, at, MIN(SAMPLE_BYTES, bytes - at)), 0);
}

static void a_cancellation_stops_after_the_step(void **state)
{
        AUTO(closep) int fd = make_used_file(4 * MIB);
        Progress p = { .cancel_at = MIB };

        (void) state;
        assert_int_equal(zero_device(&(Zeroing) { fd, 4 * MIB, 2 * MIB, note_progress, &p }), -ECANCELED);
        assert_int_equal(check_sample(fd, MIB, SAMPLE_BYTES), -EILSEQ);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_step_follows_the_speed_of_the_array),
                cmocka_unit_test(every_byte_is_zeroed_in_small_steps),
                cmocka_unit_test(a_cancellation_stops_after_the_step),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
