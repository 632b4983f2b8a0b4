/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the disks of Proxmox VE's guests with `qm disk move`, one after another. The mirror is left to qm, because
 * Proxmox VE relies on the names that it gives to QEMU's block nodes.
 *
 * This driver switches the guest itself while qm waits (qm-handshake.h). A qm that can't be held back first switches
 * the guest, and writes the configuration a second or two later. If it dies in between, this driver writes the
 * configuration. The driver reads the progress and the result from QEMU, and does not rely on qm's output.
 */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/block-job.h"
#include "modules/guest-control/control.h"
#include "modules/guest/places.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/move/driver.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"
#include "modules/move/qm-handshake.h"
#include "wire/config/guestconf.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define RETRY_USEC (200 * USEC_PER_MSEC)

/*
 * The volumes in one disk slot of a guest: in the running QEMU (`live`) and in the configuration. The pointers point
 * into `guests`, and are NULL if the guest or the volume is missing.
 */
typedef struct Slot {
        Inventory guests;
        const Guest *guest;
        const char *live, *configured;
} Slot;

static void slot_deinit(Slot *s)
{
        inventory_deinit(&s->guests);
}

static const char *get_guest_id(const MoveDisk *d)
{
        return d->source.use.guest.id ?: "";
}

static const char *get_slot_name(const MoveDisk *d)
{
        return d->source.use.disk.slot ?: "";
}

static int find_guest(Job *j, const MoveDisk *d, Slot *ret, struct storaged_error *err)
{
        const InventoryQuery query = { INVENTORY_ALL };

        TRY(job_inventory_here(j, &query, &ret->guests, err));
        /* If the guest is not here, ask the other nodes, because it may have migrated while storaged was down. */
        if (!inventory_find_named(&ret->guests, get_guest_id(d)))
                TRY(job_inventory_of_online_nodes(j, get_guest_id(d), &ret->guests, err));
        ret->guest = inventory_find_named(&ret->guests, get_guest_id(d));
        return 0;
}

static int read_slot(Job *j, const MoveDisk *d, Slot *ret, struct storaged_error *err)
{
        const char *qdev = d->source.use.disk.qdev;

        TRY(find_guest(j, d, ret, err));
        if (!ret->guest)
                return 0;
        if (ret->guest->problem)
                return error_set(err, -EBUSY, MSG(ON_GUEST, "guest %s: %s"), get_guest_id(d), ret->guest->problem);
        GUEST_EACH_DISK_REF (n, ret->guest) {
                if (disk_ref_is_drive(n) && qdev && str_eq(n->qdev, qdev))
                        ret->live = n->volid ?: n->path;
                if (disk_ref_is_drive(n) && n->is_configured && str_eq(n->slot, get_slot_name(d)))
                        ret->configured = n->volid;
        }
        return 0;
}

/* Lists the guest's volumes on the target storage, except the volumes that existed before qm was started. */
static int list_new_volumes(Job *j, const MoveDisk *d, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_UINT("vmid", d->source.use.guest.vmid)), *rows = NULL;

        TRY(job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = d->plan.storage, .args = args }, &rows, err));
        JSON_EACH (row, rows) {
                const char *volid = json_get_string(row, "volid");
                const bool is_image = volid && str_eq(json_get_string(row, "content"), "images");

                if (is_image && !outcome_was_there_before(d, volid) && !strlist_has(ret, volid))
                        strlist_append(ret, volid);
        }
        return 0;
}

/* --- running Proxmox VE's command `qm` */

static int call_qm(Job *j, const MoveDisk *d, const char *op, json_object *argv, json_object **ret,
                   struct storaged_error *err)
{
        AUTO(freep) char *prefix = handshake_get_prefix(job_get_core(j), d);
        AUTO(freep) char *log = xasprintf("%s.log", prefix), *variable = xasprintf(HANDSHAKE_VARIABLE "=%s", prefix);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("log", log), J_STRING("variable", variable));

        JSON_SET(args, J_VALUE("argv", json_object_get(argv)));
        return job_agent(j, AGENT_QEMU, op, &d->source.use.guest, args, ret, err);
}

