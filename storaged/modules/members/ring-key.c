/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces Corosync's key. A ring is the set of nodes that Corosync currently connects. A reload makes all nodes of a
 * ring read their key file and switch to the new key together.
 *
 * But a node that reboots during the change starts with a different key than the others use, and the cluster may lose
 * its quorum. So the change relies on neither Corosync nor the cluster directory. Each node that has the new key keeps
 * a copy, and sends it to all members over TLS until they form one ring again.
 *
 * Invariant: a ring is reloaded only when all its nodes have the new key.
 */
#include "modules/members/ring-key.h"

#include <errno.h>
#include <sys/random.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/key-action.h"
#include "modules/members/record-kinds.h"
#include "modules/members/renewal.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"

#define LOCK_NAME "corosync-key" /* a local lock, held while this node passes a key on */

const char *ring_key_get_file(const Core *c, json_object *conf)
{
        json_object *totem = json_get(conf, "totem");
        const char *file = json_get_string(totem, "keyfile"), *hash = json_get_string(totem, "crypto_hash");

        if (hash ? str_eq(hash, "none") : !str_eq(json_get_string(totem, "secauth"), "on"))
                return NULL;
        if (file)
                return str_skip(file, c->paths.root) ?: file;
        return json_get(totem, "key") ? NULL : FILE_AUTHKEY;
}

bool ring_key_is_pending(const Core *c)
{
        return record_exists(&c->paths, &ring_key_record_kind, NULL) > 0;
}

/* --- installing a new key on this node */

/* Returns -EBUSY if this node is still changing to a Corosync key other than `key`. */
static int check_pending(Job *j, const char *key, struct storaged_error *err)
{
        AUTO(freep) char *pending = NULL;
        int r = job_record_read_text(j, &ring_key_record_kind, NULL, &pending, err);

        if (pending && !str_eq(pending, key))
                return error_set(err, -EBUSY,
                                 MSG(NOT_FINISHED_LAST_CHANGE_COROSYNC,
                                     "node '%s' has not finished the last change of Corosync's key"),
                                 job_get_core(j)->node);
        return r;
}

int job_ring_key_check(Job *j, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, LOCK_NAME, true, LOCK_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = check_pending(j, NULL, err);
        (void) cluster_lock_release(lock);
        return r;
}

int job_ring_key_install(Job *j, const char *key, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        Core *c = job_get_core(j);
        int r = 0;

        TRY(services_check_not_pve(c, err));
        TRY(job_member_read_conf(j, FILE_OWN_CONF, &conf, err));
        if (!ring_key_get_file(c, conf))
                return error_set(err, -EINVAL,
                                 MSG(COROSYNC_USES_NO_KEY_FILE_NODE,
                                     "Corosync uses no key file on node '%s': check its corosync.conf"),
                                 c->node);
        TRY(check_pending(j, key, err));
        (void) fault_point("rotate.corosync-key.received");
        if (!ring_key_is_pending(c)) {
                r = job_record_write_text(j, &ring_key_record_kind, NULL, key, NULL, err);
                renewal_schedule(c);
        }
        if (r >= 0)
                r = job_member_write(j, ring_key_get_file(c, conf), key, RING_KEY_LEN, 0400, NULL, err);
        (void) fault_point("rotate.corosync-key.installed");
        return r;
}

int job_ring_key_finish(Job *j, const char *key, struct storaged_error *err)
{
        TRY(check_pending(j, key, err));
        return job_ring_key_forget(j, err);
}

int job_ring_key_forget(Job *j, struct storaged_error *err)
{
        return job_record_remove(j, &ring_key_record_kind, NULL, NULL, err);
}

/* --- distributing a new key to all nodes */

static bool is_installed_in_ring(const Core *c, const Answers *answers)
{
        for (size_t i = 0; i < answers->n; i++) {
                const Member *m = membership_find(c->members, answers->items[i].node);

                if (answers->items[i].err.code < 0 && m && m->is_online)
                        return false;
        }
        return answers->n > 0;
}

static int spread(Job *j, const char *key, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *conf = NULL;
        const Core *c = job_get_core(j);
        int missing;

        TRY(job_member_read_conf(j, FILE_OWN_CONF, &conf, err));
        if (!membership_is_settled(c->members))
                return error_set(err, -EAGAIN, MSG(COROSYNC_NOT_ANSWER_NODE, "Corosync does not answer on node '%s'"),
                                 c->node);
        missing = job_key_action(j, "install", key, &answers, err);
        if (!is_installed_in_ring(c, &answers))
                return missing;
        if (missing >= 0)
                missing = conf_check_online(c, conf, err);
        TRY(job_run(j, (const char *[]) { "corosync-cfgtool", "-R", NULL }, RUNTIME_TIMEOUT_S, NULL, err));
        if (missing < 0)
                return missing;
        (void) fault_point("rotate.corosync-key.reloaded");
        /* Check again that all nodes are online, because a node that has just dropped out has missed the reload. */
        TRY(conf_check_online(c, conf, err));
        return job_key_action(j, "finish", key, NULL, err);
}

int job_ring_key_resume(Job *j, struct storaged_error *err)
{
        AUTO(freep) char *key = NULL;
        ClusterLock *lock = NULL;
        int r = job_lock(j, LOCK_NAME, true, LOCK_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = job_record_read_text(j, &ring_key_record_kind, NULL, &key, err);
        if (key)
                r = spread(j, key, err);
        (void) cluster_lock_release(lock);
        return r;
}

int job_ring_key_renew(Job *j, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        uint8_t random[RING_KEY_LEN / 2];
        char key[RING_KEY_LEN + 1];

        TRY(job_member_read_conf(j, FILE_OWN_CONF, &conf, err));
        if (!ring_key_get_file(job_get_core(j), conf))
                return RING_KEY_E_NONE;
        TRY(conf_check_online(job_get_core(j), conf, err));
        TRY(job_key_action(j, "check", NULL, NULL, err));
        if (getrandom(random, sizeof(random), 0) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_KEY_COROSYNC, "can't create a key for Corosync: %m"));
        for (size_t i = 0; i < sizeof(random); i++)
                (void) snprintf(key + 2 * i, 3, "%02x", random[i]);
        TRY(job_record_write_text(j, &ring_key_record_kind, NULL, key, NULL, err));
        return job_ring_key_resume(j, err);
}
