/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mirrors the disks of plain QEMU. A job that is not finalized automatically stops in the state "pending": both copies
 * are equal and flushed, and the guest's writes are held. When all disks are there, we commit: by the guest's
 * configuration, or by a note if it has none. Then the jobs are finalized. So at any moment the commit
 * says which copy has all confirmed writes, even if QEMU dies.
 *
 * The guest is paused for the switch: QEMU 7.2 aborts in job-finalize if a device such as IDE has queued a write.
 *
 * The copy mode is "background", because cancelling a write-blocking mirror can crash QEMU 7.2. drive-mirror, unlike
 * blockdev-add, accepts Ceph's options as `pvesm path` prints them, inherits the aio mode, and closes its target.
 * But it opens no backing file until the switch, so QEMU would take the empty top of a chain for a disk of zeroes.
 * A target that may have one is therefore opened with blockdev-add.
 */
#include "modules/move/driver.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/fault.h"
#include "core/config/traits.h"
#include "modules/guest/agent.h"
#include "modules/guest/block-job.h"
#include "modules/guest/control.h"
#include "modules/guest/switch.h"
#include "modules/move/graph.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"

#define NAME_SIZE 32
#define PROBE_BYTES (1u << 20)
#define CLOSE_BYTES (32u << 20)        /* so little is left that the guest may be paused for it */
#define CLOSE_USEC (10 * USEC_PER_SEC) /* if it stays like this, the guest writes too much for "ready" */
#define PAUSE_AFTER_USEC (3 * USEC_PER_SEC)

typedef struct Session {
        Job *job;
        Move *move;
        DriverNotes *notes; /* of the first disk */
        QmpHold hold;
        bool is_held;
        GuestControl control;
        BlockJobStatus status; /* of the job that was asked last */
        uint64_t done, total;  /* of all jobs, when they were counted last */
        struct storaged_error *err;
} Session;

static void session_deinit(Session *s)
{
        guest_control_deinit(&s->control);
        qmp_hold_deinit(&s->hold);
        block_job_status_deinit(&s->status);
}

#define SESSION(s, held)                                                                                  \
        AUTO(session_deinit)                                                                              \
        Session s = { .job = j,                                                                           \
                      .move = m,                                                                          \
                      .notes = &m->disks[0]->notes,                                                       \
                      .is_held = (held),                                                                  \
                      .control = { &m->disks[0]->source.use.guest, PAUSE_MOVE, (held) ? &s.hold : NULL }, \
                      .err = err }

/* Takes `args`. */
static int execute(Session *s, const char *command, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        if (!owned)
                return error_oom(s->err);
        return job_qmp(s->job, s->is_held ? &s->hold : NULL, &s->move->disks[0]->source.use.guest, command, owned, ret,
                       s->err);
}

static int query(Session *s, const char *command, json_object **ret)
{
        return execute(s, command, json_object_new_object(), ret);
}

/* Of the disk's job and of its new node. */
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

static int save(Session *s)
{
        return move_save(s->job, s->move, s->err);
}

static int linger(Session *s, uint64_t begun)
{
        return job_block_job_linger(s->job, MIRROR(s, s->move->disks[0]), begun, s->err);
}

/* --- copying */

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
        return execute(s, "query-named-block-nodes",
                       move_with(json_object_new_object(), "flat", json_object_new_boolean(true)), ret);
}

/* Takes `node`. QEMU keeps it until it is deleted, so the journal must know of it first. */
static int add_node(Session *s, MoveDisk *d, json_object *node)
{
        AUTO_JSON *named = move_with(node, "node-name", json_object_new_string(NAME(d)));
        int r;

        d->notes.is_added = true;
        r = save(s);
        return r < 0 ? r : execute(s, "blockdev-add", TAKE(named), NULL);
}

/* QEMU refuses to delete nodes that are in use, gone, or that it closes by itself. */
static int delete_node(Session *s, const char *name)
{
        int r = execute(s, "blockdev-del", TEXTS("node-name", name), NULL);

        return r == -EREMOTEIO ? 0 : r;
}

static int read_allocation(Session *s, const MoveDisk *d, uint64_t *ret)
{
        AUTO_JSON *nodes = NULL;
        int r = read_nodes(s, &nodes);

        *ret = json_get_uint(json_get(json_find_row(nodes, "node-name", NAME(d)), "image"), "actual-size", 0);
        return r;
}

