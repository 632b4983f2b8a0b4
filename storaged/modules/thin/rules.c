/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docs/dev/thin-disks.md explains these numbers. */
#include "modules/thin/rules.h"

#include <sys/param.h>

#include "wire/image/layout.h"

#define WRITES_IN_FLIGHT 128
/*
 * Keep free space for this many seconds of writes. That covers the reboot of a node that blocks changes to the volume
 * group.
 */
#define HEADROOM_S 600
#define RATE_MEMORY_USEC (60 * USEC_PER_SEC)
/*
 * The longest time that an extension is assumed to take. A longer delay is an outage, which no spare space can cover.
 */
#define DELAY_MAX_USEC (10 * USEC_PER_SEC)
#define SPEED_PERIOD_USEC (500 * USEC_PER_MSEC)
#define SPEED_MEMORY_USEC (10 * USEC_PER_SEC)
/*
 * A round is the time in which each busy disk gets one extension. A disk is fast if its usual extension would last for
 * fewer than FAST_ROUNDS. It is then extended while it has space for MARGIN_ROUNDS, and gets space for LEAD_ROUNDS
 * more. So the extensions of fast disks take a twentieth of the time, however many these disks are.
 */
#define FAST_ROUNDS 5
#define MARGIN_ROUNDS 2
#define LEAD_ROUNDS 20
#define ROUND_MAX_USEC (25 * USEC_PER_SEC) /* keeps a lead below HEADROOM_S */
/*
 * A writer that can't wait gets LOAN_STEPS_MIN of free space, plus LOAN_FACTOR times what it has added to the image. So
 * a program that hardly writes holds little, and a long copy has time for extensions that take many seconds.
 */
#define LOAN_STEPS_MIN 4
#define LOAN_STEPS_MAX 64
#define LOAN_STEPS_WIPED 6
#define LOAN_GROUP_SHARE 4
#define LOAN_FACTOR 4

uint64_t thin_get_write_cost(const ThinFill *f)
{
        /* Until the header has been read, assume the largest clusters that a disk of this size can have. */
        const uint64_t cluster = f->cluster ?: layout_get_largest_cluster(f->limit);

        return 2 * MAX(cluster, LAYOUT_CLUSTER_MIN);
}

/* Returns the bytes that QEMU may have allocated for requests that have not ended. */
static uint64_t get_in_flight(const ThinFill *f)
{
        return WRITES_IN_FLIGHT * thin_get_write_cost(f);
}

/*
 * Estimates the bytes that the image uses. If QEMU does not answer, each write since the last measurement is assumed to
 * have allocated new clusters.
 */
static uint64_t get_used(const ThinFill *f)
{
        return f->above + (f->is_blind ? MAX(f->end, MIN(f->end + f->written, f->size)) : f->end);
}

/* Returns the bytes that the guest may fill during the time that an extension takes. */
static uint64_t get_urgent_margin(const ThinFill *f, const ThinPace *p)
{
        uint64_t meanwhile = f->rate * ((p->delay_usec + THIN_POLL_USEC) / USEC_PER_MSEC) / 1000;
        /*
         * Limit the estimate by the image's size, because a burst of writes to a nearly empty image does not predict
         * later writes.
         */
        uint64_t by_rate = 2 * MIN(meanwhile, f->end + f->written) + MIN(get_in_flight(f), p->step / 4);

        return MAX(p->step / 2, MIN(by_rate, get_used(f) / 4 + p->step));
}

/*
 * Returns the headroom: the free space that a thin disk keeps for ten minutes of writes.
 *
 * The device's size is bounded by 1.5 times its data plus two growth steps. An extension adds only the space between
 * the headroom and that bound, so more headroom means more extensions, and each costs an LVM segment.
 *
 * So the headroom comes close to the bound only if that gives a steadily growing image its full ten minutes. Each
 * extension is then 1.5 times as large as the previous one. For any other disk, the headroom is smaller by an eighth of
 * the disk's data.
 */
static uint64_t get_headroom(const ThinFill *f, const ThinPace *p)
{
        const uint64_t for_peak = MIN(f->rate * HEADROOM_S, get_used(f) / 8 * 3 + p->step);
        const uint64_t for_trend = f->trend.rate * HEADROOM_S;

        if (for_trend > get_used(f) / 2 + p->step)
                return for_peak;
        return MAX(for_peak, for_trend);
}

/*
 * Returns the bytes by which the image grows in a second. The peak write rate limits that figure, because it fades
 * while the guest is idle, whereas an idle guest is not asked for its image's end.
 */
static uint64_t get_speed(const ThinFill *f)
{
        return MIN(f->speed.rate, f->rate);
}

static uint64_t get_growth_in_rounds(const ThinFill *f, const ThinPace *p, unsigned n_rounds)
{
        const uint64_t round_usec = MIN(MAX(p->n_busy, 1) * p->extension_usec, ROUND_MAX_USEC);

        return get_speed(f) * (n_rounds * round_usec / USEC_PER_MSEC) / 1000;
}

