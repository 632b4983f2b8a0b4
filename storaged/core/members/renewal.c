/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * leaving/NODE announces a removal. Once that node is out of the ring, so that it can't read new keys, its line moves
 * to removed-nodes, and the file `renewal` names the next step. Every step may be repeated. Each daemon looks for these
 * files when the members change, and retries with growing pauses.
 */
#include "core/members/renewal.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/random.h>

#include "base/clock.h"
#include "base/cluster-id.h"
#include "base/fault.h"
#include "base/guard.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/members/files.h"
#include "core/members/key-action.h"
#include "core/members/node-key.h"
#include "core/members/ring-key.h"
#include "core/members/runtime.h"
#include "core/nodes/removed.h"

#define DIR_LEAVING "/etc/pve/" REMOVED_LEAVING_DIR
#define FILE_NEXT "/etc/pve/priv/storaged/renewal"
#define FILE_REMOVED "/etc/pve/" CLUSTER_REMOVED_FILE
#define LOCK_WAIT_USEC (150 * USEC_PER_SEC) /* outlasts the lock of a dead node */
#define PAUSE_USEC (3 * USEC_PER_SEC)
#define PAUSE_USEC_MAX (60 * USEC_PER_SEC)
#define GONE_S 60

typedef struct Renewal {
        sd_event_source *timer;
        uint64_t pause_usec;
        bool is_running;
        bool has_failed; /* the last attempt left work to do */
} Renewal;

static int renew_node_keys(Job *j, struct storaged_error *err)
{
        return job_key_action(j, "node-key", NULL, NULL, err);
}

/* Node keys come last: a node that has missed Corosync's new key must still recognise those who bring it. */
static const struct {
        const char *name, *fault, *title;
        int (*run)(Job *j, struct storaged_error *err);
} steps[] = {
        { "ticket-key", "rotate.ticket-key", "the key of login tickets", job_ticket_key_revoke },
        { "authority", "rotate.authority", "the certificate authority", job_authority_renew },
        { "corosync-key", "rotate.corosync-key", "Corosync's key", job_ring_key_renew },
        { "node-keys", "rotate.node-keys", "the keys of all nodes", renew_node_keys },
};
#define N_STEPS (sizeof(steps) / sizeof(steps[0]))

static int note_step(Job *j, size_t step, const ClusterLock *lock, struct storaged_error *err)
{
        const char *name = step < N_STEPS ? steps[step].name : NULL;

        return job_member_write(j, FILE_NEXT, name, name ? strlen(name) : 0, 0600, lock, err);
}

/* --- removals */

int job_renewal_announce(Job *j, const char *node, uint32_t nodeid, bool is_clean, struct storaged_error *err)
{
        AUTO(freep) char *file = NULL, *line = NULL;
        uint32_t token;

        if (getrandom(&token, sizeof(token), 0) < 0)
                return error_set(err, -errno, "can't get a random number: %m");
        if (str_printf(&file, DIR_LEAVING "/%s", node) < 0 ||
            str_printf(&line, "%" PRIu32 " %" PRIu32 " %s%s\n", nodeid, token, node,
                       is_clean ? " " REMOVED_CLEAN : "") < 0)
                return out_of_memory(err);
        return job_member_write(j, file, line, strlen(line), 0600, NULL, err);
}

static bool has_left(const Core *c, const char *name)
{
        return !strstr(name, ".tmp.") && membership_is_settled(c->members) && !membership_find(c->members, name);
}

static int check_gone(Job *j, void *line, struct storaged_error *err)
{
        AUTO_JSON *keys = NULL;
        unsigned long nodeid = strtoul(line, NULL, 10);
        int r = job_runtime_read(j, "icmap", "runtime.members.", &keys, err);

        if (r >= 0 && str_eq(runtime_get(keys, "runtime.members.%lu.status", nodeid), "joined"))
                return error_set(err, -EBUSY,
                                 "the removed node with id %lu is still in Corosync's ring: stop Corosync there",
                                 nodeid);
        return r < 0 ? r : runtime_check_writable(j, NULL, err);
}

static int record_removal(Job *j, const char *node, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(freep) char *file = NULL, *line = NULL, *old = NULL, *text = NULL;
        int r = str_printf(&file, DIR_LEAVING "/%s", node) < 0 ? out_of_memory(err)
                                                               : job_member_read(j, file, &line, NULL, err);

        if (r >= 0)
                r = job_retry(j, GONE_S, check_gone, line, err);
        if (r >= 0)
                r = job_member_read_optional(j, FILE_REMOVED, &old, err);
        if (r < 0)
                return r;
        if (str_printf(&text, "%s%s", old ?: "", old && strstr(old, line) ? "" : line) < 0)
                return out_of_memory(err);
        r = job_member_write(j, FILE_REMOVED, text, strlen(text), 0600, lock, err);
        if (r >= 0)
                r = note_step(j, 0, lock, err);
        (void) fault_point("rotate.recorded");
        return r < 0 ? r : job_member_write(j, file, NULL, 0, 0, lock, err);
}

/* --- the steps */

static int run_step(Job *j, size_t i, const ClusterLock *lock, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = steps[i].run(j, &why);

        if (r < 0)
                return error_set(err, r, "can't replace %s yet: %s", steps[i].title, why.text);
        if (r == RING_KEY_E_NONE) {
                job_log(j, "warning: Corosync uses no key file, so none was replaced: see secauth in corosync.conf(5)");
        } else {
                job_log(j, "replaced %s", steps[i].title);
                log_info("replaced %s, because a node has left", steps[i].title);
        }
        (void) fault_point(steps[i].fault);
        return note_step(j, i + 1, lock, err);
}

