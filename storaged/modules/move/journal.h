/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The state of a move, and its journal. The journal has all that is needed to end a move, so recovery after a crash
 * runs the same code as a normal end. The code that reconciles a move must not use members that exist only in memory.
 */
#include <assert.h>

#include "base/digest.h"
#include "core/storage/limit.h"
#include "modules/move/plan.h"

#define MOVE_DISKS_MAX 32

enum move_state {
        MOVE_COPYING,
        MOVE_SWITCHING, /* the switch of the guest to the targets may have begun */
        /* It is known which copy of each disk has the current data. Leases and move states may not be updated yet. */
        MOVE_RECONCILED,
};

enum move_side { SIDE_UNKNOWN, SIDE_FROM, SIDE_TO };

/* The state that a mirror driver keeps in the journal. Facts about the whole guest are noted on the first disk. */
typedef struct DriverNotes {
        /* `was_paused`: the move may have paused the guest at some time. `is_paused`: the guest may still be paused. */
        bool was_paused, is_paused;
        /* `is_switched`: the guest may have written to the target. It is valid only if `has_switched` is set. */
        bool has_switched, is_switched;

        /* The following members belong to driver-qmp.c. */
        StrList nodes; /* the names of the source's block nodes, top down */
        bool is_added; /* the target may have been opened with blockdev-add */
        /* The decision to switch to the target is final. Used if the guest has no configuration to record that. */
        bool is_committed;
        bool is_spoiled;     /* somebody else has resumed the guest during the switch */
        bool is_polled;      /* `first_pass`, `close_usec` and `done` are set */
        uint64_t first_pass; /* the bytes of the mirror's first pass */
        /* The time since which the mirror has had little left to copy, counted only after its first pass. */
        uint64_t close_usec;
        uint64_t done; /* the bytes that were copied at the last poll */

        /* The following members belong to driver-pve.c. */
        bool has_before; /* `before` is filled in, so Proxmox VE's qm may have been started */
        StrList before;  /* the guest's volumes on the target storage before qm was started */
        bool has_speed;
        uint64_t speed;    /* the speed that the block job should have; driver-libvirt.c uses it too */
        bool is_guarded;   /* qm leaves the switch to storaged; see qm-handshake.h */
        bool is_announced; /* the source's move state says that the switch may have begun */
        bool is_ended;     /* qm has succeeded */
        char *live;        /* the new volume that the guest was seen to use, or NULL */
        char *to;          /* the volume that qm has created */
} DriverNotes;

typedef struct MoveDisk {
        char *id; /* a unique id of at most 16 letters and digits, for names of volumes, block jobs and nodes */
        char *from, *from_path;
        Source source;
        MovePlan plan;                  /* plan.size is the size that the guest sees */
        bool was_active;                /* before the move, the source had a lease that had not lapsed */
        char *temporary, *to, *to_path; /* the target's temporary id, final id and path */
        uint64_t clone_vmid;            /* the temporary VMID of a target that is a linked clone, or 0 */
        /*
         * A digest of the source's image layers, for the snapshot or current data that was copied last. The digest is
         * not stored in the journal.
         */
        char copied_layers[DIGEST_SHA1_HEX];
        uint64_t to_size; /* the target's size, which may have been rounded up */
        /*
         * The target's ctime at the time when it replaced the source, by which recovery recognizes the copy. It is 0
         * unless the source is to be deleted.
         */
        int64_t to_identity;
        bool has_target_state; /* the target's move state, which keeps guests from using it, was written */
        DriverNotes notes;
        enum move_side live;

        /* The following members exist only in memory. */
        unsigned n_refs;
        uint64_t share; /* the disk's share of the task's progress, in bytes */
        /* storaged copies the data between the driver's `start` and `resume`. The mirror copies only changes. */
        bool skips_first_pass;
        bool is_deleted;      /* the source has been deleted */
        uint64_t device_size; /* the size of a thin target's device */
        bool is_full_size;    /* the thin target's device can't grow any more */
        /* `device_size` when the copy was last seen running, or 0 if the copy can't run out of space. */
        uint64_t polled_device_size;
        unsigned n_restarts; /* how often the copy was restarted for lack of space */
        unsigned n_refusals; /* consecutive failures to set the copy's speed */
} MoveDisk;

/* The progress of a whole request, in bytes of its volumes. The total is known before any volume is copied. */
typedef struct MoveMeter {
        uint64_t total;
        uint64_t finished; /* the bytes of all finished passes */
        uint64_t length;   /* the bytes of the total that the current copy or verification counts for */
        uint64_t done;     /* the part of `length` that is done */
        bool is_shown;
} MoveMeter;

/* The move of one volume, or of the disks of one running guest. */
typedef struct Move {
        char *id, *storage;
        enum move_method method;
        enum move_state state;
        bool was_announced; /* the move has reached MOVE_SWITCHING */
        bool is_started;    /* the mirror may have been started */
        bool deletes;       /* the request was to delete the sources */
        MoveDisk *disks[MOVE_DISKS_MAX];
        size_t n_disks;

        /* The following members exist only in memory. */
        LIST_ENTRY(Move) entry;
        enum move_state stored_state; /* the state in the journal's file */
        const MoveSpec *spec;         /* NULL while the move is being recovered */
        MoveMeter *meter;             /* NULL while the move is being recovered */
        Limit *limit;
} Move;

#define MOVE_EACH_DISK(d, m) \
        for (MoveDisk *const *d##_at = (m)->disks, *d; d##_at < (m)->disks + (m)->n_disks && (d = *d##_at); d##_at++)

/* Returns an empty disk with one reference. */
MoveDisk *move_disk_new(void);
MoveDisk *move_disk_unref(MoveDisk *d);
DEFINE_CLEANUP(MoveDisk *, move_disk_unref)

/* Returns the volume id of the source or the target. Returns NULL if the target has no id yet. */
static inline const char *move_disk_get_volid(const MoveDisk *d, enum move_side side)
{
        assert(side != SIDE_UNKNOWN);
        return side == SIDE_TO ? d->to : d->from;
}

static inline bool move_disk_keeps_snapshots(const MoveDisk *d)
{
        return d->plan.snapshots.fate == SNAPSHOTS_MOVED;
}

/* Creates a move without disks. Its journal is not written yet. */
int move_new(const MoveSpec *spec, enum move_method method, Move **ret, struct storaged_error *err);
Move *move_free(Move *m);
DEFINE_CLEANUP(Move *, move_free)
/* Adds a disk to a move that is not full yet. Gives the disk its id, and takes a new reference to the disk. */
void move_add_disk(Move *m, MoveDisk *d);
/* Returns the unfinished move of this node that has the volume as a source or target, or NULL. */
const Move *move_find(const char *volid);

/* Reads a journal. Returns -EBADMSG if the journal is damaged, or comes from a later release. */
int move_from_json(json_object *o, Move **ret);
/* Returns the journal as a new reference, or NULL if out of memory. */
json_object *move_to_json(const Move *m);

/* Returns the rule that the journal would break if it were written now, or NULL. Does no I/O. */
const char *move_find_broken_invariant(const Move *m);
/* Writes the journal durably, so that it survives a crash. */
int move_save(Job *j, Move *m, struct storaged_error *err);
int move_remove_journal(Job *j, Move *m, struct storaged_error *err);
/* Reads all journals, and passes each move to `fn`, which then owns the move. Logs journals that can't be read. */
void moves_load(Core *c, void (*fn)(Core *c, Move *m));
