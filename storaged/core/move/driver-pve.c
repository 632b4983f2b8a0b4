/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the disks of Proxmox VE's guests with `qm disk move`, one after another, because Proxmox VE relies on the names
 * of its block nodes. qm switches the guest first and writes the configuration a second or two later; if it dies in
 * between, we write it. Nothing is decided by qm's output: progress and the result are read from QEMU.
 *
 * Notes: "before": the guest's volumes on the target storage when qm was started; "speed"; "ended": qm has succeeded;
 * "live": the guest was seen on this new volume.
 */
#include <inttypes.h>

#include "base/clock.h"
#include "base/fault.h"
#include "core/guest/agent.h"
#include "core/guest/guest.h"
#include "core/guest/places.h"
#include "core/guest/switch.h"
#include "core/move/driver.h"
#include "core/volume/volume.h"
#include "wire/guestconf.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define RETRY_USEC (200 * USEC_PER_MSEC)

/* What the guest has in the place of a disk. The texts belong to `guests`, and are NULL if there is nothing. */
typedef struct Slot {
        json_object *guests;
        const char *live, *configured;
} Slot;

static void slot_deinit(Slot *s)
{
        json_object_put(s->guests);
}

static const char *id_of(const MirrorDisk *d)
{
        return json_get_string(d->use, "id") ?: "";
}

static const char *key_of(const MirrorDisk *d)
{
        return json_get_string(json_get(d->use, "disk"), "key") ?: "";
}

static int read_slot(Job *j, const MirrorDisk *d, Slot *ret, struct storaged_error *err)
{
        const char *qdev = json_get_string(json_get(d->use, "disk"), "qdev");
        int r = job_guests_here(j, &ret->guests, err);
        json_object *guest = guest_get_by_id(ret->guests, id_of(d)), *disks;

        if (r >= 0 && !guest) { /* it has migrated while storaged was down */
                json_object_put(TAKE(ret->guests));
                r = job_guests_of_nodes(j, &ret->guests, err);
                guest = guest_get_by_id(ret->guests, id_of(d));
        }
        if (r >= 0 && json_get(guest, "problem"))
                return error_set(err, -EBUSY, "guest %s: %s", id_of(d), json_get_string(guest, "problem"));
        disks = json_get(guest, "disks");
        for (size_t i = 0; i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);

                if (qdev && str_eq(json_get_string(disk, "qdev"), qdev))
                        ret->live = json_get_string(disk, "volume") ?: json_get_string(disk, "path");
                if (json_get_bool(disk, "configured", false) && str_eq(json_get_string(disk, "key"), key_of(d)))
                        ret->configured = json_get_string(disk, "volume");
        }
        return r;
}

/* The guest's volumes on the target storage, except those that were there before. */
static int list_new(Job *j, const MirrorDisk *d, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *volids = json_object_new_array(), *rows = NULL;
        int r = volids ? json_add_uint(args, "vmid", json_get_uint(d->use, "vmid", 0)) : -ENOMEM;

        if (r >= 0)
                r = job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = d->storage, .args = args }, &rows, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                const char *volid = json_get_string(json_get_row(rows, i), "volid");

                if (str_eq(json_get_string(json_get_row(rows, i), "content"), "images") &&
                    !guest_has_volume(json_get(d->notes, "before"), volid))
                        r = json_push_unique(volids, volid);
        }
        if (r >= 0)
                *ret = TAKE(volids);
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}

/* --- qm */

