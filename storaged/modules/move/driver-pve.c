/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the disks of Proxmox VE's guests with `qm disk move`, one after another, because Proxmox VE relies on the names
 * of its block nodes. qm switches the guest first and writes the configuration a second or two later; if it dies in
 * between, we write it. Nothing is decided by qm's output: progress and the result are read from QEMU.
 */
#include <inttypes.h>

#include "base/clock.h"
#include "base/fault.h"
#include "modules/guest/agent.h"
#include "modules/guest/block-job.h"
#include "modules/guest/places.h"
#include "modules/move/driver.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"
#include "wire/config/guestconf.h"
#include "wire/volname.h"

#define RETRY_USEC (200 * USEC_PER_MSEC)

/* What the guest has in the place of a disk. The pointers are into `guests`, and NULL if there is nothing. */
typedef struct Slot {
        Inventory guests;
        const Guest *guest;
        const char *live, *configured;
} Slot;

static void slot_deinit(Slot *s)
{
        inventory_deinit(&s->guests);
}

static const char *id_of(const MoveDisk *d)
{
        return d->source.use.guest.id ?: "";
}

static const char *key_of(const MoveDisk *d)
{
        return d->source.use.disk.slot ?: "";
}

static int find_guest(Job *j, const MoveDisk *d, Slot *ret, struct storaged_error *err)
{
        const InventoryQuery query = { INVENTORY_ALL };
        int r = job_inventory_here(j, &query, &ret->guests, err);

        if (r >= 0 && !inventory_find_named(&ret->guests, id_of(d))) /* it has migrated while storaged was down */
                r = job_inventory_of_online_nodes(j, id_of(d), &ret->guests, err);
        ret->guest = inventory_find_named(&ret->guests, id_of(d));
        return r;
}

static int read_slot(Job *j, const MoveDisk *d, Slot *ret, struct storaged_error *err)
{
        const char *qdev = d->source.use.disk.qdev;
        int r = find_guest(j, d, ret, err);

        if (r < 0 || !ret->guest)
                return r;
        if (ret->guest->problem)
                return error_set(err, -EBUSY, "guest %s: %s", id_of(d), ret->guest->problem);
        GUEST_EACH_DISK_REF (n, ret->guest) {
                if (disk_ref_is_drive(n) && qdev && str_eq(n->qdev, qdev))
                        ret->live = n->volid ?: n->path;
                if (disk_ref_is_drive(n) && n->is_configured && str_eq(n->slot, key_of(d)))
                        ret->configured = n->volid;
        }
        return 0;
}

/* The guest's volumes on the target storage, except those that were there before. */
static int list_new(Job *j, const MoveDisk *d, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *rows = NULL;
        int r = move_check_memory(json_add_uint(args, "vmid", d->source.use.guest.vmid), err);

        if (r >= 0)
                r = job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = d->plan.storage, .args = args }, &rows,
                               err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                const char *volid = json_get_string(json_get_row(rows, i), "volid");

                if (volid && str_eq(json_get_string(json_get_row(rows, i), "content"), "images") &&
                    !outcome_was_there_before(d, volid) && !strlist_has(ret, volid))
                        r = move_check_memory(strlist_adds(ret, volid), err);
        }
        return r;
}

/* --- qm */

static int call_qm(Job *j, const MoveDisk *d, const char *op, json_object *argv, json_object **ret,
                   struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        AUTO(freep) char *log = NULL;

        if (str_printf(&log, "%s/qm-%s.log", job_get_core(j)->paths.run, d->id) < 0 ||
            json_add_string(args, "log", log) < 0 || json_add(args, "argv", json_object_get(argv)) < 0)
                return error_oom(err);
        return job_agent(j, AGENT_QEMU, op, &d->source.use.guest, args, ret, err);
}

/* Proxmox VE holds the lock for the whole of a move, and waits only 10 s for it. */
static int wait_for_lock(Job *j, const MoveDisk *d, int *ret_fd, struct storaged_error *err)
{
        int r;

        do
                r = job_guest_lock(j, &d->source.use.guest, ret_fd, err);
        while (r == -EBUSY);
        return r;
}

static int run_qm(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        char limit[24];
        const char *const words[] = { "disk",     "move",         id_of(d),    key_of(d), d->plan.storage,
                                      "--format", d->plan.format, "--bwlimit", limit,     "--delete",
                                      "0" };
        AUTO_JSON *argv = json_object_new_array();
        AUTO(freep) char *program = NULL;
        int r = str_printf(&program, "%s" GUEST_QM, job_get_core(j)->paths.root);

        (void) snprintf(limit, sizeof(limit), "%" PRIu64, (d->notes.speed + 1023) / 1024);
        if (r >= 0)
                r = json_push(argv, json_object_new_string(program));
        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(words); i++)
                r = json_push(argv, json_object_new_string(words[i]));
        if (r < 0)
                return error_oom(err);
        job_log(j, "running qm disk move %s %s %s", id_of(d), key_of(d), d->plan.storage);
        r = call_qm(j, d, "qm-start", argv, NULL, err);
        (void) fault_point("guest.pve.started");
        return r;
}

