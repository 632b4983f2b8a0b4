/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out a request to move volumes. All volumes are planned before any is touched. Then the disks of each running
 * guest move together, and every other volume moves alone. Templates go first, so that their clones can stay linked.
 */
#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "core/storage/action.h"
#include "core/volume/records.h"
#include "core/volume/state.h"
#include "modules/guest-domain/saved.h"
#include "modules/guest/agent.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"

#include "base/fault.h"
#include "core/storage/storage.h"
#include "modules/guest-domain/switch.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define RECOVERY_WAIT_USEC (60 * USEC_PER_SEC)
#define RECONCILE_ATTEMPTS 3

typedef struct Batch {
        const MoveSpec *spec;
        VEC(MoveDisk *) disks; /* in the order of spec->volumes */
        MoveMeter meter;
} Batch;

static void batch_deinit(Batch *b)
{
        for (size_t i = 0; i < b->disks.n; i++)
                (void) move_disk_unref(b->disks.items[i]);
        VEC_DEINIT(&b->disks);
}

/* --- planning the moves of all requested volumes */

static int wait_for_recovery(Job *j, const char *volid, struct storaged_error *err)
{
        uint64_t deadline = now_usec() + RECOVERY_WAIT_USEC;
        const Move *m;

        while ((m = move_find(volid)) && !m->spec && now_usec() < deadline)
                TRY(job_sleep(j, 100 * USEC_PER_MSEC, err));
        return 0;
}

static int obstacle_to_errno(enum move_obstacle obstacle)
{
        if (obstacle == OBSTACLE_MOVING || obstacle == OBSTACLE_IN_USE || obstacle == OBSTACLE_ELSEWHERE)
                return -EBUSY;
        return obstacle == OBSTACLE_SPACE ? -ENOSPC : -EINVAL;
}

static int refuse_disk(const MoveDisk *d, struct storaged_error *err)
{
        return error_set(err, obstacle_to_errno(d->plan.obstacle), "can't move volume '%s': %s; %s", d->from,
                         d->plan.reason, d->plan.remedy);
}

/* Accepts a volume that has already moved to the target, so that a repeated request succeeds while the copy exists. */
static int accept_moved(Job *j, MoveDisk *d, struct storaged_error *err)
{
        const char *to = d->source.move_state.to, *rest = to ? str_skip(to, d->plan.storage) : NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };

        if (!rest || *rest != ':' || move_do(j, VOLUME_STAT, to, err) < 0)
                return refuse_disk(d, err);
        if (move_states_read(j, to, &move_state, err) < 0 || move_state.state != MOVE_PHASE_NONE)
                return refuse_disk(d, err);
        d->live = SIDE_TO;
        str_assign(&d->to, to);
        return move_read_path(j, to, &d->to_path, err);
}

/* Waits for the source and target storages if they have stalled, because the plan would refuse a stalled storage. */
static int await_storages(Job *j, const MoveSpec *spec, const char *volid, struct storaged_error *err)
{
        char source[STORAGE_ID_MAX];
        const char *volname;

        if (!path_is_local(volid)) {
                TRY(volid_split(volid, source, &volname, err));
                TRY(job_storage_await(j, source, err));
        }
        return job_storage_await(j, spec->storage, err);
}

/*
 * Returns 1 if the source has a lease that the new volume must get, too, and 0 if not.
 *
 * A stopped guest's lease may have lapsed, as after a reboot of this node. Any node may take over a lapsed lease, so
 * such a lease is not passed on: a fresh lease on the new volume would keep the guest from starting on another node.
 */
static int has_lease_to_keep(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;
        const Core *c = job_get_core(j);
        char boot[BOOT_ID_SIZE] = "";

        if (!d->source.holder)
                return 0;
        if (d->plan.method != METHOD_COPY || !str_eq(d->source.holder, c->node))
                return 1;
        TRY(job_read_lease(j, d->from, &records, err));
        (void) boot_id_read(boot); /* without the boot id, the lease is kept */
        if (!volume_may_have_lapsed(records, boot) || volume_find_activator(records, c->node))
                return 1;
        return saved_check_none(c, records, true, &ignored) < 0; /* a guest's saved memory still needs the lease */
}

