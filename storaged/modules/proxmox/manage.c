/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 *   manage:    check all nodes → check their guests' volumes → prepare their LVM → set the switch → register
 *              the reservation keys → each node takes leases and deactivates
 *   unmanage:  check the volumes → clear LVM's activation-skip flags → clear the switch → each node drops its leases →
 *              withdraw the reservation keys
 *
 * The switch comes first, so that no guest starts in the old way while the nodes work. Each step does only what is
 * missing, so the command finishes what an interrupted one has left.
 *
 * The dry run of `manage` takes the same steps. Each of them adds a sentence to the plan instead of making its change.
 */
#include "modules/proxmox/manage.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/pve-ceph.h"
#include "core/config/traits.h"
#include "core/module.h"
#include "core/storage/managed.h"
#include "core/storage/sharing.h"
#include "core/volume/unleased.h"
#include "modules/fencing/keys.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/own-code.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define LOCK_NAME "storaged-managed"

/* Adds a sentence to the list "changes" or "warnings" of a dry run's plan. */
static void add_to_plan(json_object *plan, const char *list, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
static void add_to_plan(json_object *plan, const char *list, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        (void) json_push_unique(json_get(plan, list), text);
}

/* Here and below, `plan` is NULL unless this is a dry run. */
static void warn(const Job *j, json_object *plan, const char *text)
{
        if (plan)
                add_to_plan(plan, "warnings", "%s", text);
        else
                job_log(j, "warning: %s", text);
}

static const StorageConfig *find(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                (void) error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        return s;
}

static int prepare_hosts(Job *j, const StorageConfig *s, json_object *plan, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *action = plan ? "host-check" : "host-setup";

        if (!type_find_action(s->type, action))
                return 0;
        TRY(job_act_on_nodes_of(j, s, NULL, action, &answers, err));
        VEC_EACH (a, &answers) {
                if (a->err.code < 0)
                        return error_quote(err, a->err.code, &a->err,
                                           MSG(CANNOT_PREPARE_NODE, "can't prepare node '%s': %.800s"), a->node,
                                           a->err.text);
                if (plan && json_get_bool(a->data, "needed", false))
                        add_to_plan(
                                plan, "changes",
                                MSG(NODE_GETS_USE_LVMLOCKD, "node %s gets use_lvmlockd = 1 in /etc/lvm/lvmlocal.conf"),
                                a->node);
        }
        return 0;
}

int job_manage_prepare_hosts(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        return prepare_hosts(j, s, NULL, err);
}

/* --- asking each node to do its part, and logging the results */

static void log_rows(const Job *j, const NodeAnswer *a, const char *key, const char *prefix)
{
        json_object *row;

        for (size_t i = 0; (row = json_get_row(json_get(a->data, key), i)); i++)
                job_log(j, "%snode %s: %s", prefix, a->node, json_object_get_string(row));
}

static const char *get_failure(const NodeAnswer *a)
{
        return a->data ? json_object_get_string(json_get_row(json_get(a->data, "failed"), 0)) : a->err.text;
}

static int ask_nodes(Job *j, const char *storage, const char *form, Answers *ret, struct storaged_error *err)
{
        EverywhereCall call = { .method = "POST", .form = form };
        const StorageConfig *s = find(job_get_core(j), storage, err);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(freep) char *path = NULL;

        if (!s)
                return err->code;
        if (sharing_list_nodes(job_get_core(j), s, &nodes) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        path = xasprintf("/storage/%s/managed", storage);
        call.nodes = (const char *const *) nodes.items;
        call.path = path;
        return nodes.n > 0 ? job_ask(j, &call, ret, err) : 0;
}

/*
 * Refuses to manage the storage if a guest that can start now would then fail to start. The check is skipped if the
 * storage is managed already, because it is then more important that the command goes on to take the missing leases.
 */
static int check_guests(Job *j, const ManageCall *m, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        if (TRY(job_managed_get(j, m->storage, err)) > 0)
                return 0;
        r = ask_nodes(j, m->storage, "managed=1&check=1", &answers, err);
        for (size_t i = answers.n; i-- > 0;) {
                const NodeAnswer *a = &answers.items[i];

                log_rows(j, a, "failed", "error: ");
                if (get_failure(a))
                        r = error_set(err, a->data ? -EBUSY : a->err.code,
                                      "can't manage storage '%s': " MSG(ON_QUOTED_NODE, "node '%s': %.800s"),
                                      m->storage, a->node, get_failure(a));
        }
        return r;
}

int job_manage_reconcile(Job *j, const char *storage, bool is_managed, struct storaged_error *err)
{
        /* A copy of `storage`, which may point into a configuration that is replaced while the job waits. */
        char id[STORAGE_ID_MAX];
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        (void) snprintf(id, sizeof(id), "%s", storage);
        r = ask_nodes(j, id, is_managed ? "managed=1" : "managed=0", &answers, err);
        for (size_t i = answers.n; i-- > 0;) { /* backwards, so that the error is the first node's */
                const NodeAnswer *a = &answers.items[i];
                const char *failed = get_failure(a);

                log_rows(j, a, "done", "");
                log_rows(j, a, "kept", "warning: ");
                log_rows(j, a, "failed", "error: ");
                if (failed)
                        r = error_set(err, a->data ? -EBUSY : a->err.code,
                                      MSG(STORAGE_NOW_BUT_NODE_NOT_FINISHED,
                                          "storage '%s' is %s now, but node '%s' has not finished: %.500s. Remove the "
                                          "cause, then repeat `pvesm %s %s`"),
                                      id, is_managed ? "managed" : MSG(NOT_MANAGED, "not managed"), a->node, failed,
                                      is_managed ? "manage" : "unmanage", id);
        }
        return r;
}

static void add_rows_to_plan(json_object *plan, const char *list, const NodeAnswer *a, const char *key)
{
        JSON_EACH (row, json_get(a->data, key))
                add_to_plan(plan, list, PUBLIC_MSG(ON_NODE, "node %s: %s", node, reason), a->node,
                            json_object_get_string(row));
}

/* The dry run of job_manage_reconcile(). */
static int plan_leases(Job *j, const char *storage, json_object *plan, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const int r = ask_nodes(j, storage, "managed=1&dry-run=1", &answers, err);

        if (r < 0 && (answers.n == 0 || r == -ECANCELED))
                return r;
        VEC_EACH (a, &answers) {
                if (!a->data)
                        add_to_plan(plan, "warnings", PUBLIC_MSG(ON_NODE, "node %s: %s", node, reason), a->node,
                                    a->err.text);
                add_rows_to_plan(plan, "changes", a, "done");
                add_rows_to_plan(plan, "warnings", a, "kept");
                add_rows_to_plan(plan, "warnings", a, "failed");
        }
        return 0;
}

/* --- the task that runs `manage` or `unmanage` for the cluster */

static int check_nodes(Job *j, const ManageCall *m, json_object *plan, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = find(job_get_core(j), m->storage, err);
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        int r;

        if (!s)
                return err->code;
        if (!s->type || !s->type->has_plugin)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_MANAGE_STORAGE_STORAGED,
                                     "can't manage storage '%s': storaged has no plugin for type '%s'"),
                                 s->id, s->type_name);
        r = job_pve_require(j, s->type->name, m->is_forced ? &offline : NULL, &why);
        if (r < 0)
                return error_quote(err, r, &why, MSG(CANNOT_MANAGE_STORAGE, "can't manage storage '%s': %.700s%s"),
                                   m->storage, why.text, r == -EHOSTDOWN ? ", or pass over it with --force" : "");
        VEC_EACH (node, &offline) {
                AUTO(freep)
                char *text = xasprintf(
                        MSG(OFFLINE_REPEAT_WHEN_BACK, "node %s is offline: repeat this command when it is back"),
                        *node);

                warn(j, plan, text);
        }
        return 0;
}

