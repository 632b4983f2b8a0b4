/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores move states, which keep guests from using the old or unfinished copy of a moved volume. modules/move writes
 * them, and access.c decides what they forbid.
 */
#include "core/volume/move-state.h"

#include <assert.h>
#include <errno.h>

#include "base/fs.h"
#include "base/try.h"
#include "core/record-kinds.h"
#include "wire/json-struct.h"

static const char *const states[] = { NULL,    "moving",       "incomplete", "switching",
                                      "moved", "rolling-back", "merging",    "merged" };

static const JsonField fields[] = {
        JSON_STRING(VolumeMoveState, volume, "volume", JSON_REQUIRED),
        JSON_ENUM(VolumeMoveState, state, "state", states, JSON_LENIENT),
        JSON_STRING(VolumeMoveState, from, "from", JSON_REQUIRED),
        JSON_STRING(VolumeMoveState, to, "to", JSON_LENIENT),
        JSON_STRING(VolumeMoveState, node, "node", JSON_REQUIRED),
        JSON_STRING(VolumeMoveState, id, "id", JSON_REQUIRED),
        JSON_STRING(VolumeMoveState, last, "last", JSON_LENIENT),
        JSON_STRING(VolumeMoveState, boot, "boot", JSON_LENIENT),
        JSON_UINT(VolumeMoveState, since, "since", JSON_LENIENT),
        JSON_BOOL(VolumeMoveState, is_guarded, "guarded", JSON_LENIENT),
        JSON_BOOL(VolumeMoveState, is_abandoned, "abandoned", JSON_LENIENT),
        JSON_BOOL(VolumeMoveState, has_lost_copy, "lost_copy", JSON_LENIENT),
        JSON_INT(VolumeMoveState, identity, "identity", JSON_IF(VolumeMoveState, has_identity)),
        JSON_INT(VolumeMoveState, copy_identity, "copy_identity", JSON_LENIENT),
        { 0 },
};

void volume_move_state_deinit(VolumeMoveState *m)
{
        json_struct_deinit(fields, m);
}

int volume_move_state_from_json(json_object *o, VolumeMoveState *ret)
{
        TRY(json_struct_read(fields, o, ret, NULL));
        if (ret->state == MOVE_PHASE_NONE)
                ret->state = MOVE_PHASE_UNKNOWN;
        return 0;
}

json_object *volume_move_state_to_json(const VolumeMoveState *m)
{
        assert(m->state != MOVE_PHASE_NONE && m->state != MOVE_PHASE_UNKNOWN);
        return json_struct_new(fields, m);
}

int mark_path(const Paths *p, const char *volid, bool is_local, char **ret)
{
        return record_path(p, volume_move_state_get_kind(is_local), volid, ret);
}

int volume_move_state_load(const char *path, VolumeMoveState *ret, struct storaged_error *err)
{
        AUTO_JSON *o = NULL;
        VolumeMoveState move_state = { 0 };
        int r = record_load_file(&volume_move_state_record_kind, path, &o);

        if (r >= 0)
                r = volume_move_state_from_json(o, &move_state);
        if (r == -EBADMSG)
                return error_set(err, r,
                                 MSG(MARK_DAMAGED_REMOVE_IF_VOLUME_LIVE,
                                     "the mark %s is damaged: remove it if its volume is the live copy"),
                                 path);
        if (r < 0 && r != -ENOENT)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r));
        volume_move_state_deinit(ret);
        *ret = move_state;
        return 0;
}

bool volume_move_state_is_stale(const VolumeMoveState *m, int64_t ctime)
{
        return m->has_identity && m->identity != ctime;
}

const char *volume_move_phase_to_string(enum volume_move_phase state)
{
        return state == MOVE_PHASE_UNKNOWN ? MSG(UNKNOWN_STATE, "unknown state") : states[state];
}
