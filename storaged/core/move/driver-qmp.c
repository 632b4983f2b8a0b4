/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mirrors the disks of plain QEMU. A job that is not finalized automatically stops in the state "pending": both copies
 * are equal and flushed, and the guest's writes are held. When all disks are there, we commit: by the guest's
 * configuration, or by the note "committed" if it has none. Then the jobs are finalized. So at any moment the commit
 * says which copy has all confirmed writes, even if QEMU dies.
 *
 * The guest is paused for the switch: QEMU 7.2 aborts in job-finalize if a device such as IDE has queued a write.
 *
 * The copy mode is "background", because cancelling a write-blocking mirror can crash QEMU 7.2. drive-mirror, unlike
 * blockdev-add, accepts Ceph's options as `pvesm path` prints them, inherits the aio mode, and closes its target.
 * But it opens no backing file until the switch, so QEMU would take the empty top of a chain for a disk of zeroes.
 * A target that may have one is therefore opened with blockdev-add.
 *
 * Notes: "nodes" (of the source, top down), "added" (we may have used blockdev-add); on the first disk "committed",
 * "paused" (by us), "spoiled", "first" (bytes of the first pass), "close" (since when little is left after that),
 * "done" (bytes at the last poll).
 */
#include "core/move/driver.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/fault.h"
#include "core/guest/agent.h"
#include "core/guest/guest.h"
#include "core/guest/switch.h"
#include "core/move/graph.h"
#include "core/move/parts.h"

#define NAME_SIZE 32
#define BUFFER_BYTES (4u << 20) /* in flight: the guest's requests queue behind them */
#define PROBE_BYTES (1u << 20)
#define CLOSE_BYTES (32u << 20)        /* so little is left that the guest may be paused for it */
#define CLOSE_USEC (10 * USEC_PER_SEC) /* if it stays like this, the guest writes too much for "ready" */
#define PAUSE_AFTER_USEC (3 * USEC_PER_SEC)
#define SWITCH_USEC (60 * USEC_PER_SEC)

typedef struct Session {
        Job *job;
        Mirror *mirror;
        QmpHold hold;
        bool is_held;
        json_object *jobs; /* the last answer to query-jobs */
        struct storaged_error *err;
} Session;

static void session_deinit(Session *s)
{
        qmp_hold_deinit(&s->hold);
        json_object_put(s->jobs);
}

#define SESSION(s, held) AUTO(session_deinit) Session s = { .job = j, .mirror = m, .is_held = (held), .err = err }

/* Takes `args`. */
static int execute(Session *s, const char *command, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        if (!owned)
                return move_check_memory(-ENOMEM, s->err);
        return job_qmp(s->job, s->is_held ? &s->hold : NULL, s->mirror->disks[0].use, command, owned, ret, s->err);
}

static int query(Session *s, const char *command, json_object **ret)
{
        return execute(s, command, json_object_new_object(), ret);
}

/* Of the disk's job and of its new node. */
static const char *get_name(const MirrorDisk *d, char buf[static NAME_SIZE])
{
        (void) snprintf(buf, NAME_SIZE, "storaged-%s", d->id);
        return buf;
}
#define NAME(d) get_name(d, (char[NAME_SIZE]) { 0 })

static int read_jobs(Session *s)
{
        json_object_put(TAKE(s->jobs));
        return query(s, "query-jobs", &s->jobs);
}

/* NULL: there is no job. */
static const char *get_status(const Session *s, const MirrorDisk *d)
{
        return json_get_string(json_find_row(s->jobs, "id", NAME(d)), "status");
}

static bool has_note(const Mirror *m, const char *key)
{
        return json_get_bool(m->disks[0].notes, key, false);
}

static int set_note(Session *s, const char *key, bool value)
{
        int r = move_check_memory(json_add_bool01(s->mirror->disks[0].notes, key, value), s->err);

        return r < 0 ? r : s->mirror->save(s->job, s->mirror, s->err);
}

