/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A progress bar, only on a terminal. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

typedef struct Progress {
        FILE *file;    /* NULL: no terminal, nothing is drawn */
        bool is_drawn; /* it is on the screen now */
        uint64_t drawn_usec;
        uint64_t speed, eta; /* bytes a second, 0: unknown; seconds left */
        char phase[24];      /* stands before the bar; or "" */
} Progress;

/* Nothing is drawn if `file` is not a terminal. */
void progress_init(Progress *p, FILE *file);
/* Names the phase that the next update shows. NULL: none. */
void progress_set_phase(Progress *p, const char *phase);
/* Draws the bar, at most 20 times a second. */
void progress_update(Progress *p, uint64_t done, uint64_t total);
/* Removes the bar from the screen. Call it before any other output and at the end. */
void progress_clear(Progress *p);
/* Formats the bar with at most `columns` characters. Returns its length. */
size_t progress_format(char *buf, size_t size, unsigned columns, uint64_t done, uint64_t total);
/* "1.5 GiB" */
void progress_format_bytes(char *buf, size_t size, uint64_t bytes);
