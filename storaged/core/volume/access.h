/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides, as a pure function, what a node may do with a volume. All operations on volumes ask here. */
#include "core/volume/records.h"

enum volume_intent {
        TO_RUN,           /* activate the volume for a guest */
        TO_TAKE_OVER,     /* like TO_RUN, and take the lease from holders that are gone */
        TO_VIEW,          /* activate the volume read-only */
        TO_VIEW_SNAPSHOT, /* activate a snapshot */
        TO_RELEASE,       /* deactivate the volume */
        TO_COPY,
        TO_CHANGE,      /* change or free the volume */
        TO_CHANGE_LIVE, /* change the volume while a guest on this node runs on it */
        TO_MIGRATE,     /* begin a migration; ticket.h decides its steps */
        TO_SHARE,       /* allow several nodes to use the volume without a lease, or require a lease again */
        /*
         * An access that changes no data and adds no node to the lease, such as ending a migration, setting a note or
         * cloning a template.
         */
        TO_MANAGE,
        TO_RESUME, /* let a paused guest write again */
        TO_GROW,   /* extend the device below a thin disk */
        VOLUME_INTENT_MAX,
};

typedef struct VolumeAccess {
        enum volume_intent intent;
        const char *node;
        uint64_t now_s;                                      /* the current time, for TO_RUN and TO_TAKE_OVER */
        enum { MODE_ANY, MODE_EXCLUSIVE, MODE_SHARED } mode; /* the activation mode that the caller has asked for */
        bool is_new_guest;                                   /* for TO_RUN: no guest on this node has the volume yet */
        /*
         * For TO_RESUME and TO_GROW: the lease is required, because it is the only proof that no other node uses the
         * volume.
         */
        bool needs_lease;
        bool keeps_snapshots; /* a change that leaves the data of all snapshots where it is */
        bool discards_data;   /* a rollback or removal, for which it does not matter which image is the newest */
        bool is_move;         /* the caller is the move that has set the volume's move state */
        bool builds_on_data;  /* a resize, or a snapshot, export, copy, template or clone of the volume's data */
        bool has_op_lock;     /* the caller is the task that holds OP_LOCK_SNAPSHOTS */
} VolumeAccess;

enum access_step {
        ACCESS_GRANT,     /* the access is allowed, and the lease stays as it is */
        ACCESS_TAKE,      /* the access is allowed once this node has taken the lease, which is free */
        ACCESS_JOIN,      /* become the second holder of the lease, as the target of a migration */
        ACCESS_TAKE_OVER, /* prove that the lease's holders can't write, and take the lease */
};

/* Returns the next access_step, or refuses with -EBUSY or -EINVAL, or with -ENOLCK if only the lease is missing. */
int volume_access_next(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err);
/* Makes only the part of volume_access_next()'s decision that depends on operation locks. */
int volume_access_check_op_locks(const OpLocks *holds, const char *volid, const VolumeAccess *a,
                                 struct storaged_error *err);
/* Returns a bit mask of the kinds of operation lock that granting this access invalidates. */
unsigned volume_access_get_voided(const VolumeAccess *a);
/* Refuses the old volume of a move as a source. volume_access_next() includes this. */
int volume_access_check_source(const VolumeRecords *v, struct storaged_error *err);

/* What is known about a disk whose current state is to be copied. */
typedef struct CopySource {
        bool has_writer;      /* a running guest has it */
        bool is_active;       /* this node holds its lease, so a guest may come at any time */
        bool is_in_doubt;     /* another node may write to it unseen */
        bool takes_snapshots; /* its storage can take a temporary snapshot */
        bool shows_writes;    /* it is a file, whose ctime changes with each write */
} CopySource;

enum copy_method {
        COPY_DIRECTLY,
        COPY_WATCHING_CTIME,
        COPY_FROM_SNAPSHOT,
        COPY_REFUSED,
};

/* Decides how to get a copy that is a state which the source really had. */
enum copy_method volume_access_pick_copy_method(const CopySource *source);
