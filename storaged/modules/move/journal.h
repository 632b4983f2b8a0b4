/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * All that a move knows is in its journal, so recovery runs the same code. Members below "in memory" are not stored:
 * nothing that settles a move may need them.
 */
#include <assert.h>

#include "base/digest.h"
#include "core/storage/limit.h"
#include "modules/move/plan.h"

#define MOVE_DISKS_MAX 32

enum move_state {
        MOVE_COPYING,
        MOVE_SWITCHING, /* the switch may have begun */
        MOVE_SETTLED,   /* each disk has its live side; leases and marks may still disagree */
};

enum move_side { SIDE_UNKNOWN, SIDE_FROM, SIDE_TO };

/* What a mirror's driver has to remember. What concerns the whole guest is noted on the first disk. */
typedef struct DriverNotes {
        bool was_paused, is_paused;     /* we may have paused the guest: at some time; now */
        bool has_switched, is_switched; /* it was found out; the guest may have written to the target */

        /* driver-qmp.c */
        StrList nodes;       /* of the source, top down */
        bool is_added;       /* we may have used blockdev-add */
        bool is_committed;   /* the switch counts, for a guest without a configuration */
        bool is_spoiled;     /* somebody has continued the guest during the switch */
        bool is_polled;      /* the next three are set */
        uint64_t first_pass; /* its bytes */
        uint64_t close_usec; /* since when little is left after that */
        uint64_t done;       /* bytes at the last poll */

        /* driver-pve.c */
        bool has_before; /* qm may have been started */
        StrList before;  /* the guest's volumes on the target storage at that time */
        bool has_speed;
        uint64_t speed; /* that its job should have */
        bool is_ended;  /* qm has succeeded */
        char *live;     /* the guest was seen on this new volume */
        char *to;       /* the volume that qm has created */
} DriverNotes;

typedef struct MoveDisk {
        char *id; /* at most 16 letters and digits, unique: for names of volumes, jobs and nodes */
        char *from, *from_path;
        Source source;
        MovePlan plan;                       /* its size is what the guest sees */
        bool was_active;                     /* the source had a lease */
        char *temporary, *to, *to_path;      /* see target.c */
        uint64_t clone_vmid;                 /* likewise; or 0 */
        char copied_layers[DIGEST_SHA1_HEX]; /* of the last state that was copied; not in the journal */
        uint64_t to_size;                    /* the target may have been rounded up */
        int64_t to_identity;                 /* its ctime when it became live, if the source is to go; or 0 */
        bool is_marked;
        DriverNotes notes;
        enum move_side live;

        /* in memory */
        unsigned n_refs;
        uint64_t share;        /* of the progress */
        bool skips_first_pass; /* we copy the data between a driver's `start` and `resume`; the mirror only changes */
        bool is_deleted;       /* the source */
        uint64_t room;         /* the size of a thin target's device */
        bool is_full_size;     /* that can't grow any more */
        uint64_t tight_room;   /* the room that a copy may have run out of since it was last seen; 0: none */
        unsigned n_restarts;   /* of a copy that has run out of room */
        unsigned n_refusals;   /* consecutive failures to set its copy's speed */
} MoveDisk;

/* The progress of a whole request, in bytes of its volumes. The total is known before the first one is copied. */
typedef struct MoveMeter {
        uint64_t total;
        uint64_t finished; /* before the current pass */
        uint64_t length;   /* of the current pass */
        uint64_t done;     /* of that */
        bool is_shown;
} MoveMeter;

/* One volume, or the disks of one running guest. */
typedef struct Move {
        char *id, *storage;
        enum move_method method;
        enum move_state state;
        bool was_announced; /* it has been MOVE_SWITCHING */
        bool is_started;    /* the mirror may have been */
        bool deletes;       /* the sources were not to be kept */
        MoveDisk *disks[MOVE_DISKS_MAX];
        size_t n_disks;

        /* in memory */
        LIST_ENTRY(Move) entry;
        const MoveSpec *spec; /* NULL: it is being recovered */
        MoveMeter *meter;     /* likewise */
        Limit *limit;
} Move;

#define MOVE_EACH_DISK_WHILE(d, m, condition)          \
        for (MoveDisk *const *d##_at = (m)->disks, *d; \
             (condition) && d##_at < (m)->disks + (m)->n_disks && (d = *d##_at); d##_at++)
#define MOVE_EACH_DISK(d, m) MOVE_EACH_DISK_WHILE (d, m, true)

/* NULL: out of memory. */
MoveDisk *move_disk_new(void);
MoveDisk *move_disk_unref(MoveDisk *d);
DEFINE_CLEANUP(MoveDisk *, move_disk_unref)

/* The volume id of one side; NULL if the target has none yet. */
static inline const char *move_disk_get_volid(const MoveDisk *d, enum move_side side)
{
        assert(side != SIDE_UNKNOWN);
        return side == SIDE_TO ? d->to : d->from;
}

static inline bool move_disk_keeps_snapshots(const MoveDisk *d)
{
        return d->plan.snapshots.fate == SNAPSHOTS_MOVED;
}

/* Without disks, and not stored yet. */
int move_new(const MoveSpec *spec, enum move_method method, Move **ret, struct storaged_error *err);
Move *move_free(Move *m);
DEFINE_CLEANUP(Move *, move_free)
/* Gives the disk its id, and takes a reference. There must be room. */
int move_add_disk(Move *m, MoveDisk *d, struct storaged_error *err);
/* The unfinished move of this node that has the volume as a source or target; or NULL. */
const Move *move_find(const char *volid);

/* -EBADMSG: it is damaged, or of a later release. */
int move_from_json(json_object *o, Move **ret);
/* New reference; NULL: out of memory. */
json_object *move_to_json(const Move *m);

/* Writes the journal; when this returns, it survives a crash. */
int move_save(Job *j, Move *m, struct storaged_error *err);
int move_remove_journal(Job *j, Move *m, struct storaged_error *err);
/* Hands each stored move over to `fn`. What can't be read is logged. */
void moves_load(Core *c, void (*fn)(Core *c, Move *m));
