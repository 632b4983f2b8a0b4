/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps a guest that libvirt migrates to this node from running twice.
 *
 * If the target's final reply in a migration is lost, libvirt resumes the guest on the source, although it already runs
 * on the target. libvirt calls no hook when it does so, and the migration ticket still lets both nodes write to the
 * disks.
 */
#include "base/clock.h"
#include "core/core.h"
#include "core/volume/ticket.h"
#include "wire/guest.h"

/* how long the source may be silent; longer than a restart of its storaged */
#define ARRIVAL_SILENCE_USEC (2 * USEC_PER_SEC)
/* How long to wait for libvirt's hook on the source to commit the migration ticket. The hook has given up by then. */
#define ARRIVAL_COMMIT_USEC (15 * USEC_PER_SEC)

enum arrival_source {
        SOURCE_SILENT,  /* the source can't be asked, or does not know the guest's state */
        SOURCE_PAUSED,  /* the source's copy is paused, as at the end of every migration */
        SOURCE_RUNNING, /* the source has resumed its copy */
        SOURCE_ENDED,   /* the source's copy is gone */
        SOURCE_DEAD,    /* the node counts as gone */
};

enum arrival_step {
        ARRIVAL_WAIT,
        ARRIVAL_PAUSE,
        ARRIVAL_RESUME,
        ARRIVAL_END,    /* kill the guest's copy on this node */
        ARRIVAL_COMMIT, /* commit the migration ticket, which the source's hook has failed to do */
};

/*
 * The facts about a guest whose memory has arrived. The source was asked after the arrival, so it can't still be
 * sending.
 */
typedef struct ArrivalFacts {
        enum arrival_source source;
        uint64_t source_usec; /* for how long the source has been in that state */
        bool is_running;
        bool is_held; /* storaged has paused the copy on this node */
} ArrivalFacts;

/* Derives the source's state from `copy`, its entry for the guest, which is zeroed if the source has none. */
enum arrival_source arrival_judge_copy(const Guest *copy);
/* Decides what to do next with the arriving guest. Does no I/O. */
enum arrival_step arrival_next(const ArrivalFacts *f);

/*
 * Watches the guest that arrives here under the migration ticket `t`, until the ticket is committed or gone. This
 * function has the type recovery_watch_fn.
 */
void arrival_watch(Core *c, const Ticket *t);