static int call_qm(Job *j, const MirrorDisk *d, const char *op, json_object *argv, json_object **ret,
                   struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        AUTO(freep) char *log = NULL;

        if (str_printf(&log, "%s/qm-%s.log", job_get_core(j)->paths.run, d->id) < 0 ||
            json_add_string(args, "log", log) < 0 || json_add(args, "argv", json_object_get(argv)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        return job_agent(j, AGENT_QEMU, op, d->use, args, ret, err);
}

/* Proxmox VE holds the lock for the whole of a move, and waits only 10 s for it. */
static int wait_for_lock(Job *j, const MirrorDisk *d, int *ret_fd, struct storaged_error *err)
{
        int r;

        do
                r = job_guest_lock(j, d->use, ret_fd, err);
        while (r == -EBUSY);
        return r;
}

static int run_qm(Job *j, const MirrorDisk *d, struct storaged_error *err)
{
        char limit[24];
        const char *const words[] = { "disk",    "move",      id_of(d), key_of(d),  d->storage, "--format",
                                      d->format, "--bwlimit", limit,    "--delete", "0" };
        AUTO_JSON *argv = json_object_new_array();
        AUTO(freep) char *program = NULL;
        int r = str_printf(&program, "%s" GUEST_QM, job_get_core(j)->paths.root);

        (void) snprintf(limit, sizeof(limit), "%" PRIu64, (json_get_uint(d->notes, "speed", 0) + 1023) / 1024);
        if (r >= 0)
                r = json_push(argv, json_object_new_string(program));
        for (size_t i = 0; r >= 0 && i < sizeof(words) / sizeof(words[0]); i++)
                r = json_push(argv, json_object_new_string(words[i]));
        if (r < 0)
                return error_set(err, r, "out of memory");
        job_log(j, "running qm disk move %s %s %s", id_of(d), key_of(d), d->storage);
        r = call_qm(j, d, "qm-start", argv, NULL, err);
        (void) fault_point("guest.pve.started");
        return r;
}

static int start_disk(Job *j, Mirror *m, const MirrorDisk *d, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        json_object *before = NULL;
        int r = wait_for_lock(j, d, &lock, err);

        if (r >= 0)
                r = read_slot(j, d, &slot, err);
        if (r >= 0 && !volid_is_same(slot.configured, d->from))
                return error_set(err, -ESTALE, "guest %s: its configuration does not have '%s' as %s", id_of(d),
                                 d->from, key_of(d));
        if (r >= 0)
                r = list_new(j, d, &before, err);
        if (r >= 0)
                r = json_add(d->notes, "before", before) < 0 ? error_set(err, -ENOMEM, "out of memory")
                                                             : m->save(j, m, err);
        closep(&lock);
        return r < 0 ? r : run_qm(j, d, err);
}

/* --- qm's block job */

/* It is named drive-KEY, and with -blockdev mirror-KEY. *ret stays NULL if there is none. */
static int find_job(Job *j, QmpHold *hold, const MirrorDisk *d, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL;
        int r = job_qmp(j, hold, d->use, "query-block-jobs", NULL, &jobs, err);

        for (size_t i = 0; i < json_count_rows(jobs) && !*ret; i++) {
                json_object *job = json_get_row(jobs, i);
                const char *id = json_get_string(job, "device") ?: "";

                if (str_eq(json_get_string(job, "type"), "mirror") &&
                    str_eq(str_skip(id, "drive-") ?: str_skip(id, "mirror-"), key_of(d)))
                        *ret = json_object_get(job);
        }
        return r;
}

/* A refusal is no error: the job may have ended, or the node be in use. */
static int try_command(Job *j, QmpHold *hold, const MirrorDisk *d, const char *command, const char *key,
                       const char *name, json_object *speed, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        int r;

        if (json_add_string(args, key, name) < 0 || (speed && json_add(args, "speed", json_object_get(speed)) < 0))
                return error_set(err, -ENOMEM, "out of memory");
        r = job_qmp(j, hold, d->use, command, args, NULL, err);
        return r == -EREMOTEIO ? 0 : r;
}

/* Only a job that is not ready: qm may have completed a ready one. It can't do so while we hold the monitor. */
static int cancel_early(Job *j, const MirrorDisk *d, struct storaged_error *err)
{
        AUTO(qmp_hold_deinit) QmpHold hold = { 0 };
        AUTO_JSON *job = NULL;
        int r = find_job(j, &hold, d, &job, err);

        if (job && !json_get_bool(job, "ready", false))
                r = try_command(j, &hold, d, "job-cancel", "id", json_get_string(job, "device"), NULL, err);
        return r == -ESRCH ? 0 : r;
}

static int end_qm(Job *j, const MirrorDisk *d, struct storaged_error *err)
{
        for (;;) {
                AUTO_JSON *status = NULL;
                int r = call_qm(j, d, "qm-status", NULL, &status, err);

                if (r < 0 || !json_get_bool(status, "running", false))
                        return r;
                r = cancel_early(j, d, err) ?: job_sleep(j, RETRY_USEC, err);
                if (r < 0)
                        return r;
        }
}

/* Removes the job of a qm that was killed. */
static int end_orphan(Job *j, const MirrorDisk *d, struct storaged_error *err)
{
        for (;;) {
                AUTO_JSON *job = NULL;
                int r = find_job(j, NULL, d, &job, err);
                const char *command =
                        str_eq(json_get_string(job, "status"), "concluded") ? "job-dismiss" : "job-cancel";

                if (job)
                        r = try_command(j, NULL, d, command, "id", json_get_string(job, "device"), NULL, err)
                                    ?: job_sleep(j, RETRY_USEC, err);
                if (r < 0 || !job)
                        return r == -ESRCH ? 0 : r;
        }
}

/* Deletes the block nodes of a volume that a killed qm has left. Returns how many there were. */
static int close_volume(Job *j, const MirrorDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *nodes = NULL;
        int n = 0, r = json_add_new(args, "flat", json_object_new_boolean(true));

        r = r < 0 ? error_set(err, r, "out of memory")
                  : job_qmp(j, NULL, d->use, "query-named-block-nodes", args, &nodes, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(nodes); i++) { /* parents come first */
                json_object *node = json_get_row(nodes, i);

                r = job_guest_locate(j, json_get_string(node, "file"), node, err);
                if (r < 0 || !guestconf_disk_is(node, volid))
                        continue;
                n++;
                r = try_command(j, NULL, d, "blockdev-del", "node-name", json_get_string(node, "node-name"), NULL, err);
        }
        return r < 0 && r != -ESRCH ? r : n;
}

/* --- the driver */

static int set_speed(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        (void) j;
        for (size_t i = 0; i < m->n_disks; i++) /* only one disk is copied at a time; poll_disk() applies it */
                if (json_add_uint(m->disks[i].notes, "speed", speed * m->n_disks) < 0)
                        return error_set(err, -ENOMEM, "out of memory");
        return 0;
}

static int start(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        return set_speed(j, m, speed, err) ?: start_disk(j, m, m->disks, err);
}

static int check_result(Job *j, const MirrorDisk *d, json_object *status, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        int r = read_slot(j, d, &slot, err);

        (void) fault_point("guest.pve.ended");
        if (r < 0)
                return r;
        if (volid_is_same(slot.live ?: slot.configured ?: d->from, d->from))
                return error_set(err, -EIO, "guest %s: qm disk move failed: %s", id_of(d),
                                 json_get_string(status, "last") ?: "it ended without a message");
        return json_add_bool01(d->notes, "ended", true) < 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}

static int poll_disk(Job *j, const MirrorDisk *d, uint64_t *done, struct storaged_error *err)
{
        AUTO_JSON *status = NULL, *job = NULL;
        int r = call_qm(j, d, "qm-status", NULL, &status, err);
        uint64_t left;

        if (r >= 0 && !json_get_bool(status, "running", false))
                return check_result(j, d, status, err);
        if (r >= 0)
                r = find_job(j, NULL, d, &job, err);
        if (!job)
                return r == -ETIMEDOUT ? 0 : r; /* Proxmox VE's own tools use the same monitor */
        left = json_get_uint(job, "len", 0) - json_get_uint(job, "offset", 0);
        *done += json_get_uint(job, "len", 0) > 0 && left < d->size ? d->size - left : 0;
        if (json_get_uint(job, "speed", 0) == json_get_uint(d->notes, "speed", 0))
                return 0;
        return try_command(j, NULL, d, "block-job-set-speed", "device", json_get_string(job, "device"),
                           json_get(d->notes, "speed"), err);
}

static int poll_disks(Job *j, Mirror *m, MirrorProgress *ret, struct storaged_error *err)
{
        int r = 0;

        *ret = (MirrorProgress) { .is_ready = true };
        for (const MirrorDisk *d = m->disks; r >= 0 && d < m->disks + m->n_disks; d++) {
                if (ret->is_ready && !json_get(d->notes, "ended"))
                        r = json_get(d->notes, "before") ? poll_disk(j, d, &ret->done, err) : start_disk(j, m, d, err);
                ret->total += d->size;
                if (json_get(d->notes, "ended"))
                        ret->done += d->size;
                else
                        ret->is_ready = false;
        }
        return r;
}

static int complete(Job *j, Mirror *m, struct storaged_error *err)
{
        (void) j, (void) m, (void) err; /* qm has done it */
        return 0;
}

static int name_target(Job *j, Mirror *m, const MirrorDisk *d, const char *volid, struct storaged_error *err)
{
        return json_add_string(d->notes, "to", volid) < 0 ? error_set(err, -ENOMEM, "out of memory")
                                                          : m->save(j, m, err);
}

/* qm removes its target when it fails, but not when it is killed. We only remove what QEMU proves to be that target. */
static int check_leftover(Job *j, Mirror *m, const MirrorDisk *d, const Slot *slot, const char *volid,
                          struct storaged_error *err)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        int r = job_guest_which(j, d->use, volid, volid, &names, err);

        if (r < 0 || names != GUEST_NAMES_NEITHER || guest_get_disk(guest_get_by_id(slot->guests, id_of(d)), volid))
                return r;
        if (!slot->live)
                return error_set(
                        err, -EBUSY,
                        "guest %s and qm both ended during the move, so '%s' is either incomplete or newer than "
                        "'%s': before you start the guest, free it, or select it with 'qm set %s --%s %s'",
                        id_of(d), volid, d->from, id_of(d), key_of(d), volid);
        r = close_volume(j, d, volid, err);
        if (r == 0)
                job_log(j, "volume '%s' may be left over from qm: check it, then free it", volid);
        return r > 0 ? name_target(j, m, d, volid, err) : r;
}

static int settle_on_source(Job *j, Mirror *m, const MirrorDisk *d, const Slot *slot, struct storaged_error *err)
{
        AUTO_JSON *volids = NULL;
        int r;

        if (json_get(d->notes, "live"))
                return error_set(err, -EBUSY,
                                 "guest %s was switched to '%s', but runs on the outdated '%s': shut it down", id_of(d),
                                 json_get_string(d->notes, "live"), d->from);
        if (slot->configured && !volid_is_same(slot->configured, d->from))
                return error_set(err, -EBUSY, "guest %s runs on '%s', but its configuration has '%s' as %s: correct it",
                                 id_of(d), d->from, slot->configured, key_of(d));
        r = list_new(j, d, &volids, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(volids); i++)
                r = check_leftover(j, m, d, slot, json_object_get_string(json_get_row(volids, i)), err);
        return r;
}

/* Returns the side. */
static int settle_disk(Job *j, Mirror *m, const MirrorDisk *d, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        GuestSwitch pair = { .from = d->from, .format = d->format };
        int r = wait_for_lock(j, d, &lock, err) ?: end_orphan(j, d, err) ?: read_slot(j, d, &slot, err);
        const char *volname;

        if (r < 0)
                return r;
        pair.to = slot.live ?: json_get_string(d->notes, "live") ?: slot.configured ?: d->from;
        if (volid_is_same(pair.to, d->from))
                return settle_on_source(j, m, d, &slot, err) ?: MIRROR_SOURCE;
        volname = str_skip(pair.to, d->storage);
        if (!volname || volname[0] != ':' || guest_has_volume(json_get(d->notes, "before"), pair.to)) {
                job_log(j, "somebody else has changed %s of guest %s to '%s'", key_of(d), id_of(d), pair.to);
                /* Either way, nothing is deleted that the guest has used. */
                return json_get(d->notes, "live") ? MIRROR_TARGET : MIRROR_SOURCE;
        }
        if (pair.to != json_get_string(d->notes, "live") && json_add_string(d->notes, "live", pair.to) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        closep(&lock);
        r = name_target(j, m, d, pair.to, err) ?: job_guest_switch(j, d->use, &pair, 1, err) ?: close_volume(j, d, d->from, err);
        return r < 0 ? r : MIRROR_TARGET;
}

static int settle(Job *j, Mirror *m, enum mirror_side *ret, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = end_qm(j, &m->disks[i], err);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                r = json_get(m->disks[i].notes, "before") ? settle_disk(j, m, &m->disks[i], err) : MIRROR_SOURCE;
                ret[i] = r == MIRROR_TARGET ? MIRROR_TARGET : MIRROR_SOURCE;
                if (r >= 0)
                        r = call_qm(j, &m->disks[i], "qm-forget", NULL, NULL, err);
        }
        return r;
}

const MirrorDriver mirror_pve = {
        .allocates = true,
        .start = start,
        .poll = poll_disks,
        .set_speed = set_speed,
        .complete = complete,
        .settle = settle,
};
