/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Measures how late this machine schedules threads, to widen the tests' time limits (see tests/lib/base/yardstick.py).
 * A thread measures from the start of the program.
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#define YARDSTICK_PAUSE_MS 20
#define YARDSTICK_STEPS 6 /* the number of steps in one answer, each of which may be late */

static _Atomic uint64_t yardstick_due_ms, yardstick_worst_ms;

static inline uint64_t yardstick_now_ms(void)
{
        struct timespec now;

        (void) clock_gettime(CLOCK_MONOTONIC, &now);
        return (uint64_t) now.tv_sec * 1000 + (uint64_t) now.tv_nsec / 1000000;
}

/*
 * Returns the worst scheduling delay so far. The measuring thread's current sleep counts too if it is overdue, because
 * the thread may not have run since the machine stalled.
 */
static inline uint64_t yardstick_late_ms(void)
{
        uint64_t due = yardstick_due_ms, worst = yardstick_worst_ms, now = yardstick_now_ms();

        return due && now > due + worst ? now - due : worst;
}

/* Returns a promised time limit, widened by the delays measured on this machine. */
static inline uint64_t yardstick_allows_ms(uint64_t promise)
{
        return promise + YARDSTICK_STEPS * yardstick_late_ms();
}

static void *yardstick_rounds(void *unused)
{
        for (;;) {
                yardstick_due_ms = yardstick_now_ms() + YARDSTICK_PAUSE_MS;
                (void) nanosleep(&(struct timespec) { .tv_nsec = YARDSTICK_PAUSE_MS * 1000000L }, NULL);
                yardstick_worst_ms = yardstick_late_ms();
        }
        return unused;
}

__attribute__((constructor)) static void yardstick_start(void)
{
        sigset_t all, before;
        pthread_t thread;

        /* The test's signals must not go to this thread. */
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        if (pthread_create(&thread, NULL, yardstick_rounds, NULL) != 0)
                abort();
        (void) pthread_detach(thread);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
}
