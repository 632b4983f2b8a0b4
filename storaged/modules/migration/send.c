/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The source node's side of a migration. begin() starts the migration. After that, advance() derives each step from the
 * migration's journal and from libvirt's state. The same code therefore serves both the user's task and the background
 * task that takes over after a crash.
 */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/module.h"
#include "core/storage/limit.h"
#include "modules/guest/agent.h"
#include "modules/migration/local-disks.h"
#include "modules/migration/parts.h"
#include "modules/migration/relay.h"
#include "modules/migration/rules.h"
#include "modules/migration/snapshots.h"
#include "modules/migration/traces.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PATIENCE_USEC (20 * USEC_PER_SEC) /* how long the task waits for a node or a libvirtd that does not answer */
#define PAUSE_USEC (200 * USEC_PER_MSEC)
#define STALL_USEC (60 * USEC_PER_SEC)
#define CANCEL_USEC (5 * USEC_PER_SEC)
#define LOG_USEC (5 * USEC_PER_SEC)
#define LOCK_USEC USEC_PER_SEC

typedef struct Sender {
        Migration *m;
        const MigrationRequest *request; /* NULL after a crash */
        QmpHold hold;                    /* the helper process that makes the migration call to libvirt */
        LocalOpLocks op_locks;
        Limit *limit;
        sd_event_source *traces, *timer; /* the event sources of watch_traces() */
        uint64_t rate;                   /* the bandwidth limit that libvirt was given */
        uint64_t logged_usec;
        uint64_t stalled_usec; /* since when the guest is paused, or the migration cancelled */
        bool is_cancelled, is_polling;
        enum source_verdict verdict;  /* the result of the last poll of libvirt */
        struct storaged_error unseen; /* why the last poll of libvirt has failed */
        enum migration_outcome outcome;
        struct storaged_error failure; /* the first reason for aborting the migration */
        char *unfinished;              /* why the target has not completed its part */
} Sender;

static void sender_deinit(Sender *s)
{
        qmp_hold_deinit(&s->hold);
        local_op_locks_deinit(&s->op_locks);
        free(s->unfinished);
        (void) sd_event_source_disable_unref(s->traces);
        s->limit = limit_free(s->limit);
}

static void note_failure(Sender *s, int code, const char *text)
{
        if (s->failure.code == 0)
                (void) error_set(&s->failure, code, "%s", text);
}

/* Asks the libvirt helper process to run `op` for the guest. `args` is borrowed; `args` and `ret` may be NULL. */
static int ask_libvirt(Job *j, Sender *s, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        AUTO_JSON *all = args ? json_object_get(args) : json_empty_object();

        JSON_SET(all, J_STRING("name", s->m->name), J_UINT("rate", s->rate));
        return job_agent_held(j, &s->hold, AGENT_LIBVIRT, op, NULL, all, ret, err);
}

/* --- checking and starting the migration */

/*
 * Sets up the bandwidth limit from datacenter.cfg and the request. The storages' own limits are ignored, because they
 * apply to disk copies.
 */
static int begin_limit(Job *j, Sender *s, const MigrationRequest *request, struct storaged_error *err)
{
        const LimitSpec spec = { .operation = "migration",
                                 .user = request->user,
                                 .requested = request->has_bwlimit ? (int64_t) request->bwlimit_kib : LIMIT_UNSET };
        int r = job_limit(j, &spec, &s->limit, err);

        s->rate = r < 0 ? 0 : limit_get_rate(s->limit);
        if (s->rate > 0)
                job_log(j, "limited to %" PRIu64 " MiB/s", s->rate >> 20 ?: 1);
        return r;
}