/* Has QEMU zero the beginning of the empty target, as the mirror would, and looks whether that takes space. */
static int qmp_fills_holes(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        SESSION(s, true);
        uint64_t before = 0, after = 0;
        char line[96];
        int r = add_node(&s, d, TEXTS("driver", "file", "filename", d->to_path, "discard", "unmap"));

        (void) snprintf(line, sizeof(line), "qemu-io %s \"write -q -z -u 0 %" PRIu64 "\"", NAME(d),
                        MIN(d->plan.size, PROBE_BYTES));
        if (r >= 0)
                r = read_allocation(&s, d, &before);
        if (r < 0)
                return r;
        r = execute(&s, "human-monitor-command", TEXTS("command-line", line), NULL);
        if (r >= 0 || r == -EREMOTEIO) /* QEMU can be built without that command */
                r = read_allocation(&s, d, &after);
        if (r >= 0)
                r = delete_node(&s, NAME(d));
        return r < 0 ? r : after > before;
}

/* From "ready" on, it notes every write of the guest. On standby, it does not touch the target. */
static int hold_job(Session *s, const MoveDisk *d)
{
        int r = job_block_job_await(s->job, MIRROR(s, d), BLOCK_JOB_READY, &s->status, s->err);

        if (r >= 0)
                r = execute(s, "job-pause", TEXTS("id", NAME(d)), NULL);
        return r < 0 ? r : job_block_job_await(s->job, MIRROR(s, d), BLOCK_JOB_STANDBY, &s->status, s->err);
}

/* If the job has ended, the next query says why. */
static int set_job_speed(Session *s, const MoveDisk *d, uint64_t speed)
{
        return job_block_job_set_speed(s->job, MIRROR(s, d), speed, &s->status, s->err);
}

static int qmp_resume(Job *j, Move *m, const MoveDisk *d, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);

        /* QEMU refuses it if somebody else has resumed the job, whose writes we may then have overwritten. */
        return execute(&s, "job-resume", TEXTS("id", NAME(d)), NULL) ?: set_job_speed(&s, d, speed);
}

/* A target with the snapshots of a chain already has all that is below its top. */
static const char *choose_sync(const MoveDisk *d, const DiskGraph *source)
{
        return d->skips_first_pass ? "none" : move_disk_keeps_snapshots(d) && source->is_chain ? "top" : "full";
}

static int start_disk(Session *s, MoveDisk *d, const char *driver, const DiskGraph *source, uint64_t speed,
                      uint64_t buffer)
{
        bool is_layered = move_disk_keeps_snapshots(d) && str_eq(d->plan.format, "qcow2");
        AUTO_JSON *target = graph_describe_target(d, driver, source);
        AUTO(freep) char *name = NULL;
        json_object *args;
        int r = is_layered
                        ? add_node(s, d, TAKE(target))
                        : move_check_memory(target ? str_printf(&name, "json:%s", json_text(target)) : -ENOMEM, s->err);

        if (r < 0)
                return r;
        args = TEXTS("job-id", NAME(d), "device", d->source.use.disk.node_name, "sync", choose_sync(d, source),
                     "replaces", str_eq(source->replaced, d->source.use.disk.node_name) ? NULL : source->replaced,
                     "target", name ?: NAME(d), "node-name", name ? NAME(d) : NULL, "format",
                     json_get_string(target, "driver"), "mode", name ? "existing" : NULL, "on-target-error",
                     d->plan.thin_step ? "enospc" : NULL);
        args = move_with(args, "speed", json_object_new_uint64(d->skips_first_pass ? 0 : speed));
        args = move_with(args, "buf-size", json_object_new_uint64(buffer));
        args = move_with(args, "auto-finalize", json_object_new_boolean(false));
        args = move_with(args, "auto-dismiss", json_object_new_boolean(false));
        r = execute(s, is_layered ? "blockdev-mirror" : "drive-mirror", args, NULL);
        if (r >= 0 && source->dropped)
                job_log(s->job, "warning: the guest loses QEMU's filter '%s' on '%s' until it is restarted",
                        source->dropped, d->from);
        return r >= 0 && d->skips_first_pass ? hold_job(s, d) : r;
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

        int r = read_nodes(&s, &nodes);

        if (r >= 0)
                r = query(&s, "query-blockstats", &stats);

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                MoveDisk *d = m->disks[i];
                json_object *row = json_find_row(stats, "node-name", d->source.use.disk.node_name);

                drivers[i] = storage_get_qemu_driver(find_storage(&s, m->storage), d->to_path);
                if (!drivers[i])
                        return error_set(err, -EOPNOTSUPP,
                                         "storage '%s' does not say how QEMU opens '%s': stop the guest to move it",
                                         m->storage, d->to_path);
                r = graph_read(d, storage_get_traits(find_storage(&s, d->source.name.storage))->qemu_protocol, row,
                               nodes, &graphs[i], err);
                if (r >= 0)
                        r = move_check_memory(graph_list_nodes(row, &d->notes.nodes), err);
        }
        if (r >= 0)
                r = save(&s);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = start_disk(&s, m->disks[i], drivers[i], &graphs[i], speed,
                               mirror_get_buffer(m, graph_is_idle(stats)));
        return r;
}

