/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a thin disk grows, and by how much. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include <cmocka.h>

#include "modules/thin/rules.h"
#include "wire/image/l2-cache.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static const ThinPace pace = { .step = GIB, .delay_usec = 300 * USEC_PER_MSEC };

static void the_margin_follows_the_rate_and_the_delay(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .end = GIB };

        (void) state;
        assert_int_equal(thin_get_margin(&f, &pace), 512 * MIB);
        assert_int_equal(thin_get_wanted(&f, &pace), 0);
        f.rate = 1000 * MIB;
        assert_int_equal(thin_get_margin(&f, &pace), 1408 * MIB);
        f.is_space_short = true;
        assert_int_equal(thin_get_margin(&f, &pace), 1032 * MIB);
        assert_int_equal(thin_get_margin(&f, &(ThinPace) { GIB, 800 * USEC_PER_MSEC }), 1280 * MIB);
        assert_int_equal(thin_get_wanted(&f, &pace), 3584 * MIB - GIB / 3);
        f.size = f.end = 40 * GIB;
        assert_int_equal(thin_get_wanted(&f, &pace), 62 * GIB - GIB / 3);
}

static void a_guest_always_has_room_for_ten_minutes(void **state)
{
        ThinFill f = { .size = 60 * GIB, .limit = 1024 * GIB, .end = 40 * GIB, .rate = 20 * MIB };

        (void) state;
        for (; f.end < 500 * GIB; f.end += f.rate) {
                assert_false(thin_is_urgent(&f, &pace));
                f.size = thin_get_wanted(&f, &pace) ?: f.size;
                assert_in_range(f.size, f.end + 600 * f.rate, f.end + f.end / 2 + 2 * GIB);
        }
        f.end = f.size - 100 * MIB;
        assert_true(thin_is_urgent(&f, &pace));
}

static void ten_minutes_are_kept_as_soon_as_they_fit_the_bound(void **state)
{
        (void) state;
        for (uint64_t rate = 2 * MIB; rate <= GIB; rate *= 2) {
                ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .rate = rate };
                unsigned n = 0;

                for (uint64_t usec = 1; f.size < f.limit; usec += USEC_PER_SEC / 4, f.end += rate / 4) {
                        uint64_t wanted;

                        thin_note_trend(&f.trend, f.end, usec);
                        wanted = thin_get_wanted(&f, &pace);
                        n += wanted > 0;
                        f.size = wanted ?: f.size;
                        if (f.size < f.limit && 600 * rate <= f.end / 2 + GIB)
                                assert_in_range(f.size, f.end + 600 * rate, f.end + f.end / 2 + 2 * GIB);
                }
                assert_in_range(n, 1, 64);
        }
}

/*
 * Checks that a disk grows to its full size in at most 64 LVM segments, because plugins/common-lvm/reserve.c reserves
 * metadata space for that many.
 */
static void the_fastest_guest_takes_at_most_64_segments(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .rate = 4 * GIB };
        unsigned n = 0;

        (void) state;
        for (; f.size < f.limit; f.end += 16 * MIB) {
                uint64_t wanted = thin_get_wanted(&f, &pace);

                n += wanted > 0;
                f.size = wanted ?: f.size;
        }
        assert_in_range(n, 1, 64);
}

static void a_full_size_disk_is_watched_only_near_its_end(void **state)
{
        ThinFill f = { .size = 8 * GIB, .limit = 8 * GIB, .end = 7 * GIB };

        (void) state;
        assert_false(thin_may_overflow(&f));
        f.written = GIB - MIB;
        assert_true(thin_may_overflow(&f));
}

static void no_rate_takes_more_than_half_the_data_and_two_steps(void **state)
{
        (void) state;
        for (uint64_t rate = MIB; rate <= 16 * GIB; rate *= 4) {
                ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .rate = rate };

                while (f.size < f.limit) {
                        uint64_t wanted = thin_get_wanted(&f, &pace);

                        assert_true(f.end < f.size);
                        if (wanted > 0 && wanted < f.limit)
                                assert_in_range(wanted, f.size + GIB / 2, f.end + f.end / 2 + 2 * GIB);
                        f.size = wanted ?: f.size;
                        f.end += 128 * MIB;
                }
        }
}

