/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Leaves one copy of a guest that libvirt migrates to this node (decision 0065).
 *
 * If virsh ends in the last step of a migration, libvirt keeps both copies, and the source's is paused. If only the
 * target's final reply is lost, libvirt resumes the source's copy, although the guest already runs on the target.
 * libvirt calls no hook in either case, and the migration ticket still lets both nodes write to the disks.
 *
 * If the target's copy has ever run, it stays, because the source's memory no longer matches the disks. Otherwise the
 * source's copy stays.
 */
#include "base/clock.h"
#include "core/core.h"
#include "core/volume/ticket.h"
#include "wire/guest.h"

/* how long the source may be silent; longer than a restart of its storaged */
#define ARRIVAL_SILENCE_USEC (2 * USEC_PER_SEC)
/* How long to wait for libvirt's hook on the source to commit the migration ticket. The hook has given up by then. */
#define ARRIVAL_COMMIT_USEC (15 * USEC_PER_SEC)

/*
 * How long virsh may take to end the source's copy once the target's has run. If its connection to the target hangs,
 * virsh resumes the source's copy after half a minute, so that copy has to end before then.
 */
#define ARRIVAL_CONFIRM_USEC (10 * USEC_PER_SEC)

enum arrival_source {
        SOURCE_SILENT,    /* the source can't be asked, or does not know the guest's state */
        SOURCE_PAUSED,    /* the source's copy is paused, as at the end of every migration */
        SOURCE_ABANDONED, /* the source's copy is paused, and libvirt is no longer migrating it */
        SOURCE_RUNNING,   /* the source has resumed its copy */
        SOURCE_ENDED,     /* the source's copy is gone */
};

enum arrival_step {
        ARRIVAL_WAIT,
        ARRIVAL_PAUSE,
        ARRIVAL_RESUME,
        ARRIVAL_END,        /* kill the guest's copy on this node */
        ARRIVAL_END_SOURCE, /* kill the guest's copy on the source node */
        ARRIVAL_COMMIT,     /* commit the migration ticket, which the source's hook has failed to do */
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
        bool has_run; /* the copy on this node runs, or has run before it was paused */
        /* libvirt has not finished the migration on this node. In a post-copy migration, the guest already runs. */
        bool needs_source;
        bool is_aborted; /* the migration ticket is aborted, so the disks stay on the source */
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
/* Does the same without a search, for libvirt's hook, which knows the guest. */
void arrival_watch_guest(Core *c, const Ticket *t, const char *name, const char *uuid);