bool thin_is_busy(const ThinFill *f, const ThinPace *p)
{
        return f->size < f->limit && get_speed(f) * 60 >= p->step;
}

/* Whether the disk needs a lead. A usual extension adds at least an eighth of the data and two thirds of a step. */
static bool is_fast(const ThinFill *f, const ThinPace *p)
{
        if (!f->may_lead || f->cannot_wait)
                return false;
        if (f->is_blind || f->above > 0)
                return false;
        return get_growth_in_rounds(f, p, FAST_ROUNDS) > f->end / 8 + p->step / 3 * 2;
}

/* Returns the free space that a fast disk needs until its turn comes. At most half of the largest lead is that. */
static uint64_t get_lead_margin(const ThinFill *f, const ThinPace *p)
{
        if (!is_fast(f, p))
                return 0;
        return MIN(get_growth_in_rounds(f, p, MARGIN_ROUNDS), f->end / 4 + THIN_LEAD_STEPS / 2 * p->step);
}

/*
 * A loan can't be taken back while the disk is open, so it leaves most of the group to other disks. If returned space
 * is zeroed, a large loan would also hold the storage's lock for minutes.
 */
static uint64_t get_largest_loan(const ThinPace *p)
{
        const uint64_t most = (p->wipes ? LOAN_STEPS_WIPED : LOAN_STEPS_MAX) * p->step;

        if (p->free_bytes == 0)
                return most;
        return MIN(most, MAX(p->free_bytes / LOAN_GROUP_SHARE, LOAN_STEPS_MIN * p->step));
}

/* Returns the free space that a writer which can't wait should have after an extension. */
static uint64_t get_loan_room(const ThinFill *f, const ThinPace *p)
{
        const uint64_t added = f->end - MIN(f->end, f->begin);

        return MIN(LOAN_STEPS_MIN * p->step + LOAN_FACTOR * added, get_largest_loan(p));
}

/* A loan is renewed when a third of it is used. Asking sooner after a short loan would only drain the group. */
static uint64_t get_loan_margin(const ThinFill *f, const ThinPace *p)
{
        const uint64_t room = MIN(get_loan_room(f, p), f->short_room ?: UINT64_MAX);

        return MAX(get_urgent_margin(f, p), room / 3 * 2);
}

uint64_t thin_get_margin(const ThinFill *f, const ThinPace *p)
{
        if (f->cannot_wait)
                return get_loan_margin(f, p);
        const uint64_t usual = MAX(get_urgent_margin(f, p), f->is_space_short ? 0 : get_headroom(f, p));

        return MAX(usual, get_lead_margin(f, p));
}

bool thin_is_urgent(const ThinFill *f, const ThinPace *p)
{
        return get_used(f) + get_urgent_margin(f, p) >= f->size;
}

uint64_t thin_get_threshold(const ThinFill *f, const ThinPace *p)
{
        uint64_t margin = thin_get_margin(f, p);

        if (f->size >= f->limit)
                return 0;
        return f->size > margin ? f->size - margin : 1;
}

static uint64_t get_bound(uint64_t end, const ThinPace *p)
{
        return end + end / 2 + 2 * p->step;
}

/*
 * Chooses a size just below the device's upper bound, which is 1.5 times its data plus two growth steps. Large
 * extensions are better, because each may add an LVM segment, and the cost of every LVM command grows with the square
 * of the number of segments. But at the bound itself, the smallest trim would make the volume shrink, which pauses the
 * guest.
 */
uint64_t thin_get_wanted(const ThinFill *f, const ThinPace *p)
{
        const uint64_t usual = get_bound(get_used(f), p) - p->step / 3;
        const uint64_t most = f->cannot_wait ? get_used(f) + get_loan_room(f, p) : usual;

        if (f->size >= f->limit || get_used(f) < thin_get_threshold(f, p) || most < f->size + p->step / 2)
                return 0;
        return MIN(f->limit, most);
}

uint64_t thin_get_lead(const ThinFill *f, const ThinPace *p)
{
        const uint64_t by_speed = f->end + get_growth_in_rounds(f, p, MARGIN_ROUNDS + LEAD_ROUNDS);
        const uint64_t most = MIN(by_speed, get_bound(f->end, p) + THIN_LEAD_STEPS * p->step);
        const bool is_due = f->size < f->limit && f->end >= thin_get_threshold(f, p);

        if (!is_fast(f, p) || !is_due || most < f->size + p->step / 2)
                return 0;
        return MIN(f->limit, most);
}

bool thin_has_lead(const ThinFill *f, const ThinPace *p)
{
        return f->size > get_bound(f->end, p) + p->extent;
}

bool thin_uses_lead(const ThinFill *f, const ThinPace *p, uint64_t rate)
{
        return f->size <= get_bound(f->end + rate * HEADROOM_S, p) + p->extent;
}

/*
 * Leaves a quarter of the image's size as spare space when the volume shrinks. Otherwise the disk of a guest that trims
 * all the time would have to grow again in many single steps.
 */
