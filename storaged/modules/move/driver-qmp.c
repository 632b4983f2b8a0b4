/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mirrors the disks of a plain QEMU guest, which neither Proxmox VE nor libvirt manages, and switches the guest to the
 * copies.
 *
 * The mirror jobs are not finalized automatically, so each stops in QEMU's state "pending". In that state both copies
 * are equal and flushed, and the guest's writes are held back. When all jobs are pending, the driver commits the switch
 * by recording it in the guest's configuration, or in the move's journal if the guest has no configuration. Only then
 * are the jobs finalized. So at any moment that record says which copy has all confirmed writes, even if QEMU dies.
 *
 * The driver avoids two crashes of QEMU 7.2. It pauses the guest for the switch, because QEMU aborts in job-finalize if
 * a device such as IDE has queued a write. And it uses the copy mode "background", because cancelling a write-blocking
 * mirror can crash QEMU.
 *
 * The target is normally opened by drive-mirror. Unlike blockdev-add, that command accepts Ceph's options as `pvesm
 * path` prints them, inherits the aio mode, and closes its target. But drive-mirror opens no backing file until the
 * switch, so QEMU would mistake the empty top layer of a qcow2 chain for a disk of zeroes. A target that may have a
 * backing file is therefore opened with blockdev-add.
 */
#include "modules/move/driver.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/block-job.h"
#include "modules/guest-control/control.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/guest-domain/switch.h"
#include "modules/move/graph.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"
#include "wire/json-literal.h"

#define NAME_SIZE 32
#define PROBE_BYTES (1u << 20)
/* If at most this much is left to copy, the guest may be paused for the rest. */
#define CLOSE_BYTES (32u << 20)
/* If a mirror stays within CLOSE_BYTES this long, the guest writes too much for it to ever become "ready". */
#define CLOSE_USEC (10 * USEC_PER_SEC)
#define PAUSE_AFTER_USEC (3 * USEC_PER_SEC)

typedef struct Session {
        Job *job;
        Move *move;
        /* The driver's saved state for the first disk, which also has the facts about the whole guest. */
        DriverNotes *notes;
        QmpHold monitor;
        bool keeps_monitor;
        GuestControl control;
        BlockJobStatus status; /* the status of the block job that was queried last */
        uint64_t done, total;  /* the progress of all block jobs at the last count_jobs() */
        struct storaged_error *err;
} Session;

static void session_deinit(Session *s)
{
        guest_control_deinit(&s->control);
        qmp_hold_deinit(&s->monitor);
        block_job_status_deinit(&s->status);
}

#define SESSION(s, keeps)                                                                                     \
        AUTO(session_deinit)                                                                                  \
        Session s = { .job = j,                                                                               \
                      .move = m,                                                                              \
                      .notes = &m->disks[0]->notes,                                                           \
                      .keeps_monitor = (keeps),                                                               \
                      .control = { &m->disks[0]->source.use.guest, PAUSE_MOVE, (keeps) ? &s.monitor : NULL }, \
                      .err = err }

/* Runs a QMP command. Takes the reference to `args`. */
static int execute(Session *s, const char *command, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        return job_qmp(s->job, s->keeps_monitor ? &s->monitor : NULL, &s->move->disks[0]->source.use.guest, command,
                       owned, ret, s->err);
}

static int query(Session *s, const char *command, json_object **ret)
{
        return execute(s, command, json_empty_object(), ret);
}

/* Returns the name of the disk's block job, which is also the name of the target's block node. */
static const char *get_name(const MoveDisk *d, char buf[static NAME_SIZE])
{
        (void) snprintf(buf, NAME_SIZE, "storaged-%s", d->id);
        return buf;
}
#define NAME(d) get_name(d, (char[NAME_SIZE]) { 0 })
#define MIRROR(s, d) (&(BlockJob) { &(d)->source.use.guest, (s)->control.monitor, NAME(d), (d)->source.use.disk.slot })

static int read_job(Session *s, const MoveDisk *d)
{
        return job_block_job_read(s->job, MIRROR(s, d), &s->status, s->err);
}

static int save_journal(Session *s)
{
        return move_save(s->job, s->move, s->err);
}

static int wait_to_retry(Session *s, uint64_t begun)
{
        return job_block_job_linger(s->job, MIRROR(s, s->move->disks[0]), begun, s->err);
}

/* --- starting and monitoring the mirror jobs */

static json_object *find_image(json_object *devices, const char *node)
{
        for (size_t i = 0; i < json_count_rows(devices); i++) {
                json_object *image = json_get(json_get_row(devices, i), "inserted");

                if (image && str_eq(json_get_string(image, "node-name"), node))
                        return image;
        }
        return NULL;
}

static int read_nodes(Session *s, json_object **ret)
{
        return execute(s, "query-named-block-nodes", JSON_OBJECT(J_BOOLEAN("flat", true)), ret);
}

/*
 * Opens the target as a QEMU block node with the options `node`, and takes ownership of that reference. QEMU keeps such
 * a node until it is deleted explicitly, so the move's journal records it first, for the cleanup after a crash.
 */
static int add_node(Session *s, MoveDisk *d, json_object *node)
{
        AUTO_JSON *named = node;

        JSON_SET(named, J_STRING("node-name", NAME(d)));
        d->notes.is_added = true;
        TRY(save_journal(s));
        return execute(s, "blockdev-add", TAKE(named), NULL);
}

/* Deletes a block node, and ignores a refusal. QEMU refuses if the node is in use, gone, or closed automatically. */
static int delete_node(Session *s, const char *name)
{
        int r = execute(s, "blockdev-del", JSON_OBJECT(J_STRING("node-name", name)), NULL);

        return r == -EREMOTEIO ? 0 : r;
}

static int read_allocation(Session *s, const MoveDisk *d, uint64_t *ret)
{
        AUTO_JSON *nodes = NULL;

        TRY(read_nodes(s, &nodes));
        *ret = json_get_uint(json_get(json_find_row(nodes, "node-name", NAME(d)), "image"), "actual-size", 0);
        return 0;
}

/* Makes QEMU zero the beginning of the empty target, as the mirror would. Returns 1 if the zeroes take space. */
static int qmp_fills_holes(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        SESSION(s, true);
        uint64_t before = 0, after = 0;
        char line[96];
        int r;

        TRY(add_node(&s, d,
                     JSON_OBJECT(J_STRING("driver", "file"), J_STRING("filename", d->to_path),
                                 J_STRING("discard", "unmap"))));
        TRY(read_allocation(&s, d, &before));
        (void) snprintf(line, sizeof(line), "qemu-io %s \"write -q -z -u 0 %" PRIu64 "\"", NAME(d),
                        MIN(d->plan.size, PROBE_BYTES));
        r = execute(&s, "human-monitor-command", JSON_OBJECT(J_STRING("command-line", line)), NULL);
        /* Ignore a refusal by QEMU, because QEMU can be built without human-monitor-command. */
        if (r < 0 && r != -EREMOTEIO)
                return r;
        TRY(read_allocation(&s, d, &after));
        TRY(delete_node(&s, NAME(d)));
        return after > before;
}

/*
 * Pauses the mirror job once it is ready. A ready job tracks every write of the guest, and while paused it does not
 * touch the target.
 */
static int pause_job(Session *s, const MoveDisk *d)
{
        TRY(job_block_job_await(s->job, MIRROR(s, d), BLOCK_JOB_READY, &s->status, s->err));
        TRY(execute(s, "job-pause", JSON_OBJECT(J_STRING("id", NAME(d))), NULL));
        return job_block_job_await(s->job, MIRROR(s, d), BLOCK_JOB_STANDBY, &s->status, s->err);
}

/* Sets the speed of a mirror job, and ignores a refusal. If the job has ended, the next query reports why. */
static int set_job_speed(Session *s, const MoveDisk *d, uint64_t speed)
{
        return job_block_job_set_speed(s->job, MIRROR(s, d), speed, &s->status, s->err);
}

static int qmp_resume(Job *j, Move *m, const MoveDisk *d, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);

        /*
         * job-resume fails if somebody else has resumed the job. The move must then fail, because our own copy may have
         * overwritten the job's writes.
         */
        TRY(execute(&s, "job-resume", JSON_OBJECT(J_STRING("id", NAME(d))), NULL));
        return set_job_speed(&s, d, speed);
}

/* Returns the mirror's sync mode. If the snapshots of a chain were copied, the target lacks only the top layer. */
static const char *choose_sync(const MoveDisk *d, const DiskGraph *source)
{
        if (d->skips_first_pass)
                return "none";
        return move_disk_keeps_snapshots(d) && source->is_chain ? "top" : "full";
}

static int start_disk(Session *s, MoveDisk *d, const char *driver, const DiskGraph *source, uint64_t speed,
                      uint64_t buffer)
{
        const char *device = d->source.use.disk.node_name, *name = NAME(d);
        bool is_layered = move_disk_keeps_snapshots(d) && str_eq(d->plan.format, "qcow2");
        AUTO_JSON *target = graph_describe_target(d, driver, source);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("job-id", name), J_STRING("device", device),
                                      J_STRING("sync", choose_sync(d, source)),
                                      J_IF(!str_eq(source->replaced, device), J_STRING("replaces", source->replaced)));

        if (is_layered) {
                TRY(add_node(s, d, TAKE(target)));
                JSON_SET(args, J_STRING("target", name));
        } else {
                AUTO(freep) char *filename = xasprintf("json:%s", json_text(target));

                JSON_SET(args, J_STRING("target", filename), J_STRING("node-name", name),
                         J_STRING("format", json_get_string(target, "driver")), J_STRING("mode", "existing"));
        }
        JSON_SET(args, J_IF(d->plan.thin_step > 0, J_STRING("on-target-error", "enospc")),
                 J_UINT("speed", d->skips_first_pass ? 0 : speed), J_UINT("buf-size", buffer),
                 J_BOOLEAN("auto-finalize", false), J_BOOLEAN("auto-dismiss", false));
        TRY(execute(s, is_layered ? "blockdev-mirror" : "drive-mirror", TAKE(args), NULL));
        if (source->dropped)
                job_log(s->job, "warning: the guest loses QEMU's filter '%s' on '%s' until it is restarted",
                        source->dropped, d->from);
        return d->skips_first_pass ? pause_job(s, d) : 0;
}

static const StorageConfig *find_storage(const Session *s, const char *id)
{
        return config_find(job_get_core(s->job)->config, id);
}

static int qmp_start(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);
        AUTO_JSON *nodes = NULL, *stats = NULL;
        DiskGraph graphs[MOVE_DISKS_MAX] = { 0 };
        const char *drivers[MOVE_DISKS_MAX] = { 0 };

        TRY(read_nodes(&s, &nodes));
        TRY(query(&s, "query-blockstats", &stats));
        for (size_t i = 0; i < m->n_disks; i++) {
                MoveDisk *d = m->disks[i];
                json_object *row = json_find_row(stats, "node-name", d->source.use.disk.node_name);

                drivers[i] = storage_get_qemu_driver(find_storage(&s, m->storage), d->to_path);
                if (!drivers[i])
                        return error_set(
                                err, -EOPNOTSUPP,
                                MSG(STORAGE_NOT_SAY_HOW_QEMU_OPENS,
                                    "storage '%s' does not say how QEMU opens '%s': stop the guest to move it"),
                                m->storage, d->to_path);
                TRY(graph_read(d, storage_get_traits(find_storage(&s, d->source.name.storage))->qemu_protocol, row,
                               nodes, &graphs[i], err));
                graph_list_nodes(row, &d->notes.nodes);
        }
        TRY(save_journal(&s));
        for (size_t i = 0; i < m->n_disks; i++)
                TRY(start_disk(&s, m->disks[i], drivers[i], &graphs[i], speed,
                               mirror_get_buffer(m, graph_is_idle(stats))));
        return 0;
}

/* Flushes the target. Otherwise QEMU could write stale tables over the data that it copies next (decision 0076). */
static int flush_target(Session *s, const MoveDisk *d)
{
        return job_guest_agent(s->job, &d->source.use.guest, s->control.monitor, "stack-flush",
                               JSON_OBJECT(J_STRING("node", NAME(d))), NULL, s->err);
}

/*
 * Extends a full thin target, and resumes its paused mirror job, which repeats the failed write. The guest notices
 * nothing.
 */
static int extend_and_resume_job(Session *s, MoveDisk *d)
{
        TRY(free_space_add(s->job, d, s->err));
        TRY(flush_target(s, d));
        return execute(s, "job-resume", JSON_OBJECT(J_STRING("id", NAME(d))), NULL);
}

/* Returns how many mirror jobs are in the state `wanted`, and extends full thin targets. Fails if a job has ended. */
static int count_jobs(Session *s, enum block_job_state wanted)
{
        int n = 0;

        s->done = s->total = 0;
        MOVE_EACH_DISK (d, s->move) {
                bool is_cancelled;

                TRY(read_job(s, d));
                /*
                 * Treat a mirror job as cancelled if it is pending before we have sent job-complete. Somebody has sent
                 * it a block-job-cancel, so it won't switch to the target.
                 */
                is_cancelled = s->status.state == BLOCK_JOB_PENDING && wanted != BLOCK_JOB_PENDING;
                if (block_job_has_ended(&s->status) || is_cancelled)
                        return error_set(s->err, -EIO, MSG(MIRROR_FAILED, "the mirror of '%s' to '%s' failed: %s"),
                                         d->from, d->to,
                                         s->status.error ?: MSG(CANCELLED_QEMU, "it was cancelled in QEMU"));
                if (d->plan.thin_step > 0 && s->status.is_full)
                        TRY(extend_and_resume_job(s, d));
                n += s->status.state == wanted;
                s->done += s->status.done;
                s->total += s->status.total;
        }
        return n;
}

static int qmp_poll(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        SESSION(s, false);
        MirrorProgress p = { 0 };
        DriverNotes *notes = s.notes;
        int n = TRY(count_jobs(&s, BLOCK_JOB_READY));

        p.done = s.done;
        p.total = s.total;
        if (notes->first_pass == 0 || p.done < notes->first_pass || p.total - p.done > CLOSE_BYTES)
                notes->close_usec = now_usec();
        /*
         * A mirror that has had little left to copy for a while also counts as ready, but only while it makes progress.
         * Without progress its target may be hanging, and pausing the guest would then block QEMU.
         */
        p.is_ready = ((size_t) n == m->n_disks && p.total - p.done <= CLOSE_BYTES) ||
                     (now_usec() - notes->close_usec > CLOSE_USEC && p.done > notes->done);
        notes->is_polled = true;
        notes->done = p.done;
        notes->first_pass = notes->first_pass ?: p.total;
        *ret = p;
        return 0;
}

static int qmp_set_speed(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);

        MOVE_EACH_DISK (d, m)
                TRY(set_job_speed(&s, d, speed));
        return 0;
}

/* --- pausing the guest and switching it to the targets */

static int note_pause(Job *j, void *session, struct storaged_error *err)
{
        Session *s = session;

        s->notes->was_paused = s->notes->is_paused = true;
        return move_save(j, s->move, err);
}

/* Records a pause of a guest that should have been paused already: somebody has resumed it during the switch. */
static int note_late_pause(Job *j, void *session, struct storaged_error *err)
{
        ((Session *) session)->notes->is_spoiled = true;
        return note_pause(j, session, err);
}

static int pause_guest(Session *s, job_part note)
{
        return job_guest_pause(s->job, &s->control, note, s, s->err);
}

static int resume_guest(Session *s)
{
        int r;

        if (!s->notes->is_paused)
                return 0;
        r = job_guest_resume(s->job, &s->control, s->err);
        if (r < 0 && r != -EALREADY)
                return r;
        s->notes->is_paused = false;
        return save_journal(s);
}

static int wait_for_all(Session *s, enum block_job_state state)
{
        for (uint64_t begun = now_usec();;) {
                if ((size_t) TRY(count_jobs(s, state)) == s->move->n_disks)
                        return 0;
                if (now_usec() - begun > PAUSE_AFTER_USEC && !s->notes->is_paused && state == BLOCK_JOB_READY) {
                        int r = pause_guest(s, note_pause);

                        if (s->notes->is_paused)
                                job_log(s->job,
                                        "the guest writes faster than the mirror copies: pausing it for the rest");
                        TRY(r);
                }
                TRY(wait_to_retry(s, begun));
        }
}

/*
 * Completes a mirror job, and retries while QEMU refuses. QEMU refuses if the job has just filled its thin target, or
 * has ended. count_jobs() then extends the target, or reports the failure.
 */
static int complete_job(Session *s, MoveDisk *d)
{
        for (uint64_t begun = now_usec();;) {
                TRY(job_block_job_pivot(s->job, MIRROR(s, d), &s->status, s->err));
                if (!s->status.is_refused)
                        return 0;
                TRY(count_jobs(s, s->status.state == BLOCK_JOB_PENDING ? BLOCK_JOB_READY : BLOCK_JOB_PENDING));
                TRY(wait_to_retry(s, begun));
        }
}

static int commit_switch(Session *s)
{
        const Move *m = s->move;
        GuestSwitch pairs[MOVE_DISKS_MAX];

        assert(m->state == MOVE_SWITCHING);
        TRY(split_cluster_check_switch(job_get_core(s->job), s->err)); /* the cluster may have split during the copy */
        if (!guest_has_config(&m->disks[0]->source.use.guest)) {
                s->notes->is_committed = true;
                return save_journal(s);
        }
        for (size_t i = 0; i < m->n_disks; i++)
                pairs[i] = move_disk_switch_to(m->disks[i], SIDE_TO);
        return job_guest_switch(s->job, &m->disks[0]->source.use.guest, pairs, m->n_disks, s->err);
}

/* Logs that the disk's named block nodes were replaced, because scripts that talk to QEMU may use their names. */
static void report_changes(Job *j, const MoveDisk *d)
{
        for (size_t i = 0; i < d->notes.nodes.n; i++)
                if (d->notes.nodes.items[i][0] != '#') { /* the names that QEMU generates begin with # */
                        job_log(j, "until the guest is restarted, QEMU's node '%s' replaces the named nodes of '%s'",
                                NAME(d), d->from);
                        break;
                }
}

static int qmp_complete(Job *j, Move *m, struct storaged_error *err)
{
        SESSION(s, true);
        bool has_failed = false;
        uint64_t begun;

        TRY(job_guest_await_turn(j, &s.control, err));
        TRY(qmp_set_speed(j, m, 0, err));
        TRY(wait_for_all(&s, BLOCK_JOB_READY));

        begun = now_usec();
        TRY(pause_guest(&s, note_pause));
        /* Wait until the mirror jobs are ready again, because pausing the guest puts them on standby for a moment. */
        TRY(wait_for_all(&s, BLOCK_JOB_READY));
        MOVE_EACH_DISK (d, m)
                TRY(complete_job(&s, d));
        TRY(wait_for_all(&s, BLOCK_JOB_PENDING));
        TRY(move_check_fault(fault_point("move.pending"), err));

        TRY(commit_switch(&s));
        TRY(move_check_fault(fault_point("move.committed"), err));
        MOVE_EACH_DISK (d, m) {
                TRY(execute(&s, "job-finalize", JSON_OBJECT(J_STRING("id", NAME(d))), NULL));
                TRY(move_check_fault(fault_point("move.finalized"), err));
        }

        MOVE_EACH_DISK (d, m) {
                TRY(read_job(&s, d));
                has_failed |= s.status.error != NULL;
        }
        if (!has_failed)
                TRY(resume_guest(&s));
        job_log(j, "the switch took %u ms", (unsigned) ((now_usec() - begun) / USEC_PER_MSEC));
        MOVE_EACH_DISK (d, m)
                report_changes(j, d);
        return 0;
}

/* --- reconciling the move after success, a failure or a crash */

/*
 * Reads which volume is recorded as the guest's disk: the source or the target. The result is neither of them if the
 * guest's configuration no longer has the disk.
 */
static int read_commit(Session *s, const MoveDisk *d, enum guest_names *ret)
{
        if (outcome_is_in_config(s->move, d))
                return job_guest_which(s->job, &d->source.use.guest, d->from, d->to, ret, s->err);
        *ret = outcome_in_notes(s->move, d);
        return 0;
}

/*
 * Takes one step to end the disk's mirror job: finalizes the job if the switch is committed, and otherwise aborts it.
 */
static int end_job(Session *s, const MoveDisk *d)
{
        enum guest_names names = GUEST_NAMES_FROM;
        int r;

        if (s->status.state == BLOCK_JOB_PENDING)
                TRY(read_commit(s, d, &names));
        if (names == GUEST_NAMES_TO)
                TRY(pause_guest(s, note_late_pause));
        /*
         * Abort the mirror if the switch is not committed. Also abort it if somebody has resumed the guest, because
         * finalizing could then crash QEMU. Aborting loses nothing, because the source has all the data that the target
         * has.
         */
        if (names != GUEST_NAMES_TO || s->notes->is_spoiled)
                return job_block_job_abort(s->job, MIRROR(s, d), &s->status, s->err);
        /* Write the journal before finalizing, because the commit is only in memory if an earlier write has failed. */
        TRY(save_journal(s));
        r = execute(s, "job-finalize", JSON_OBJECT(J_STRING("id", NAME(d))), NULL);
        /* Ignore a refusal by QEMU, which means that the mirror job's state has changed meanwhile. */
        return r == -EREMOTEIO ? 0 : r;
}

static int end_jobs(Session *s)
{
        for (uint64_t begun = now_usec();;) {
                bool is_over = true;

                MOVE_EACH_DISK (d, s->move) {
                        TRY(read_job(s, d));
                        if (s->status.state == BLOCK_JOB_NONE)
                                continue;
                        is_over = false;
                        TRY(end_job(s, d));
                }
                if (is_over)
                        return 0;
                TRY(wait_to_retry(s, begun));
        }
}

static int close_source(Session *s, const MoveDisk *d)
{
        VEC_EACH (node, &d->notes.nodes)
                TRY(delete_node(s, *node));
        return move_check_fault(fault_point("move.closed"), s->err);
}

/* Finds out which volume the running guest uses, and makes the journal and the guest's configuration name it. */
static int reconcile_disk(Session *s, MoveDisk *d, json_object *nodes, json_object *devices, enum move_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        GuestSwitch pair;

        TRY(read_commit(s, d, &names));
        *ret = outcome_of_qemu(names, json_find_row(nodes, "node-name", NAME(d)),
                               find_image(devices, d->source.use.disk.node_name));
        pair = move_disk_switch_to(d, *ret);
        if (names == (*ret == SIDE_TO ? GUEST_NAMES_FROM : GUEST_NAMES_TO)) {
                d->notes.has_switched = true;
                d->notes.is_switched = *ret == SIDE_TO;
                TRY(save_journal(s));
                TRY(job_guest_switch(s->job, &d->source.use.guest, &pair, 1, s->err));
        }
        return *ret == SIDE_FROM ? 0 : close_source(s, d);
}

static int reconcile_running(Session *s, enum move_side *ret)
{
        AUTO_JSON *nodes = NULL, *devices = NULL;
        int r = end_jobs(s);

        if (r == -ETIMEDOUT && !s->notes->is_spoiled) /* a target that hangs must not keep the guest paused */
                (void) resume_guest(s);
        TRY(r);
        TRY(move_check_fault(fault_point("move.dismissed"), s->err));
        MOVE_EACH_DISK (d, s->move)
                if (d->notes.is_added)
                        TRY(delete_node(s, NAME(d)));
        TRY(execute(s, "query-blockstats", JSON_OBJECT(J_BOOLEAN("query-nodes", true)), &nodes));
        TRY(query(s, "query-block", &devices));
        for (size_t i = 0; i < s->move->n_disks; i++)
                TRY(reconcile_disk(s, s->move->disks[i], nodes, devices, &ret[i]));
        return resume_guest(s);
}

static int reconcile_without_qemu(Session *s, const MoveDisk *d, enum move_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        AUTO(guest_use_deinit) GuestUse now = { 0 };

        if (outcome_is_in_config(s->move, d))
                TRY(move_read_config(s->job, &d->source.use, d, &names, s->err));
        else
                TRY(read_commit(s, d, &names));
        if (names != GUEST_NAMES_FROM)
                TRY(move_find_use(s->job, d->from, &now, s->err));
        *ret = outcome_without_qemu(d, names, now.guest.is_running, s->err);
        return *ret == SIDE_UNKNOWN ? s->err->code : 0;
}

static int qmp_reconcile(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        SESSION(s, false);
        int r = reconcile_running(&s, ret);

        if (r != -ESRCH)
                return r;
        job_log(j, "warning: guest %s is no longer running", m->disks[0]->source.use.guest.id);
        for (size_t i = 0; i < m->n_disks; i++)
                TRY(reconcile_without_qemu(&s, m->disks[i], &ret[i]));
        return 0;
}

const MirrorDriver mirror_qmp = {
        .fills_holes = qmp_fills_holes,
        .resume = qmp_resume,
        .start = qmp_start,
        .poll = qmp_poll,
        .set_speed = qmp_set_speed,
        .complete = qmp_complete,
        .reconcile = qmp_reconcile,
};