static int renew(Job *j, uint64_t wait_usec, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList leaving = STRLIST_INIT;
        AUTO(freep) char *next = NULL;
        ClusterLock *lock = NULL;
        size_t step = N_STEPS - 1;
        int r = job_lock(j, "storaged-renewal", false, wait_usec, &lock, err);

        if (r >= 0)
                r = job_member_list(j, DIR_LEAVING, &leaving, err);
        for (size_t i = 0; r >= 0 && i < leaving.n; i++)
                if (has_left(job_get_core(j), leaving.items[i]))
                        r = record_removal(j, leaving.items[i], lock, err);
        if (r >= 0)
                r = job_member_read_optional(j, FILE_NEXT, &next, err);
        while (step > 0 && !str_eq(next, steps[step].name))
                step--;
        for (; r >= 0 && next && step < N_STEPS; step++)
                r = run_step(j, step, lock, err);
        (void) cluster_lock_release(lock);
        if (job_get_core(j)->renewal)
                job_get_core(j)->renewal->has_failed = r < 0;
        return r;
}

int job_renewal_run(Job *j, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_ring_key_resume(j, &why);

        if (r != -ECANCELED)
                r = renew(j, LOCK_WAIT_USEC, &why);
        renewal_look(job_get_core(j));
        if (r == -ECANCELED)
                return error_set(err, r, "%s", why.text);
        if (r < 0)
                job_log(j, "warning: %s. storaged keeps trying; see pvesm doctor", why.text);
        job_log(j, "the removed node has copies of API tokens, password hashes and storage secrets: change them if you "
                   "do not trust it");
        return r < 0 ? RENEWAL_E_PENDING : 0;
}

/* 1, 0, or the error of the cluster directory. */
static int has_work(const Core *c, bool is_patient)
{
        AUTO(freep) char *dir = member_path(c, DIR_LEAVING), *next = member_path(c, FILE_NEXT);
        AUTO(strlist_deinit) StrList leaving = STRLIST_INIT;
        int r;

        if (!membership_is_cluster(c->members))
                return 0;
        if (ring_key_is_pending(c))
                return 1;
        if (!membership_is_quorate(c->members))
                return 0;
        r = dir && next ? (is_patient ? fs_list_dir : fs_glance_dir)(dir, &leaving) : -ENOMEM;
        for (size_t i = 0; r >= 0 && i < leaving.n; i++)
                if (has_left(c, leaving.items[i]))
                        return 1;
        if (r >= 0 || r == -ENOENT)
                r = (is_patient ? fs_exists : fs_glance_exists)(next);
        /* On a busy node a moment is too short for an answer. */
        return r < 0 && c->renewal && c->renewal->has_failed ? 1 : r;
}

int renewal_check_done(const Core *c, struct storaged_error *err)
{
        if (has_work(c, false) > 0)
                return error_set(err, -EBUSY, "a node has left the cluster, and not all keys have been replaced yet");
        return 0;
}

/* --- in the background */

static void look_later(Renewal *w)
{
        (void) sd_event_source_set_time_relative(w->timer, w->pause_usec);
        (void) sd_event_source_set_enabled(w->timer, SD_EVENT_ONESHOT);
        w->pause_usec = w->pause_usec * 2 < PAUSE_USEC_MAX ? w->pause_usec * 2 : PAUSE_USEC_MAX;
}

static int resume(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        int r = job_ring_key_resume(j, err);

        (void) data, (void) ret;
        return r < 0 ? r : renew(j, PAUSE_USEC, err);
}

static void on_resumed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Renewal *w = userdata;

        (void) reply;
        if (err && err->code != -ECANCELED)
                log_info("the renewal of keys waits: %s", err->text);
        w->is_running = false;
        look_later(w);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Core *c = userdata;
        /* After two looks without an answer, unless the file system hangs. */
        bool is_patient = c->renewal->pause_usec > 4 * PAUSE_USEC && guard_get_silence_usec() == 0;
        int r = c->renewal->is_running ? 0 : has_work(c, is_patient);

        (void) source, (void) usec;
        if (r == 0 && !c->renewal->is_running)
                c->renewal->has_failed = false;
        if (r < 0)
                look_later(c->renewal);
        if (r > 0) {
                c->renewal->is_running = true;
                job_begin(c, &(JobSpec) { .name = "renew", .id = "keys", .run = resume }, on_resumed, c->renewal);
        }
        return 0;
}

void renewal_look(Core *c)
{
        if (c->is_stopping || !membership_is_cluster(c->members))
                return;
        if (!c->renewal)
                c->renewal = calloc(1, sizeof(Renewal));
        if (!c->renewal ||
            (!c->renewal->timer && sd_event_add_time_relative(c->event, &c->renewal->timer, CLOCK_MONOTONIC, PAUSE_USEC,
                                                              0, on_timer, c) < 0)) {
                log_error("out of memory: can't look for an unfinished renewal of keys");
                return;
        }
        c->renewal->pause_usec = PAUSE_USEC;
        look_later(c->renewal);
}

void renewal_on_file(Core *c, const char *path)
{
        if (!path || str_eq(path, str_skip(FILE_NEXT, "/etc/pve/")))
                renewal_look(c);
}

void renewal_close(Core *c)
{
        if (c->renewal)
                (void) sd_event_source_disable_unref(c->renewal->timer);
        free(TAKE(c->renewal));
}