static void add_uris(const Migration *m, const char *address, bool is_secure, json_object *args)
{
        AUTO(freep) char *uri = NULL, *memory = NULL, *disks = NULL;
        char name[MIGRATION_SOCKET_SIZE];

        uri = xasprintf("qemu+unix:///system?socket=" RELAY_DIRECTORY "/%s/libvirt", m->id);
        migration_name_socket(m->name, "disks", name);
        disks = xasprintf("unix://" RELAY_DIRECTORY "/%s/%s", m->id, name);
        migration_name_socket(m->name, "memory", name);
        if (is_secure)
                memory = xasprintf("unix://" RELAY_DIRECTORY "/%s/%s", m->id, name);
        else
                memory = xasprintf(strchr(address, ':') ? "tcp://[%s]" : "tcp://%s", address);
        JSON_SET(args, J_STRING("disks-uri", disks), J_STRING("uri", uri), J_STRING("memory", memory),
                 J_STRING("listen", is_secure ? NULL : address));
}

static int send_memory(Job *j, Sender *s, json_object *far, bool is_secure, struct storaged_error *err)
{
        const RelaySpec spec = { .peer = json_get_string(far, "cert"),
                                 .address = json_get_string(far, "address") ?: "",
                                 .port = (unsigned) json_get_uint(far, "port", 0) };
        AUTO_JSON *args = json_empty_object();

        add_uris(s->m, spec.address, is_secure, args);
        TRY(job_relay_start(j, s->m, &spec, NULL, err));
        if (s->m->disks.n > 0 && json_copy_members(args, far, (const char *const[]) { "disks", "libvirt", NULL }) < 0)
                return error_oom(err);
        job_reach(j, "copy");
        VEC_EACH (d, &s->m->disks)
                job_log(j, "copying '%s', encrypted: up to %" PRIu64 " MiB, as preallocated clusters count, too",
                        d->from, d->size >> 20);
        job_log(j, "copying its memory to %s, %s", spec.address, is_secure ? "encrypted" : "not encrypted");
        return ask_libvirt(j, s, "migrate-begin", args, NULL, err);
}

/*
 * Deactivates the volumes of a stopped guest, which have leases only if they were activated by hand. That is safe,
 * because the migration's journal already keeps the guest from starting.
 */
static int release_stopped(Job *j, const Migration *m, const StrList *volumes, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };

        TRY(job_domain_get(j, m->name, &d, err));
        if (d.is_active)
                return error_set(err, -EBUSY, MSG(HAS_JUST_STARTED, "it has just been started"));
        for (size_t i = 0; i < volumes->n; i++)
                TRY(job_migration_on_volume(j, volumes->items[i], false, err));
        return 0;
}

static int prepare(Job *j, Sender *s, json_object *args, const StrList *idle, struct storaged_error *err)
{
        AUTO_JSON *far = NULL;
        Migration *m = s->m;
        int r = m->is_transient ? job_domain_define(j, m->xml, err) : 0;

        job_reach(j, "prepare");
        if (r < 0)
                return r;
        if (m->is_online)
                TRY(job_migration_decide(j, m, MIGRATE_PREPARE, err));
        else
                TRY(release_stopped(j, m, idle, err));
        TRY(job_migration_ask(j, m, "prepare", args, &far, err));
        TRY(job_migration_detach_snapshots(j, m, err));
        if (m->is_online)
                return send_memory(j, s, far, json_get_bool(args, "secure", true), err);
        TRY(job_check_stop(j, err));
        return migration_enter(job_get_core(j), m, MIGRATION_HANDING, err);
}

static int check_not_migrating(Job *j, Sender *s, struct storaged_error *err)
{
        AUTO_JSON *job = NULL;

        TRY(ask_libvirt(j, s, "migrate-look", NULL, &job, err));
        if (json_get_bool(job, "migrating", false))
                return error_set(err, -EBUSY, MSG(LIBVIRT_ALREADY_MIGRATING, "libvirt is already migrating it"));
        return 0;
}

static int lock_disks(Job *j, const char *name, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Guest *g;

        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE, .name = name, .is_one_domain = true }, &guests,
                               err));
        g = inventory_find_named(&guests, name);
        return g ? job_domain_lock_disks(j, g, ret, err) : 0; /* the migration's check reports an unknown guest */
}

