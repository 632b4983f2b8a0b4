/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Short forms of the calls that every step of a move makes. */
#include "core/move/parts.h"

#include "wire/volname.h"

json_object *move_texts(const char *const *pairs)
{
        AUTO_JSON *o = json_object_new_object();

        for (; *pairs; pairs += 2)
                if (json_add_string(o, pairs[0], pairs[1]) < 0)
                        return NULL;
        return TAKE(o);
}

json_object *move_with(json_object *o, const char *key, json_object *value)
{
        if (json_add_new(o, key, value) >= 0)
                return o;
        json_object_put(o);
        return NULL;
}

int move_check_memory(int r, struct storaged_error *err)
{
        return r < 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}

int move_check_fault(int r, struct storaged_error *err)
{
        return r < 0 ? error_set(err, r, "the move failed at a fault point: %s", strerror(-r)) : 0;
}

int move_call(Job *j, enum volume_op op, const char *volid, json_object *args, json_object **ret,
              struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        const char *colon = strchrnul(volid, ':');
        AUTO(freep) char *storage = strndup(volid, (size_t) (colon - volid));
        VolumeCall call = { .op = op,
                            .storage = storage,
                            .volname = *colon ? colon + 1 : NULL,
                            .args = owned,
                            .is_part = true,
                            .is_move = true };

        return storage && owned ? job_volume(j, &call, ret, err) : move_check_memory(-ENOMEM, err);
}

int move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err)
{
        return move_call(j, op, volid, json_object_new_object(), NULL, err);
}

int move_note_path(Job *j, const char *volid, json_object *o, const char *key, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r = move_call(j, VOLUME_PATH, volid, json_object_new_object(), &answer, err);

        return r < 0 ? r : move_check_memory(json_add_string(o, key, json_get_string(answer, "path")), err);
}

const StorageConfig *move_find_storage(const Job *j, const char *volid, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];

        (void) snprintf(id, sizeof(id), "%.*s", (int) strcspn(volid, ":"), volid);
        return core_find_usable(job_get_core(j), id, err);
}

void move_report(const Job *j, const Move *m, uint64_t done, uint64_t total)
{
        if (m->spec->progress)
                m->spec->progress(m->spec->userdata, done, total);
        else
                job_progress(j, done, total);
}

void move_reach(const Job *j, const Move *m, const char *step)
{
        if (m->spec->has_steps)
                job_reach(j, step);
}
