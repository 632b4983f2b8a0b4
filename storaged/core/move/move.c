/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A request to move volumes. All are planned before the first is touched. Then the disks of each running guest move
 * together, and every other volume alone; templates go first, so that their clones can stay linked.
 */
#include "core/move/parts.h"

#include "base/fault.h"
#include "core/guest/switch.h"
#include "core/move/driver.h"
#include "core/storage/storage.h"
#include "wire/volname.h"

#define RECOVERY_WAIT_USEC (60 * USEC_PER_SEC)
#define SETTLE_ATTEMPTS 3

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

static int refuse(json_object *disk, struct storaged_error *err)
{
        const char *code = json_get_string(disk, "code");
        bool is_busy = str_eq(code, "moving") || str_eq(code, "in-use") || str_eq(code, "elsewhere");

        return error_set(err,
                         is_busy                 ? -EBUSY
                         : str_eq(code, "space") ? -ENOSPC
                                                 : -EINVAL,
                         "can't move volume '%s': %s; %s", json_get_string(disk, "from"),
                         json_get_string(disk, "reason"), json_get_string(disk, "remedy"));
}

/* A repeated request succeeds, as long as the copy is still there. */
static int accept_moved(Job *j, json_object *disk, struct storaged_error *err)
{
        const char *to = json_get_string(json_get(json_get(disk, "source"), "mark"), "to");
        const char *rest = to ? str_skip(to, json_get_string(disk, "storage")) : NULL;
        AUTO_JSON *mark = NULL;

        if (!rest || *rest != ':' || move_do(j, VOLUME_STAT, to, err) < 0 || marks_read(j, to, &mark, err) < 0 || mark)
                return refuse(disk, err);
        if (json_add_string(disk, "to", to) < 0 || json_add_string(disk, "side", "to") < 0)
                return move_check_memory(-ENOMEM, err);
        return move_note_path(j, to, disk, "to_path", err);
}

static int plan_disk(Job *j, const MoveSpec *spec, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *source = NULL, *rows = NULL;
        json_object *d, *use;
        int r = wait_for_recovery(j, volid, err);

        if (r >= 0)
                r = source_read(j, spec->guests, volid, &source, err);
        if (r >= 0)
                r = plan_make(j, spec, source, &rows, err);
        if (r < 0)
                return r;
        d = json_get_row(rows, 0);
        use = json_get(source, "use");
        /* A running guest may see less than the volume's size: after a mirror to a storage that rounds up. */
        if (json_add_string(d, "from", volid) < 0 || json_add(d, "use", json_object_get(use)) < 0 ||
            json_add_uint(d, "size", json_get_uint(json_get(use, "disk"), "size", json_get_uint(d, "size", 0))) < 0 ||
            json_add_bool01(d, "was_active", json_get(source, "holder") != NULL) < 0 ||
            json_add_new(d, "notes", json_object_new_object()) < 0 ||
            json_add(d, "source", json_object_get(source)) < 0)
                return move_check_memory(-ENOMEM, err);
        json_object_object_del(source, "use");
        if (str_eq(json_get_string(d, "code"), "moved"))
                r = accept_moved(j, d, err);
        else if (json_get(d, "code"))
                r = refuse(d, err);
        if (r >= 0)
                *ret = json_object_get(d);
        return r;
}