/* Checks and starts the migration. An error means that nothing has changed; a later failure is noted in s->failure. */
static int begin(Job *j, Sender *s, const MigrationRequest *request, ClusterLock **ret_lock, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *disks = NULL;
        AUTO(strlist_deinit) StrList idle = STRLIST_INIT;
        AUTO_JSON *args = json_empty_object();
        Core *c = job_get_core(j);
        Migration *m = s->m;
        int r;

        TRY(lock_disks(j, request->guest, &disks, err));
        TRY(job_migration_check(j, request, m, err));
        MODULES_NOTIFY(yield_backup, j, m->uuid, GUEST_WILL_MIGRATE);
        if (!m->is_online) {
                idle = m->volumes;
                m->volumes = STRLIST_INIT;
        }
        TRY(local_disks_lock(c, m, &s->op_locks, err));
        TRY(check_not_migrating(j, s, err));
        TRY(job_migration_check_far(j, m, request, args, err));
        if (m->is_online)
                TRY(begin_limit(j, s, request, err));
        TRY(job_migration_lock(j, m->id, LOCK_USEC, ret_lock, err));
        /* Check again for another migration, with no wait between the check and the writing of the journal. */
        TRY(migration_check_alone(c, m->name, err));
        TRY(migration_enter(c, m, MIGRATION_SENDING, err));
        cluster_lock_releasep(&disks);
        disks = NULL;
        job_log(j, "migrating guest %s to node %s, %s", m->name, m->target, m->is_online ? "online" : "offline");
        r = prepare(j, s, args, &idle, &why);
        if (r < 0)
                note_failure(s, r, why.text);
        return 0;
}

/* --- monitoring the migration while libvirt copies the guest */

static void steer(Job *j, Sender *s, json_object *news)
{
        uint64_t total = json_get_uint(news, "total", 0), remaining = json_get_uint(news, "remaining", 0);
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (total > 0 && remaining <= total) {
                job_progress(j, total - remaining, total);
                if (now_usec() >= s->logged_usec + LOG_USEC) {
                        job_log(j, "%" PRIu64 " of %" PRIu64 " MiB are left", remaining >> 20, total >> 20);
                        s->logged_usec = now_usec();
                }
        }
        if (s->is_cancelled) /* repeated, since libvirt refuses to cancel before its job has begun */
                (void) ask_libvirt(j, s, "migrate-cancel", NULL, NULL, &why);
        else if (s->limit && limit_get_rate(s->limit) != s->rate) {
                s->rate = limit_get_rate(s->limit);
                if (ask_libvirt(j, s, "migrate-limit", NULL, NULL, &why) < 0)
                        job_log(j, "%s", why.text);
        }
}

static int poll_libvirt(Job *j, Sender *s, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *news = NULL;
        SourceFacts f = { 0 };
        /*
         * libvirt's migration call is still running, which means that the helper has already waited a moment in this
         * poll.
         */
        bool is_calling;
        int r = TRY(ask_libvirt(j, s, "migrate-look", NULL, &news, err));

        if (s->m->state != MIGRATION_SENDING)
                return r;
        if (json_get_string(news, "error"))
                note_failure(s, -EIO, json_get_string(news, "error"));
        f.has_succeeded = str_eq(json_get_string(news, "call"), "succeeded");
        is_calling = str_eq(json_get_string(news, "call"), "running");
        f.is_migrating = is_calling || json_get_bool(news, "migrating", false);
        if (json_get_bool(news, "migrating", false))
                steer(j, s, news);
        else if (!f.has_succeeded)
                r = job_domain_get(j, s->m->name, &d, err);
        if (r < 0 && r != -ESRCH)
                return r;
        f.has_succeeded |= traces_show_departure(job_get_core(j), s->m);
        f.is_active = d.is_active;
        f.end = d.end;
        s->verdict = migration_judge(&f);
        return s->verdict == VERDICT_WAIT && !is_calling ? job_sleep(j, PAUSE_USEC, err) : 0;
}

