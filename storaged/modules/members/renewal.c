/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces the cluster's keys after a node is removed.
 *
 * The file leaving/NODE announces the removal. The renewal waits until that node has left Corosync's membership, and so
 * can't read the new keys. Then the node's line moves to the file removed-nodes, and the file `renewal` names the next
 * step.
 *
 * Every step can safely be repeated. Each storaged checks for these files when the membership changes, and retries with
 * growing pauses.
 */
#include "modules/members/renewal.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/removed.h"
#include "core/record-kinds.h"
#include "modules/members/files.h"
#include "modules/members/key-action.h"
#include "modules/members/module-state.h"
#include "modules/members/node-key.h"
#include "modules/members/record-kinds.h"
#include "modules/members/ring-key.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"
#include "wire/error-objects.h"

#define PAUSE_USEC (3 * USEC_PER_SEC)
#define PAUSE_USEC_MAX (60 * USEC_PER_SEC)
#define GONE_S 60

/* --- the steps that replace the keys */

typedef struct Rotation {
        const ClusterLock *lock;
        const Step *first; /* the step at which this run began; the file `renewal` already names it */
} Rotation;

static int renew_ticket_key(Job *j, void *rotation, struct storaged_error *err)
{
        (void) rotation;
        return job_ticket_key_revoke(j, err);
}

static int renew_authority(Job *j, void *rotation, struct storaged_error *err)
{
        (void) rotation;
        return job_authority_renew(j, err);
}

static int renew_ring_key(Job *j, void *rotation, struct storaged_error *err)
{
        (void) rotation;
        return services_belong_to_pve(job_get_core(j)) ? RING_KEY_E_NONE : job_ring_key_renew(j, err);
}

static int renew_node_keys(Job *j, void *rotation, struct storaged_error *err)
{
        (void) rotation;
        return job_key_action(j, "node-key", NULL, NULL, err);
}

/*
 * The steps of a renewal. Node keys are replaced last, because a node that has missed Corosync's new key must still
 * recognise the nodes that deliver that key.
 */
static const Step steps[] = {
        { "ticket-key", "the key of login tickets", renew_ticket_key, .is_final = true },
        { "authority", "the certificate authority", renew_authority },
        { "corosync-key", "Corosync's key", renew_ring_key },
        { "node-keys", "the keys of all nodes", renew_node_keys },
        { 0 },
};

static int save_step(Job *j, StepRun *run, struct storaged_error *err)
{
        const Rotation *rotation = run->data;

        return run->step == rotation->first
                       ? 0
                       : job_record_write_text(j, &renewal_record_kind, NULL, run->step->name, rotation->lock, err);
}

static int call_step(Job *j, StepRun *run, job_part fn, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *title = run->step->title;
        int r = fn(j, run->data, &why);

        if (r < 0)
                return error_quote(err, r, &why, MSG(CANNOT_REPLACE_YET, "can't replace %s yet: %s"), title, why.text);
        if (r == RING_KEY_E_NONE && services_belong_to_pve(job_get_core(j))) {
                job_log(j, "warning: the removed node knows Proxmox VE's keys: replace " FILE_AUTHKEY
                           ", and authkey.key and pve-root-ca.key in /etc/pve/priv");
                job_log(j, "warning: root can still log in from one side to the other by SSH: on both, remove the "
                           "other side's keys from /etc/pve/priv/authorized_keys");
        } else if (r == RING_KEY_E_NONE) {
                job_log(j, "warning: Corosync uses no key file, so none was replaced: see secauth in corosync.conf(5)");
        } else {
                job_log(j, "replaced %s", title);
                log_info("replaced %s, because a node has left", title);
        }
        return 0;
}

const Procedure renewal_procedure = { steps, .fault_after = "rotate.*", .save = save_step, .call = call_step };