static int plan_all(Job *j, const MoveSpec *spec, json_object *disks, struct storaged_error *err)
{
        for (size_t i = 0; spec->volumes[i]; i++) {
                json_object *d = NULL;
                int r;

                for (size_t k = 0; k < i; k++)
                        if (volid_is_same(spec->volumes[k], spec->volumes[i]))
                                return error_set(err, -EINVAL, "volume '%s' is given twice", spec->volumes[i]);
                r = plan_disk(j, spec, spec->volumes[i], &d, err);
                if (r >= 0)
                        r = move_check_memory(json_push(disks, d), err);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* --- one move */

static bool is_live(json_object *disk)
{
        return str_eq(json_get_string(disk, "method"), "mirror");
}

static int open_source(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *from = json_get_string(disk, "from"),
                   *loss = json_get_string(json_get(disk, "snapshots"), "reason");
        int r = marks_set(j, m, disk, "from", "moving", err);

        if (r >= 0)
                job_log(j, "moving '%s' to storage '%s' as %s%s", from, m->spec->storage,
                        json_get_string(disk, "format"), is_live(disk) ? " while its guest runs" : "");
        if (r >= 0 && loss)
                job_log(j, "its snapshots do not go along: %s", loss);
        if (r >= 0 && source_needs_lease(json_get(disk, "source")))
                r = move_do(j, VOLUME_ACTIVATE, from, err);
        if (r >= 0)
                r = source_check_unchanged(j, json_get(disk, "source"), err);
        /* Some storages know the exact size only of an active volume. */
        if (r >= 0 && !json_get(json_get(json_get(disk, "use"), "disk"), "size"))
                r = move_check_memory(json_add_uint(disk, "size",
                                                    json_get_uint(json_get(json_get(disk, "source"), "row"), "size",
                                                                  json_get_uint(disk, "size", 0))),
                                      err);
        return r < 0 ? r : move_note_path(j, from, disk, "from_path", err);
}

static int transfer(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d, *first = json_get_row(m->disks, 0);
        LimitSpec limit = { .operation = "move",
                            .storages = { json_get_string(json_get(json_get(first, "source"), "name"), "storage"),
                                          m->spec->storage },
                            .user = m->spec->user,
                            .requested = m->spec->has_bwlimit ? (int64_t) m->spec->bwlimit : LIMIT_UNSET };
        int r = job_limit(j, &limit, &m->limit, err);

        MOVE_EACH_DISK (d, m)
                if (r >= 0)
                        r = open_source(j, m, d, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.recorded"), err);
        if (r < 0)
                return r;
        return is_live(first) ? mirror_run(j, m, err) : move_run_stopped(j, m, err);
}

/* What counts is where the disks are in the end, not whether each step was confirmed. */
static int judge(Job *j, const Move *m, int result, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        json_object *d;

        storage_touch(c, m->spec->storage);
        MOVE_EACH_DISK (d, m) {
                const char *to = json_get_string(d, "to");

                if (!str_eq(json_get_string(d, "side"), "to") || !to)
                        return result < 0 ? result
                                          : error_set(err, -EIO, "the guest has stayed on volume '%s'",
                                                      json_get_string(d, "from"));
                if (c->events->volume_changed)
                        c->events->volume_changed(c, m->spec->storage, "move", strchr(to, ':') + 1);
        }
        return 0;
}

static int run_one(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Move **m = data;
        int settled = -EAGAIN, r = move_save(j, *m, NULL, err);

        if (r < 0)
                return r;
        r = transfer(j, *m, err);
        job_undo(j);
        if (r >= 0)
                move_reach(j, *m, "clean up");
        for (unsigned i = 0; settled < 0 && i < SETTLE_ATTEMPTS; i++)
                settled = move_settle(j, *m, &why);
        if (settled >= 0)
                return judge(j, *m, r, err);
        job_log(j, "cleaning up continues in the background, see `pvesm moves`: %s", why.text);
        move_settle_later(job_get_core(j), TAKE(*m));
        return r < 0 ? r : error_set(err, settled, "the move is not finished: %s", why.text);
}

static int run_nothing(Job *j, void *data, struct storaged_error *err)
{
        (void) j, (void) data, (void) err;
        return 0;
}

static bool is_companion(json_object *a, json_object *b)
{
        return a == b || (is_live(a) && is_live(b) &&
                          json_object_equal(json_get(json_get(a, "use"), "pid"), json_get(json_get(b, "use"), "pid")) &&
                          str_eq(json_get_string(json_get(a, "use"), "id"), json_get_string(json_get(b, "use"), "id")));
}

static int move_group(Job *j, const MoveSpec *spec, json_object *disks, json_object *first, struct storaged_error *err)
{
        AUTO(move_freep) Move *m = NULL;
        int r = move_new(job_get_core(j), spec, json_get_string(first, "method"), &m, err);

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks) && json_count_rows(m->disks) < MOVE_DISKS_MAX; i++) {
                json_object *d = json_get_row(disks, i);
                char id[40];

                if (json_get(d, "side") || !is_companion(first, d))
                        continue;
                (void) snprintf(id, sizeof(id), "%s%02zx", json_get_string(m->journal, "id"),
                                json_count_rows(m->disks));
                if (json_add_string(d, "id", id) < 0 || json_push(m->disks, json_object_get(d)) < 0)
                        r = move_check_memory(-ENOMEM, err);
        }
        /* As a part, so that job_undo() does not outlast it. */
        return r < 0 ? r : job_both(j, run_one, run_nothing, &m, err);
}

/* --- all of them */

static int move_all(Job *j, const MoveSpec *spec, json_object *disks, struct storaged_error *err)
{
        size_t n = json_count_rows(disks);
        bool is_plan_old = false;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < 2 * n; i++) {
                json_object *d = json_get_row(disks, i % n);

                if (json_get(d, "side") || (i < n && !source_is_template(json_get(d, "source"))))
                        continue;
                if (is_plan_old && (r = plan_disk(j, spec, spec->volumes[i % n], &d, err)) >= 0)
                        (void) json_object_array_put_idx(disks, i % n, d); /* replacing needs no memory */
                if (r >= 0 && !json_get(d, "side"))
                        r = move_group(j, spec, disks, d, err);
                is_plan_old = true;
        }
        return r;
}