static void a_burst_causes_one_small_extension(void **state)
{
        const ThinPace slow = { 32 * MIB, 4 * USEC_PER_SEC };
        ThinFill f = { .size = 64 * MIB, .limit = 100 * GIB, .end = 30 * MIB, .rate = 150 * MIB };

        (void) state;
        f.size = thin_get_wanted(&f, &slow);
        assert_in_range(f.size, 96 * MIB, 256 * MIB);
        assert_int_equal(thin_get_wanted(&f, &slow), 0);
}

static void a_terabyte_takes_few_segments(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB };
        unsigned n = 0;

        (void) state;
        for (; n < 14 && (f.end = thin_get_threshold(&f, &pace)) > 0; n++)
                f.size = thin_get_wanted(&f, &pace);
        assert_int_equal(f.size, f.limit);
}

static void small_writes_count_as_whole_clusters(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .end = GIB, .is_exact = true };

        (void) state;
        f.n_writes = 1000;
        assert_false(thin_needs_poll(&f, &pace));
        f.n_writes = 4096;
        assert_true(thin_needs_poll(&f, &pace));
}

static void larger_clusters_bring_the_poll_forward(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 16384 * GIB, .end = GIB, .n_writes = 512, .is_exact = true };

        (void) state;
        assert_true(thin_needs_poll(&f, &pace)); /* the header has not been read yet */
        f.cluster = MIB;
        assert_true(thin_needs_poll(&f, &pace));
        f.cluster = 128 << 10;
        assert_false(thin_needs_poll(&f, &pace));
}

static void without_an_answer_all_writes_count_as_new(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .end = GIB, .written = 512 * MIB };

        (void) state;
        assert_int_equal(thin_get_wanted(&f, &pace), 0);
        f.is_blind = true;
        assert_int_equal(thin_get_wanted(&f, &pace), 4352 * MIB - GIB / 3);
}

static void unflushed_writes_without_an_answer_count_as_data(void **state)
{
        ThinFill f = { .size = 20 * GIB, .limit = 1024 * GIB, .end = 8 * MIB, .written = 20 * GIB, .is_blind = true };

        (void) state;
        assert_true(thin_get_wanted(&f, &pace) > f.size);
}

static void a_hundred_slow_guests_rarely_need_the_groups_lock(void **state)
{
        const unsigned seconds = 600;
        uint64_t locked_usec = 0;

        (void) state;
        for (unsigned guest = 0; guest < 100; guest++) {
                ThinFill f = { .size = 2 * GIB, .limit = 1024 * GIB, .end = GIB / 2 + guest * GIB / 100, .rate = MIB };

                for (unsigned i = 0; i < seconds; i++, f.end += f.rate) {
                        uint64_t wanted = thin_get_wanted(&f, &pace);

                        locked_usec += wanted ? pace.delay_usec : 0;
                        f.size = wanted ?: f.size;
                }
        }
        assert_in_range(locked_usec, 1, seconds * USEC_PER_SEC / 20);
}

static const ThinPace crowd = { GIB, 300 * USEC_PER_MSEC, .extension_usec = 300 * USEC_PER_MSEC, .n_busy = 20 };

static ThinFill new_disk_at(uint64_t rate)
{
        return (ThinFill) { .size = 2 * GIB, .limit = 1024 * GIB, .rate = rate, .speed.rate = rate, .may_lead = true };
}

