/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves the disks of a running guest, through the driver of its owner. */
#include "core/move/parts.h"

#include <inttypes.h>

#include "base/fault.h"
#include "core/move/pace.h"

#define POLL_USEC (100 * USEC_PER_MSEC)
#define STALL_USEC (60 * USEC_PER_SEC)

static const MirrorDriver *find_driver(json_object *use)
{
        static const struct {
                const char *owner;
                const MirrorDriver *driver;
        } drivers[] = {
                { "qemu", &mirror_qmp },
                { "libvirt", &mirror_libvirt },
                { "pve", &mirror_pve },
        };

        for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++)
                if (str_eq(drivers[i].owner, json_get_string(use, "owner")))
                        return drivers[i].driver;
        return NULL;
}

bool mirror_has_driver(json_object *use)
{
        return find_driver(use) != NULL;
}

static int save(Job *j, Mirror *mirror, struct storaged_error *err)
{
        return move_save(j, mirror->engine, NULL, err);
}

static Mirror describe(Move *m, MirrorDisk disks[static MOVE_DISKS_MAX])
{
        Mirror mirror = { .disks = disks,
                          .is_switching = str_eq(json_get_string(m->journal, "state"), "switching"),
                          .save = save,
                          .engine = m };
        json_object *d;

        MOVE_EACH_DISK (d, m)
                disks[mirror.n_disks++] = (MirrorDisk) {
                        .id = json_get_string(d, "id"),
                        .use = json_get(d, "use"),
                        .from = json_get_string(d, "from"),
                        .to = json_get_string(json_get(d, "to") ? d : json_get(d, "notes"), "to"),
                        .from_path = json_get_string(d, "from_path"),
                        .to_path = json_get_string(d, "to_path"),
                        .storage = json_get_string(d, "storage"),
                        .format = json_get_string(d, "format"),
                        .from_format = json_get_string(json_get(json_get(d, "source"), "row"), "format"),
                        .size = json_get_uint(d, "size", 0),
                        .to_size = json_get_uint(d, "to_size", 0),
                        .with_snapshots = str_eq(json_get_string(json_get(d, "snapshots"), "fate"), "moved"),
                        .notes = json_get(d, "notes"),
                };
        return mirror;
}

/* A limit is only an upper bound. Whoever lifts it explicitly wants full speed, whatever that costs the guest. */
static uint64_t get_speed(const Move *m, const Pace *pace)
{
        uint64_t rate = limit_get_rate(m->limit);

        if (limit_get_requested(m->limit) != 0 && pace->speed > 0 && (rate == 0 || pace->speed < rate))
                rate = pace->speed;
        return rate / json_count_rows(m->disks);
}

static bool is_device(const char *path)
{
        return str_skip(path, "/dev/") && !str_skip(path, "/dev/shm/");
}

/*
 * QEMU can't be told that a target is empty. It zeroes it, which fills a file that can't have holes punched into it, as
 * on NFS before 4.2. A raw source can be read while its guest runs, so then we copy its data ourselves.
 */
static int avoid_zeroes(Job *j, Move *m, const MirrorDriver *driver, Mirror *mirror, size_t i,
                        struct storaged_error *err)
{
        MirrorDisk *d = &mirror->disks[i];
        uint64_t avail = json_get_uint(json_get_row(m->disks, i), "avail", 0);
        int r;

        if (driver->allocates || !str_eq(d->format, "raw") || d->with_snapshots || d->to_path[0] != '/')
                return 0;
        if (is_device(d->to_path)) {
                if (limit_get_rate(m->limit) > 0)
                        job_log(j, "the bandwidth limit does not hold while QEMU zeroes '%s'", d->to);
                return 0;
        }
        r = driver->fills_holes ? driver->fills_holes(j, mirror, d, err) : 0;
        if (r <= 0)
                return r;
        d->skips_first_pass = str_eq(d->from_format, "raw") && d->from_path[0] == '/';
        if (d->skips_first_pass)
                return 0;
        if (avail > 0 && d->size > avail)
                return error_set(err, -ENOSPC,
                                 "storage '%s' can't punch holes, so a mirror of '%s' needs %" PRIu64
                                 " MiB, and it has %" PRIu64 " MiB free: use --format qcow2, or stop the guest",
                                 d->storage, d->from, d->size >> 20, avail >> 20);
        job_log(j,
                "warning: storage '%s' can't punch holes: QEMU fills '%s' with zeroes, and ignores the bandwidth limit "
                "for that",
                d->storage, d->to);
        return 0;
}