static int start_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        AUTO(strlist_deinit) StrList before = STRLIST_INIT;
        int r = wait_for_lock(j, d, &lock, err);

        if (r >= 0)
                r = read_slot(j, d, &slot, err);
        if (r >= 0 && !volid_is_same(slot.configured, d->from))
                return error_set(err, -ESTALE, "guest %s: its configuration does not have '%s' as %s", id_of(d),
                                 d->from, key_of(d));
        if (r >= 0)
                r = list_new(j, d, &before, err);
        if (r < 0)
                return r;
        assert(!d->notes.has_before);
        d->notes.has_before = true;
        d->notes.before = before;
        before = STRLIST_INIT;
        r = move_save(j, m, err);
        closep(&lock);
        return r < 0 ? r : run_qm(j, d, err);
}

/* --- qm's block job */

typedef struct QmJob {
        BlockJob job;
        BlockJobStatus status;
        char id[64];
} QmJob;

static void qm_job_deinit(QmJob *q)
{
        block_job_status_deinit(&q->status);
}

/* It is named drive-KEY, and with -blockdev mirror-KEY. 1 if there is one, else 0. */
static int find_job(Job *j, QmpHold *hold, const MoveDisk *d, QmJob *ret, struct storaged_error *err)
{
        static const char *const prefixes[] = { "mirror", "drive" };
        int r = 0;

        ret->job = (BlockJob) { &d->source.use.guest, hold, ret->id, key_of(d) };
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(prefixes); i++) {
                (void) snprintf(ret->id, sizeof(ret->id), "%s-%s", prefixes[i], key_of(d));
                r = job_block_job_read(j, &ret->job, &ret->status, err) ?: ret->status.is_mirror;
        }
        return r;
}

/* Only a job that is not ready: qm may have completed a ready one. It can't do so while we hold the monitor. */
static int cancel_early(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(qmp_hold_deinit) QmpHold hold = { 0 };
        AUTO(qm_job_deinit) QmJob q = { 0 };
        int r = find_job(j, &hold, d, &q, err);

        if (r > 0 && q.status.state == BLOCK_JOB_RUNNING)
                r = job_block_job_abort(j, &q.job, &q.status, err);
        return r < 0 && r != -ESRCH ? r : 0;
}

static int end_qm(Job *j, const MoveDisk *d, struct storaged_error *err)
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
static int end_orphan(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(qm_job_deinit) QmJob q = { 0 };
        int r = find_job(j, NULL, d, &q, err);

        return r > 0 ? job_block_job_end(j, &q.job, err) : r == -ESRCH ? 0 : r;
}

/* QEMU refuses a node that is in use. */
static int delete_node(Job *j, const MoveDisk *d, const char *name, struct storaged_error *err)
{
        AUTO_JSON *args = TEXTS("node-name", name);
        int r = args ? job_qmp(j, NULL, &d->source.use.guest, "blockdev-del", args, NULL, err) : error_oom(err);

        return r == -EREMOTEIO ? 0 : r;
}

/* Deletes the block nodes of a volume that a killed qm has left. Returns how many there were. */
static int close_volume(Job *j, const MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object(), *nodes = NULL;
        int n = 0, r = json_add_new(args, "flat", json_object_new_boolean(true));

        r = r < 0 ? error_oom(err)
                  : job_qmp(j, NULL, &d->source.use.guest, "query-named-block-nodes", args, &nodes, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(nodes); i++) { /* parents come first */
                json_object *node = json_get_row(nodes, i);
                AUTO(disk_ref_deinit) DiskRef file = { 0 };

                r = job_guest_locate(j, json_get_string(node, "file"), &file, err);
                if (r < 0 || !disk_ref_has_id(&file, volid))
                        continue;
                n++;
                r = delete_node(j, d, json_get_string(node, "node-name"), err);
        }
        return r < 0 && r != -ESRCH ? r : n;
}

/* --- the driver */

static int set_speed(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        (void) j, (void) err;
        MOVE_EACH_DISK (d, m) { /* only one disk is copied at a time; poll_disk() applies it */
                d->notes.has_speed = true;
                d->notes.speed = speed * m->n_disks;
        }
        return 0;
}