/* Lets twenty disks grow for ten minutes, one extension at a time. Returns the share of the time that these take. */
static unsigned serve_crowd(uint64_t rate, bool may_lead, unsigned *ret_n_pauses)
{
        const unsigned n_turns = 600 * USEC_PER_SEC / crowd.extension_usec;
        unsigned n_extensions = 0;
        ThinFill disks[20];

        for (size_t i = 0; i < 20; i++) {
                disks[i] = new_disk_at(rate);
                disks[i].may_lead = may_lead;
        }
        for (unsigned turn = 0; turn < n_turns; turn++) {
                ThinFill *next = NULL;

                for (ThinFill *f = disks; f < disks + 20; f++) {
                        const bool waits = thin_get_lead(f, &crowd) > 0 || thin_get_wanted(f, &crowd) > 0;

                        if (waits && (!next || f->size - f->end < next->size - next->end))
                                next = f;
                }
                for (ThinFill *f = disks; f < disks + 20; f++) {
                        f->end += rate * crowd.extension_usec / USEC_PER_SEC;
                        *ret_n_pauses += f->end > f->size;
                        f->end = f->end > f->size ? f->size : f->end;
                }
                if (next)
                        next->size = MAX(thin_get_lead(next, &crowd), thin_get_wanted(next, &crowd));
                n_extensions += next != NULL;
        }
        return 100 * n_extensions / n_turns;
}

static void twenty_fast_guests_are_not_paused(void **state)
{
        unsigned n_pauses = 0;

        (void) state;
        assert_in_range(serve_crowd(100 * MIB, true, &n_pauses), 1, 20); /* no more than early growth may take */
        assert_in_range(serve_crowd(300 * MIB, true, &n_pauses), 1, 20);
        assert_int_equal(n_pauses, 0);
        assert_in_range(serve_crowd(300 * MIB, false, &n_pauses), 30, 100);
        assert_true(n_pauses > 0);
}

static void a_lead_follows_the_speed_and_the_number_of_busy_disks(void **state)
{
        ThinFill f = new_disk_at(100 * MIB);
        ThinPace p = crowd;

        (void) state;
        assert_int_equal(thin_get_lead(&f, &p), 0); /* it still has space for two rounds of 6 s */
        f.end = GIB;
        assert_int_equal(thin_get_lead(&f, &p), GIB + 22 * 6 * 100 * MIB);
        p.n_busy = 10;
        assert_int_equal(thin_get_lead(&f, &p), GIB + 22 * 3 * 100 * MIB);
        p.n_busy = 1;
        assert_int_equal(thin_get_lead(&f, &p), 0); /* alone, the usual steps are enough */
        f.limit = 5 * GIB;
        assert_int_equal(thin_get_lead(&f, &crowd), 5 * GIB);
}

static void a_lead_is_bounded_by_the_users_step(void **state)
{
        (void) state;
        for (uint64_t step = 8 * MIB; step <= 64 * GIB; step *= 2)
                for (uint64_t rate = MIB; rate <= 16 * GIB; rate *= 4) {
                        const ThinPace p = { step, .extension_usec = 10 * USEC_PER_SEC, .n_busy = 500 };
                        ThinFill f = new_disk_at(rate);
                        uint64_t lead;

                        f.size = f.end = 2 * step;
                        lead = thin_get_lead(&f, &p);
                        assert_in_range(lead, 0, f.end + f.end / 2 + 18 * step);
                        assert_in_range(lead, 0, f.end + 600 * rate);
                        if (lead == 0)
                                continue;
                        f.size = lead;
                        assert_true(thin_has_lead(&f, &p));
                        assert_int_equal(thin_get_lead(&f, &p), 0);
                }
}

static void only_a_disk_that_grows_and_can_shrink_gets_a_lead(void **state)
{
        ThinFill full = new_disk_at(GIB), f;

        (void) state;
        full.end = full.size;
        assert_true(thin_get_lead(&full, &crowd) > 0);
        assert_true(thin_is_busy(&full, &crowd));
        f = full, f.speed.rate = 0; /* it only overwrites */
        assert_int_equal(thin_get_lead(&f, &crowd), 0);
        assert_false(thin_is_busy(&f, &crowd));
        f = full, f.rate = 0; /* it has been idle since its speed was measured */
        assert_int_equal(thin_get_lead(&f, &crowd), 0);
        assert_int_equal(thin_get_wanted(&f, &crowd), 5 * GIB - GIB / 3);
        f = full, f.may_lead = false;
        assert_int_equal(thin_get_lead(&f, &crowd), 0);
        f = full, f.is_blind = true;
        assert_int_equal(thin_get_lead(&f, &crowd), 0);
        f = full, f.above = MIB;
        assert_int_equal(thin_get_lead(&f, &crowd), 0);
}