/*
 * Waits for the lock of the guest's configuration without a time limit. Proxmox VE holds the lock for the whole of a
 * move, and qm itself would wait only 10 s.
 */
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
        const char *const words[] = { "disk",
                                      "move",
                                      get_guest_id(d),
                                      get_slot_name(d),
                                      d->plan.storage,
                                      "--format",
                                      d->plan.format,
                                      "--bwlimit",
                                      limit,
                                      "--delete",
                                      "0" };
        AUTO_JSON *argv = json_array();
        AUTO(freep) char *program = xasprintf("%s" GUEST_QM, job_get_core(j)->paths.root);
        int r;

        (void) snprintf(limit, sizeof(limit), "%" PRIu64, (d->notes.speed + 1023) / 1024);
        json_array_append(argv, json_string(program));
        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                json_array_append(argv, json_string(words[i]));
        job_log(j, "running qm disk move %s %s %s", get_guest_id(d), get_slot_name(d), d->plan.storage);
        r = call_qm(j, d, "qm-start", argv, NULL, err);
        (void) fault_point("guest.pve.started");
        return r;
}

static int start_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        AUTO(strlist_deinit) StrList before = STRLIST_INIT;

        TRY(wait_for_lock(j, d, &lock, err));
        TRY(read_slot(j, d, &slot, err));
        if (!volid_is_same(slot.configured, d->from))
                return error_set(err, -ESTALE,
                                 "guest %s: " MSG(CONFIG_NOT_HAVE, "its configuration does not have '%s' as %s"),
                                 get_guest_id(d), d->from, get_slot_name(d));
        TRY(list_new_volumes(j, d, &before, err));
        assert(!d->notes.has_before);
        d->notes.has_before = true;
        d->notes.before = before;
        before = STRLIST_INIT;
        TRY(move_save(j, m, err));
        closep(&lock);
        return run_qm(j, d, err);
}

/* --- finding, cancelling and cleaning up the block job that qm starts in QEMU */

typedef struct QmJob {
        BlockJob job;
        BlockJobStatus status;
        char id[64];
} QmJob;

static void qm_job_deinit(QmJob *q)
{
        block_job_status_deinit(&q->status);
}

/* Finds qm's mirror job, which is named drive-SLOT, or mirror-SLOT with -blockdev. Returns 1 if found, else 0. */
static int find_job(Job *j, QmpHold *monitor, const MoveDisk *d, QmJob *ret, struct storaged_error *err)
{
        static const char *const prefixes[] = { "mirror", "drive" };

        ret->job = (BlockJob) { &d->source.use.guest, monitor, ret->id, get_slot_name(d) };
        for (size_t i = 0; i < ELEMENTSOF(prefixes); i++) {
                (void) snprintf(ret->id, sizeof(ret->id), "%s-%s", prefixes[i], get_slot_name(d));
                TRY(job_block_job_read(j, &ret->job, &ret->status, err));
                if (ret->status.is_mirror)
                        return 1;
        }
        return 0;
}

/*
 * Cancels qm's mirror job if the job is not ready yet; qm may already have completed a ready job. QEMU's monitor stays
 * reserved between the check and the cancellation, so qm can't complete the job in between.
 */
static int cancel_early(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(qmp_hold_deinit) QmpHold monitor = { 0 };
        AUTO(qm_job_deinit) QmJob q = { 0 };
        int r = find_job(j, &monitor, d, &q, err);

        if (r > 0 && q.status.state == BLOCK_JOB_RUNNING)
                r = job_block_job_abort(j, &q.job, &q.status, err);
        return r < 0 && r != -ESRCH ? r : 0;
}

/* Removes the block job that a killed qm has left in QEMU. */
static int end_orphan(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(qm_job_deinit) QmJob q = { 0 };
        int r = find_job(j, NULL, d, &q, err);

        if (r > 0)
                return job_block_job_end(j, &q.job, err);
        return r == -ESRCH ? 0 : r;
}

/* Deletes a block node. QEMU refuses to delete a node that is in use, which is not an error here. */
static int delete_node(Job *j, const MoveDisk *d, const char *name, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("node-name", name));
        int r = job_qmp(j, NULL, &d->source.use.guest, "blockdev-del", args, NULL, err);

        return r == -EREMOTEIO || r == -ESRCH ? 0 : r;
}

/* Lists the names of the block nodes that have the volume open. QEMU lists parent nodes first. */
static int list_nodes(Job *j, const MoveDisk *d, const char *volid, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_BOOLEAN("flat", true)), *nodes = NULL;
        const int r = job_qmp(j, NULL, &d->source.use.guest, "query-named-block-nodes", args, &nodes, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        JSON_EACH (node, nodes) {
                AUTO(disk_ref_deinit) DiskRef file = { 0 };

                TRY(job_guest_locate(j, json_get_string(node, "file"), &file, err));
                if (disk_ref_has_id(&file, volid))
                        strlist_append(ret, json_get_string(node, "node-name") ?: "");
        }
        return 0;
}