static void stop_relay(Job *j, Sender *s)
{
        AUTO(freep) char *relay_error = relay_stop(job_get_core(j), s->m);

        if (relay_error && s->failure.code != -ECANCELED)
                (void) error_set(&s->failure, -EIO, "%s", relay_error);
}

/*
 * Stops the relay if the guest stays paused for too long. libvirt waits for the target without a limit, and can't be
 * cancelled meanwhile. Without the relay, libvirt gives up and resumes the guest.
 */
static void end_stall(Job *j, Sender *s)
{
        if (!s->is_cancelled && !traces_show_pause(job_get_core(j), s->m)) {
                s->stalled_usec = 0;
                return;
        }
        s->stalled_usec = s->stalled_usec ?: now_usec();
        if (now_usec() < s->stalled_usec + (s->is_cancelled ? CANCEL_USEC : STALL_USEC))
                return;
        note_failure(s, -ETIMEDOUT,
                     MSG(GUEST_PAUSED_MINUTE, "the guest was paused for a minute, and the target has not taken it"));
        stop_relay(j, s);
}

static int enter_handing(Job *j, Sender *s, struct storaged_error *err)
{
        job_traces_read_definition(j, s->m);
        return migration_enter(job_get_core(j), s->m, MIGRATION_HANDING, err);
}

static int hand_over(Job *j, Sender *s, struct storaged_error *err);

/* Polls libvirt once. A failure is only stored, so that it does not cancel watch_traces(). */
static int watch_libvirt(Job *j, void *sender, struct storaged_error *err)
{
        Sender *s = sender;

        (void) err;
        s->unseen.code = poll_libvirt(j, s, &s->unseen);
        s->is_polling = false;
        job_wake(s->timer);
        return 0;
}

/*
 * Hands the guest over as soon as libvirt's files show its departure. libvirt answers nobody while it cleans up and
 * runs its hooks, and the paused guest must not wait for that.
 */
static int watch_traces(Job *j, void *sender, struct storaged_error *err)
{
        Sender *s = sender;

        job_undo(j); /* wait for libvirt's answer even if the task is stopped */
        s->traces = s->traces ?: traces_watch(job_get_core(j), &s->timer);
        while (!traces_show_departure(job_get_core(j), s->m)) {
                if (!s->is_polling)
                        return 0;
                end_stall(j, s);
                TRY(job_sleep_until_woken(j, s->traces ? USEC_PER_SEC : PAUSE_USEC, &s->timer, err));
        }
        TRY(enter_handing(j, s, err));
        return hand_over(j, s, err);
}

static int watch(Job *j, Sender *s, struct storaged_error *err)
{
        Migration *m = s->m;

        if (!m->is_online)
                return migration_enter(job_get_core(j), m, MIGRATION_ABORTING, err);
        s->is_polling = true;
        TRY(job_both(j, watch_libvirt, watch_traces, s, err));
        if (m->state != MIGRATION_SENDING)
                return 0;
        if (s->unseen.code < 0)
                return error_set(err, s->unseen.code, "%s", s->unseen.text);
        /*
         * Poll libvirt again after stopping the relay. The migration call of a killed helper may have reached libvirtd
         * only just now. Once the relay is stopped, no later call can succeed.
         */
        if (s->verdict == VERDICT_ABORT) {
                stop_relay(j, s);
                TRY(poll_libvirt(j, s, err));
        }
        if (s->verdict == VERDICT_WAIT)
                return 0;
        return s->verdict == VERDICT_ABORT ? migration_enter(job_get_core(j), m, MIGRATION_ABORTING, err)
                                           : enter_handing(j, s, err);
}

/* --- finishing the migration: handing the guest over or taking it back */

/* Tells the target that the migration has ended. If the message is lost, the target finds out by asking. */
static void report_end(Job *j, const Migration *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_migration_ask(j, m, "end", NULL, NULL, &why) < 0)
                job_log(j, "node %s will clean up later: %s", m->target, why.text);
}