static int plan_disk(Job *j, const MoveSpec *spec, const char *volid, MoveDisk **ret, struct storaged_error *err)
{
        AUTO(move_disk_unrefp) MoveDisk *d = move_disk_new();

        TRY(await_storages(j, spec, volid, err));
        TRY(wait_for_recovery(j, volid, err));
        TRY(source_read_requested(j, spec, volid, &d->source, err));
        source_give_vmid(&d->source, spec->vmid);
        TRY(plan_make(j, spec, &d->source, &d->plan, err));
        d->from = xstrdup(d->source.volid);
        /*
         * Prefer the size that the running guest sees to the volume's size. The guest sees less if an earlier mirror
         * has moved the disk to a storage that rounds sizes up.
         */
        d->plan.size = d->source.use.disk.size ?: d->plan.size;
        d->was_active = TRY(has_lease_to_keep(j, d, err));
        if (d->plan.obstacle == OBSTACLE_MOVED)
                TRY(accept_moved(j, d, err));
        else if (d->plan.obstacle != OBSTACLE_NONE)
                return refuse_disk(d, err);
        *ret = TAKE(d);
        return 0;
}

static int plan_all(Job *j, Batch *b, struct storaged_error *err)
{
        const char *const *volumes = b->spec->volumes;

        for (size_t i = 0; volumes[i]; i++) {
                MoveDisk *d = NULL;

                for (size_t k = 0; k < i; k++)
                        if (volid_is_same(volumes[k], volumes[i]))
                                return error_set(err, -EINVAL, MSG(VOLUME_GIVEN_TWICE, "volume '%s' is given twice"),
                                                 volumes[i]);
                TRY(plan_disk(j, b->spec, volumes[i], &d, err));
                VEC_APPEND(&b->disks, d);
                if (d->live == SIDE_UNKNOWN)
                        d->share = d->plan.size ?: d->plan.needed; /* a directory may have no size */
                b->meter.total += d->share;
        }
        return 0;
}

static void warn_of_settings(Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = move_find_storage(j, volid, &why);
        const struct storaged_pair volume = { "volume", s ? strchr(volid, ':') + 1 : NULL };
        AUTO_JSON *answer = NULL;

        if (!s || !type_find_action(s->type, "volume-settings"))
                return;
        if (job_act_here(j, &(ActionCall) { s->type->name, "volume-settings", s->id, &volume, 1 }, &answer, &why) < 0)
                job_log(j, "warning: %s", why.text);
        else if (json_get_string(answer, "settings"))
                job_log(j, "warning: these settings do not go along; set them on the new volume: %s",
                        json_get_string(answer, "settings"));
}

/* --- running one move: copying, switching and reconciling */

static void log_plan(Job *j, const Move *m, const MoveDisk *d)
{
        if (m->spec->images) {
                job_log(j, "copying '%s' to storage '%s' as %s", volid_get_file_name(d->from), m->storage,
                        d->plan.format);
                return;
        }
        job_log(j, "moving '%s' to storage '%s' as %s%s", d->from, m->storage, d->plan.format,
                m->method == METHOD_MIRROR ? " while its guest runs" : "");
        warn_of_settings(j, d->from);
        if (d->plan.snapshots.loss)
                job_log(j, "its snapshots do not go along: %s", d->plan.snapshots.loss);
        if (d->plan.has_lasting_lock)
                job_log(j,
                        "warning: HA guest %s can then no longer fail over: storage '%s' is mounted with NFS 3, whose "
                        "server keeps a dead node's lock on the disk: mount it with vers=4 or nolock",
                        d->source.use.guest.id, m->storage);
        else if (d->plan.loses_failover == FAILOVER_LOST)
                job_log(j, "warning: HA guest %s can then no longer fail over: no other node has storage '%s'",
                        d->source.use.guest.id, m->storage);
        else if (d->plan.loses_failover == FAILOVER_RESTRICTED)
                job_log(j, "warning: HA guest %s can then fail over only to the nodes that have storage '%s'",
                        d->source.use.guest.id, m->storage);
        if (d->plan.ends_bitmaps)
                job_log(j, "warning: its dirty bitmaps do not go along: take a full backup");
        if (d->plan.loses_backups)
                job_log(j,
                        "warning: tools for incremental backups may skip a disk that is not a qcow2 file: "
                        "check the next backup of guest %s",
                        d->source.use.guest.id);
}

/* Lets libvirt check the guest's future definition, so that it can't be rejected after the copy. */
static int try_format(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        const bool is_libvirt_drive = use->guest.owner == GUEST_LIBVIRT && use->disk.is_drive;

        if (!is_libvirt_drive || !d->plan.format || str_eq(use->disk.format, d->plan.format))
                return 0;
        return job_guest_agent(j, &use->guest, NULL, "try-format",
                               JSON_OBJECT(J_STRING("disk", use->disk.slot), J_STRING("format", d->plan.format)), NULL,
                               err);
}

