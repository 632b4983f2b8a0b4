/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes a snapshot under a running guest. The guest needs its images open through links that no rename affects, and
 * reopens them first if it has not started on those. Then the storage puts an empty overlay on each disk. Through the
 * overlay, the volume still shows what the guest writes below. Finally the guest switches to all overlays at once.
 */
#include "modules/snapshot/change.h"

#include <storaged/plugin.h>

#include "base/try.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define TURN_WAIT_USEC (60 * USEC_PER_SEC)

static int check_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        enum layers_match match;

        /*
         * The storage's step "settle" also serves as a check. Like every step on an image chain, it fails if this node
         * lacks the volume's lease, or if the volume is being migrated or moved.
         */
        TRY(change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, err));
        TRY(change_run_in_guest(j, c, d, "check", err));
        TRY(change_read_layers(j, c, d, err));
        match = layers_match(&d->layers);
        if (match == LAYERS_BY_PATH || match == LAYERS_PINNED)
                return 0;
        return error_set_about(err, -EBUSY, ABOUT(.guest = c->id),
                               MSG(NOT_OPENED_VOLUME_SNAPSHOTS_PATHS,
                                   "guest %s has not opened volume '%s:%s' and its snapshots by "
                                   "the paths that `pvesm path` prints: restart it with that path"),
                               c->id, d->storage, d->volname);
}

int live_check_removal(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        TRY(check_disk(j, c, d, err));
        return change_run_action(j, d, "check-merge", "snapshot", c->name, NULL, err);
}

/* Locks and checks the disks, and writes the journal. A guest has one journal, and so only one change at a time. */
static int begin_change(Job *j, Change *c, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *turn = NULL;

        TRY(change_check_no_journal(j, c, err));
        TRY(change_lock_volumes(job_get_core(j), c, err));
        CHANGE_EACH_DISK (d, c)
                TRY(check_disk(j, c, d, err));
        TRY(job_lock(j, "snapshot-journals", true, TURN_WAIT_USEC, &turn, err));
        TRY(change_check_no_journal(j, c, err));
        return change_save(j, c, err);
}

static int pin_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        TRY(change_reopen(j, c, d, LAYERS_PINNED, json_empty_object(), err));
        TRY(change_read_open(j, c, d, err));
        if (layers_match(&d->layers) != LAYERS_PINNED)
                return error_set_about(
                        err, -EIO, ABOUT(.guest = c->id),
                        MSG(GUEST_NOT_REOPENED_VOLUME, "guest %s has not reopened volume '%s:%s': try again"), c->id,
                        d->storage, d->volname);
        return 0;
}

static int add_overlay(Job *j, Change *c, ChangeDisk *d, json_object *overlays, struct storaged_error *err)
{
        TRY(change_announce_disk(j, c, err));
        TRY(change_step(j, c, d, "add", c->name, err));
        TRY(change_read_layers(j, c, d, err));
        if (layers_match(&d->layers) != LAYERS_BYPASSED)
                return error_set_about(err, -EBUSY, ABOUT(.guest = c->id),
                                       MSG(GUEST_CHANGED_HOW_USES_VOLUME,
                                           "guest %s has changed how it uses volume '%s:%s': try again"),
                                       c->id, d->storage, d->volname);
        json_array_append(overlays,
                          JSON_OBJECT(J_STRING("disk", d->device), J_STRING("path", d->layers.stored.items[0].link)));
        return change_fault("snap.named", err);
}

static int add_snapshot(Job *j, Change *c, struct storaged_error *err)
{
        AUTO_JSON *overlays = json_array();

        CHANGE_EACH_DISK (d, c)
                TRY(add_overlay(j, c, d, overlays, err));
        TRY(change_freeze(j, c, err));
        TRY(change_call_guest(j, c, c->disks.items, "push", JSON_OBJECT(J_VALUE("disks", TAKE(overlays))), NULL, err));
        TRY(change_thaw(j, c, err));
        TRY(change_fault("snap.switched", err));
        reconcile_space(j, c, c->name);
        return 0;
}

/*
 * Returns true if the guest must first reopen the disk's images by their links. Removing a snapshot on another branch
 * needs no reopening, because the guest does not have that snapshot open.
 */
static bool needs_pin(const Change *c, const ChangeDisk *d)
{
        return layers_match(&d->layers) != LAYERS_PINNED &&
               (c->action == SNAPSHOT_ADD || layers_find(&d->layers, c->name));
}

static int apply_change(Job *j, Change *c, Limit *limit, struct storaged_error *err)
{
        CHANGE_EACH_DISK (d, c)
                if (needs_pin(c, d))
                        TRY(pin_disk(j, c, d, err));
        return c->action == SNAPSHOT_ADD ? add_snapshot(j, c, err) : merge_run(j, c, limit, err);
}

int live_run(Job *j, Change *change, Limit *limit, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(change_freep) Change *c = change;
        int r;

        TRY(begin_change(j, c, err));
        r = apply_change(j, c, limit, err);
        if (r >= 0 && c->action == SNAPSHOT_ADD && reconcile_finish(j, c, &why) >= 0)
                return 0;
        /*
         * Call job_undo() only after a failure, because it makes the task unstoppable. After a success, the user must
         * still be able to stop the task at the next disk.
         */
        if (r < 0)
                job_undo(j);
        if (reconcile_change(j, c, &why) < 0) {
                job_log(j, "WARN: storaged keeps trying to finish this%s: %s",
                        c->has_paused ? ", and then resumes the guest" : "", why.text);
                /* If this fails, the next start of storaged finishes or undoes the change. */
                (void) reconcile_later(job_get_core(j), TAKE(c));
                TRY(r);
                return error_quote(err, why.code, &why, "%s", why.text);
        }
        TRY(r);
        if (c->is_cut_short)
                return error_set_about(
                        err, -ESRCH, ABOUT(.guest = c->id),
                        MSG(GUEST_HAS_STOPPED_MEANWHILE,
                            "guest %s has stopped meanwhile: check its snapshots, and repeat the command"),
                        c->id);
        return 0;
}