/*
 * The name of an earlier move's copy may have been freed and reused since. Only the copy of a template can be
 * recognized; its clones may have kept the old one from being deleted the first time.
 */
static int check_copy_is_known(Job *j, json_object *disk, struct storaged_error *err)
{
        if (!str_eq(json_get_string(disk, "code"), "moved") ||
            marks_knows_copy(j, json_get(json_get(disk, "source"), "mark")))
                return 0;
        return error_set(err, -ESTALE, "it was moved earlier; check that '%s' is still its copy, then use `pvesm free`",
                         json_get_string(disk, "to"));
}

/* Templates go last, after their clones. */
static void delete_sources(Job *j, json_object *disks)
{
        size_t n = json_count_rows(disks);

        for (size_t i = 0; i < 2 * n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                json_object *d = json_get_row(disks, i % n);

                if (source_is_template(json_get(d, "source")) != (i >= n))
                        continue;
                if (check_copy_is_known(j, d, &why) < 0 || job_move_delete_old(j, json_get_string(d, "from"), &why) < 0)
                        job_log(j, "the old volume '%s' was not deleted: %s", json_get_string(d, "from"), why.text);
                else
                        (void) json_add_bool01(d, "is_deleted", true);
        }
}

int job_move(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *disks = json_object_new_array(), *rows = json_object_new_array();
        int r;

        if (spec->has_steps)
                job_plan(j, (const char *const[]) { "prepare", "copy", "verify", "switch", "clean up", NULL });
        r = plan_all(j, spec, disks, err);
        if (r >= 0)
                r = move_all(j, spec, disks, err);
        if (r >= 0 && spec->delete_source)
                delete_sources(j, disks);
        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *d = json_get_row(disks, i);
                const char *from = json_get_string(d, "from"), *to = json_get_string(d, "to");
                const char *path = json_get_string(d, "to_path"),
                           *fate = json_get(d, "is_deleted") ? "deleted" : "kept";
                AUTO(freep) char *todo = NULL;

                job_log(j, "moved '%s' to '%s'; the old volume is %s", from, to, fate);
                if (is_live(d) && !guest_has_config(json_get(d, "use")) &&
                    str_printf(&todo, "the guest has no configuration: from now on, start it with %s as %s", path,
                               json_get_string(d, "format")) >= 0)
                        job_log(j, "%s", todo);
                r = move_check_memory(
                        json_push(rows, TEXTS("from", from, "to", to, "method", json_get_string(d, "method"), "source",
                                              fate, "path", path, "todo", todo)),
                        err);
        }
        if (r >= 0 && ret)
                *ret = TAKE(rows);
        return r;
}