static int start(Job *j, Move *m, const MirrorDriver *driver, Mirror *mirror, uint64_t speed,
                 struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < mirror->n_disks; i++)
                r = avoid_zeroes(j, m, driver, mirror, i, err);
        if (r >= 0)
                r = driver->start(j, mirror, speed, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.started"), err);
        for (size_t i = 0; r >= 0 && i < mirror->n_disks; i++) {
                if (!mirror->disks[i].skips_first_pass)
                        continue;
                r = copy_first_pass(j, m, json_get_row(m->disks, i), err);
                if (r >= 0)
                        r = driver->resume(j, mirror, &mirror->disks[i], speed, err);
        }
        return r;
}

static int copy_until_ready(Job *j, Move *m, const MirrorDriver *driver, Mirror *mirror, struct storaged_error *err)
{
        Pace pace = { 0 };
        uint64_t speed = get_speed(m, &pace), least = UINT64_MAX, gained_usec = now_usec();
        int r = start(j, m, driver, mirror, speed, err);

        while (r >= 0) {
                MirrorProgress p = { 0 };

                r = driver->poll(j, mirror, &p, err);
                if (r < 0)
                        break;
                move_report(j, m, p.done, p.total);
                if (p.is_ready)
                        return move_check_fault(fault_point("move.ready"), err);
                if (p.done > 0 && p.total - p.done < least) {
                        least = p.total - p.done;
                        gained_usec = now_usec();
                } else if (now_usec() - gained_usec > STALL_USEC) {
                        job_log(j, "the copy is not catching up with the guest: check both storages and the bandwidth "
                                   "limit");
                        gained_usec = now_usec();
                }
                pace_update(&pace, &p, now_usec());
                r = job_sleep(j, POLL_USEC, err);
                if (r >= 0 && driver->set_speed && speed != get_speed(m, &pace)) {
                        speed = get_speed(m, &pace);
                        r = driver->set_speed(j, mirror, speed, err);
                }
        }
        return r;
}

static int prepare_targets(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d;

        MOVE_EACH_DISK (d, m) {
                int r = copy_prepare_mirror(j, m, d, err);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* QEMU's savevm is not blocked by a mirror. It also takes a snapshot of the unfinished target. */
static int announce_if_unchanged(Job *j, Move *m, struct storaged_error *err)
{
        int r = move_announce_switch(j, m, err);
        json_object *d;

        MOVE_EACH_DISK (d, m)
                if (r >= 0)
                        r = source_check_unchanged(j, json_get(d, "source"), err);
        return r;
}

int mirror_run(Job *j, Move *m, struct storaged_error *err)
{
        const MirrorDriver *driver = find_driver(json_get(json_get_row(m->disks, 0), "use"));
        MirrorDisk disks[MOVE_DISKS_MAX];
        Mirror mirror;
        int r = driver->allocates ? move_announce_switch(j, m, err) : prepare_targets(j, m, err);

        if (r >= 0)
                r = move_check_memory(json_add_bool01(m->journal, "is_started", true), err);
        if (r >= 0)
                r = move_save(j, m, NULL, err);
        if (r < 0)
                return r;
        mirror = describe(m, disks);
        move_reach(j, m, "copy");
        r = copy_until_ready(j, m, driver, &mirror, err);
        if (r == -ESRCH)
                return error_set(err, r, "guest %s stopped during the move: repeat it",
                                 json_get_string(disks[0].use, "id"));
        if (r >= 0 && !driver->allocates)
                r = announce_if_unchanged(j, m, err);
        if (r < 0)
                return r;
        job_undo(j);
        mirror = describe(m, disks); /* the journal has changed */
        r = driver->complete(j, &mirror, err);
        for (const MirrorDisk *d = disks; r >= 0 && d < disks + mirror.n_disks; d++)
                if (d->to_size > d->size)
                        job_log(j,
                                "'%s' was rounded up: the guest keeps its size, and can't resize it until it is "
                                "restarted",
                                d->to);
        return r;
}

int mirror_settle(Job *j, Move *m, struct storaged_error *err)
{
        enum mirror_side sides[MOVE_DISKS_MAX] = { MIRROR_SOURCE };
        MirrorDisk disks[MOVE_DISKS_MAX];
        Mirror mirror = describe(m, disks);
        const MirrorDriver *driver = find_driver(json_get(json_get_row(m->disks, 0), "use"));
        int r = driver ? 0 : error_set(err, -EBADMSG, "%s names an unknown owner of guests", m->path);

        if (r >= 0 && json_get(m->journal, "is_started"))
                r = driver->settle(j, &mirror, sides, err);
        for (size_t i = 0; r >= 0 && i < mirror.n_disks; i++) {
                json_object *d = json_get_row(m->disks, i);
                const char *made = json_get_string(disks[i].notes, "to");

                if (driver->allocates && made && !json_get(d, "is_marked"))
                        r = target_adopt(j, m, d, made, err);
                if (r >= 0)
                        r = move_check_memory(json_add_string(d, "side", sides[i] == MIRROR_TARGET ? "to" : "from"),
                                              err);
        }
        return r;
}