uint64_t thin_get_cut(const ThinFill *f, const ThinPace *p, uint64_t image_end)
{
        uint64_t cut = MAX(f->highest, image_end + image_end / 4);

        const bool is_end_known = image_end > 0 && !f->is_blind && f->above == 0;

        if (!is_end_known || f->size <= get_bound(image_end, p) + p->extent)
                return 0;
        return cut + 2 * p->step + MAX(p->extent, p->step / 4) <= f->size ? cut : 0;
}

uint64_t thin_get_usec_left(const ThinFill *f)
{
        return (f->size - MIN(f->size, get_used(f))) / (f->rate / 1000 + 1) * USEC_PER_MSEC;
}

bool thin_needs_poll(const ThinFill *f, const ThinPace *p)
{
        uint64_t threshold = thin_get_threshold(f, p), distance = threshold - MIN(threshold, f->end);

        if (!f->is_exact)
                distance = MIN(distance, get_urgent_margin(f, p) / 4);
        return threshold > 0 && f->n_writes > 0 && f->written + f->n_writes * thin_get_write_cost(f) >= distance;
}

bool thin_may_overflow(const ThinFill *f)
{
        return f->size >= f->limit &&
               f->end + f->written + f->n_writes * thin_get_write_cost(f) + get_in_flight(f) >= f->size;
}

void thin_note_trend(ThinTrend *t, uint64_t end, uint64_t usec)
{
        if (t->usec == 0 || end < t->end)
                *t = (ThinTrend) { .usec = usec, .end = end };
        if (usec - t->usec < THIN_TREND_USEC)
                return;
        t->rate = (end - t->end) * 1000 / ((usec - t->usec) / USEC_PER_MSEC);
        t->usec = usec;
        t->end = end;
}

void thin_note_speed(ThinTrend *t, uint64_t end, uint64_t usec)
{
        const uint64_t msec = (usec - t->usec) / USEC_PER_MSEC, memory_msec = SPEED_MEMORY_USEC / USEC_PER_MSEC;

        if (t->usec > 0 && end >= t->end) {
                const uint64_t bytes = end - t->end;

                if (usec - t->usec < SPEED_PERIOD_USEC)
                        return;
                t->rate = MAX(bytes * 1000 / msec, (t->rate * memory_msec + bytes * 1000) / (memory_msec + msec));
        }
        t->usec = usec;
        t->end = end;
}

uint64_t thin_fade_rate(uint64_t rate, uint64_t usec)
{
        return rate * (RATE_MEMORY_USEC / USEC_PER_MSEC) / ((RATE_MEMORY_USEC + usec) / USEC_PER_MSEC);
}

uint64_t thin_raise_rate(uint64_t rate, uint64_t bytes, uint64_t usec)
{
        return MAX(rate, bytes * 1000 / (MAX(usec, THIN_POLL_USEC) / USEC_PER_MSEC));
}

uint64_t thin_note_delay(uint64_t delay_usec, uint64_t measured_usec)
{
        return MIN(DELAY_MAX_USEC, MAX(measured_usec, (7 * delay_usec + measured_usec) / 8));
}

uint64_t thin_note_extension(uint64_t extension_usec, uint64_t measured_usec)
{
        return thin_note_delay(extension_usec, MIN(measured_usec, 2 * extension_usec));
}

#define TUNING_INTERVAL_USEC (60 * USEC_PER_SEC)
#define TUNING_URGENT_INTERVAL_USEC USEC_PER_SEC
/* storaged records a disk's new size before QEMU enlarges the image, which Proxmox VE does in a later step. */
#define TUNING_RESIZE_USEC (10 * USEC_PER_SEC)

bool thin_tuning_is_due(const ThinTuning *t, uint64_t now)
{
        return !t->is_running && now >= t->next_usec && (t->has_io || t->pause_usec < TUNING_INTERVAL_USEC);
}

void thin_tuning_note_limit(ThinTuning *t, uint64_t limit, uint64_t now)
{
        if (t->limit > 0 && limit != t->limit)
                t->resize_end_usec = now + TUNING_RESIZE_USEC;
        t->limit = limit;
}

bool thin_tuning_is_urgent(const ThinTuning *t, const ThinFill *f, const ThinPace *p, uint64_t now)
{
        if (t->is_running || now < t->checked_usec + TUNING_URGENT_INTERVAL_USEC)
                return false;
        return now < t->resize_end_usec || (t->has_io && thin_is_urgent(f, p));
}

void thin_tuning_postpone(ThinTuning *t, uint64_t now)
{
        t->pause_usec = MIN(2 * t->pause_usec + USEC_PER_SEC, TUNING_INTERVAL_USEC);
        t->next_usec = now + t->pause_usec;
        t->checked_usec = now;
        t->has_io = t->is_running = false;
}

void thin_tuning_finish(ThinTuning *t, uint64_t fingerprint, uint64_t now)
{
        *t = (ThinTuning) { .fingerprint = fingerprint,
                            .limit = t->limit,
                            .resize_end_usec = t->resize_end_usec,
                            .checked_usec = now,
                            .next_usec = now + TUNING_INTERVAL_USEC,
                            .pause_usec = TUNING_INTERVAL_USEC };
}