static int open_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVING, err));
        log_plan(j, m, d);
        TRY(try_format(j, d, err));
        if (source_needs_lease(&d->source))
                TRY(move_do(j, VOLUME_ACTIVATE, d->from, err));
        TRY(source_check_unchanged(j, &d->source, err));
        /* Update the size, because some storages know the exact size only of an active volume. */
        if (d->source.use.disk.size == 0 && d->source.stat.has_size)
                d->plan.size = d->source.stat.size;
        return move_read_path(j, d->from, &d->from_path, err);
}

static int copy_and_switch(Job *j, Move *m, struct storaged_error *err)
{
        LimitSpec limit = { .operation = "move",
                            .storages = { m->disks[0]->source.name.storage, m->spec->storage },
                            .user = m->spec->user,
                            .requested = m->spec->has_bwlimit ? (int64_t) m->spec->bwlimit : LIMIT_UNSET };
        int r = job_limit(j, &limit, &m->limit, err);

        move_begin_pass(j, m, PHASE_PREPARE, 0);
        TRY(r);
        MOVE_EACH_DISK (d, m)
                TRY(open_source(j, m, d, err));
        TRY(move_check_fault(fault_point("move.recorded"), err));
        return m->method == METHOD_MIRROR ? mirror_run(j, m, err) : move_run_stopped(j, m, err);
}

/*
 * Returns the result of a reconciled move, and notifies the background tasks of the new volumes. The move has succeeded
 * if all disks are on their targets, even if `result` says that a step has failed.
 */
static int report_outcome(Job *j, const Move *m, int result, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        storage_touch(c, m->storage);
        MOVE_EACH_DISK (d, m) {
                if (d->live != SIDE_TO || !d->to) {
                        TRY(result);
                        return error_set(err, -EIO, MSG(GUEST_HAS_STAYED_VOLUME, "the guest has stayed on volume '%s'"),
                                         d->from);
                }
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = m->storage, .action = "move",
                                                                .volname = strchr(d->to, ':') + 1 });
        }
        return 0;
}

static int reconcile_with_retries(Job *j, Move *m, struct storaged_error *err)
{
        for (unsigned attempt = 1;; attempt++) {
                int r = move_reconcile(j, m, err);

                if (r >= 0 || attempt == RECONCILE_ATTEMPTS)
                        return r;
        }
}

static int run_move(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Move **m = data;
        int transferred, reconciled;

        TRY(move_save(j, *m, err));
        transferred = copy_and_switch(j, *m, err);
        job_undo(j);
        if (transferred >= 0)
                move_begin_pass(j, *m, PHASE_CLEAN_UP, 0);
        reconciled = reconcile_with_retries(j, *m, &why);
        if (reconciled >= 0)
                return report_outcome(j, *m, transferred, err);

        job_log(j, "cleaning up continues in the background, see `pvesm move list`: %s", why.text);
        move_reconcile_later(job_get_core(j), TAKE(*m));
        TRY(transferred);
        return error_quote(err, reconciled, &why, MSG(MOVE_NOT_FINISHED, "the move is not finished: %s"), why.text);
}

static bool switch_together(const MoveDisk *a, const MoveDisk *b)
{
        const Guest *g = &a->source.use.guest, *h = &b->source.use.guest;
        const bool are_mirrored = a->plan.method == METHOD_MIRROR && b->plan.method == METHOD_MIRROR;
        const bool is_same_guest = g->pid == h->pid && str_eq(g->id, h->id);

        return a == b || (are_mirrored && is_same_guest);
}

/* Refuses a second move of a file that was given by its path. For a volume, the move state prevents a second move. */
static int check_not_moving(const MoveDisk *d, const char *node, struct storaged_error *err)
{
        if (path_is_local(d->from) && move_find(d->from))
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_PART_ANOTHER_MOVE_NODE, "volume '%s' is part of another move, on node '%s'"),
                        d->from, node);
        return 0;
}

static int move_group(Job *j, Batch *b, const MoveDisk *first, struct storaged_error *err)
{
        AUTO(move_freep) Move *m = NULL;

        TRY(move_new(b->spec, first->plan.method, &m, err));
        m->meter = &b->meter;
        for (size_t i = 0; i < b->disks.n && m->n_disks < MOVE_DISKS_MAX; i++) {
                MoveDisk *d = b->disks.items[i];

                if (d->live != SIDE_UNKNOWN || !switch_together(first, d))
                        continue;
                TRY(check_not_moving(d, job_get_core(j)->node, err));
                move_add_disk(m, d);
        }
        return move_run_as_part(j, run_move, &m, err);
}

