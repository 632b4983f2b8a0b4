/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A move state says that a volume is part of a move, a merge or a rollback, or was left behind by a move. Commands
 * and messages call it a mark. The state is stored like the volume's lease, so every node that reaches the volume sees
 * it, and refuses to use a copy that is not the live one.
 */
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "core/volume/lease.h"

enum volume_move_phase {
        MOVE_PHASE_NONE,
        MOVE_PHASE_MOVING,       /* the volume is the source of a move, and still has the current data */
        MOVE_PHASE_INCOMPLETE,   /* the volume is the target of a move that has not finished */
        MOVE_PHASE_SWITCHING,    /* the volume is the source of a move that is switching over, and may be outdated */
        MOVE_PHASE_MOVED,        /* the volume is the source of a finished move, and is outdated */
        MOVE_PHASE_ROLLING_BACK, /* the volume is being rolled back to the snapshot in `id` */
        MOVE_PHASE_MERGING,      /* the guest may have switched from the volume's top image to the snapshot in `id` */
        MOVE_PHASE_MERGED,       /* it has switched, so the top image is outdated */
        MOVE_PHASE_UNKNOWN,      /* a later release has written the phase; it counts as unfinished */
};

/* The stored move state of one volume. It is zeroed if the volume has none. */
typedef struct VolumeMoveState {
        enum volume_move_phase state;
        char *volume, *from, *to; /* `to` may be NULL */
        char *node, *id;          /* the node that runs the move, and the move's id */
        char *last;               /* the last volume of a rollback that storaged may finish by itself */
        char *boot;               /* a merge: the boot of `node` in which it has begun */
        uint64_t since;
        /* MOVE_PHASE_SWITCHING: the guest can't write to the target before its <vmid>.conf names the target. */
        bool is_guarded;
        bool is_abandoned; /* MOVE_PHASE_INCOMPLETE: another node has undone the move, so the volume is to be dropped */
        bool has_lost_copy; /* MOVE_PHASE_MOVED: `to` was freed or renamed, so that name may be another volume's now */
        bool has_identity;
        int64_t identity;      /* the ctime of a volume that has moved */
        int64_t copy_identity; /* the ctime of a template's copy; 0: unknown */
} VolumeMoveState;

static inline const RecordKind *volume_move_state_get_kind(bool is_local)
{
        return is_local ? &local_volume_move_state_record_kind : &volume_move_state_record_kind;
}

static inline bool volume_move_phase_is_of_merge(enum volume_move_phase phase)
{
        return phase == MOVE_PHASE_MERGING || phase == MOVE_PHASE_MERGED;
}

/* Whether the phase belongs to a change of the volume's snapshots, and not to a move. */
static inline bool volume_move_phase_is_of_snapshot(enum volume_move_phase phase)
{
        return phase == MOVE_PHASE_ROLLING_BACK || volume_move_phase_is_of_merge(phase);
}

/* Frees the state's texts, and leaves it zeroed. */
void volume_move_state_deinit(VolumeMoveState *m);
/* Reads a move state into a zeroed struct. Returns 0, -EBADMSG or -ENOMEM. */
int volume_move_state_from_json(json_object *o, VolumeMoveState *ret);
/* Returns the state as a new JSON object, or NULL if memory is short. */
json_object *volume_move_state_to_json(const VolumeMoveState *m);
/* Builds the path of a volume's move state, which the caller frees. */
int mark_path(const Paths *p, const char *volid, bool is_local, char **ret);
/* Reads a move state from its file into *ret, which stays unchanged after a failure. Blocks. */
int volume_move_state_load(const char *path, VolumeMoveState *ret, struct storaged_error *err);
/*
 * Returns whether the volume, whose ctime is now `ctime`, has changed since a move left it behind. Other tools may have
 * deleted it and reused its name.
 */
bool volume_move_state_is_stale(const VolumeMoveState *m, int64_t ctime);
const char *volume_move_phase_to_string(enum volume_move_phase state);