/* Without this, QEMU could write stale tables over the data that it copies next (decision 0076). */
static int flush_target(Session *s, const MoveDisk *d)
{
        return job_guest_agent(s->job, &d->source.use.guest, s->control.monitor, "stack-flush", TEXTS("node", NAME(d)),
                               NULL, s->err);
}

/* A job whose thin target is full pauses, and repeats the write when it is resumed. The guest notices nothing. */
static int feed_job(Session *s, MoveDisk *d)
{
        int r = free_space_add(s->job, d, s->err) ?: flush_target(s, d);

        return r ?: execute(s, "job-resume", TEXTS("id", NAME(d)), NULL);
}

/* How many jobs are in this state; an error if one has ended. */
static int count_jobs(Session *s, enum block_job_state wanted)
{
        int n = 0;

        s->done = s->total = 0;
        MOVE_EACH_DISK (d, s->move) {
                int r = read_job(s, d);

                /* Pending without our job-complete: block-job-cancel has turned it into a copy that won't switch. */
                if (r >= 0 && (block_job_has_ended(&s->status) ||
                               (s->status.state == BLOCK_JOB_PENDING && wanted != BLOCK_JOB_PENDING)))
                        return error_set(s->err, -EIO, "the mirror of '%s' to '%s' failed: %s", d->from, d->to,
                                         s->status.error ?: "it was cancelled in QEMU");
                if (r >= 0 && d->plan.thin_step > 0 && s->status.is_full)
                        r = feed_job(s, d);
                if (r < 0)
                        return r;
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
        int n = count_jobs(&s, BLOCK_JOB_READY);

        if (n < 0)
                return n;
        p.done = s.done;
        p.total = s.total;
        if (notes->first_pass == 0 || p.done < notes->first_pass || p.total - p.done > CLOSE_BYTES)
                notes->close_usec = now_usec();
        /* If the mirror does not advance, its target may hang, and pausing the guest would block QEMU on it. */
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
        int r = 0;

        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = set_job_speed(&s, d, speed);
        return r;
}

/* --- switching */

static int note_pause(Job *j, void *session, struct storaged_error *err)
{
        Session *s = session;

        s->notes->was_paused = s->notes->is_paused = true;
        return move_save(j, s->move, err);
}

/* The guest should have been paused already. */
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
        int r = s->notes->is_paused ? job_guest_resume(s->job, &s->control, s->err) : 0;

        if ((r < 0 && r != -EALREADY) || !s->notes->is_paused)
                return r;
        s->notes->is_paused = false;
        return save(s);
}

static int wait_for_all(Session *s, enum block_job_state state)
{
        for (uint64_t begun = now_usec();;) {
                int r = count_jobs(s, state);

                if (r < 0 || (size_t) r == s->move->n_disks)
                        return r;
                if (now_usec() - begun > PAUSE_AFTER_USEC && !s->notes->is_paused && state == BLOCK_JOB_READY) {
                        r = pause_guest(s, note_pause);
                        if (s->notes->is_paused)
                                job_log(s->job,
                                        "the guest writes faster than the mirror copies: pausing it for the rest");
                }
                if (r >= 0)
                        r = linger(s, begun);
                if (r < 0)
                        return r;
        }
}