/*
 * Tells the target to resume the guest. As long as the target has not answered, the guest may be running there. So the
 * source gives up only if the target was removed from the cluster.
 */
static int hand_over(Job *j, Sender *s, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *answer = NULL;
        Migration *m = s->m;
        int r;

        job_undo(j);
        job_reach(j, "resume");
        if (migration_has_lost_peer(c, m)) {
                m->was_running = false;
                return migration_enter(c, m, MIGRATION_ABORTING, err);
        }
        TRY(job_migration_ask(j, m, "resume", NULL, &answer, err));
        if (json_get_string(answer, "refused")) {
                note_failure(s, -EIO, json_get_string(answer, "refused"));
                return migration_enter(c, m, MIGRATION_ABORTING, err);
        }
        if (!json_get_bool(answer, "taken", false))
                return error_set(err, -EPROTO,
                                 MSG(NODE_NOT_SAY_WHETHER_GUEST, "node %s does not say whether it has the guest"),
                                 m->target);
        str_assign(&s->unfinished, json_get_string(answer, "unfinished"));
        if (s->request && s->request->on_taken)
                s->request->on_taken(s->request->userdata);
        job_reach(j, "commit");
        r = job_domain_do(j, m->name, DOMAIN_UNDEFINE, err); /* this waits for the end of libvirt's job */
        stop_relay(j, s);
        if (r < 0)
                return r;
        TRY(migration_forget(c, m, err));
        s->outcome = MIGRATION_MOVED;
        report_end(j, m);
        local_op_locks_deinit(&s->op_locks);
        job_local_disks_free(j, m);
        return 0;
}

/*
 * Resumes the guest on the source, and aborts the migration tickets. That needs no answer from the target, which never
 * resumes its copy without the source's confirmation.
 */
static int take_back(Job *j, Sender *s, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        Migration *m = s->m;
        int r = m->was_running ? job_domain_get(j, m->name, &d, err) : 0;

        job_undo(j);
        stop_relay(j, s);
        local_op_locks_deinit(&s->op_locks);
        if (r < 0 && r != -ESRCH)
                return r;
        report_end(j, m); /* tell the target first, because its QEMU may have locked the images */
        if (d.is_active && !d.is_running)
                TRY(job_migration_resume(j, m, err));
        TRY(job_migration_decide(j, m, MIGRATE_ABORT, err));
        return migration_enter(job_get_core(j), m, MIGRATION_RESTORING, err);
}

static int restore(Job *j, Sender *s, struct storaged_error *err)
{
        bool is_active = false;
        Migration *m = s->m;
        TRY(job_migration_revive(j, m, &is_active, err));
        if (m->is_transient)
                TRY(job_domain_do(j, m->name, DOMAIN_UNDEFINE, err));
        TRY(job_migration_attach_snapshots(j, m, err));
        TRY(migration_forget(job_get_core(j), m, err));
        s->outcome = m->is_online && !is_active ? MIGRATION_STOPPED : MIGRATION_STAYED;
        return 0;
}

static int advance(Job *j, Sender *s, struct storaged_error *err)
{
        switch (s->m->state) {
        case MIGRATION_SENDING:
                return watch(j, s, err);
        case MIGRATION_HANDING:
                return hand_over(j, s, err);
        case MIGRATION_ABORTING:
                return take_back(j, s, err);
        default:
                return restore(j, s, err);
        }
}

int job_send_continue(Job *j, Migration *m, struct storaged_error *err)
{
        AUTO(sender_deinit) Sender s = { .m = m, .outcome = MIGRATION_UNSETTLED };

        while (s.outcome == MIGRATION_UNSETTLED)
                TRY(advance(j, &s, err));
        log_warning("guest %s: its interrupted migration to node %s was %s", m->name, m->target,
                    s.outcome == MIGRATION_MOVED ? "completed" : "undone");
        return 0;
}

