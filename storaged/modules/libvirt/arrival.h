/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps a guest that libvirt migrates to this node from running twice. If the last answer of a migration is lost,
 * libvirt resumes the source although the target runs. It calls no hook for that, and the ticket admits both nodes.
 */
#include "base/clock.h"
#include "core/core.h"
#include "core/volume/ticket.h"
#include "wire/guest.h"

#define ARRIVAL_SILENCE_USEC (2 * USEC_PER_SEC) /* a restart of the source's storaged takes less */
#define ARRIVAL_COMMIT_USEC (15 * USEC_PER_SEC) /* the source's hook has given up by then */

enum arrival_source {
        SOURCE_SILENT,  /* it can't be asked, or it can't tell */
        SOURCE_PAUSED,  /* as at the end of every migration */
        SOURCE_RUNNING, /* it has resumed its copy */
        SOURCE_ENDED,   /* its copy is gone */
        SOURCE_DEAD,    /* the node counts as gone */
};

enum arrival_step {
        ARRIVAL_WAIT,
        ARRIVAL_PAUSE,
        ARRIVAL_RESUME,
        ARRIVAL_END,    /* end the copy here */
        ARRIVAL_COMMIT, /* in the place of the source's hook */
};

/* Of a guest whose memory has arrived. The source was asked after that, so it can't still be in its last round. */
typedef struct ArrivalFacts {
        enum arrival_source source;
        uint64_t source_usec; /* for how long it has been so */
        bool is_running;
        bool is_held; /* we have paused it */
} ArrivalFacts;

/* Pure. `copy` is the guest in the list of the source; zeroed if that does not have it. */
enum arrival_source arrival_judge_copy(const Guest *copy);
/* Pure. */
enum arrival_step arrival_next(const ArrivalFacts *f);

/* Watches the guest of a ticket to this node until the ticket is committed or gone. A recovery_watch_fn. */
void arrival_watch(Core *c, const Ticket *t);