/* QEMU refuses a job that has just filled its thin target. Counting the jobs feeds that, or says why it has ended. */
static int complete_job(Session *s, MoveDisk *d)
{
        for (uint64_t begun = now_usec();;) {
                int r = job_block_job_pivot(s->job, MIRROR(s, d), &s->status, s->err);

                if (r < 0 || !s->status.is_refused)
                        return r;
                r = count_jobs(s, s->status.state == BLOCK_JOB_PENDING ? BLOCK_JOB_READY : BLOCK_JOB_PENDING);
                if (r >= 0)
                        r = linger(s, begun);
                if (r < 0)
                        return r;
        }
}

static int commit(Session *s)
{
        const Move *m = s->move;
        GuestSwitch pairs[MOVE_DISKS_MAX];

        assert(m->state == MOVE_SWITCHING);
        if (!guest_has_config(&m->disks[0]->source.use.guest)) {
                s->notes->is_committed = true;
                return save(s);
        }
        for (size_t i = 0; i < m->n_disks; i++)
                pairs[i] = move_disk_switch_to(m->disks[i], SIDE_TO);
        return job_guest_switch(s->job, &m->disks[0]->source.use.guest, pairs, m->n_disks, s->err);
}

/* What scripts that talk to QEMU have to know. */
static void report_changes(Job *j, const MoveDisk *d)
{
        for (size_t i = 0; i < d->notes.nodes.n; i++)
                if (d->notes.nodes.items[i][0] != '#') { /* QEMU has not made that name up */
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
        int r = job_guest_await_turn(j, &s.control, err) ?: qmp_set_speed(j, m, 0, err);

        if (r >= 0)
                r = wait_for_all(&s, BLOCK_JOB_READY);
        begun = now_usec();
        if (r >= 0)
                r = pause_guest(&s, note_pause);
        if (r >= 0) /* pausing puts the jobs on standby for a moment */
                r = wait_for_all(&s, BLOCK_JOB_READY);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = complete_job(&s, d);
        if (r >= 0)
                r = wait_for_all(&s, BLOCK_JOB_PENDING);
        if (r >= 0)
                r = move_check_fault(fault_point("move.pending"), err);
        if (r >= 0)
                r = commit(&s);
        if (r >= 0)
                r = move_check_fault(fault_point("move.committed"), err);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                r = execute(&s, "job-finalize", TEXTS("id", NAME(m->disks[i])), NULL);
                if (r >= 0)
                        r = move_check_fault(fault_point("move.finalized"), err);
        }
        MOVE_EACH_DISK_WHILE (d, m, r >= 0) {
                r = read_job(&s, d);
                has_failed |= s.status.error != NULL;
        }
        if (r >= 0 && !has_failed)
                r = resume_guest(&s);
        if (r >= 0)
                job_log(j, "the switch took %u ms", (unsigned) ((now_usec() - begun) / USEC_PER_MSEC));
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                report_changes(j, m->disks[i]);
        return r;
}

/* --- settling */

/* Which side the commit names: neither, if the configuration no longer has the disk. */
static int read_commit(Session *s, const MoveDisk *d, enum guest_names *ret)
{
        if (outcome_is_in_config(s->move, d))
                return job_guest_which(s->job, &d->source.use.guest, d->from, d->to, ret, s->err);
        *ret = outcome_in_notes(s->move, d);
        return 0;
}

/* Takes one step towards the end of the disk's job. */
static int end_job(Session *s, const MoveDisk *d)
{
        enum guest_names names = GUEST_NAMES_FROM;
        int r = s->status.state == BLOCK_JOB_PENDING ? read_commit(s, d, &names) : 0;

        /* If somebody has continued the guest, finalizing could crash it. The source is still as new as the target. */
        if (r >= 0 && names == GUEST_NAMES_TO)
                r = pause_guest(s, note_late_pause);
        if (s->notes->is_spoiled)
                names = GUEST_NAMES_FROM;
        if (r >= 0 && names == GUEST_NAMES_TO) /* a note whose writing has failed is only in memory */
                r = save(s);
        if (r < 0)
                return r;
        if (names != GUEST_NAMES_TO)
                return job_block_job_abort(s->job, MIRROR(s, d), &s->status, s->err);
        r = execute(s, "job-finalize", TEXTS("id", NAME(d)), NULL);
        return r == -EREMOTEIO ? 0 : r; /* its status has changed meanwhile */
}