static int prepare(Job *j, const ManageCall *m, json_object *plan, struct storaged_error *err)
{
        const StorageConfig *s = find(job_get_core(j), m->storage, err);
        Sharing sharing;

        if (s)
                TRY(job_ask_sharing(j, s, &sharing, err));
        else
                TRY(err->code);
        if (!sharing.locking[0])
                return 0;
        s = find(job_get_core(j), m->storage, err);
        if (!s)
                return err->code;
        if (!s->is_shared)
                return error_set(
                        err, -EINVAL,
                        MSG(STORAGE_HAS_LOCKS,
                            "storage '%s' has %s locks, but is not shared: run `pvesm set %s --shared 1` first"),
                        s->id, sharing.locking, s->id);
        return prepare_hosts(j, s, plan, err);
}

static int warn_of_locks(Job *j, const ManageCall *m, struct storaged_error *err)
{
        const StorageConfig *s = find(job_get_core(j), m->storage, err);
        Sharing sharing;

        if (s)
                TRY(job_ask_sharing(j, s, &sharing, err));
        else
                TRY(err->code);
        if (sharing.locking[0])
                job_log(j, "warning: storage '%s' has %s locks: its guests can no longer migrate", m->storage,
                        sharing.locking);
        return 0;
}

static int set_switch(Job *j, const ManageCall *m, struct storaged_error *err)
{
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(job_managed_set(j, m->storage, m->is_managed, err));
        (void) fault_point("manage.switched");
        job_log(j, "storage '%s' is %s", m->storage, m->is_managed ? "managed" : "not managed");
        if (m->is_managed)
                MODULES_NOTIFY(after_manage, j, config_find(job_get_core(j)->config, m->storage));
        return 0;
}