static void a_disk_that_has_slowed_down_returns_its_lead(void **state)
{
        ThinFill f = new_disk_at(GIB);

        (void) state;
        f.end = f.size;
        f.size = thin_get_lead(&f, &crowd);
        f.end = f.highest = 4 * GIB;
        assert_true(thin_uses_lead(&f, &crowd, 20 * MIB));
        assert_false(thin_uses_lead(&f, &crowd, 10 * MIB));
        assert_false(thin_uses_lead(&f, &crowd, 0));
        f.size = thin_get_cut(&f, &crowd, f.end) + 2 * GIB;
        assert_int_equal(f.size, 7 * GIB);
        assert_false(thin_has_lead(&f, &crowd));
}

static void the_speed_rises_at_once_and_falls_slowly(void **state)
{
        ThinTrend t = { 0 };

        (void) state;
        thin_note_speed(&t, 100 * GIB, USEC_PER_SEC);
        thin_note_speed(&t, 100 * GIB + 50 * MIB, USEC_PER_SEC + 100 * USEC_PER_MSEC);
        assert_int_equal(t.rate, 0); /* neither the first end nor a tenth of a second is a speed */
        thin_note_speed(&t, 100 * GIB + 80 * MIB, 2 * USEC_PER_SEC);
        assert_int_equal(t.rate, 80 * MIB);
        thin_note_speed(&t, 100 * GIB + 80 * MIB, 12 * USEC_PER_SEC);
        assert_int_equal(t.rate, 40 * MIB);
        t.usec = 0; /* the guest has waited for space */
        thin_note_speed(&t, 100 * GIB + 80 * MIB, 100 * USEC_PER_SEC);
        assert_int_equal(t.rate, 40 * MIB);
}

static void an_outage_does_not_make_a_slow_disk_fast(void **state)
{
        ThinPace p = { GIB, .extension_usec = 500 * USEC_PER_MSEC };
        ThinFill f = new_disk_at(50 * MIB);

        (void) state;
        f.end = f.size;
        p.extension_usec = thin_note_extension(p.extension_usec, 90 * USEC_PER_SEC);
        assert_int_equal(thin_get_lead(&f, &p), 0);
        for (int i = 0; i < 3; i++) /* but a lock manager that is always slow does */
                p.extension_usec = thin_note_extension(p.extension_usec, 5 * USEC_PER_SEC);
        assert_int_equal(p.extension_usec, 5 * USEC_PER_SEC);
        assert_true(thin_get_lead(&f, &p) > 0);
}

static void only_a_large_trim_reduces_a_volume(void **state)
{
        ThinFill f = { .size = 40 * GIB, .limit = 1024 * GIB, .end = 40 * GIB, .highest = 40 * GIB };

        (void) state;
        f.size = thin_get_wanted(&f, &pace);
        assert_int_equal(thin_get_cut(&f, &pace, f.end - 200 * MIB), 0);
        assert_int_equal(thin_get_cut(&f, &pace, 36 * GIB), 45 * GIB);
        assert_int_equal(thin_get_cut(&f, &pace, GIB), f.end);
        f.size = f.end + 2 * GIB;
        assert_int_equal(thin_get_cut(&f, &pace, GIB), 0);
        assert_int_equal(thin_get_wanted(&f, &pace), 0);
}

static void room_stays_if_its_need_is_unknown(void **state)
{
        (void) state;
        assert_int_equal(thin_get_cut(&(ThinFill) { .size = 40 * GIB }, &pace, 0), 0);
        assert_int_equal(thin_get_cut(&(ThinFill) { .size = 40 * GIB, .is_blind = true }, &pace, GIB), 0);
        assert_int_equal(thin_get_cut(&(ThinFill) { .size = 40 * GIB, .above = MIB }, &pace, GIB), 0);
}

