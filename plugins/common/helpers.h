/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Starts helper threads that share the work of one function call, and are joined before that call returns. */
#include <pthread.h>
#include <stddef.h>

#define HELPERS_MAX 3u

typedef struct Helpers {
        pthread_t threads[HELPERS_MAX];
        unsigned n;
} Helpers;

/*
 * Returns how many helper threads to start for work that could keep `n_threads` threads busy. `n_threads` includes the
 * calling thread.
 */
unsigned helpers_count(size_t n_threads);
/* Starts `n` helper threads with all signals blocked. The caller must cope if fewer, or none, can be started. */
void helpers_start(Helpers *h, unsigned n, void *(*fn)(void *), void *userdata);
void helpers_join(Helpers *h);