/* Makes QEMU close a volume that a killed qm has left open. Returns the number of the volume's block nodes. */
static int close_volume(Job *j, const MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        TRY(list_nodes(j, d, volid, &names, err));
        VEC_EACH (name, &names)
                TRY(delete_node(j, d, *name, err));
        return (int) names.n;
}

/* --- switching the guest in place of qm */

static int name_target(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        str_assign(&d->notes.to, volid);
        return move_save(j, m, err);
}

/*
 * Gives the target of qm's running mirror its move state, so that other nodes can drop it if this node is lost. The
 * target is the new volume that QEMU has open. qm holds the guest's lock, so nobody else has plugged a disk in.
 */
static int adopt_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volids = STRLIST_INIT;

        TRY(list_new_volumes(j, d, &volids, err));
        VEC_EACH (volid, &volids) {
                AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

                TRY(list_nodes(j, d, *volid, &nodes, err));
                if (nodes.n == 0)
                        continue;
                TRY(name_target(j, m, d, *volid, err));
                return target_adopt(j, m, d, *volid, err);
        }
        return error_set(
                err, -EIO,
                MSG(CANNOT_FIND_VOLUME_QM_COPIES_DISK, "guest %s: can't find the volume to which qm copies its disk"),
                get_guest_id(d));
}

static int announce(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        d->notes.is_announced = true;
        return move_announce_disk(j, m, d, err);
}

static int note_pause(Job *j, void *move, struct storaged_error *err)
{
        Move *m = move;

        m->disks[0]->notes.was_paused = m->disks[0]->notes.is_paused = true;
        return move_save(j, m, err);
}

static int resume_guest(Job *j, Move *m, GuestControl *control, struct storaged_error *err)
{
        int r;

        if (!m->disks[0]->notes.is_paused)
                return 0;
        r = job_guest_resume(j, control, err);
        if (r < 0 && r != -EALREADY && r != -ESRCH)
                return r;
        m->disks[0]->notes.is_paused = false;
        return move_save(j, m, err);
}

/*
 * Ends a switch whose block job has ended. The guest continues only once its configuration names the volume that it
 * uses. qm holds the lock of the configuration, and waits for the answer.
 */
static int finish_switch(Job *j, Move *m, MoveDisk *d, GuestControl *control, bool is_switched,
                         struct storaged_error *err)
{
        const GuestSwitch pair = { .from = d->from, .to = d->to, .format = d->plan.format };

        if (is_switched) {
                TRY(job_guest_switch_locked(j, &d->source.use.guest, &pair, 1, err));
                str_assign(&d->notes.live, d->to);
                TRY(move_check_fault(fault_point("move.committed"), err));
        }
        TRY(resume_guest(j, m, control, err));
        return handshake_advance(job_get_core(j), d, HANDSHAKE_SWITCHING,
                                 is_switched ? HANDSHAKE_SWITCHED : HANDSHAKE_CANCELLED, err);
}

/* Returns 1 if the guest uses the target, and else 0. If the guest has ended, its configuration tells. */
static int has_switched(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };

        TRY(read_slot(j, d, &slot, err));
        return d->to && volid_is_same(slot.live ?: slot.configured, d->to);
}

static int switch_disk(Job *j, Move *m, MoveDisk *d, QmJob *q, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &d->source.use.guest, PAUSE_MOVE };
        bool is_switched;
        uint64_t begun_usec;

        TRY(split_cluster_check_switch(job_get_core(j), err)); /* the cluster may have split during the copy */
        TRY(job_guest_await_turn(j, &control, err));
        TRY(handshake_advance(job_get_core(j), d, HANDSHAKE_WAITING, HANDSHAKE_SWITCHING, err));
        TRY(job_block_job_set_speed(j, &q->job, 0, &q->status, err)); /* the paused guest waits for the rest */
        TRY(announce(j, m, d, err));

        begun_usec = now_usec();
        TRY(job_guest_pause(j, &control, note_pause, m, err));
        TRY(job_block_job_pivot(j, &q->job, &q->status, err));
        if (q->status.is_refused)
                return error_set(
                        err, -EIO,
                        MSG(GUEST_QEMU_REFUSES_SWITCH, "guest %s: QEMU refuses to switch to '%s': check that storage"),
                        get_guest_id(d), d->to);
        TRY(job_block_job_await(j, &q->job, BLOCK_JOB_CONCLUDED, &q->status, err));
        TRY(move_check_fault(fault_point("move.pending"), err));
        if (q->status.state == BLOCK_JOB_CONCLUDED)
                is_switched = !q->status.error;
        else
                is_switched = TRY(has_switched(j, d, err)) > 0;
        TRY(finish_switch(j, m, d, &control, is_switched, err));
        job_log(j, "the switch took %u ms", (unsigned) ((now_usec() - begun_usec) / USEC_PER_MSEC));
        return 0;
}

