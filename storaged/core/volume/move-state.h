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

enum mark_state {
        MARK_NONE,
        MARK_MOVING,       /* the source, still live */
        MARK_INCOMPLETE,   /* the target */
        MARK_SWITCHING,    /* the source, which may be outdated */
        MARK_MOVED,        /* the source, outdated */
        MARK_ROLLING_BACK, /* no move: modules/snapshot/rollback.c; `id` is the snapshot */
        MARK_UNKNOWN,      /* of a later release; it counts as unfinished */
};

/* Zeroed: the volume has none. */
typedef struct Mark {
        enum mark_state state;
        char *volume, *from, *to; /* `to` may be NULL */
        char *node, *id;          /* of the move */
        char *last; /* of a rollback that may be finished unasked: the volume that is marked and rolled back last */
        uint64_t since;
        bool has_identity;
        int64_t identity;      /* the ctime of a volume that has moved */
        int64_t copy_identity; /* the ctime of a template's copy; 0: unknown */
} Mark;

static inline const RecordKind *mark_get_kind(bool is_local)
{
        return is_local ? &local_mark_record_kind : &mark_record_kind;
}

/* Frees its texts, and leaves it zeroed. */
void mark_deinit(Mark *m);
/* Into a zeroed mark. -EBADMSG or -ENOMEM. */
int mark_from_json(json_object *o, Mark *ret);
/* New reference; NULL: out of memory. */
json_object *mark_to_json(const Mark *m);
/* The caller frees *ret. */
int mark_path(const Paths *p, const char *volid, bool is_local, char **ret);
/* Replaces *ret, unless it fails. It blocks. */
int mark_load(const char *path, Mark *ret, struct storaged_error *err);
/* Whether an old volume with this ctime has changed. Other tools may have deleted it and reused its name. */
bool mark_is_stale(const Mark *m, int64_t ctime);
const char *mark_state_to_string(enum mark_state state);
