/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume of the copy's name proves nothing if that name was free in between. So the node that frees or renames a
 * volume notes that in the move states that point to it. Other tools leave no such note, and only the missing volume
 * then shows it.
 */
#include "modules/move/old-volume.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/node-call.h"
#include "core/storage/storage-aliases.h"
#include "modules/move/copy-presence.h"
#include "modules/move/parts.h"
#include "wire/json-rows.h"

ModuleState old_volume_state = { .size = sizeof(StrList) };

/* The ids of the volumes that this node has freed or renamed, until the move states have been searched for them. */
static StrList *get_ended(const Core *c)
{
        return module_get_state(c, &old_volume_state);
}

void old_volume_deinit(Core *c)
{
        strlist_deinit(get_ended(c));
}

/* Returns the node whose local storage has the copy, or NULL if the copy's storage is shared or unknown. */
static const char *get_node_of_copy(const Core *c, const VolumeMoveState *old)
{
        AUTO(freep) char *id = xstrndup(old->to, strcspn(old->to, ":"));
        const StorageConfig *s = config_find(c->config, id);

        return s && !s->is_shared ? old->node : NULL;
}

static bool has_copy_ended(const Core *c, const VolumeMoveState *old)
{
        const char *node = get_node_of_copy(c, old);

        if (node && !str_eq(node, c->node))
                return false;
        VEC_EACH (volid, get_ended(c))
                if (**volid && volid_is_same(*volid, old->to))
                        return true;
        return false;
}

enum copy_presence job_old_volume_find_copy(Job *j, const VolumeMoveState *old)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO(freep) char *storage = NULL;
        const char *node;
        int r;

        if (!old->to)
                return COPY_UNKNOWN;
        if (old->has_lost_copy || has_copy_ended(c, old))
                return COPY_GONE;
        storage = xstrndup(old->to, strcspn(old->to, ":"));
        if (!config_find(c->config, storage))
                return COPY_UNKNOWN;
        node = get_node_of_copy(c, old);
        if (node && !str_eq(node, c->node))
                r = job_node_call(j, &(NodeCall) { node, "GET", { "storage", storage, "content", old->to } }, NULL,
                                  &ignored);
        else
                r = move_do(j, VOLUME_STAT, old->to, &ignored);
        if (r >= 0)
                return COPY_PRESENT;
        return r == -ENOENT ? COPY_GONE : COPY_UNKNOWN;
}

void old_volume_note_new_copy(Core *c, const char *copy)
{
        /* The entry is only emptied, because a search that is under way counts the entries. */
        VEC_EACH (volid, get_ended(c))
                if (**volid && volid_is_same(*volid, copy))
                        **volid = '\0';
}

static void on_volume_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const bool ends_name =
                str_eq(e->action, "free") || str_eq(e->action, "rename") || str_eq(e->action, "template");

        /* A rename reports both names. The new one was free before, so no move state can point to a copy there. */
        if (!ends_name || c->is_stopping)
                return;
        alloc_check(storage_aliases_list(c, e->storage, &storages) >= 0);
        VEC_EACH (storage, &storages) {
                AUTO(freep) char *volid = xasprintf("%s:%s", *storage, e->volname);

                strlist_append(get_ended(c), volid);
        }
        background_task_schedule(c, &lost_copy_background_task, 0);
}

static int note_lost_copies(Job *j, void *data, struct storaged_error *err)
{
        StrList *ended = get_ended(job_get_core(j));
        const size_t n_searched = ended->n;
        AUTO(strlist_deinit) StrList later = STRLIST_INIT;
        AUTO_JSON *rows = NULL;

        (void) data;
        TRY(job_move_list(j, &rows, err));
        JSON_EACH (row, rows) {
                AUTO(volume_move_state_deinit) VolumeMoveState old = { 0 };

                if (volume_move_state_from_json(row, &old) < 0 || old.state != MOVE_PHASE_MOVED)
                        continue;
                if (old.to && !old.has_lost_copy && has_copy_ended(job_get_core(j), &old))
                        TRY(move_states_note_lost_copy(j, old.volume, old.id, err));
        }
        for (size_t i = n_searched; i < ended->n; i++)
                strlist_append(&later, ended->items[i]);
        strlist_deinit(ended);
        *ended = later;
        later = STRLIST_INIT;
        return 0;
}

const BackgroundTask lost_copy_background_task = {
        .name = "note",
        .id = "lost copies",
        .wake_on = WAKE_ON_VOLUME,
        .on_event = on_volume_event,
        .run = note_lost_copies,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't note that the copy of a moved volume is gone",
        .is_paced = true,
};