/* Waits a little, and longer as the time since `begun` grows. */
static int linger(Session *s, uint64_t begun)
{
        uint64_t usec = now_usec() - begun;

        if (usec > SWITCH_USEC)
                return error_set(s->err, -ETIMEDOUT, "the mirror of '%s' hangs: check both storages",
                                 s->mirror->disks[0].from);
        return job_sleep(s->job, USEC_PER_MSEC + usec / 32, s->err);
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

static const char *get_root(const MirrorDisk *d)
{
        return json_get_string(json_get(d->use, "disk"), "node-name");
}

static int read_nodes(Session *s, json_object **ret)
{
        return execute(s, "query-named-block-nodes",
                       move_with(json_object_new_object(), "flat", json_object_new_boolean(true)), ret);
}

/* Takes `node`. QEMU keeps it until it is deleted, so the journal must know of it first. */
static int add_node(Session *s, const MirrorDisk *d, json_object *node)
{
        AUTO_JSON *named = move_with(node, "node-name", json_object_new_string(NAME(d)));
        int r = move_check_memory(json_add_bool01(d->notes, "added", true), s->err);

        if (r >= 0)
                r = s->mirror->save(s->job, s->mirror, s->err);
        return r < 0 ? r : execute(s, "blockdev-add", TAKE(named), NULL);
}

/* QEMU refuses to delete nodes that are in use, gone, or that it closes by itself. */
static int delete_node(Session *s, const char *name)
{
        int r = execute(s, "blockdev-del", TEXTS("node-name", name), NULL);

        return r == -EREMOTEIO ? 0 : r;
}

static int read_allocation(Session *s, const MirrorDisk *d, uint64_t *ret)
{
        AUTO_JSON *nodes = NULL;
        int r = read_nodes(s, &nodes);

        *ret = json_get_uint(json_get(json_find_row(nodes, "node-name", NAME(d)), "image"), "actual-size", 0);
        return r;
}

/* Has QEMU zero the beginning of the empty target, as the mirror would, and looks whether that takes space. */
static int qmp_fills_holes(Job *j, Mirror *m, const MirrorDisk *d, struct storaged_error *err)
{
        SESSION(s, true);
        uint64_t before = 0, after = 0;
        char line[96];
        int r = add_node(&s, d, TEXTS("driver", "file", "filename", d->to_path, "discard", "unmap"));

        (void) snprintf(line, sizeof(line), "qemu-io %s \"write -q -z -u 0 %" PRIu64 "\"", NAME(d),
                        MIN(d->size, PROBE_BYTES));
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

static int wait_for_job(Session *s, const MirrorDisk *d, const char *wanted)
{
        for (uint64_t begun = now_usec();;) {
                int r = read_jobs(s);
                const char *status = get_status(s, d);

                /* If it has ended, the next command says so. */
                if (r < 0 || !status || str_eq(status, wanted) || str_eq(status, "concluded"))
                        return r;
                r = linger(s, begun);
                if (r < 0)
                        return r;
        }
}

/* From "ready" on, it notes every write of the guest. On standby, it does not touch the target. */
static int hold_job(Session *s, const MirrorDisk *d)
{
        int r = wait_for_job(s, d, "ready");

        if (r >= 0)
                r = execute(s, "job-pause", TEXTS("id", NAME(d)), NULL);
        return r < 0 ? r : wait_for_job(s, d, "standby");
}

static int set_job_speed(Session *s, const MirrorDisk *d, uint64_t speed)
{
        int r = execute(s, "block-job-set-speed",
                        move_with(TEXTS("device", NAME(d)), "speed", json_object_new_uint64(speed)), NULL);

        return r == -EREMOTEIO ? 0 : r; /* the job has ended: the next query says why */
}

static int qmp_resume(Job *j, Mirror *m, const MirrorDisk *d, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);

        /* QEMU refuses it if somebody else has resumed the job, whose writes we may then have overwritten. */
        return execute(&s, "job-resume", TEXTS("id", NAME(d)), NULL) ?: set_job_speed(&s, d, speed);
}

/* A target with the snapshots of a chain already has all that is below its top. */
static const char *choose_sync(const MirrorDisk *d, const DiskGraph *source)
{
        return d->skips_first_pass ? "none" : d->with_snapshots && source->is_chain ? "top" : "full";
}

static int start_disk(Session *s, const MirrorDisk *d, const DiskGraph *source, uint64_t speed)
{
        bool is_layered = d->with_snapshots && str_eq(d->format, "qcow2");
        AUTO_JSON *target = graph_describe_target(d, source);
        AUTO(freep) char *name = NULL;
        json_object *args;
        int r = is_layered
                        ? add_node(s, d, TAKE(target))
                        : move_check_memory(target ? str_printf(&name, "json:%s", json_text(target)) : -ENOMEM, s->err);

        if (r < 0)
                return r;
        args = TEXTS("job-id", NAME(d), "device", get_root(d), "sync", choose_sync(d, source), "replaces",
                     str_eq(source->replaced, get_root(d)) ? NULL : source->replaced, "target", name ?: NAME(d),
                     "node-name", name ? NAME(d) : NULL, "format", json_get_string(target, "driver"), "mode",
                     name ? "existing" : NULL);
        args = move_with(args, "speed", json_object_new_uint64(d->skips_first_pass ? 0 : speed));
        args = move_with(args, "buf-size", json_object_new_uint64(BUFFER_BYTES));
        args = move_with(args, "auto-finalize", json_object_new_boolean(false));
        args = move_with(args, "auto-dismiss", json_object_new_boolean(false));
        r = execute(s, is_layered ? "blockdev-mirror" : "drive-mirror", args, NULL);
        if (r >= 0 && source->dropped)
                job_log(s->job, "warning: the guest loses QEMU's filter '%s' on '%s' until it is restarted",
                        source->dropped, d->from);
        return r >= 0 && d->skips_first_pass ? hold_job(s, d) : r;
}

static int qmp_start(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);
        AUTO_JSON *nodes = NULL, *stats = NULL;
        DiskGraph graphs[MOVE_DISKS_MAX] = { 0 };
        int r = read_nodes(&s, &nodes);

        if (r >= 0)
                r = query(&s, "query-blockstats", &stats);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                const MirrorDisk *d = &m->disks[i];
                json_object *row = json_find_row(stats, "node-name", get_root(d));

                r = graph_read(d, row, nodes, &graphs[i], err);
                if (r >= 0 && (json_add_new(d->notes, "nodes", json_object_new_array()) < 0 ||
                               graph_list_nodes(row, json_get(d->notes, "nodes")) < 0))
                        r = move_check_memory(-ENOMEM, err);
        }
        if (r >= 0)
                r = m->save(j, m, err);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = start_disk(&s, &m->disks[i], &graphs[i], speed);
        return r;
}

