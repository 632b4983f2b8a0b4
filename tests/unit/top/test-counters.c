/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From two readings of /proc/diskstats to rates. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "base/clock.h"
#include "modules/top/guest-counts.h"
#include "wire/json-literal.h"

/* A line for sda. `reads` and `writes` are requests, merged requests, sectors and milliseconds. */
#define SDA(reads, writes, in_flight, discards) \
        "   8       0 sda " reads " " writes " " #in_flight " 1 1 " #discards " 0 0 0 0 0\n"
#define NONE "0 0 0 0"

static IoActivity measure(const char *before, const char *after)
{
        AUTO(interval_deinit) Interval interval = { 0 };
        DiskStats stats = { 0 };
        IoActivity activity = { 0 };

        assert_int_equal(disk_stats_parse(before, &stats), 0);
        interval_advance(&interval, &stats, 10);
        assert_int_equal(interval.usec, 0);
        assert_int_equal(disk_stats_parse(after, &stats), 0);
        interval_advance(&interval, &stats, 30);
        assert_int_equal(interval.usec, 20);
        io_activity_add(&activity, &interval, "sda");
        return activity;
}

static void rates_come_from_the_difference(void **state)
{
        IoActivity activity = measure(SDA("10 7 80 5", "1 7 8 9", 0, 0), SDA("310 9 2480 155", "101 9 108 409", 3, 0));
        AUTO_JSON *row = json_object_new_object();

        (void) state;
        io_counters_describe(&activity.done, 2000000, row);
        assert_string_equal(json_text(row),
                            "{\"iops\":200.0,\"read_iops\":150.0,\"write_iops\":50.0,"
                            "\"throughput\":640000.0,\"read_throughput\":614400.0,\"write_throughput\":25600.0,"
                            "\"latency\":0.001375,\"read_latency\":0.000500,\"write_latency\":0.004000}");
        assert_int_equal(activity.in_flight, 3);
}

static void a_device_is_found_by_its_number(void **state)
{
        AUTO(interval_deinit) Interval interval = { 0 };
        DiskStats stats = { 0 };

        (void) state;
        assert_null(interval_get_name(&interval, makedev(8, 0)));
        assert_int_equal(disk_stats_parse("253 10 dm-10 " NONE " " NONE " " NONE "\n253 9 dm-9 " NONE " " NONE " " NONE
                                          "\n" SDA(NONE, NONE, 0, 0),
                                          &stats),
                         0);
        interval_advance(&interval, &stats, 10);
        assert_string_equal(interval_get_name(&interval, makedev(8, 0)), "sda");
        assert_string_equal(interval_get_name(&interval, makedev(253, 9)), "dm-9");
        assert_string_equal(interval_get_name(&interval, makedev(253, 10)), "dm-10");
        assert_null(interval_get_name(&interval, makedev(253, 11)));
}

static void the_time_may_overflow(void **state)
{
        (void) state;
        assert_int_equal(
                measure(SDA("1 0 8 4294967290", NONE, 0, 0), SDA("2 0 16 4", NONE, 0, 0)).done.of[IO_READ].msec, 10);
}

static void a_new_or_replaced_device_is_idle(void **state)
{
        const char *const earlier[] = { "", SDA("900 0 8 1", NONE, 0, 0), SDA("1 0 8 900", NONE, 0, 0),
                                        SDA(NONE, "1 0 8 1", 0, 0) };

        (void) state;
        for (size_t i = 0; i < 4; i++) {
                IoActivity activity = measure(earlier[i], SDA("5 0 40 5", NONE, 0, 0));

                assert_true(activity.is_counted);
                assert_int_equal(io_counters_get_requests(&activity.done), 0);
        }
}

static void a_device_stalls_if_waiting_requests_make_no_progress(void **state)
{
        (void) state;
        assert_true(measure(SDA(NONE, NONE, 1, 0), SDA(NONE, NONE, 2, 0)).is_stalled);
        assert_false(measure(SDA(NONE, NONE, 0, 0), SDA(NONE, NONE, 2, 0)).is_stalled);
        assert_false(measure(SDA(NONE, NONE, 1, 0), SDA(NONE, "1 0 8 1", 1, 0)).is_stalled);
        assert_false(measure(SDA(NONE, NONE, 1, 0), SDA(NONE, NONE, 1, 5)).is_stalled);
}

static void invalid_lines_are_skipped(void **state)
{
        (void) state;
        assert_false(measure("", "8 0 sda 1 2 3\n4 5 6 7 8 9 10 11 12 13").is_counted);
        assert_false(measure("", SDA("-1 0 0 0", NONE, 0, 0)).is_counted);
        assert_true(measure("", "nonsense\n\n" SDA(NONE, NONE, 0, 0)).is_counted);
}

static void read_guest(GuestCounts *counts, uint64_t n_reads, uint64_t second)
{
        AUTO_JSON *reading = JSON_OBJECT(J_VALUE("read", JSON_OBJECT(J_UINT("requests", n_reads))));

        guest_counts_advance(counts, reading, second * USEC_PER_SEC);
}

static void libvirts_counters_are_used_while_they_are_current(void **state)
{
        GuestCounts counts = { .wanted_usec = 100 * USEC_PER_SEC };

        (void) state;
        read_guest(&counts, 50, 101);
        assert_int_equal(guest_counts_get_state(&counts, 102 * USEC_PER_SEC), GUEST_COUNTS_AWAITED);
        assert_int_equal(guest_counts_get_state(&counts, 120 * USEC_PER_SEC), GUEST_COUNTS_MISSING);
        read_guest(&counts, 57, 103);
        read_guest(&counts, 58, 103);
        assert_int_equal(counts.done.of[IO_READ].requests, 7);
        assert_int_equal(counts.usec, 2 * USEC_PER_SEC);
        assert_int_equal(guest_counts_get_state(&counts, 104 * USEC_PER_SEC), GUEST_COUNTS_CURRENT);
        assert_int_equal(guest_counts_get_state(&counts, 120 * USEC_PER_SEC), GUEST_COUNTS_MISSING);
        read_guest(&counts, 3, 105); /* after a restart */
        assert_int_equal(counts.done.of[IO_READ].requests, 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(rates_come_from_the_difference),
                cmocka_unit_test(a_device_is_found_by_its_number),
                cmocka_unit_test(the_time_may_overflow),
                cmocka_unit_test(a_new_or_replaced_device_is_idle),
                cmocka_unit_test(a_device_stalls_if_waiting_requests_make_no_progress),
                cmocka_unit_test(libvirts_counters_are_used_while_they_are_current),
                cmocka_unit_test(invalid_lines_are_skipped),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
