/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has the storage itself note that a target is incomplete, if its plugin can. An array's snapshot of a LUN does not
 * have the move states, and a restore from it must not hand out half a disk.
 *
 * Nothing else reads the note. So a guest never waits for its removal, and a note that is left over only makes such a
 * restore ask for the administrator's word.
 *
 * Such a storage also refuses to activate a target that it has not zeroed, until the target has its move state.
 */
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/action.h"
#include "core/volume/lock.h"

#define ACTION_MARK "mark-incomplete"
#define ACTION_GUARDED "mark-guarded"
#define ACTION_UNMARK "mark-complete"

/* Returns the storage's type if its plugin keeps such notes, or else NULL. */
static const char *find_noting_type(Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && s->type && type_find_action(s->type, ACTION_MARK) ? s->type->name : NULL;
}

static int run_action(Job *j, const char *action, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        AUTO(freep) char *type = xstrdup(find_noting_type(job_get_core(j), storage));
        const struct storaged_pair volume = { "volume", strchr(volid, ':') + 1 };
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        if (!type)
                return 0;
        TRY(job_lock_volume(j, volid, LOCK_STORAGE, LOCK_WAIT_USEC, &lock, err));
        return job_act_here(j, &(ActionCall) { type, action, storage, &volume, 1, .needs_activation = true }, NULL,
                            err);
}

int target_tag(Job *j, const char *volid, struct storaged_error *err)
{
        return run_action(j, ACTION_MARK, volid, err);
}

int target_report_guarded(Job *j, const char *volid, struct storaged_error *err)
{
        return run_action(j, ACTION_GUARDED, volid, err);
}

/* A volume with a move state is the target of a later move, which has reused the name. */
static int untag(Job *j, void *volid, struct storaged_error *err)
{
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };
        int r = move_states_read(j, volid, &move_state, err);

        if (r >= 0 && move_state.state != MOVE_PHASE_INCOMPLETE)
                r = run_action(j, ACTION_UNMARK, volid, err);
        return r == -ENOENT || !move_find_storage(j, volid, NULL) ? 0 : r;
}

static const BackgroundTask untag_background_task = {
        .name = "untag",
        .run = untag,
        .free_data = free,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
        .failure = "the moved volume '%s' is still tagged as incomplete",
};

static bool may_have_tag(Core *c, const char *volid)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        return find_noting_type(c, storage) != NULL;
}

void target_untag_later(Core *c, const char *volid)
{
        if (may_have_tag(c, volid))
                (void) background_task_add(c, &untag_background_task, volid, xstrdup(volid));
}

void target_untag(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (may_have_tag(job_get_core(j), volid) && untag(j, (void *) volid, &ignored) < 0)
                target_untag_later(job_get_core(j), volid);
}