/* How many jobs have this status; an error if one has ended. */
static int count_jobs(Session *s, const char *wanted)
{
        int n = 0, r = read_jobs(s);

        for (const MirrorDisk *d = s->mirror->disks; r >= 0 && d < s->mirror->disks + s->mirror->n_disks; d++) {
                const char *status = get_status(s, d),
                           *why = json_get_string(json_find_row(s->jobs, "id", NAME(d)), "error");

                /* Pending without our job-complete: block-job-cancel has turned it into a copy that won't switch. */
                if (!status || str_eq(status, "concluded") || (str_eq(status, "pending") && !str_eq(wanted, "pending")))
                        return error_set(s->err, -EIO, "the mirror of '%s' to '%s' failed: %s", d->from, d->to,
                                         why ? why : "it was cancelled in QEMU");
                n += str_eq(status, wanted);
        }
        return r < 0 ? r : n;
}

static int count_writes(Session *s, MirrorProgress *p)
{
        AUTO_JSON *devices = NULL;
        int r = query(s, "query-blockstats", &devices);

        for (size_t i = 0; i < json_count_rows(devices); i++) {
                json_object *stats = json_get(json_get_row(devices, i), "stats");

                p->n_writes += json_get_uint(stats, "wr_operations", 0);
                p->write_ns += json_get_uint(stats, "wr_total_time_ns", 0);
        }
        return r;
}

