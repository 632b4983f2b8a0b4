/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Continuous writes, during which another node fences or discards. A stream has one write in flight at a time, and uses
 * the paths in turn. The nodes find each other through the LUN itself, so the writes are certain to overlap the fence.
 */
#include <errno.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/lun-test/call.h"

#define STREAM_MS 45000u /* ends a stream whose signal never comes */
#define AWAIT_MS 30000u
#define STREAM_PAUSE_USEC 1000u
#define WRITES_AFTER_SIGNAL 2u /* on each path */

#define WATCH_MS 20000u
#define STALL_MAX_MS 200000u /* more than guests wait, and less than the action's time limit */
#define WATCH_PAUSE_USEC 200000u

static uint64_t now_ms(void)
{
        return now_usec() / USEC_PER_MSEC;
}

static void note_duration(WriteTally *tally, uint64_t since_ms)
{
        const uint64_t duration = now_ms() - since_ms;

        if (duration > tally->longest_ms)
                tally->longest_ms = duration;
}

/* Writes the node's block, and sets *ret_result to the array's answer. An error ends the stream. */
static int write_once(TestCall *c, const DiskPath *p, int64_t mark, int *ret_result, STORAGED_ERR)
{
        const Blocks own = call_get_blocks(c, p, c->block, 1);
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = call_check_unused(c, p, LUN_TEST_BLOCK_SIZE, &why);

        if (r == -ENOTEMPTY)
                return error_set(err, r, "%s", why.text);
        if (r >= 0)
                r = stamp_write(&own, mark);
        if (r == -ESTALE)
                return disk_explain(&c->disk, p, r, err);
        *ret_result = r;
        return 0;
}

/* --- the stream around a fence or a discard */

static bool is_signalled(TestCall *c, const DiskPath *p)
{
        const Blocks signal = call_get_blocks(c, p, LUN_TEST_SIGNAL_BLOCK, 1);
        int64_t mark;

        return stamp_read(&signal, &mark) >= 0 && mark == c->mark;
}

/* Any other error than a conflict is only reported, because the fence may abort a write of its victim in many ways. */
static void count_write(TestCall *c, const DiskPath *p, int result, WriteTally *tally)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const int r = call_examine_conflict(c, p, result);

        if (r >= 0) {
                tally->n_written++;
        } else if (r == -EBADE) {
                tally->n_refused++;
        } else if (!json_get(c->answer, "error")) {
                (void) disk_explain(&c->disk, p, r, &why);
                JSON_SET(c->answer, J_STRING("error", why.text));
        }
}

int stream_run(TestCall *c, STORAGED_ERR)
{
        const uint64_t end_ms = now_ms() + STREAM_MS;
        size_t n_writes = LUN_TEST_MARKS_PER_ROUND;
        WriteTally tally = { 0 };
        int64_t mark = c->mark;
        bool is_ending = false;

        for (size_t i = 0; i < n_writes && now_ms() < end_ms && permit_is_valid(&c->permit); i++) {
                const DiskPath *p = &c->disk.paths[i % c->disk.n_paths];
                const uint64_t start_ms = now_ms();
                int result = 0;

                if (p->state < 0)
                        continue;
                TRY(write_once(c, p, mark++, &result, err));
                note_duration(&tally, start_ms);
                count_write(c, p, result, &tally);
                if (!is_ending && is_signalled(c, p)) {
                        is_ending = true;
                        n_writes = i + 1 + WRITES_AFTER_SIGNAL * c->disk.n_paths;
                }
                (void) usleep(STREAM_PAUSE_USEC);
        }
        call_report_tally(c, &tally);
        return 0;
}

int stream_await_all(TestCall *c, uint32_t own_block, uint32_t count, STORAGED_ERR)
{
        const DiskPath *p = disk_find_usable(&c->disk);
        const uint64_t end_ms = now_ms() + AWAIT_MS;

        for (uint32_t block = LUN_TEST_STREAM_BLOCKS; block < LUN_TEST_STREAM_BLOCKS + count; block++) {
                const Blocks stream = call_get_blocks(c, p, block, 1);
                int64_t mark = 0;

                while (block != own_block && mark < c->mark) {
                        const int r = stamp_read(&stream, &mark);

                        if (r < 0)
                                return disk_explain(&c->disk, p, r, err);
                        if (now_ms() > end_ms || !permit_is_valid(&c->permit))
                                return error_set(err, -ETIME,
                                                 MSG(LUN_TEST_NO_STREAM,
                                                     "another node has not begun to write to LUN %s "
                                                     "in time: run the test again"),
                                                 c->disk.wwid);
                        if (mark < c->mark)
                                (void) usleep(20 * STREAM_PAUSE_USEC);
                }
        }
        return 0;
}

/* If this node can't write, the streams end by their time limit. */
void stream_signal_end(TestCall *c)
{
        DISK_EACH_PATH(p, &c->disk)
        {
                const Blocks signal = call_get_blocks(c, p, LUN_TEST_SIGNAL_BLOCK, 1);

                if (stamp_write(&signal, c->mark) >= 0)
                        return;
        }
}

/* --- the writes of a held test */

/*
 * Repeats a write on the next paths until one accepts it, as multipath does. The administrator is removing and adding
 * paths meanwhile, so each failure makes us look for them again. Only a conflict counts as a refusal, also on a path
 * that has returned without its key. Other errors just lengthen the stall.
 */
static int write_like_guest(TestCall *c, size_t *next_path, WriteTally *tally, STORAGED_ERR)
{
        const uint64_t start_ms = now_ms();
        bool is_written = false;

        while (!is_written && now_ms() - start_ms < STALL_MAX_MS && permit_is_valid(&c->permit)) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                const DiskPath *p = c->disk.n_paths > 0 ? &c->disk.paths[(*next_path)++ % c->disk.n_paths] : NULL;
                int result = -ENOLINK;

                if (p && p->state == 0)
                        TRY(write_once(c, p, c->mark, &result, err));
                is_written = result >= 0;
                tally->n_written += is_written;
                tally->n_refused += result == -EBADE;

                const bool was_skipped = p && p->state < 0 && disk_find_usable(&c->disk);
                if (is_written || was_skipped)
                        continue;
                (void) usleep(WATCH_PAUSE_USEC);
                (void) call_open_disk(c, &ignored);
        }
        note_duration(tally, start_ms);
        return 0;
}

int stream_watch(TestCall *c, STORAGED_ERR)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT, why = STORAGED_ERROR_INIT;
        const DiskPath *first;
        WriteTally tally = permit_read_tally(&c->permit);
        const uint64_t start_ms = now_ms();
        size_t next_path = 0;

        (void) call_open_disk(c, &ignored); /* a LUN without paths is a stall, which the first write measures */
        first = disk_find_usable(&c->disk);
        if (first && call_check_unused(c, first, LUN_TEST_EDGE_SIZE, &why) == -ENOTEMPTY)
                return error_set(err, -ENOTEMPTY, "%s", why.text);
        note_duration(&tally, start_ms);
        do {
                TRY(write_like_guest(c, &next_path, &tally, err));
                TRY(permit_write_tally(&c->permit, &tally, err));
                (void) usleep(WATCH_PAUSE_USEC);
        } while (now_ms() - start_ms < WATCH_MS && permit_is_valid(&c->permit));
        return 0;
}
