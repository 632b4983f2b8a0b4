/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/helpers.h"

#include <sched.h>
#include <signal.h>

#define STACK_SIZE ((size_t) 256 * 1024)

unsigned helpers_count(size_t n_threads)
{
        size_t n = n_threads > HELPERS_MAX ? HELPERS_MAX + 1 : n_threads;
        cpu_set_t cpus;

        /*
         * Use no more threads than processors. Skip this limit if sched_getaffinity() fails, which means that there are
         * more processors than fit into a cpu_set_t.
         */
        if (sched_getaffinity(0, sizeof(cpus), &cpus) == 0 && n > (size_t) CPU_COUNT(&cpus))
                n = (size_t) CPU_COUNT(&cpus);
        return n > 1 ? (unsigned) n - 1 : 0;
}

void helpers_start(Helpers *h, unsigned n, void *(*fn)(void *), void *userdata)
{
        pthread_attr_t attr;
        sigset_t all, old;

        h->n = 0;
        if (n == 0 || pthread_attr_init(&attr) != 0)
                return;
        (void) pthread_attr_setstacksize(&attr, STACK_SIZE); /* on failure the default remains */
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &old);
        while (h->n < n && pthread_create(&h->threads[h->n], &attr, fn, userdata) == 0)
                h->n++;
        (void) pthread_sigmask(SIG_SETMASK, &old, NULL);
        (void) pthread_attr_destroy(&attr);
}

void helpers_join(Helpers *h)
{
        while (h->n > 0)
                (void) pthread_join(h->threads[--h->n], NULL);
}
