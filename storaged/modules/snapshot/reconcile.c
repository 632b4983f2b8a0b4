/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finishes or undoes a change of snapshots, wherever it has stopped. The volumes are made to match the images that the
 * guest has open. The guest is never switched back to other images.
 */
#include "modules/guest-domain/disk-links.h"
#include "modules/snapshot/change.h"

#include <inttypes.h>
#include <sys/param.h>

#include <storaged/plugin.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/volume/removal.h"
#include "host/guest-process.h"
#include "modules/snapshot/record-kinds.h"
#include "wire/json-literal.h"

/*
 * Replaces the child, which is the layer that was merged into the snapshot, with the snapshot's image. That image takes
 * the child's name, so the header of the image `above` must still name the child as its backing file. libvirt has
 * changed that header, so it is restored first.
 */
static int replace_child(Job *j, Change *c, ChangeDisk *d, const char *above, struct storaged_error *err)
{
        if (c->guest.owner == GUEST_LIBVIRT)
                TRY(change_reopen(j, c, d, LAYERS_PINNED,
                                  JSON_OBJECT(J_STRING("above", above), J_STRING("backing", c->child_file)), err));
        return change_step(j, c, d, "replace", c->name, err);
}

/*
 * Replaces a top layer that the guest does not use with the image below it.
 *
 * After a merge, the top layer is emptied first. Reading the volume then gives what the guest writes to the image
 * below, so the guest can resume before the images are renamed. The disk is flushed before that, because QEMU does not
 * flush the last data that a merge has copied.
 */
static int replace_top(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /*
         * Shrink a thin volume only if the guest is certainly paused. That is so if c->lock is still held, which shows
         * that the merge was not interrupted. After an interruption, the guest may be running.
         */
        bool shortens = c->lock && d->layers.is_thin && d->layers.written > 0;
        char written[24];

        (void) snprintf(written, sizeof(written), "%" PRIu64, d->layers.written);
        if (c->action == SNAPSHOT_REMOVE && change_run_in_guest(j, c, d, "flush-all", &why) >= 0 &&
            change_run_action(j, d, "bypass-top", "paused-at", shortens ? written : NULL, NULL, &why) >= 0) {
                c->lock = cluster_lock_release(c->lock);
                TRY(change_resume(j, c, err));
                TRY(change_fault("merge.bypassed", err));
        } else if (why.code < 0) {
                job_log(j, "the guest waits until its layers are renamed: %s", why.text);
        }
        return change_step(j, c, d, "replace", c->name, err);
}

/*
 * Makes one volume agree with the images that the guest has open. If `are_layers_known` is set, the storage has not
 * changed since d->layers was read, and is not asked again. That keeps the guest's pause short.
 */
static int reconcile_disk(Job *j, Change *c, ChangeDisk *d, bool are_layers_known, struct storaged_error *err)
{
        const bool has_just_switched = are_layers_known && d->has_switched;
        const char *above;

        /* libvirt has closed the merged layer by itself. */
        if (!has_just_switched || c->guest.owner != GUEST_LIBVIRT)
                TRY(change_run_in_guest(j, c, d, "tidy", err));
        TRY(change_fault("merge.dismissed", err));
        if (!are_layers_known) {
                TRY(change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, err));
                TRY(change_read_layers(j, c, d, err));
        } else if (!has_just_switched) {
                TRY(change_read_open(j, c, d, err));
        }
        if (layers_match(&d->layers) == LAYERS_BYPASSED)
                return replace_top(j, c, d, err);
        above = layers_find_above_merged(&d->layers, c->name, c->child_link);
        return above ? replace_child(j, c, d, above, err) : 0;
}

/*
 * Cleans up a disk that the guest no longer has open. Errors are ignored, because the next activation also finishes the
 * storage's steps.
 */
static void reconcile_closed_disk(Job *j, Change *c, const ChangeDisk *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, &ignored);
        if (c->guest.owner != GUEST_LIBVIRT)
                return;
        (void) change_run_in_guest(j, c, d, "tidy", &ignored);
        /* Deactivate the volume now, because libvirt's hook was not allowed to during the change. */
        (void) change_call_volume(j, c, d, VOLUME_DEACTIVATE, json_empty_object(), NULL, &ignored);
}

void reconcile_space(Job *j, Change *c, const char *image)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        CHANGE_EACH_DISK (d, c)
                if (change_step(j, c, d, "purge", image, &why) < 0)
                        job_log(j, "WARN: volume '%s:%s' keeps unused space for now: %s", d->storage, d->volname,
                                why.text);
}

static int unpin_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        TRY(change_run_in_guest(j, c, d, "tidy", err));
        TRY(change_read_layers(j, c, d, err));
        if (layers_match(&d->layers) != LAYERS_PINNED)
                return 0;
        TRY(change_fault("snap.unpinning", err));
        return change_reopen(j, c, d, LAYERS_BY_PATH, json_empty_object(), err);
}

/*
 * Ends a change whose new snapshot may exist on only some disks, and records the snapshot for removal in the
 * background. No storage is called here, because a storage that is down would keep all disks locked. If a disk already
 * has the record of an interrupted removal, that record is not replaced.
 */