/*
 * Drives the migration to its end. A stop of storaged does not cancel the migration: libvirt and the relay continue,
 * and the next storaged takes over.
 */
static int follow(Job *j, Sender *s, struct storaged_error *err)
{
        uint64_t worked_usec = now_usec();

        while (s->outcome == MIGRATION_UNSETTLED) {
                struct storaged_error stop = STORAGED_ERROR_INIT;
                int r;

                if (job_check_stop(j, &stop) < 0) {
                        job_undo(j);
                        if (job_get_core(j)->is_stopping || job_check_stop(j, err) < 0)
                                return error_set(err, -ECANCELED, "%s", stop.text);
                        s->is_cancelled = true;
                        s->failure = stop;
                }
                r = advance(j, s, err);
                if (r >= 0)
                        worked_usec = now_usec();
                else if (now_usec() >= worked_usec + PATIENCE_USEC)
                        return r;
                else
                        /* if the task is stopped, the next iteration notices that */
                        (void) job_sleep(j, PAUSE_USEC, &stop);
        }
        return 0;
}

static int report(Job *j, Sender *s, const char *guest, struct storaged_error *err)
{
        const Migration *m = s->m;

        if (job_migration_await_disks(j, m, err) == MIGRATE_E_UNSETTLED)
                job_log(j, "a node has not released the disks yet: see 'pvesm work list'");
        if (s->outcome == MIGRATION_MOVED && s->unfinished)
                return error_set_about(err, -EIO, ABOUT(.guest = m->name, .node = m->target),
                                       MSG(NODE_BUT_MIGRATION_UNFINISHED,
                                           "guest %s is on node %s, but its migration is unfinished: "
                                           "%s. That node keeps trying: see 'pvesm work list'"),
                                       m->name, m->target, s->unfinished);
        if (s->outcome == MIGRATION_MOVED) {
                job_log(j, "guest %s is on node %s", m->name, m->target);
                return 0;
        }
        note_failure(s, -EIO, MSG(LIBVIRT_HAS_NOT_COMPLETED, "libvirt has not completed it"));
        if (s->failure.code == -ECANCELED)
                return error_quote(err, -ECANCELED, &s->failure, "%s", s->failure.text);
        return error_set_about(
                err, s->failure.code, ABOUT(.guest = guest, .node = m->target),
                MSG(CANNOT_MIGRATE_GUEST_NODE_IT, "can't migrate guest %s to node %s: %s. It %s node %s"), guest,
                m->target, s->failure.text,
                s->outcome == MIGRATION_STAYED ? MSG(REMAINS_ON, "remains on") : MSG(IS_STOPPED_ON, "is stopped, on"),
                m->source);
}

int job_migrate_guest(Job *j, const MigrationRequest *request, enum migration_outcome *ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(migration_deinit) Migration m = { 0 };
        AUTO(sender_deinit) Sender s = { .m = &m, .request = request, .outcome = MIGRATION_UNSETTLED };
        int r;

        *ret = MIGRATION_STAYED;
        job_plan(j, (const char *const[]) { "check", "prepare", "copy", "resume", "commit", NULL });
        r = begin(j, &s, request, &lock, &why);
        if (r < 0)
                return error_set_about(err, r, ABOUT(.guest = request->guest, .node = request->target),
                                       MSG(CANNOT_MIGRATE_GUEST_NODE, "can't migrate guest %s to node %s: %s"),
                                       request->guest, request->target, why.text);
        r = follow(j, &s, &why);
        *ret = s.outcome;
        if (r >= 0)
                return report(j, &s, request->guest, err);
        migration_watch(job_get_core(j), m.id);
        return error_set_about(
                err, r, ABOUT(.guest = m.name),
                MSG(MIGRATION_GUEST_UNFINISHED,
                    "the migration of guest %s is unfinished: %s. storaged keeps trying: see 'pvesm work list'"),
                m.name, why.text);
}