static int start(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        return set_speed(j, m, speed, err) ?: start_disk(j, m, m->disks[0], err);
}

static int check_result(Job *j, MoveDisk *d, json_object *status, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        int r = read_slot(j, d, &slot, err);

        (void) fault_point("guest.pve.ended");
        if (r < 0)
                return r;
        if (volid_is_same(slot.live ?: slot.configured ?: d->from, d->from))
                return error_set(err, -EIO, "guest %s: qm disk move failed: %s", id_of(d),
                                 json_get_string(status, "last") ?: "it ended without a message");
        d->notes.is_ended = true;
        return 0;
}

/* Its job's length replaces the disk's size in the total, because it grows with what the guest writes. */
static int poll_disk(Job *j, MoveDisk *d, MirrorProgress *p, struct storaged_error *err)
{
        AUTO(qm_job_deinit) QmJob q = { 0 };
        AUTO_JSON *status = NULL;
        int r = call_qm(j, d, "qm-status", NULL, &status, err);

        if (r >= 0 && !json_get_bool(status, "running", false))
                return check_result(j, d, status, err);
        if (r >= 0)
                r = find_job(j, NULL, d, &q, err);
        if (r <= 0)
                return r == -ETIMEDOUT ? 0 : r; /* Proxmox VE's own tools use the same monitor */
        if (q.status.total > 0) {
                p->done += q.status.done;
                p->total = p->total - d->plan.size + q.status.total;
        }
        return q.status.speed == d->notes.speed ? 0
                                                : job_block_job_set_speed(j, &q.job, d->notes.speed, &q.status, err);
}

static int poll_disks(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        int r = 0;

        *ret = (MirrorProgress) { .is_ready = true };
        MOVE_EACH_DISK_WHILE (d, m, r >= 0) {
                ret->total += d->plan.size;
                if (ret->is_ready && !d->notes.is_ended)
                        r = d->notes.has_before ? poll_disk(j, d, ret, err) : start_disk(j, m, d, err);
                if (d->notes.is_ended)
                        ret->done += d->plan.size;
                else
                        ret->is_ready = false;
        }
        return r;
}

static int complete(Job *j, Move *m, struct storaged_error *err)
{
        (void) j, (void) m, (void) err; /* qm has done it */
        return 0;
}

static int name_target(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        return move_set_text(&d->notes.to, volid, err) ?: move_save(j, m, err);
}

/* qm removes its target when it fails, but not when it is killed. We only remove what QEMU proves to be that target. */
static int check_leftover(Job *j, Move *m, MoveDisk *d, const Slot *slot, const char *volid, struct storaged_error *err)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        int r = job_guest_which(j, &d->source.use.guest, volid, volid, &names, err);

        if (r < 0 || names != GUEST_NAMES_NEITHER || guest_find_drive(slot->guest, volid))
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

static int settle_on_source(Job *j, Move *m, MoveDisk *d, const Slot *slot, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volids = STRLIST_INIT;
        int r = list_new(j, d, &volids, err);

        for (size_t i = 0; r >= 0 && i < volids.n; i++)
                r = check_leftover(j, m, d, slot, volids.items[i], err);
        return r;
}

static int settle_disk(Job *j, Move *m, MoveDisk *d, enum move_side *ret, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        GuestSwitch pair = { .from = d->from, .format = d->plan.format };
        int r = wait_for_lock(j, d, &lock, err) ?: end_orphan(j, d, err) ?: read_slot(j, d, &slot, err);
        QmOutcome o;

        if (r < 0)
                return r;
        o = outcome_of_qm(d, slot.live, slot.configured, err);
        *ret = o.side;
        if (o.is_foreign) {
                job_log(j, "somebody else has changed %s of guest %s to '%s'", key_of(d), id_of(d), o.volid);
                return 0;
        }
        if (o.side != SIDE_TO)
                return o.side == SIDE_FROM ? settle_on_source(j, m, d, &slot, err) : err->code;
        r = move_set_text(&d->notes.live, o.volid, err);
        pair.to = d->notes.live;
        closep(&lock);
        if (r >= 0)
                r = name_target(j, m, d, pair.to, err);
        if (r >= 0)
                r = job_guest_switch(j, &d->source.use.guest, &pair, 1, err);
        return r < 0 ? r : close_volume(j, d, d->from, err);
}

static int settle(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = end_qm(j, m->disks[i], err);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                ret[i] = SIDE_FROM;
                if (m->disks[i]->notes.has_before)
                        r = settle_disk(j, m, m->disks[i], &ret[i], err);
                if (r >= 0)
                        r = call_qm(j, m->disks[i], "qm-forget", NULL, NULL, err);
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