/* Takes the next step of the handshake. `q` is qm's block job, or NULL if that does not run. */
static int follow_handshake(Job *j, Move *m, MoveDisk *d, QmJob *q, struct storaged_error *err)
{
        const enum handshake_step step = handshake_read(job_get_core(j), d);
        const bool may_switch_unasked = step < HANDSHAKE_GUARDED && (q || step == HANDSHAKE_UNGUARDED);

        d->notes.is_guarded = step >= HANDSHAKE_GUARDED;
        if (may_switch_unasked && !d->notes.is_announced)
                TRY(announce(j, m, d, err));
        if (!d->notes.is_guarded || !q || block_job_has_ended(&q->status))
                return 0;
        if (!d->has_target_state)
                TRY(adopt_target(j, m, d, err));
        return step == HANDSHAKE_WAITING ? switch_disk(j, m, d, q, err) : 0;
}

/* Answers a qm that waits for a switch which has failed, or was interrupted. */
static int answer_qm(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &d->source.use.guest, PAUSE_MOVE };
        AUTO(qm_job_deinit) QmJob q = { 0 };
        const enum handshake_step step = handshake_read(job_get_core(j), d);
        int r;

        if (step == HANDSHAKE_WAITING)
                return handshake_advance(job_get_core(j), d, step, HANDSHAKE_CANCELLED, err);
        if (step != HANDSHAKE_SWITCHING)
                return 0;
        r = find_job(j, NULL, d, &q, err);
        if (r > 0 && !block_job_has_ended(&q.status))
                r = job_block_job_end(j, &q.job, err);
        if (r < 0 && r != -ESRCH)
                return r;
        return finish_switch(j, m, d, &control, TRY(has_switched(j, d, err)) > 0, err);
}

static int end_qm(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        for (;;) {
                AUTO_JSON *status = NULL;

                TRY(answer_qm(j, m, d, err));
                TRY(call_qm(j, d, "qm-status", NULL, &status, err));
                if (!json_get_bool(status, "running", false))
                        return 0;
                TRY(cancel_early(j, d, err));
                TRY(job_sleep(j, RETRY_USEC, err));
        }
}

/* --- the MirrorDriver callbacks for Proxmox VE */

static int set_speed(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        (void) j, (void) err;
        /* Each disk gets the whole limit, because only one disk is copied at a time. poll_disk() applies the limit. */
        MOVE_EACH_DISK (d, m) {
                d->notes.has_speed = true;
                d->notes.speed = speed * m->n_disks;
        }
        return 0;
}

static int start(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        TRY(set_speed(j, m, speed, err));
        return start_disk(j, m, m->disks[0], err);
}

static int check_result(Job *j, MoveDisk *d, json_object *status, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        int r = read_slot(j, d, &slot, err);
        const char *current = slot.live ?: slot.configured;

        (void) fault_point("guest.pve.ended");
        TRY(r);
        if (volid_is_same(current ?: d->from, d->from))
                return error_set(
                        err, -EIO, "guest %s: " MSG(QM_DISK_MOVE_FAILED, "qm disk move failed: %s"), get_guest_id(d),
                        json_get_string(status, "last") ?: MSG(ENDED_WITHOUT_MESSAGE, "it ended without a message"));
        d->notes.is_ended = true;
        return 0;
}

/*
 * Adds the progress of qm's mirror job to *p, and applies a changed speed. The job's length replaces the disk's size in
 * the total, because the length grows with the guest's writes.
 */
static int poll_disk(Job *j, Move *m, MoveDisk *d, MirrorProgress *p, struct storaged_error *err)
{
        AUTO(qm_job_deinit) QmJob q = { 0 };
        AUTO_JSON *status = NULL;
        int r = call_qm(j, d, "qm-status", NULL, &status, err);

        if (r >= 0) {
                if (!json_get_bool(status, "running", false))
                        return check_result(j, d, status, err);
                r = find_job(j, NULL, d, &q, err);
        }
        if (r == -ETIMEDOUT) /* Tolerate a timeout, because Proxmox VE's own tools may be occupying QEMU's monitor. */
                return 0;
        TRY(r);
        TRY(follow_handshake(j, m, d, r > 0 ? &q : NULL, err));
        if (r == 0)
                return 0;
        if (q.status.total > 0) {
                p->done += q.status.done;
                p->total = p->total - d->plan.size + q.status.total;
        }
        if (q.status.speed == d->notes.speed || block_job_has_ended(&q.status))
                return 0;
        return job_block_job_set_speed(j, &q.job, d->notes.speed, &q.status, err);
}

