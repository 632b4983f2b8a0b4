/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A request to move volumes. All are planned before the first is touched. Then the disks of each running guest move
 * together, and every other volume alone; templates go first, so that their clones can stay linked.
 */
#include "core/job/background-task.h"
#include "core/storage/action.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"

#include "base/fault.h"
#include "core/storage/storage.h"
#include "modules/guest/switch.h"
#include "wire/volname.h"

#define RECOVERY_WAIT_USEC (60 * USEC_PER_SEC)
#define SETTLE_ATTEMPTS 3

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

/* --- planning */

static int wait_for_recovery(Job *j, const char *volid, struct storaged_error *err)
{
        uint64_t deadline = now_usec() + RECOVERY_WAIT_USEC;
        const Move *m;
        int r = 0;

        while (r >= 0 && (m = move_find(volid)) && !m->spec && now_usec() < deadline)
                r = job_sleep(j, 100 * USEC_PER_MSEC, err);
        return r;
}

static int refuse(const MoveDisk *d, struct storaged_error *err)
{
        enum move_obstacle o = d->plan.obstacle;
        bool is_busy = o == OBSTACLE_MOVING || o == OBSTACLE_IN_USE || o == OBSTACLE_ELSEWHERE;

        return error_set(err,
                         is_busy               ? -EBUSY
                         : o == OBSTACLE_SPACE ? -ENOSPC
                                               : -EINVAL,
                         "can't move volume '%s': %s; %s", d->from, d->plan.reason, d->plan.remedy);
}

/* A repeated request succeeds, as long as the copy is still there. */
static int accept_moved(Job *j, MoveDisk *d, struct storaged_error *err)
{
        const char *to = d->source.move_state.to, *rest = to ? str_skip(to, d->plan.storage) : NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };

        if (!rest || *rest != ':' || move_do(j, VOLUME_STAT, to, err) < 0 ||
            move_states_read(j, to, &move_state, err) < 0 || move_state.state != MOVE_PHASE_NONE)
                return refuse(d, err);
        d->live = SIDE_TO;
        return move_set_text(&d->to, to, err) ?: move_read_path(j, to, &d->to_path, err);
}

/* The plan would refuse a storage that has only stalled. */
static int await_storages(Job *j, const MoveSpec *spec, const char *volid, struct storaged_error *err)
{
        char source[STORAGE_ID_MAX];
        const char *volname;
        int r = path_is_local(volid) ? 0 : volid_split(volid, source, &volname, err) ?: job_storage_await(j, source, err);

        return r ?: job_storage_await(j, spec->storage, err);
}

static int plan_disk(Job *j, const MoveSpec *spec, const char *volid, MoveDisk **ret, struct storaged_error *err)
{
        AUTO(move_disk_unrefp) MoveDisk *d = move_disk_new();
        int r;

        if (!d)
                return error_oom(err);
        r = await_storages(j, spec, volid, err) ?: wait_for_recovery(j, volid, err);
        if (r >= 0)
                r = source_read(j, spec->guests, volid, &d->source, err)
                            ?: source_give_vmid(&d->source, spec->vmid, err);
        if (r >= 0)
                r = plan_make(j, spec, &d->source, &d->plan, err);
        if (r >= 0)
                r = move_set_text(&d->from, d->source.volid, err);
        if (r < 0)
                return r;
        /* A running guest may see less than the volume's size: after a mirror to a storage that rounds up. */
        d->plan.size = d->source.use.disk.size ?: d->plan.size;
        d->was_active = d->source.holder != NULL;
        if (d->plan.obstacle == OBSTACLE_MOVED)
                r = accept_moved(j, d, err);
        else if (d->plan.obstacle != OBSTACLE_NONE)
                r = refuse(d, err);
        if (r >= 0)
                *ret = TAKE(d);
        return r;
}

