/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends a change, however far it has come. What the guest has open decides: it is never switched back. */
#include "modules/snapshot/change.h"

#include <inttypes.h>
#include <sys/param.h>

#include <storaged/plugin.h>

#include "base/log.h"
#include "core/job/record.h"
#include "core/volume/removal.h"
#include "host/guest-process.h"
#include "modules/snapshot/record-kinds.h"

/* The snapshot's image takes the name of its child, so the header above must keep that name. libvirt has changed it. */
static int replace_child(Job *j, Change *c, ChangeDisk *d, const char *above, struct storaged_error *err)
{
        int r = 0;

        if (c->guest.owner == GUEST_LIBVIRT)
                r = change_reopen(j, c, d, LAYERS_PINNED, TEXTS("above", above, "backing", c->child_file), err);
        return r ?: change_step(j, c, d, "replace", c->name, err);
}

/*
 * Through an empty top the volume shows what the guest writes below it, so the guest need not wait for the renames.
 * QEMU does not flush what a merge has copied last.
 */
static int replace_top(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /* Only the merge itself has the lock. After an interruption, the guest may be running. */
        bool shortens = c->lock && d->layers.is_thin && d->layers.written > 0;
        char written[24];
        int r = 0;

        (void) snprintf(written, sizeof(written), "%" PRIu64, d->layers.written);
        if (c->action == SNAPSHOT_REMOVE && change_tell(j, c, d, "flush-all", &why) >= 0 &&
            change_act(j, d, "bypass-top", "paused-at", shortens ? written : NULL, NULL, &why) >= 0) {
                c->lock = cluster_lock_release(c->lock);
                r = change_resume(j, c, err) ?: change_fault("merge.bypassed", err);
        } else if (why.code < 0) {
                job_log(j, "the guest waits until its layers are renamed: %s", why.text);
        }
        return r ?: change_step(j, c, d, "replace", c->name, err);
}

/* `are_known`: the storage has not changed since its layers were read. That keeps the guest's pause short. */
static int settle_disk(Job *j, Change *c, ChangeDisk *d, bool are_known, struct storaged_error *err)
{
        const char *above;
        int r = change_tell(j, c, d, "tidy", err) ?: change_fault("merge.dismissed", err);

        if (r >= 0 && !are_known)
                r = change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, err) ?: change_read_layers(j, c, d, err);
        r = r ?: change_read_open(j, c, d, err);
        if (r < 0)
                return r;
        if (layers_match(&d->layers) == LAYERS_BYPASSED)
                return replace_top(j, c, d, err);
        above = layers_find_above_merged(&d->layers, c->name, c->child_link);
        return above ? replace_child(j, c, d, above, err) : 0;
}

/* None of this is essential: the next activation finishes the storage's steps, too. */
static void settle_closed(Job *j, Change *c, const ChangeDisk *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) change_step(j, c, d, "settle", STORAGED_CHAIN_TOP, &ignored);
        if (c->guest.owner != GUEST_LIBVIRT)
                return;
        (void) change_tell(j, c, d, "tidy", &ignored);
        /* We have refused that to libvirt's hook. */
        (void) change_call(j, c, d, VOLUME_DEACTIVATE, json_object_new_object(), NULL, &ignored);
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
        int r = change_tell(j, c, d, "tidy", err) ?: change_read_layers(j, c, d, err);

        if (r >= 0 && layers_match(&d->layers) == LAYERS_PINNED)
                r = change_fault("snap.unpinning", err)
                            ?: change_reopen(j, c, d, LAYERS_BY_PATH, json_object_new_object(), err);
        return r;
}

/* No storage is asked here: one that is down would keep all disks held. An older removal keeps its record. */
static int leave_to_removals(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t since = MIN(c->partial_until, clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);
        AUTO(strlist_deinit) StrList group = STRLIST_INIT;
        int r;

        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = NULL;

                if (str_printf(&volid, "%s:%s", d->storage, d->volname) < 0 || strlist_adds(&group, volid) < 0)
                        return error_oom(err);
        }
        VEC_EACH (volid, &group)
                if (!removal_is_interrupted(job_get_core(j), *volid))
                        job_removal_note(j,
                                         &(Removal) { *volid, c->name, c->user, LIMIT_UNSET, since, .group = group });
        r = change_forget(j, c, err);
        CHANGE_EACH_DISK (d, c)
                d->hold = op_lock_free(d->hold);
        VEC_EACH (volid, &group)
                job_removal_end(j, *volid, -ESRCH);
        return r;
}

