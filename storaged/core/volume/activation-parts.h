/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by activation.c, handover.c, share.c and takeover.c: a volume's records and the job that changes them. */
#include "cluster/lock.h"
#include "core/job/aside.h"
#include "core/volume/mark.h"
#include "core/volume/activation.h"

typedef void (*activation_fn)(Activation *a);

struct Activation {
        VolumeJob *job;
        char *volid, *lease_path, *ticket_path; /* ticket_path NULL: the storage is not shared */
        Lease lease, before;                    /* `before`: as the record was read */
        Ticket ticket;
        StrList siblings; /* other storages on its volume group, under whose ids it may have a lease, too */
        struct storaged_error sibling_refusal; /* with a code: another node has such a lease */
        char *mark_path;
        Mark mark;
        json_object *given;         /* the caller's arguments; those of the job are the plugin's */
        enum ticket_state decision; /* of commit and abort */
        bool is_forced;
        bool takes_lun;                     /* it activates a whole LUN */
        bool is_shared_disk;                /* shared-disk.h */
        bool is_renewed;                    /* prepare: there was a ticket already */
        bool is_taken_over;                 /* from `before`, which is restored if the plugin refuses */
        json_object *fenced;                /* core/nodes/fenced.h; only to activate a shared volume */
        struct storaged_error survivors[2]; /* takeover: why time does not show that a holder can't write */
        size_t fence_at;                    /* takeover: the holder of `before` that is being fenced, 0 or 1 */
        const char *mode;                   /* of the call to the plugin; a literal */
        activation_fn then;                 /* called if the plugin succeeds */
        Aside work;                         /* reading or writing the records */
        activation_fn next;                 /* called after that */
        Fence fence;                        /* under which the records are written */
        int result;                         /* of the work; `failure` says more */
        struct storaged_error failure;
        struct storaged_error refusal; /* the plugin's, while the entry in the lease is undone */
        void (*seen)(VolumeJob *j);    /* activation_check_writer(), activation_forget() */
};

const char *activation_here(const Activation *a);
uint64_t activation_wall_s(void);
/* These write the record as it is in `a`. Then they call `next`, or end the job, also if the storage's lock was lost.
 */
void activation_store_lease(Activation *a, activation_fn next);
void activation_store_ticket(Activation *a, enum ticket_state state, activation_fn next);
void activation_store_shared_disk(Activation *a, bool is_shared, activation_fn next);
/* Makes the other nodes read the ticket again; calls `next` in any case. */
void activation_touch_ticket(Activation *a, activation_fn next);
/* mode NULL: deactivate. Calls `then`, or ends the job. */
void activation_call_plugin(Activation *a, const char *mode, activation_fn then);
void activation_finish(Activation *a);
void activation_fail(Activation *a, const struct storaged_error *err);

/* handover.c: prepare, commit, abort, recover. */
void handover_begin(Activation *a);
/* share.c: share, unshare, unshare-and-hold. */
void share_begin(Activation *a);
/* takeover.c, in a thread: reads what takeover_begin() needs to know about the holders. */
void takeover_load(const Paths *p, Activation *a);
/* takeover.c: takes the lease from holders that are gone, and activates the volume exclusively. */
void takeover_begin(Activation *a);
