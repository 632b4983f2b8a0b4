/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The one decision about what a node may do with a volume. Pure. */
#include "core/volume/records.h"

enum volume_intent {
        TO_RUN,           /* activate it for a guest */
        TO_TAKE_OVER,     /* the same, also from holders that are gone */
        TO_VIEW,          /* activate it read-only */
        TO_VIEW_SNAPSHOT, /* activate a snapshot */
        TO_RELEASE,       /* deactivate it */
        TO_COPY,
        TO_CHANGE,      /* also free it */
        TO_CHANGE_LIVE, /* while a guest here runs on it */
        TO_MIGRATE,     /* begin a migration; ticket.h decides its steps */
        TO_SHARE,       /* make it a shared disk, or get the lease of one back */
        TO_MANAGE,      /* change no data and add no holder: end a migration, set a note, clone a template */
        TO_RESUME,      /* let a paused guest write again */
        TO_GROW,        /* extend the device below a thin disk */
        VOLUME_INTENT_MAX,
};

typedef struct VolumeAccess {
        enum volume_intent intent;
        const char *node;
        uint64_t now_s;                                      /* TO_RUN, TO_TAKE_OVER */
        enum { MODE_ANY, MODE_EXCLUSIVE, MODE_SHARED } mode; /* likewise */
        bool is_new_guest;                                   /* TO_RUN: it is certain that no guest here has it yet */
        bool needs_lease;     /* TO_RESUME, TO_GROW: nothing else shows that no other node has the volume */
        bool keeps_snapshots; /* a change that leaves the data of all snapshots where it is */
        bool is_move;         /* by the move that has marked it */
        bool has_hold;        /* by the task that has OP_LOCK_SNAPSHOTS */
} VolumeAccess;

enum access_step {
        ACCESS_GRANT,     /* the lease stays as it is */
        ACCESS_TAKE,      /* take the free lease first */
        ACCESS_JOIN,      /* join it as the target of its ticket */
        ACCESS_TAKE_OVER, /* prove that its holders can't write, and take it */
};

/* An access_step; or the refusal: -EBUSY, -EINVAL, or -ENOLCK if only the lease is missing. */
int volume_access_next(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err);
/* The part of that decision which needs only the holds. */
int volume_access_check_op_locks(const OpLocks *holds, const char *volid, const VolumeAccess *a,
                                 struct storaged_error *err);
/* The kinds of holds, a bit for each, that become void when this access is granted. */
unsigned volume_access_get_voided(const VolumeAccess *a);