static int qmp_poll(Job *j, Mirror *m, MirrorProgress *ret, struct storaged_error *err)
{
        SESSION(s, false);
        MirrorProgress p = { 0 };
        uint64_t first = json_get_uint(m->disks[0].notes, "first", 0);
        uint64_t since = json_get_uint(m->disks[0].notes, "close", now_usec());
        int n = count_jobs(&s, "ready"), r = n < 0 ? n : count_writes(&s, &p);

        if (r < 0)
                return r;
        for (const MirrorDisk *d = m->disks; d < m->disks + m->n_disks; d++) {
                json_object *job = json_find_row(s.jobs, "id", NAME(d));

                p.done += json_get_uint(job, "current-progress", 0);
                p.total += json_get_uint(job, "total-progress", 0);
        }
        if (first == 0 || p.done < first || p.total - p.done > CLOSE_BYTES)
                since = now_usec();
        /* If the mirror does not advance, its target may hang, and pausing the guest would block QEMU on it. */
        p.is_ready = ((size_t) n == m->n_disks && p.total - p.done <= CLOSE_BYTES) ||
                     (now_usec() - since > CLOSE_USEC && p.done > json_get_uint(m->disks[0].notes, "done", 0));
        *ret = p;
        if (json_add_uint(m->disks[0].notes, "done", p.done) < 0)
                return move_check_memory(-ENOMEM, err);
        if (first == 0 && json_add_uint(m->disks[0].notes, "first", p.total) < 0)
                return move_check_memory(-ENOMEM, err);
        return move_check_memory(json_add_uint(m->disks[0].notes, "close", since), err);
}

static int qmp_set_speed(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        SESSION(s, false);
        int r = 0;

        for (const MirrorDisk *d = m->disks; r >= 0 && d < m->disks + m->n_disks; d++)
                r = set_job_speed(&s, d, speed);
        return r;
}

/* --- switching */

/* If the guest runs, sets the note and pauses it. */
static int pause_guest(Session *s, const char *note)
{
        AUTO_JSON *status = NULL;
        int r = query(s, "query-status", &status);

        if (r < 0 || !json_get_bool(status, "running", false))
                return r;
        r = move_check_memory(json_add_bool01(s->mirror->disks[0].notes, "paused", true), s->err);
        if (r >= 0)
                r = set_note(s, note, true);
        return r < 0 ? r : query(s, "stop", NULL);
}

static int resume_guest(Session *s)
{
        AUTO_JSON *status = NULL;
        int r;

        if (!has_note(s->mirror, "paused"))
                return 0;
        r = query(s, "query-status", &status);
        if (r >= 0 && str_eq(json_get_string(status, "status"), "paused"))
                r = query(s, "cont", NULL);
        return r < 0 ? r : set_note(s, "paused", false);
}

static int wait_for_all(Session *s, const char *status)
{
        for (uint64_t begun = now_usec();;) {
                int r = count_jobs(s, status);

                if (r < 0 || (size_t) r == s->mirror->n_disks)
                        return r;
                if (now_usec() - begun > PAUSE_AFTER_USEC && !has_note(s->mirror, "paused") &&
                    str_eq(status, "ready")) {
                        r = pause_guest(s, "paused");
                        if (has_note(s->mirror, "paused"))
                                job_log(s->job,
                                        "the guest writes faster than the mirror copies: pausing it for the rest");
                }
                if (r >= 0)
                        r = linger(s, begun);
                if (r < 0)
                        return r;
        }
}

static GuestSwitch make_pair(const MirrorDisk *d, enum mirror_side side)
{
        if (side == MIRROR_TARGET)
                return (GuestSwitch) { .from = d->from,
                                       .to = d->to,
                                       .to_path = d->to_path,
                                       .format = d->format,
                                       .with_snapshots = d->with_snapshots };
        return (GuestSwitch) { .from = d->to,
                               .to = d->from,
                               .to_path = d->from_path,
                               .format = d->from_format,
                               .with_snapshots = d->with_snapshots };
}

static int commit(Session *s)
{
        const Mirror *m = s->mirror;
        GuestSwitch pairs[MOVE_DISKS_MAX];

        if (!guest_has_config(m->disks[0].use))
                return set_note(s, "committed", true);
        for (size_t i = 0; i < m->n_disks; i++)
                pairs[i] = make_pair(&m->disks[i], MIRROR_TARGET);
        return job_guest_switch(s->job, m->disks[0].use, pairs, m->n_disks, s->err);
}

static bool has_failed(const Session *s)
{
        for (const MirrorDisk *d = s->mirror->disks; d < s->mirror->disks + s->mirror->n_disks; d++)
                if (json_get(json_find_row(s->jobs, "id", NAME(d)), "error"))
                        return true;
        return false;
}

