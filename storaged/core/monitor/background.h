/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A thread for blocking work outside the cluster directory. Zeroed is ready; the thread starts with the first work. */
#include "base/offload.h"

typedef struct Background Background;

typedef struct BackgroundWork {
        void (*run)(void *userdata);  /* in the thread; may use only what the work owns */
        void (*done)(void *userdata); /* in the event loop; may free the work */
        void *userdata;

        OffloadJob job;
        Background *background;
        LIST_ENTRY(BackgroundWork) entry;
} BackgroundWork;

struct Background {
        Offload *offload;
        LIST_HEAD(, BackgroundWork) begun;
        unsigned n_begun;
};

/* Work runs in this order. After a failure neither function is called; -EAGAIN: too much is waiting. */
int background_begin(Background *b, sd_event *event, BackgroundWork *work);
/* Finishes all work. If the thread hangs, its work is abandoned. */
void background_end(Background *b);