/* Runs the steps from the named one on. If this release does not know the name, begins with the first step. */
static int rotate_from(Job *j, const char *name, const ClusterLock *lock, struct storaged_error *err)
{
        Rotation rotation = { lock, steps_find(&renewal_procedure, name) ?: steps };

        TRY(job_steps_run(j, &(StepRun) { &renewal_procedure, &rotation, rotation.first }, err));
        return job_record_remove(j, &renewal_record_kind, NULL, lock, err);
}

/* --- recording the removal of a node, and starting the renewal */

int job_renewal_announce(Job *j, const char *node, uint32_t nodeid, bool is_clean, struct storaged_error *err)
{
        AUTO(freep) char *line = NULL;
        uint32_t token;

        if (getrandom(&token, sizeof(token), 0) < 0)
                return error_set(err, -errno, MSG(CANNOT_GET_RANDOM_NUMBER, "can't get a random number: %m"));
        line = xasprintf("%" PRIu32 " %" PRIu32 " %s%s\n", nodeid, token, node, is_clean ? " " REMOVED_CLEAN : "");
        return job_record_write_text(j, &leaving_record_kind, node, line, NULL, err);
}

static bool has_left(const Core *c, const char *name)
{
        return membership_is_settled(c->members) && !membership_find(c->members, name);
}

static int check_gone(Job *j, void *line, struct storaged_error *err)
{
        AUTO_JSON *keys = NULL;
        unsigned long nodeid = strtoul(line, NULL, 10);

        TRY(job_runtime_read(j, "icmap", "runtime.members.", &keys, err));
        if (str_eq(runtime_get(keys, "runtime.members.%lu.status", nodeid), "joined"))
                return error_set(err, -EBUSY,
                                 MSG(REMOVED_NODE_ID_COROSYNC_RING,
                                     "the removed node with id %lu is still in Corosync's ring: stop Corosync there"),
                                 nodeid);
        return runtime_check_writable(j, NULL, err);
}

static int note_removal(Job *j, const char *node, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(freep) char *line = NULL, *old = NULL, *text = NULL;
        int r;

        TRY(job_record_read_text(j, &leaving_record_kind, node, &line, err));
        if (!line)
                return 0;
        TRY(job_retry(j, GONE_S, check_gone, line, err));
        TRY(job_record_read_text(j, &removed_nodes_record_kind, NULL, &old, err));
        text = xasprintf("%s%s", old ?: "", old && strstr(old, line) ? "" : line);
        r = job_record_write_text(j, &removed_nodes_record_kind, NULL, text, lock, err);
        if (r >= 0)
                r = job_record_write_text(j, &renewal_record_kind, NULL, steps[0].name, lock, err);
        (void) fault_point("rotate.recorded");
        if (r < 0)
                return r;
        return job_record_remove(j, &leaving_record_kind, node, lock, err);
}

static int renew(Job *j, uint64_t wait_usec, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList leaving = { 0 };
        AUTO(freep) char *next = NULL;
        ClusterLock *lock = NULL;
        int r = job_lock(j, "storaged-renewal", false, wait_usec, &lock, err);

        if (r >= 0)
                r = job_record_list(j, &leaving_record_kind, &leaving, err);
        for (size_t i = 0; r >= 0 && i < leaving.n; i++)
                if (has_left(job_get_core(j), leaving.items[i].name))
                        r = note_removal(j, leaving.items[i].name, lock, err);
        if (r >= 0)
                r = job_record_read_text(j, &renewal_record_kind, NULL, &next, err);
        if (r >= 0 && next)
                r = rotate_from(j, next, lock, err);
        (void) cluster_lock_release(lock);
        members_module_state(job_get_core(j))->has_renewal_failed = r < 0;
        return r;
}