/* What scripts that talk to QEMU have to know. */
static void report_changes(Job *j, const MirrorDisk *d)
{
        json_object *nodes = json_get(d->notes, "nodes");

        for (size_t i = 0; i < json_count_rows(nodes); i++)
                if (json_object_get_string(json_get_row(nodes, i))[0] != '#') { /* QEMU has not made that name up */
                        job_log(j, "until the guest is restarted, QEMU's node '%s' replaces the named nodes of '%s'",
                                NAME(d), d->from);
                        break;
                }
}

static int qmp_complete(Job *j, Mirror *m, struct storaged_error *err)
{
        SESSION(s, true);
        uint64_t begun;
        int r = qmp_set_speed(j, m, 0, err);

        if (r >= 0)
                r = wait_for_all(&s, "ready");
        begun = now_usec();
        if (r >= 0)
                r = pause_guest(&s, "paused");
        if (r >= 0) /* pausing puts the jobs on standby for a moment */
                r = wait_for_all(&s, "ready");
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = execute(&s, "job-complete", TEXTS("id", NAME(&m->disks[i])), NULL);
        if (r >= 0)
                r = wait_for_all(&s, "pending");
        if (r >= 0)
                r = move_check_fault(fault_point("move.pending"), err);
        if (r >= 0)
                r = commit(&s);
        if (r >= 0)
                r = move_check_fault(fault_point("move.committed"), err);
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                r = execute(&s, "job-finalize", TEXTS("id", NAME(&m->disks[i])), NULL);
                if (r >= 0)
                        r = move_check_fault(fault_point("move.finalized"), err);
        }
        if (r >= 0)
                r = read_jobs(&s);
        if (r >= 0 && !has_failed(&s))
                r = resume_guest(&s);
        if (r >= 0)
                job_log(j, "the switch took %u ms", (unsigned) ((now_usec() - begun) / USEC_PER_MSEC));
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                report_changes(j, &m->disks[i]);
        return r;
}

/* --- settling */

/* Which side the commit names: neither, if the configuration no longer has the disk. */
static int read_commit(Session *s, const MirrorDisk *d, enum guest_names *ret)
{
        if (!s->mirror->is_switching)
                *ret = GUEST_NAMES_FROM;
        else if (guest_has_config(d->use))
                return job_guest_which(s->job, d->use, d->from, d->to, ret, s->err);
        else
                *ret = json_get_bool(d->notes, "switched", has_note(s->mirror, "committed")) ? GUEST_NAMES_TO
                                                                                             : GUEST_NAMES_FROM;
        return 0;
}

/* Takes one step towards the end of the disk's job. */
static int end_job(Session *s, const MirrorDisk *d, const char *status)
{
        enum guest_names names = GUEST_NAMES_FROM;
        int r = str_eq(status, "pending") ? read_commit(s, d, &names) : 0;

        /* If somebody has continued the guest, finalizing could crash it. The source is still as new as the target. */
        if (r >= 0 && names == GUEST_NAMES_TO)
                r = pause_guest(s, "spoiled");
        if (has_note(s->mirror, "spoiled"))
                names = GUEST_NAMES_FROM;
        if (r >= 0 && names == GUEST_NAMES_TO) /* a note whose writing has failed is only in memory */
                r = s->mirror->save(s->job, s->mirror, s->err);
        if (r < 0)
                return r;
        r = execute(s,
                    str_eq(status, "concluded") ? "job-dismiss"
                    : names == GUEST_NAMES_TO   ? "job-finalize"
                                                : "job-cancel",
                    TEXTS("id", NAME(d)), NULL);
        return r == -EREMOTEIO ? 0 : r; /* its status has changed meanwhile */
}

static int end_jobs(Session *s)
{
        for (uint64_t begun = now_usec();;) {
                bool is_over = true;
                int r = read_jobs(s);

                for (const MirrorDisk *d = s->mirror->disks; r >= 0 && d < s->mirror->disks + s->mirror->n_disks; d++)
                        if (get_status(s, d)) {
                                is_over = false;
                                r = end_job(s, d, get_status(s, d));
                        }
                if (r >= 0 && !is_over)
                        r = linger(s, begun);
                if (r < 0 || is_over)
                        return r;
        }
}

