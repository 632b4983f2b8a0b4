/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Work on the cluster directory that must not block the event loop. If that directory is a FUSE file system, a thread
 * does the work, in the order of submission, and base/guard.h limits how long each call takes; else it is done at once.
 */
#include <sys/queue.h>

#include "base/offload.h"
#include "core/core.h"

typedef struct Aside {
        OffloadJob job; /* aside_begin()'s */
        TAILQ_ENTRY(Aside) entry;
        Core *core;
        /* Perhaps in a thread: may use only what the work owns, and the core's paths. */
        void (*run)(struct Aside *work);
        void (*done)(struct Aside *work); /* in the event loop; may free the work */
        void *userdata;
        bool is_vital; /* it waits only for other vital work */
} Aside;

/* The caller sets run, done and userdata. `done` may be called before this returns; until then `work` must not move. */
void aside_begin(Core *c, Aside *work);
/* For work that has no data and no result. Without memory, it is left undone. */
void aside_detach(Core *c, void (*run)(Aside *work));
/*
 * The daemon ends: finishes all work that was begun; later work is done at once. False: the file system hangs, so the
 * thread keeps its work, and the core's paths must not be freed.
 */
bool aside_end(Core *c);
