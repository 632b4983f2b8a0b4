/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where marks are kept. modules/move writes them, and access.c says what they forbid. */
#include "core/volume/move-state.h"

#include <assert.h>
#include <errno.h>

#include "base/fs.h"
#include "core/record-kinds.h"
#include "wire/json-struct.h"

static const char *const states[] = { NULL, "moving", "incomplete", "switching", "moved", "rolling-back" };

static const JsonField fields[] = {
        JSON_STRING(Mark, volume, "volume", JSON_REQUIRED),
        JSON_ENUM(Mark, state, "state", states, JSON_LENIENT),
        JSON_STRING(Mark, from, "from", JSON_REQUIRED),
        JSON_STRING(Mark, to, "to", JSON_LENIENT),
        JSON_STRING(Mark, node, "node", JSON_REQUIRED),
        JSON_STRING(Mark, id, "id", JSON_REQUIRED),
        JSON_STRING(Mark, last, "last", JSON_LENIENT),
        JSON_UINT(Mark, since, "since", JSON_LENIENT),
        JSON_INT(Mark, identity, "identity", JSON_IF(Mark, has_identity)),
        JSON_INT(Mark, copy_identity, "copy_identity", JSON_LENIENT),
        { 0 },
};

void mark_deinit(Mark *m)
{
        json_struct_deinit(fields, m);
}

int mark_from_json(json_object *o, Mark *ret)
{
        int r = json_struct_read(fields, o, ret, NULL);

        if (r >= 0 && ret->state == MARK_NONE)
                ret->state = MARK_UNKNOWN;
        return r;
}

json_object *mark_to_json(const Mark *m)
{
        assert(m->state != MARK_NONE && m->state != MARK_UNKNOWN);
        return json_struct_new(fields, m);
}

int mark_path(const Paths *p, const char *volid, bool is_local, char **ret)
{
        return record_path(p, mark_get_kind(is_local), volid, ret);
}

int mark_load(const char *path, Mark *ret, struct storaged_error *err)
{
        AUTO_JSON *o = NULL;
        Mark mark = { 0 };
        int r = record_load_file(&mark_record_kind, path, &o) ?: mark_from_json(o, &mark);

        if (r == -EBADMSG)
                return error_set(err, r, "the mark %s is damaged: remove it if its volume is the live copy", path);
        if (r < 0 && r != -ENOENT)
                return error_set(err, r, "can't read %s: %s", path, fs_strerror(r));
        mark_deinit(ret);
        *ret = mark;
        return 0;
}

bool mark_is_stale(const Mark *m, int64_t ctime)
{
        return m->has_identity && m->identity != ctime;
}

const char *mark_state_to_string(enum mark_state state)
{
        return state == MARK_UNKNOWN ? "unknown state" : states[state];
}