static bool is_guest_gone(const Change *c)
{
        return !c->guest.is_running || guest_process_has_ended(c->process, 0);
}

int reconcile_finish(Job *j, Change *c, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r = 0;

        CHANGE_EACH_DISK (d, c) {
                if (r < 0 || c->guest.owner != GUEST_LIBVIRT || c->is_in_place)
                        break;
                r = guest_process_has_ended(c->process, 0) ? 0 : unpin_disk(j, c, d, err);
                if (r == -ENODEV || guest_process_has_ended(c->process, 0)) {
                        if (!c->is_cut_short)
                                settle_closed(j, c, d);
                        r = job_check_stop(j, err);
                }
        }
        if (r >= 0 && !guest_process_has_ended(c->process, 0))
                r = change_resume(j, c, err) ?: change_thaw(j, c, err);
        CHANGE_EACH_DISK (d, c)
                if (r >= 0 && !c->is_cut_short && !c->is_in_place)
                        (void) change_act(j, d, "protect-layers", NULL, NULL, NULL,
                                          &ignored); /* or its next start does */
        if (r >= 0 && c->partial_until > 0 && (c->is_cut_short || is_guest_gone(c)))
                return leave_to_removals(j, c, err);
        return r ?: change_forget(j, c, err);
}

int reconcile_change(Job *j, Change *c, struct storaged_error *err)
{
        int r = c->has_paused ? job_guest_await_turn(j, &c->control, err) : 0;

        if (r < 0)
                return r;
        if (c->is_in_place)
                return reconcile_finish(j, c, err);
        if (!c->has_paused) /* it need not wait for the storage; reconcile_finish() tries again */
                (void) change_thaw(j, c, &(struct storaged_error) STORAGED_ERROR_INIT);
        CHANGE_EACH_DISK (d, c) {
                if (r >= 0 && !guest_process_has_ended(c->process, 0))
                        r = settle_disk(j, c, d, c->lock, err);
                c->lock = cluster_lock_release(c->lock);
                if (r == -ENODEV || guest_process_has_ended(c->process, 0)) {
                        settle_closed(j, c, d);
                        c->is_cut_short = true;
                        r = job_check_stop(j, err);
                }
        }
        if (r >= 0 && !guest_process_has_ended(c->process, 0))
                r = change_resume(j, c, err);
        if (r >= 0 && !c->is_cut_short)
                reconcile_space(j, c, c->child_name ?: STORAGED_CHAIN_TOP);
        return r ?: change_fault("merge.removed", err) ?: reconcile_finish(j, c, err);
}

/* --- in the background */

static int retry(Job *j, void *change, struct storaged_error *err)
{
        Change *c = change;
        int r = reconcile_change(j, c, err);

        if (r >= 0 && c->is_in_place && c->partial_until > 0 && !is_guest_gone(c))
                in_place_drop_partial(j, c);
        return r;
}

static void release(void *change)
{
        (void) change_free(change);
}

static const BackgroundTask retry_background_task = {
        .name = "settle-snapshot",
        .run = retry,
        .free_data = release,
        .failure = "guest %s: can't finish the change of its snapshots",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
};

int reconcile_later(Core *core, Change *c)
{
        return background_task_add(core, &retry_background_task, c->id, c);
}

/* The volumes are held before the first request is served. */
static void on_start(Core *core, const BackgroundEvent *event)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList journals = { 0 };

        (void) event;
        if (record_list(&core->paths, &snapshot_record_kind, &journals, &err) < 0)
                log_warning("%s", err.text);
        for (size_t i = 0; i < journals.n; i++) {
                AUTO(change_freep) Change *c = NULL;

                if (change_from_json(journals.items[i].data, &c, &err) < 0 || change_hold(core, c, &err) < 0)
                        log_warning("can't use the journal %s: %s", journals.items[i].path, err.text);
                else
                        (void) reconcile_later(core, TAKE(c));
        }
}

const BackgroundTask snapshot_background_task = {
        .name = "settle", .id = "snapshots", .is_first = true, .wake_on = WAKE_ON_START, .on_event = on_start
};