static int poll_disks(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        *ret = (MirrorProgress) { .is_ready = true };
        MOVE_EACH_DISK (d, m) {
                ret->total += d->plan.size;
                if (ret->is_ready && !d->notes.is_ended)
                        TRY(d->notes.has_before ? poll_disk(j, m, d, ret, err) : start_disk(j, m, d, err));
                if (d->notes.is_ended)
                        ret->done += d->plan.size;
                else
                        ret->is_ready = false;
        }
        return 0;
}

static int complete(Job *j, Move *m, struct storaged_error *err)
{
        (void) j, (void) m, (void) err; /* nothing to do: each disk was switched as soon as it was copied */
        return 0;
}

/*
 * Records a new volume as the move's target, so that it gets removed, but only if QEMU's block nodes prove that qm has
 * created the volume. qm removes its target when it fails, but not when it is killed.
 */
static int check_leftover(Job *j, Move *m, MoveDisk *d, const Slot *slot, const char *volid, struct storaged_error *err)
{
        enum guest_names names = GUEST_NAMES_NEITHER;

        TRY(job_guest_which(j, &d->source.use.guest, volid, volid, &names, err));
        if (names != GUEST_NAMES_NEITHER || guest_find_drive(slot->guest, volid))
                return 0;
        if (!slot->live && !d->notes.is_guarded)
                return error_set(
                        err, -EBUSY,
                        MSG(GUEST_QM_BOTH_ENDED_DURING_MOVE,
                            "guest %s and qm both ended during the move, so '%s' is either incomplete or newer than "
                            "'%s': before you start the guest, free it, or select it with 'qm set %s --%s %s'"),
                        get_guest_id(d), volid, d->from, get_guest_id(d), get_slot_name(d), volid);
        if (TRY(close_volume(j, d, volid, err)) > 0)
                return name_target(j, m, d, volid, err);
        if (!volid_is_same(volid, d->to))
                job_log(j, "volume '%s' may be left over from qm: check it, then free it", volid);
        return 0;
}

static int check_leftovers(Job *j, Move *m, MoveDisk *d, const Slot *slot, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volids = STRLIST_INIT;

        TRY(list_new_volumes(j, d, &volids, err));
        VEC_EACH (volid, &volids)
                TRY(check_leftover(j, m, d, slot, *volid, err));
        return 0;
}

static int reconcile_disk(Job *j, Move *m, MoveDisk *d, enum move_side *ret, struct storaged_error *err)
{
        AUTO(slot_deinit) Slot slot = { 0 };
        AUTO(closep) int lock = -EBADF;
        GuestSwitch pair = { .from = d->from, .format = d->plan.format };
        QmOutcome o;

        TRY(wait_for_lock(j, d, &lock, err));
        TRY(end_orphan(j, d, err));
        TRY(read_slot(j, d, &slot, err));
        o = outcome_of_qm(d, slot.live, slot.configured, err);
        *ret = o.side;
        if (o.is_foreign) {
                job_log(j, "somebody else has changed %s of guest %s to '%s'", get_slot_name(d), get_guest_id(d),
                        o.volid);
                return 0;
        }
        if (o.side != SIDE_TO)
                return o.side == SIDE_FROM ? check_leftovers(j, m, d, &slot, err) : err->code;
        str_assign(&d->notes.live, o.volid);
        pair.to = d->notes.live;
        closep(&lock);
        TRY(name_target(j, m, d, pair.to, err));
        TRY(job_guest_switch(j, &d->source.use.guest, &pair, 1, err));
        return close_volume(j, d, d->from, err);
}

static int reconcile(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        MOVE_EACH_DISK (d, m)
                TRY(end_qm(j, m, d, err));
        for (size_t i = 0; i < m->n_disks; i++) {
                ret[i] = SIDE_FROM;
                if (m->disks[i]->notes.has_before)
                        TRY(reconcile_disk(j, m, m->disks[i], &ret[i], err));
                TRY(call_qm(j, m->disks[i], "qm-forget", NULL, NULL, err));
                handshake_forget(job_get_core(j), m->disks[i]);
        }
        return 0;
}

const MirrorDriver mirror_pve = {
        .allocates = true,
        .start = start,
        .poll = poll_disks,
        .set_speed = set_speed,
        .complete = complete,
        .reconcile = reconcile,
};