static void the_memory_for_tables_is_bounded(void **state)
{
        (void) state;
        assert_int_equal(l2_cache_get_extra(256 * GIB, L2_CACHE_ANY_CLUSTER), 0);
        assert_int_equal(l2_cache_get_extra(256 * GIB + 512, 128 << 10), 128 << 10);
        assert_int_equal(l2_cache_get_extra(1024 * GIB, 64 << 10), 96 * MIB);
        assert_int_equal(l2_cache_get_extra(16384 * GIB, L2_CACHE_ANY_CLUSTER), 2016 * MIB);
        assert_int_equal(l2_cache_get_extra(16384 * GIB, MIB), 224 * MIB);
        assert_int_equal(l2_cache_get_budget(512 * GIB, 8 * GIB, UINT64_MAX), 4 * GIB);
        assert_int_equal(l2_cache_get_budget(4 * GIB, GIB, UINT64_MAX), GIB);
        assert_int_equal(l2_cache_get_budget(512 * GIB, 8 * GIB, 9 * GIB), 256 * MIB);
        assert_int_equal(l2_cache_get_budget(512 * GIB, 8 * GIB, 7 * GIB), 0);
}

static void top_layers_get_their_cache_first(void **state)
{
        L2CacheRequest layers[] = {
                { 4096 * GIB, 0 }, { 1024 * GIB, 0 }, { 1024 * GIB, 1 }, { 1024 * GIB, 0 }, { GIB, 1 }
        };
        const bool expected[] = { false, true, false, true, true };

        (void) state;
        l2_cache_grant(layers, 5, 192 * MIB);
        for (size_t i = 0; i < 5; i++)
                assert_int_equal(layers[i].is_granted, expected[i]);
}

static void an_idle_guest_is_not_asked_for_ever_to_tune_its_disk(void **state)
{
        const uint64_t hour = 3600 * USEC_PER_SEC;
        ThinTuning t = { 0 };
        unsigned n_checks = 0;

        (void) state;
        for (uint64_t now = 0; now < hour; now += USEC_PER_SEC)
                if (thin_tuning_is_due(&t, now)) {
                        n_checks++;
                        thin_tuning_postpone(&t, now);
                }
        assert_int_equal(n_checks, 6);
        t.has_io = true;
        assert_true(thin_tuning_is_due(&t, hour));
        thin_tuning_finish(&t, 1, hour);
        assert_false(thin_tuning_is_due(&t, 2 * hour));
        t.has_io = true;
        assert_false(thin_tuning_is_due(&t, hour + 59 * USEC_PER_SEC));
        assert_true(thin_tuning_is_due(&t, hour + 60 * USEC_PER_SEC));
}

static void the_cache_is_checked_before_a_write_can_fail(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 4096 * GIB, .end = GIB, .cluster = 256 << 10 };
        ThinTuning t = { 0 };

        (void) state;
        thin_tuning_finish(&t, 1, 0);
        t.has_io = true;
        assert_false(thin_tuning_is_urgent(&t, &f, &pace, USEC_PER_SEC));
        f.end = f.size - pace.step / 2;
        assert_true(thin_tuning_is_urgent(&t, &f, &pace, USEC_PER_SEC));
        assert_false(thin_tuning_is_urgent(&t, &f, &pace, USEC_PER_SEC - 1));
        t.has_io = false;
        assert_false(thin_tuning_is_urgent(&t, &f, &pace, USEC_PER_SEC));
}

