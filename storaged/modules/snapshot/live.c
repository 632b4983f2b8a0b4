/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A snapshot under a running guest. The guest first opens its images by links that no rename affects. Then the storage
 * puts an empty overlay on each disk; through it, the volume still shows what the guest writes below. At last the guest
 * switches to all overlays at once.
 */
#include "modules/snapshot/change.h"

#include <storaged/plugin.h>

#define TURN_WAIT_USEC (60 * USEC_PER_SEC)

static int check_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        /* Like every step, this one needs the lease, and no migration or move. */
        int r = change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, err);
        enum layers_match match;

        r = r ?: change_tell(j, c, d, "check", err) ?: change_read_layers(j, c, d, err);
        match = layers_match(&d->layers);
        if (r < 0 || match == LAYERS_BY_PATH || match == LAYERS_PINNED)
                return r;
        return error_set(err, -EBUSY,
                         "guest %s has not opened volume '%s:%s' and its snapshots by the paths that `pvesm path` "
                         "prints: restart it with that path",
                         c->id, d->storage, d->volname);
}

int live_check_removal(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        return check_disk(j, c, d, err) ?: change_act(j, d, "check-merge", "snapshot", c->name, NULL, err);
}

/* A guest has one journal, and so one change at a time. */
static int begin(Job *j, Change *c, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *turn = NULL;
        int r = change_check_first(j, c, err) ?: change_hold(job_get_core(j), c, err);

        CHANGE_EACH_DISK (d, c)
                r = r ?: check_disk(j, c, d, err);
        if (r >= 0)
                r = job_lock(j, "snapshot-journals", true, TURN_WAIT_USEC, &turn, err);
        return r ?: change_check_first(j, c, err) ?: change_save(j, c, err);
}

static int pin_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        int r = change_reopen(j, c, d, LAYERS_PINNED, json_object_new_object(), err) ?: change_read_open(j, c, d, err);

        if (r >= 0 && layers_match(&d->layers) != LAYERS_PINNED)
                return error_set(err, -EIO, "guest %s has not reopened volume '%s:%s': try again", c->id, d->storage,
                                 d->volname);
        return r;
}

static int add_overlay(Job *j, Change *c, ChangeDisk *d, json_object *overlays, struct storaged_error *err)
{
        int r = change_announce_disk(j, c, err) ?: change_step(j, c, d, "add", c->name, err) ?: change_read_layers(j, c, d, err);

        if (r < 0)
                return r;
        if (layers_match(&d->layers) != LAYERS_BYPASSED)
                return error_set(err, -EBUSY, "guest %s has changed how it uses volume '%s:%s': try again", c->id,
                                 d->storage, d->volname);
        if (!overlays || json_push(overlays, TEXTS("disk", d->device, "path", d->layers.stored.items[0].link)) < 0)
                return error_oom(err);
        return change_fault("snap.named", err);
}

static int add_snapshot(Job *j, Change *c, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        int r = 0;

        CHANGE_EACH_DISK (d, c)
                r = r ?: add_overlay(j, c, d, json_ensure(args, "disks", json_object_new_array), err);
        r = r ?: change_freeze(j, c, err) ?: change_ask(j, c, c->disks.items, "push", TAKE(args), NULL, err);
        r = r ?: change_thaw(j, c, err);
        r = r ?: change_fault("snap.switched", err);
        if (r >= 0)
                reconcile_space(j, c, c->name);
        return r;
}

/* The guest has not opened the snapshots on other branches. */
static bool needs_pin(const Change *c, const ChangeDisk *d)
{
        return layers_match(&d->layers) != LAYERS_PINNED &&
               (c->action == SNAPSHOT_ADD || layers_find(&d->layers, c->name));
}

int live_run(Job *j, Change *change, Limit *limit, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(change_freep) Change *c = change;
        int r = begin(j, c, err);

        if (r < 0)
                return r;
        CHANGE_EACH_DISK (d, c)
                if (r >= 0 && needs_pin(c, d))
                        r = pin_disk(j, c, d, err);
        if (r >= 0)
                r = c->action == SNAPSHOT_ADD ? add_snapshot(j, c, err) : merge_run(j, c, limit, err);
        if (r >= 0 && c->action == SNAPSHOT_ADD && reconcile_finish(j, c, &why) >= 0)
                return 0;
        if (r < 0) /* else the task must still be able to stop at the next disk */
                job_undo(j);
        if (reconcile_change(j, c, &why) >= 0)
                return r < 0 || !c->is_cut_short
                               ? r
                               : error_set(
                                         err, -ESRCH,
                                         "guest %s has stopped meanwhile: check its snapshots, and repeat the command",
                                         c->id);
        job_log(j, "WARN: storaged keeps trying to finish this%s: %s",
                c->has_paused ? ", and then resumes the guest" : "", why.text);
        (void) reconcile_later(job_get_core(j), TAKE(c)); /* or the next storaged does */
        return r ?: error_set(err, why.code, "%s", why.text);
}