int job_renewal_run(Job *j, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_ring_key_resume(j, &why);

        if (r != -ECANCELED)
                r = renew(j, LOCK_WAIT_EXPIRY_USEC, &why);
        renewal_schedule(job_get_core(j));
        if (r == -ECANCELED)
                return error_quote(err, r, &why, "%s", why.text);
        if (r < 0)
                job_log(j, "warning: %s. storaged keeps trying; see pvesm doctor", why.text);
        job_log(j, "the removed node has copies of API tokens, password hashes, and the secrets of storages, realms, "
                   "notification targets and fence devices: change them if you "
                   "do not trust it");
        return r < 0 ? RENEWAL_E_PENDING : 0;
}

/*
 * Returns true if job_record_list() would list the file. Other files don't count as unfinished work, because renew()
 * would never remove them.
 */
static bool is_record(const char *file)
{
        return file[0] != '.' && !strstr(file, ".tmp.");
}

/* Returns 1 if a key renewal is unfinished, 0 if not, or a negative errno if the cluster directory can't be read. */
static int has_work(const Core *c, bool is_patient)
{
        AUTO(freep) char *dir = NULL, *next = NULL;
        AUTO(strlist_deinit) StrList leaving = STRLIST_INIT;
        FsSeen seen = { 0 };
        int r;

        if (!membership_is_cluster(c->members))
                return 0;
        if (ring_key_is_pending(c))
                return 1;
        if (!membership_is_quorate(c->members))
                return 0;
        r = record_directory(&c->paths, &leaving_record_kind, &dir);
        if (r >= 0)
                r = record_path(&c->paths, &renewal_record_kind, NULL, &next);
        if (r >= 0)
                r = (is_patient ? fs_list_dir : file_cache_glance_dir)(dir, &leaving);
        for (size_t i = 0; r >= 0 && i < leaving.n; i++)
                if (is_record(leaving.items[i]) && has_left(c, leaving.items[i]))
                        return 1;
        if (r >= 0 || r == -ENOENT)
                r = is_patient ? fs_look(next, &seen) : file_cache_glance(next, &seen);
        if (r >= 0)
                return seen.inode != 0;
        /*
         * On a busy node the read may exceed its short timeout. Work is then assumed to be left if the last renewal
         * failed.
         */
        return members_module_state(c)->has_renewal_failed ? 1 : r;
}

int renewal_check_done(const Core *c, struct storaged_error *err)
{
        if (has_work(c, false) > 0)
                return error_set(err, -EBUSY,
                                 PUBLIC_MSG(KEYS_NOT_RENEWED,
                                            "a node has left the cluster, and not all keys have been replaced yet"));
        return 0;
}

/* --- continuing an unfinished renewal in the background */

/* Continues an unfinished renewal. Runs again after each attempt, until nothing is left. */
static int continue_renewal(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        /*
         * Give the cluster directory more time to answer after two checks have timed out, unless it is known to hang.
         */
        bool is_patient = background_task_get_pause(c, &renewal_background_task) >= 4 * PAUSE_USEC && !guard_is_slow();
        int r = has_work(c, is_patient);

        (void) data;
        if (r == 0)
                members_module_state(c)->has_renewal_failed = false;
        if (r <= 0)
                return r < 0 ? BACKGROUND_E_AGAIN : 0;
        r = job_ring_key_resume(j, err);
        if (r >= 0)
                r = renew(j, PAUSE_USEC, err);
        if (r < 0 && r != -ECANCELED)
                log_info("the renewal of keys waits: %s", err->text);
        if (r < 0)
                return r;
        return BACKGROUND_E_AGAIN;
}

void renewal_schedule(Core *c)
{
        if (!membership_is_cluster(c->members))
                return;
        background_task_cancel(c, &renewal_background_task);
        background_task_reset_pause(c, &renewal_background_task);
        background_task_schedule(c, &renewal_background_task, PAUSE_USEC);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        renewal_schedule(c);
}

const BackgroundTask renewal_background_task = {
        .name = "renew",
        .id = "keys",
        .wake_on = WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/renewal"),
        .on_event = on_event,
        .run = continue_renewal,
        .retry_first_usec = 2 * PAUSE_USEC,
        .retry_max_usec = PAUSE_USEC_MAX,
};