static void the_cache_is_checked_each_second_during_a_resize(void **state)
{
        const ThinFill f = { .size = 2 * GIB, .limit = 4096 * GIB, .cluster = 256 << 10 };
        ThinTuning t = { 0 };
        unsigned n_checks = 0;

        (void) state;
        for (uint64_t second = 1; second < 100; second++) {
                thin_tuning_note_limit(&t, second < 50 ? f.limit : 2 * f.limit, second * USEC_PER_SEC);
                if (!thin_tuning_is_urgent(&t, &f, &pace, second * USEC_PER_SEC))
                        continue;
                assert_int_equal(second, 50 + n_checks);
                n_checks++;
                thin_tuning_finish(&t, 1, second * USEC_PER_SEC);
        }
        assert_int_equal(n_checks, 10);
}

static void a_writer_that_cannot_wait_gets_room_ahead_of_its_writes(void **state)
{
        ThinFill f = { .size = 2 * GIB, .limit = 4096 * GIB, .end = MIB, .begin = MIB, .cannot_wait = true };

        (void) state;
        assert_int_equal(thin_get_wanted(&f, &pace), 4 * GIB + MIB);
        for (; f.end < 1024 * GIB; f.end += 64 * MIB) {
                f.size = thin_get_wanted(&f, &pace) ?: f.size;
                assert_in_range(f.size - f.end, f.end > 32 * GIB ? 40 * GIB : 2 * GIB, 64 * GIB);
        }
}

static void a_short_loan_is_renewed_only_as_it_is_used(void **state)
{
        ThinFill f = { .size = 5 * GIB, .limit = 64 * GIB, .end = 2 * GIB, .cannot_wait = true, .short_room = 3 * GIB };

        (void) state;
        assert_int_equal(thin_get_wanted(&f, &pace), 0);
        f.end += GIB;
        assert_true(thin_get_wanted(&f, &pace) > f.size);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_writer_that_cannot_wait_gets_room_ahead_of_its_writes),
                cmocka_unit_test(a_short_loan_is_renewed_only_as_it_is_used),
                cmocka_unit_test(the_margin_follows_the_rate_and_the_delay),
                cmocka_unit_test(a_guest_always_has_room_for_ten_minutes),
                cmocka_unit_test(ten_minutes_are_kept_as_soon_as_they_fit_the_bound),
                cmocka_unit_test(the_fastest_guest_takes_at_most_64_segments),
                cmocka_unit_test(a_full_size_disk_is_watched_only_near_its_end),
                cmocka_unit_test(no_rate_takes_more_than_half_the_data_and_two_steps),
                cmocka_unit_test(unflushed_writes_without_an_answer_count_as_data),
                cmocka_unit_test(a_burst_causes_one_small_extension),
                cmocka_unit_test(a_terabyte_takes_few_segments),
                cmocka_unit_test(small_writes_count_as_whole_clusters),
                cmocka_unit_test(the_cache_is_checked_before_a_write_can_fail),
                cmocka_unit_test(the_cache_is_checked_each_second_during_a_resize),
                cmocka_unit_test(larger_clusters_bring_the_poll_forward),
                cmocka_unit_test(without_an_answer_all_writes_count_as_new),
                cmocka_unit_test(a_hundred_slow_guests_rarely_need_the_groups_lock),
                cmocka_unit_test(twenty_fast_guests_are_not_paused),
                cmocka_unit_test(a_lead_follows_the_speed_and_the_number_of_busy_disks),
                cmocka_unit_test(a_lead_is_bounded_by_the_users_step),
                cmocka_unit_test(only_a_disk_that_grows_and_can_shrink_gets_a_lead),
                cmocka_unit_test(a_disk_that_has_slowed_down_returns_its_lead),
                cmocka_unit_test(the_speed_rises_at_once_and_falls_slowly),
                cmocka_unit_test(an_outage_does_not_make_a_slow_disk_fast),
                cmocka_unit_test(only_a_large_trim_reduces_a_volume),
                cmocka_unit_test(room_stays_if_its_need_is_unknown),
                cmocka_unit_test(the_memory_for_tables_is_bounded),
                cmocka_unit_test(top_layers_get_their_cache_first),
                cmocka_unit_test(an_idle_guest_is_not_asked_for_ever_to_tune_its_disk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