/* The dry run of set_switch(). It also names the background work that the switch allows (core/storage/consent.h). */
static int plan_switch(Job *j, const char *storage, json_object *plan, struct storaged_error *err)
{
        const StorageConfig *s;
        PveCephLogin login;

        if (TRY(job_managed_get(j, storage, err)))
                return 0;
        s = find(job_get_core(j), storage, err);
        if (!s)
                return err->code;
        add_to_plan(
                plan, "changes",
                MSG(PVE_ASKS_BEFORE_USING_VOLUME, "Proxmox VE asks storaged before it uses a volume of storage '%s'"),
                storage);
        if (unleased_can_be_active(job_get_core(j), s))
                add_to_plan(plan, "changes",
                            MSG(NEW_DISKS_GET_SKIP_FLAG, "new disks get LVM's activation-skip flag, if all storages on "
                                                         "the volume group are managed"));
        if (storage_get_volume_group(s) || storage_has_whole_luns(s))
                add_to_plan(plan, "changes",
                            MSG(NODES_TURN_ON_RECHECK_WWID,
                                "nodes that reach the storage through multipath turn on "
                                "recheck_wwid for all LUNs, unless you have set that option"));
        if (pve_ceph_get_login(s, &login))
                add_to_plan(plan, "changes",
                            MSG(MISSING_KEYRINGS_ARE_WRITTEN,
                                "the storage's keyrings are written to /etc/pve/priv if they are missing"));
        return 0;
}

/* A failure is only a warning, because the leases matter more. The nodes also register in the background. */
static void register_keys(Job *j, const char *storage, json_object *plan)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(key_change_deinit) KeyChange keys = { 0 };

        if (job_keys_register(j, storage, plan != NULL, &keys, &why) < 0)
                warn(j, plan, why.text);
        VEC_EACH (node, &keys.nodes) {
                if (plan)
                        add_to_plan(plan, "changes",
                                    MSG(NODE_REGISTERS_RESERVATION_KEY,
                                        "node %s registers its reservation key on each LUN that lacks it"),
                                    *node);
                else
                        job_log(j, "node %s: registered its reservation key", *node);
        }
        VEC_EACH (text, &keys.warnings)
                warn(j, plan, *text);
}

static int manage(Job *j, const ManageCall *m, json_object *plan, struct storaged_error *err)
{
        TRY(check_nodes(j, m, plan, err));
        TRY(check_guests(j, m, err));
        TRY(prepare(j, m, plan, err));
        TRY(plan ? plan_switch(j, m->storage, plan, err) : set_switch(j, m, err));
        register_keys(j, m->storage, plan);
        return plan ? plan_leases(j, m->storage, plan, err) : job_manage_reconcile(j, m->storage, true, err);
}

static int withdraw_keys(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(key_change_deinit) KeyChange keys = { 0 };

        TRY(job_keys_withdraw(j, storage, &keys, err));
        VEC_EACH (node, &keys.nodes)
                job_log(j, "node %s: has no reservation key on the storage now", *node);
        VEC_EACH (text, &keys.warnings)
                warn(j, NULL, *text);
        return 0;
}

static int unmanage(Job *j, const ManageCall *m, struct storaged_error *err)
{
        TRY(job_own_code_check(j, m->storage, m->is_forced, err));
        TRY(MODULES_CHECK(before_unmanage, j, m->storage, m->is_forced, err));
        TRY(set_switch(j, m, err));
        TRY(warn_of_locks(j, m, err));
        TRY(job_manage_reconcile(j, m->storage, false, err));
        return withdraw_keys(j, m->storage, err);
}

static int make_plan(Job *j, const ManageCall *m, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = JSON_OBJECT(J_VALUE("changes", json_array()), J_VALUE("warnings", json_array()));

        TRY(manage(j, m, plan, err));
        *ret = TAKE(plan);
        return 0;
}

int job_manage_run(Job *j, const ManageCall *call, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (!pve_is_host(c))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(NODE_NOT_RUN_PVE, "node '%s' does not run Proxmox VE: only its storages are managed"),
                        c->node);
        if (!find(c, call->storage, err))
                return err->code;
        TRY(membership_check_quorum(c->members, err));
        if (call->is_dry_run)
                return make_plan(j, call, ret, err);
        TRY(job_become_task(j, &(TaskSpec) { call->user, call->storage }, err));
        TRY(job_hold_lock(j, LOCK_NAME, LOCK_WAIT_LONG_USEC, err));
        return call->is_managed ? manage(j, call, NULL, err) : unmanage(j, call, err);
}

int job_manage_query(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        int r;

        if (!find(job_get_core(j), storage, err))
                return err->code;
        r = TRY(job_managed_get(j, storage, err));
        *ret = JSON_OBJECT(J_BOOL01("managed", r > 0));
        return 0;
}