static int end_jobs(Session *s)
{
        for (uint64_t begun = now_usec();;) {
                bool is_over = true;
                int r = 0;

                MOVE_EACH_DISK_WHILE (d, s->move, r >= 0) {
                        r = read_job(s, d);
                        if (r < 0 || s->status.state == BLOCK_JOB_NONE)
                                continue;
                        is_over = false;
                        r = end_job(s, d);
                }
                if (r >= 0 && !is_over)
                        r = linger(s, begun);
                if (r < 0 || is_over)
                        return r;
        }
}

static int close_source(Session *s, const MoveDisk *d)
{
        for (size_t i = 0; i < d->notes.nodes.n; i++) {
                int r = delete_node(s, d->notes.nodes.items[i]);

                if (r < 0)
                        return r;
        }
        return move_check_fault(fault_point("move.closed"), s->err);
}

/* Makes the commit agree with what the guest uses. */
static int settle_disk(Session *s, MoveDisk *d, json_object *nodes, json_object *devices, enum move_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        GuestSwitch pair;
        int r = read_commit(s, d, &names);

        if (r < 0)
                return r;
        *ret = outcome_of_qemu(names, json_find_row(nodes, "node-name", NAME(d)),
                               find_image(devices, d->source.use.disk.node_name));
        pair = move_disk_switch_to(d, *ret);
        if (names == (*ret == SIDE_TO ? GUEST_NAMES_FROM : GUEST_NAMES_TO)) {
                d->notes.has_switched = true;
                d->notes.is_switched = *ret == SIDE_TO;
                r = save(s);
                if (r >= 0)
                        r = job_guest_switch(s->job, &d->source.use.guest, &pair, 1, s->err);
        }
        return r < 0 || *ret == SIDE_FROM ? r : close_source(s, d);
}

static int settle_running(Session *s, enum move_side *ret)
{
        AUTO_JSON *nodes = NULL, *devices = NULL;
        int r = end_jobs(s);

        if (r == -ETIMEDOUT && !s->notes->is_spoiled) /* a target that hangs must not keep the guest paused */
                (void) resume_guest(s);
        if (r >= 0)
                r = move_check_fault(fault_point("move.dismissed"), s->err);
        MOVE_EACH_DISK_WHILE (d, s->move, r >= 0)
                if (d->notes.is_added)
                        r = delete_node(s, NAME(d));
        if (r >= 0)
                r = execute(s, "query-blockstats",
                            move_with(json_object_new_object(), "query-nodes", json_object_new_boolean(true)), &nodes);
        if (r >= 0)
                r = query(s, "query-block", &devices);
        for (size_t i = 0; r >= 0 && i < s->move->n_disks; i++)
                r = settle_disk(s, s->move->disks[i], nodes, devices, &ret[i]);
        return r < 0 ? r : resume_guest(s);
}

static int settle_gone(Session *s, const MoveDisk *d, enum move_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        AUTO(guest_use_deinit) GuestUse now = { 0 };
        int r = outcome_is_in_config(s->move, d) ? move_read_config(s->job, &d->source.use, d, &names, s->err)
                                                 : read_commit(s, d, &names);

        if (r >= 0 && names != GUEST_NAMES_FROM)
                r = move_find_use(s->job, d->from, &now, s->err);
        if (r < 0)
                return r;
        *ret = outcome_without_qemu(d, names, now.guest.is_running, s->err);
        return *ret == SIDE_UNKNOWN ? s->err->code : 0;
}

static int qmp_settle(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        SESSION(s, false);
        int r = settle_running(&s, ret);

        if (r != -ESRCH)
                return r;
        job_log(j, "warning: guest %s is no longer running", m->disks[0]->source.use.guest.id);
        r = 0;
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = settle_gone(&s, m->disks[i], &ret[i]);
        return r;
}

const MirrorDriver mirror_qmp = {
        .fills_holes = qmp_fills_holes,
        .resume = qmp_resume,
        .start = qmp_start,
        .poll = qmp_poll,
        .set_speed = qmp_set_speed,
        .complete = qmp_complete,
        .settle = qmp_settle,
};