static int plan_all(Job *j, Batch *b, struct storaged_error *err)
{
        const char *const *volumes = b->spec->volumes;

        for (size_t i = 0; volumes[i]; i++) {
                MoveDisk *d = NULL;
                int r;

                for (size_t k = 0; k < i; k++)
                        if (volid_is_same(volumes[k], volumes[i]))
                                return error_set(err, -EINVAL, "volume '%s' is given twice", volumes[i]);
                r = plan_disk(j, b->spec, volumes[i], &d, err);
                if (r < 0)
                        return r;
                if (VEC_PUSH(&b->disks, d) < 0) {
                        (void) move_disk_unref(d);
                        return error_oom(err);
                }
                if (d->live == SIDE_UNKNOWN) /* a directory may have no size */
                        d->share = d->plan.size ?: d->plan.needed;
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

/* --- one move */

static int open_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVING, err);

        if (r >= 0)
                job_log(j, "moving '%s' to storage '%s' as %s%s", d->from, m->storage, d->plan.format,
                        m->method == METHOD_MIRROR ? " while its guest runs" : "");
        if (r >= 0)
                warn_of_settings(j, d->from);
        if (r >= 0 && d->plan.snapshots.loss)
                job_log(j, "its snapshots do not go along: %s", d->plan.snapshots.loss);
        if (r >= 0 && d->plan.ends_bitmaps)
                job_log(j, "warning: its dirty bitmaps do not go along: take a full backup");
        if (r >= 0 && d->plan.loses_backups)
                job_log(j,
                        "warning: tools for incremental backups may skip a disk that is not a qcow2 file: "
                        "check the next backup of guest %s",
                        d->source.use.guest.id);
        if (r >= 0 && source_needs_lease(&d->source))
                r = move_do(j, VOLUME_ACTIVATE, d->from, err);
        if (r >= 0)
                r = source_check_unchanged(j, &d->source, err);
        /* Some storages know the exact size only of an active volume. */
        if (r >= 0 && d->source.use.disk.size == 0 && d->source.stat.has_size)
                d->plan.size = d->source.stat.size;
        return r < 0 ? r : move_read_path(j, d->from, &d->from_path, err);
}

static int transfer(Job *j, Move *m, struct storaged_error *err)
{
        LimitSpec limit = { .operation = "move",
                            .storages = { m->disks[0]->source.name.storage, m->spec->storage },
                            .user = m->spec->user,
                            .requested = m->spec->has_bwlimit ? (int64_t) m->spec->bwlimit : LIMIT_UNSET };
        int r = job_limit(j, &limit, &m->limit, err);

        move_reach(j, m, PHASE_PREPARE, 0);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = open_source(j, m, d, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.recorded"), err);
        if (r < 0)
                return r;
        return m->method == METHOD_MIRROR ? mirror_run(j, m, err) : move_run_stopped(j, m, err);
}

/* What counts is where the disks are in the end, not whether each step was confirmed. */
static int judge(Job *j, const Move *m, int result, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        storage_touch(c, m->storage);
        MOVE_EACH_DISK (d, m) {
                if (d->live != SIDE_TO || !d->to)
                        return result < 0 ? result
                                          : error_set(err, -EIO, "the guest has stayed on volume '%s'", d->from);
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = m->storage, .action = "move",
                                                                .volname = strchr(d->to, ':') + 1 });
        }
        return 0;
}

static int run_one(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Move **m = data;
        int settled = -EAGAIN, r = move_save(j, *m, err);

        if (r < 0)
                return r;
        r = transfer(j, *m, err);
        job_undo(j);
        if (r >= 0)
                move_reach(j, *m, PHASE_CLEAN_UP, 0);
        for (unsigned i = 0; settled < 0 && i < SETTLE_ATTEMPTS; i++)
                settled = move_reconcile(j, *m, &why);
        if (settled >= 0)
                return judge(j, *m, r, err);
        job_log(j, "cleaning up continues in the background, see `pvesm move list`: %s", why.text);
        move_reconcile_later(job_get_core(j), TAKE(*m));
        return r < 0 ? r : error_set(err, settled, "the move is not finished: %s", why.text);
}

static int run_nothing(Job *j, void *data, struct storaged_error *err)
{
        (void) j, (void) data, (void) err;
        return 0;
}

static bool is_companion(const MoveDisk *a, const MoveDisk *b)
{
        const Guest *g = &a->source.use.guest, *h = &b->source.use.guest;

        return a == b || (a->plan.method == METHOD_MIRROR && b->plan.method == METHOD_MIRROR && g->pid == h->pid &&
                          str_eq(g->id, h->id));
}

/* A volume's mark would refuse a second move. */
static int check_not_moving(const MoveDisk *d, const char *node, struct storaged_error *err)
{
        return path_is_local(d->from) && move_find(d->from)
                       ? error_set(err, -EBUSY, "volume '%s' is part of another move, on node '%s'", d->from, node)
                       : 0;
}