/* --- running all moves of a request, and deleting their sources */

static int plan_again(Job *j, Batch *b, size_t i, struct storaged_error *err)
{
        MoveDisk *old = b->disks.items[i];

        TRY(plan_disk(j, b->spec, b->spec->volumes[i], &b->disks.items[i], err));
        if (b->disks.items[i]->live == SIDE_UNKNOWN)
                b->disks.items[i]->share = old->share;
        else
                b->meter.finished += old->share;
        (void) move_disk_unref(old);
        return 0;
}

/* Goes through the disks twice: the first pass moves the templates, and the second pass moves the rest. */
static int move_all(Job *j, Batch *b, struct storaged_error *err)
{
        size_t n = b->disks.n;
        bool is_plan_old = false;

        for (size_t i = 0; i < 2 * n; i++) {
                MoveDisk **d = &b->disks.items[i % n];

                if ((*d)->live != SIDE_UNKNOWN || (i < n && !(*d)->source.name.is_template))
                        continue;
                if (is_plan_old)
                        TRY(plan_again(j, b, i % n, err));
                if ((*d)->live == SIDE_UNKNOWN)
                        TRY(move_group(j, b, *d, err));
                is_plan_old = true;
        }
        return 0;
}

/*
 * If an earlier request has moved the disk, checks that the target volume is still the copy from that move, because its
 * name may have been freed and reused since. The copy can be recognized in two cases: the earlier move was to delete
 * the source, or the source is a template, whose clones may have delayed its deletion.
 */
static int check_copy_is_known(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        if (d->plan.obstacle != OBSTACLE_MOVED || move_states_knows_copy(j, &d->source.move_state))
                return 0;
        return error_set(err, -ESTALE,
                         MSG(MOVED_EARLIER_CHECK_COPY_USE_FREE,
                             "it was moved earlier; check that '%s' is still its copy, then use `pvesm free`"),
                         d->to);
}

/* Deletes the old volumes of the disks that have moved. Templates are deleted last, after their clones. */
static void delete_sources(Job *j, const Batch *b)
{
        size_t n = b->disks.n;

        for (size_t i = 0; i < 2 * n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                MoveDisk *d = b->disks.items[i % n];

                if (d->live != SIDE_TO || d->source.name.is_template != (i >= n))
                        continue;
                d->is_deleted = check_copy_is_known(j, d, &why) >= 0 && job_move_delete_old(j, d->from, &why) >= 0;
                if (!d->is_deleted)
                        job_log(j, "the old volume '%s' was not deleted: %s", d->from, why.text);
        }
}

/* Logs that the disk has moved, and returns its row of the task's result. */
static json_object *report_disk(Job *j, const MoveSpec *spec, const MoveDisk *d)
{
        const char *fate = d->is_deleted ? "deleted" : "kept";
        AUTO(freep) char *todo = NULL;

        if (!spec->images)
                job_log(j, "moved '%s' to '%s'; the old volume is %s", d->from, d->to, fate);
        if (d->plan.method == METHOD_MIRROR && !guest_has_config(&d->source.use.guest)) {
                todo = xasprintf(
                        MSG(GUEST_HAS_NO_CONFIG, "the guest has no configuration: from now on, start it with %s as %s"),
                        d->to_path, d->plan.format);
                job_log(j, "%s", todo);
        }
        return JSON_OBJECT(J_STRING("from", d->from), J_STRING("to", d->to),
                           J_STRING("method", move_methods[d->plan.method]), J_STRING("source", fate),
                           J_STRING("path", d->to_path), J_STRING("todo", todo));
}

int job_move(Job *j, const MoveSpec *given, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        MoveSpec spec = *given;
        AUTO(batch_deinit) Batch b = { .spec = &spec };
        AUTO_JSON *rows = json_array();

        move_show_steps(j);
        TRY(move_file_complete(j, &spec, &sources, err));
        TRY(plan_all(j, &b, err));
        const int r = move_all(j, &b, err);
        /* After a failure, too, because a repeated move of the guest no longer sees the disks that have moved. */
        const bool is_over = r >= 0 || (spec.guest && r != -ECANCELED);
        if (spec.delete_source && is_over)
                delete_sources(j, &b);
        TRY(r);
        VEC_EACH (disk, &b.disks)
                json_array_append(rows, report_disk(j, &spec, *disk));
        if (ret)
                *ret = TAKE(rows);
        return 0;
}

bool move_is_switching(const char *path)
{
        const Move *m = path_is_local(path) ? move_find(path) : NULL;

        return m && m->method == METHOD_COPY && m->state == MOVE_SWITCHING;
}
