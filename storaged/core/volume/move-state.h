/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A mark says that a volume is part of a move or of a guest's rollback, or was left behind by a move. It is kept like
 * the volume's lease, so all nodes that can reach the volume see it, and it keeps them from using a copy that is not
 * the live one.
 */
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "core/volume/lease.h"

enum volume_move_phase {
        MOVE_PHASE_NONE,
        MOVE_PHASE_MOVING,       /* the source, still live */
        MOVE_PHASE_INCOMPLETE,   /* the target */
        MOVE_PHASE_SWITCHING,    /* the source, which may be outdated */
        MOVE_PHASE_MOVED,        /* the source, outdated */
        MOVE_PHASE_ROLLING_BACK, /* no move: modules/snapshot/rollback.c; `id` is the snapshot */
        MOVE_PHASE_UNKNOWN,      /* of a later release; it counts as unfinished */
};

/* Zeroed: the volume has none. */
typedef struct VolumeMoveState {
        enum volume_move_phase state;
        char *volume, *from, *to; /* `to` may be NULL */
        char *node, *id;          /* of the move */
        char *last; /* of a rollback that may be finished unasked: the volume that is marked and rolled back last */
        uint64_t since;
        bool has_identity;
        int64_t identity;      /* the ctime of a volume that has moved */
        int64_t copy_identity; /* the ctime of a template's copy; 0: unknown */
} VolumeMoveState;

static inline const RecordKind *volume_move_state_get_kind(bool is_local)
{
        return is_local ? &local_volume_move_state_record_kind : &volume_move_state_record_kind;
}

/* Frees its texts, and leaves it zeroed. */
void volume_move_state_deinit(VolumeMoveState *m);
/* Into a zeroed mark. -EBADMSG or -ENOMEM. */
int volume_move_state_from_json(json_object *o, VolumeMoveState *ret);
/* New reference; NULL: out of memory. */
json_object *volume_move_state_to_json(const VolumeMoveState *m);
/* The caller frees *ret. */
int mark_path(const Paths *p, const char *volid, bool is_local, char **ret);
/* Replaces *ret, unless it fails. It blocks. */
int volume_move_state_load(const char *path, VolumeMoveState *ret, struct storaged_error *err);
/* Whether an old volume with this ctime has changed. Other tools may have deleted it and reused its name. */
bool volume_move_state_is_stale(const VolumeMoveState *m, int64_t ctime);
const char *volume_move_phase_to_string(enum volume_move_phase state);