static int move_group(Job *j, Batch *b, const MoveDisk *first, struct storaged_error *err)
{
        AUTO(move_freep) Move *m = NULL;
        int r = move_new(b->spec, first->plan.method, &m, err);

        if (r < 0)
                return r;
        m->meter = &b->meter;
        for (size_t i = 0; r >= 0 && i < b->disks.n && m->n_disks < MOVE_DISKS_MAX; i++)
                if (b->disks.items[i]->live == SIDE_UNKNOWN && is_companion(first, b->disks.items[i]))
                        r = check_not_moving(b->disks.items[i], job_get_core(j)->node, err)
                                    ?: move_add_disk(m, b->disks.items[i], err);
        /* As a part, so that job_undo() does not outlast it. */
        return r < 0 ? r : job_both(j, run_one, run_nothing, &m, err);
}

/* --- all of them */

static int plan_again(Job *j, Batch *b, size_t i, struct storaged_error *err)
{
        MoveDisk *old = b->disks.items[i];
        int r = plan_disk(j, b->spec, b->spec->volumes[i], &b->disks.items[i], err);

        if (r < 0)
                return r;
        if (b->disks.items[i]->live == SIDE_UNKNOWN)
                b->disks.items[i]->share = old->share;
        else
                b->meter.finished += old->share;
        (void) move_disk_unref(old);
        return 0;
}

static int move_all(Job *j, Batch *b, struct storaged_error *err)
{
        size_t n = b->disks.n;
        bool is_plan_old = false;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < 2 * n; i++) {
                MoveDisk **d = &b->disks.items[i % n];

                if ((*d)->live != SIDE_UNKNOWN || (i < n && !(*d)->source.name.is_template))
                        continue;
                if (is_plan_old)
                        r = plan_again(j, b, i % n, err);
                if (r >= 0 && (*d)->live == SIDE_UNKNOWN)
                        r = move_group(j, b, *d, err);
                is_plan_old = true;
        }
        return r;
}

/*
 * The name of an earlier move's copy may have been freed and reused since. The copy can be recognized if that move
 * was to delete the source, or if it is a template, whose clones may have kept the old one from being deleted.
 */
static int check_copy_is_known(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        if (d->plan.obstacle != OBSTACLE_MOVED || move_states_knows_copy(j, &d->source.move_state))
                return 0;
        return error_set(err, -ESTALE, "it was moved earlier; check that '%s' is still its copy, then use `pvesm free`",
                         d->to);
}

/* Templates go last, after their clones. */
static void delete_sources(Job *j, const Batch *b)
{
        size_t n = b->disks.n;

        for (size_t i = 0; i < 2 * n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                MoveDisk *d = b->disks.items[i % n];

                assert(d->live == SIDE_TO);
                if (d->source.name.is_template != (i >= n))
                        continue;
                d->is_deleted = check_copy_is_known(j, d, &why) >= 0 && job_move_delete_old(j, d->from, &why) >= 0;
                if (!d->is_deleted)
                        job_log(j, "the old volume '%s' was not deleted: %s", d->from, why.text);
        }
}

/* Logs it, and returns its row of the result. NULL: out of memory. */
static json_object *report(Job *j, const MoveDisk *d)
{
        const char *fate = d->is_deleted ? "deleted" : "kept";
        AUTO(freep) char *todo = NULL;

        job_log(j, "moved '%s' to '%s'; the old volume is %s", d->from, d->to, fate);
        if (d->plan.method == METHOD_MIRROR && !guest_has_config(&d->source.use.guest) &&
            str_printf(&todo, "the guest has no configuration: from now on, start it with %s as %s", d->to_path,
                       d->plan.format) >= 0)
                job_log(j, "%s", todo);
        return TEXTS("from", d->from, "to", d->to, "method", move_methods[d->plan.method], "source", fate, "path",
                     d->to_path, "todo", todo);
}

int job_move(Job *j, const MoveSpec *given, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        MoveSpec spec = *given;
        AUTO(batch_deinit) Batch b = { .spec = &spec };
        AUTO_JSON *rows = json_object_new_array();
        int r;

        move_show_steps(j);
        r = move_file_complete(j, &spec, &sources, err) ?: plan_all(j, &b, err);
        if (r >= 0)
                r = move_all(j, &b, err);
        if (r >= 0 && spec.delete_source)
                delete_sources(j, &b);
        for (size_t i = 0; r >= 0 && i < b.disks.n; i++)
                r = move_check_memory(json_push(rows, report(j, b.disks.items[i])), err);
        if (r >= 0 && ret)
                *ret = TAKE(rows);
        return r;
}

bool move_is_switching(const char *path)
{
        const Move *m = path_is_local(path) ? move_find(path) : NULL;

        return m && m->method == METHOD_COPY && m->state == MOVE_SWITCHING;
}