static int close_source(Session *s, const MirrorDisk *d)
{
        json_object *nodes = json_get(d->notes, "nodes");

        for (size_t i = 0; i < json_count_rows(nodes); i++) {
                int r = delete_node(s, json_object_get_string(json_get_row(nodes, i)));

                if (r < 0)
                        return r;
        }
        return move_check_fault(fault_point("move.closed"), s->err);
}

/* Without its job, the target's node exists only if the guest uses it. If the disk was unplugged, the commit counts. */
static int settle_disk(Session *s, const MirrorDisk *d, json_object *nodes, json_object *devices, enum mirror_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        GuestSwitch pair;
        int r = read_commit(s, d, &names);
        bool is_switched = json_find_row(nodes, "node-name", NAME(d)) ||
                           (names == GUEST_NAMES_TO && !find_image(devices, get_root(d)));

        if (r < 0)
                return r;
        *ret = is_switched ? MIRROR_TARGET : MIRROR_SOURCE;
        pair = make_pair(d, *ret);
        if (names == (is_switched ? GUEST_NAMES_FROM : GUEST_NAMES_TO)) {
                r = move_check_memory(json_add_bool01(d->notes, "switched", is_switched), s->err);
                if (r >= 0)
                        r = s->mirror->save(s->job, s->mirror, s->err);
                if (r >= 0)
                        r = job_guest_switch(s->job, d->use, &pair, 1, s->err);
        }
        return r < 0 || !is_switched ? r : close_source(s, d);
}

static int settle_running(Session *s, enum mirror_side *ret)
{
        AUTO_JSON *nodes = NULL, *devices = NULL;
        int r = end_jobs(s);

        if (r == -ETIMEDOUT && !has_note(s->mirror, "spoiled")) /* a target that hangs must not keep the guest paused */
                (void) resume_guest(s);
        if (r >= 0)
                r = move_check_fault(fault_point("move.dismissed"), s->err);
        for (const MirrorDisk *d = s->mirror->disks; r >= 0 && d < s->mirror->disks + s->mirror->n_disks; d++)
                if (json_get(d->notes, "added"))
                        r = delete_node(s, NAME(d));
        if (r >= 0)
                r = execute(s, "query-blockstats",
                            move_with(json_object_new_object(), "query-nodes", json_object_new_boolean(true)), &nodes);
        if (r >= 0)
                r = query(s, "query-block", &devices);
        for (size_t i = 0; r >= 0 && i < s->mirror->n_disks; i++)
                r = settle_disk(s, &s->mirror->disks[i], nodes, devices, &ret[i]);
        return r < 0 ? r : resume_guest(s);
}

static int settle_gone(Session *s, const MirrorDisk *d, enum mirror_side *ret)
{
        enum guest_names names = GUEST_NAMES_NEITHER;
        AUTO_JSON *use = NULL;
        int r = s->mirror->is_switching && guest_has_config(d->use)
                        ? move_read_config(s->job, d->use, d->from, d->to, &names, s->err)
                        : read_commit(s, d, &names);

        if (r >= 0 && names != GUEST_NAMES_FROM)
                r = job_guest_find(s->job, d->from, &use, s->err);
        if (r < 0)
                return r;
        if (names == GUEST_NAMES_NEITHER)
                return error_set(s->err, -ESTALE,
                                 "the guest's configuration names neither '%s' nor '%s': add the one to keep", d->from,
                                 d->to);
        if (json_get_bool(use, "running", false))
                return error_set(s->err, -EBUSY,
                                 "a guest was started on '%s' after the switch to '%s': both may have new data",
                                 d->from, d->to);
        *ret = names == GUEST_NAMES_TO ? MIRROR_TARGET : MIRROR_SOURCE;
        return 0;
}

static int qmp_settle(Job *j, Mirror *m, enum mirror_side *ret, struct storaged_error *err)
{
        SESSION(s, false);
        int r = settle_running(&s, ret);

        if (r != -ESRCH)
                return r;
        job_log(j, "warning: guest %s is no longer running", json_get_string(m->disks[0].use, "id"));
        r = 0;
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = settle_gone(&s, &m->disks[i], &ret[i]);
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