static int leave_to_removals(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t since = MIN(c->partial_until, clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);
        AUTO(strlist_deinit) StrList group = STRLIST_INIT;
        int r;

        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = xasprintf("%s:%s", d->storage, d->volname);

                strlist_append(&group, volid);
        }
        VEC_EACH (volid, &group)
                if (!removal_is_interrupted(job_get_core(j), *volid))
                        job_removal_note(j,
                                         &(Removal) { *volid, c->name, c->user, LIMIT_UNSET, since, .group = group });
        r = change_remove_journal(j, c, err);
        CHANGE_EACH_DISK (d, c)
                d->op_lock = op_lock_free(d->op_lock);
        VEC_EACH (volid, &group)
                job_removal_end(j, *volid, -ESRCH);
        return r;
}

/* Leaves the disk of a libvirt guest with the same path as its stored definition has. */
static int finish_disk(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        if (!disk_links_may_stay(job_get_core(j)))
                TRY(unpin_disk(j, c, d, err));
        return change_run_in_guest(j, c, d, "follow", err);
}

static bool is_guest_gone(const Change *c)
{
        return !c->guest.is_running || guest_process_has_ended(c->process, 0);
}

/* Finishes the disks of a libvirt guest, and cleans up those that the guest no longer has. */
static int finish_disks(Job *j, Change *c, struct storaged_error *err)
{
        CHANGE_EACH_DISK (d, c) {
                int r = guest_process_has_ended(c->process, 0) ? 0 : finish_disk(j, c, d, err);

                if (r == -ENODEV || guest_process_has_ended(c->process, 0)) {
                        if (!c->is_cut_short)
                                reconcile_closed_disk(j, c, d);
                        r = job_check_stop(j, err);
                }
                TRY(r);
        }
        return 0;
}

int reconcile_finish(Job *j, Change *c, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (c->guest.owner == GUEST_LIBVIRT && !c->is_in_place)
                TRY(finish_disks(j, c, err));
        if (!guest_process_has_ended(c->process, 0)) {
                TRY(change_resume(j, c, err));
                TRY(change_thaw(j, c, err));
        }
        /* If protecting the layers fails, the guest's next start protects them. */
        if (!c->is_cut_short && !c->is_in_place)
                CHANGE_EACH_DISK (d, c)
                        (void) change_run_action(j, d, "protect-layers", NULL, NULL, NULL, &ignored);
        if (c->partial_until > 0 && (c->is_cut_short || is_guest_gone(c)))
                return leave_to_removals(j, c, err);
        return change_remove_journal(j, c, err);
}

/*
 * Reconciles the disks up to the first failure. The loop still continues after a failure: if the guest has ended, the
 * remaining disks are cleaned up, and the failure no longer counts.
 */
static int reconcile_disks(Job *j, Change *c, struct storaged_error *err)
{
        int r = 0;

        CHANGE_EACH_DISK (d, c) {
                if (r >= 0 && !guest_process_has_ended(c->process, 0))
                        r = reconcile_disk(j, c, d, c->lock, err);
                c->lock = cluster_lock_release(c->lock);
                if (r == -ENODEV || guest_process_has_ended(c->process, 0)) {
                        reconcile_closed_disk(j, c, d);
                        c->is_cut_short = true;
                        r = job_check_stop(j, err);
                }
        }
        return r;
}

int reconcile_change(Job *j, Change *c, struct storaged_error *err)
{
        if (c->has_paused)
                TRY(job_guest_await_turn(j, &c->control, err));
        if (c->is_in_place)
                return reconcile_finish(j, c, err);
        /*
         * Thaw the guest's file systems early, so that the guest does not wait for the storage. If this fails,
         * reconcile_finish() tries again.
         */
        if (!c->has_paused)
                (void) change_thaw(j, c, &(struct storaged_error) STORAGED_ERROR_INIT);
        TRY(reconcile_disks(j, c, err));
        if (!guest_process_has_ended(c->process, 0))
                TRY(change_resume(j, c, err));
        if (!c->is_cut_short)
                reconcile_space(j, c, c->child_name ?: STORAGED_CHAIN_TOP);
        TRY(change_fault("merge.removed", err));
        return reconcile_finish(j, c, err);
}

/* --- recovering interrupted changes in the background */

static int recover_change(Job *j, void *change, struct storaged_error *err)
{
        Change *c = change;

        TRY(reconcile_change(j, c, err));
        if (c->is_in_place && c->partial_until > 0 && !is_guest_gone(c))
                in_place_drop_partial(j, c);
        return 0;
}

static void free_change(void *change)
{
        (void) change_free(change);
}

static const BackgroundTask retry_background_task = {
        .name = "settle-snapshot",
        .run = recover_change,
        .free_data = free_change,
        .failure = "guest %s: can't finish the change of its snapshots",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
};

int reconcile_later(Core *core, Change *c)
{
        return background_task_add(core, &retry_background_task, c->id, c);
}

/* Loads the journals of interrupted changes, and takes their operation locks before the first request is served. */
static void on_start(Core *core, const BackgroundEvent *event)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList journals = { 0 };

        (void) event;
        if (record_list(&core->paths, &snapshot_record_kind, &journals, &err) < 0)
                log_warning("%s", err.text);
        for (size_t i = 0; i < journals.n; i++) {
                AUTO(change_freep) Change *c = NULL;

                if (change_from_json(journals.items[i].data, &c, &err) < 0 || change_lock_volumes(core, c, &err) < 0)
                        log_warning("can't use the journal %s: %s", journals.items[i].path, err.text);
                else
                        (void) reconcile_later(core, TAKE(c));
        }
}

const BackgroundTask snapshot_background_task = {
        .name = "settle", .id = "snapshots", .is_first = true, .wake_on = WAKE_ON_START, .on_event = on_start
};
