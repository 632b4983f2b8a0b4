/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 *   manage:    check all nodes → prepare their LVM → check their guests' volumes → set the switch → each node takes
 *              leases and deactivates
 *   unmanage:  clear LVM's activation-skip flags → clear the switch → each node drops its leases
 *
 * The switch comes first, so that no guest starts in the old way while the nodes work. Each step does only what is
 * missing, so the command finishes what an interrupted one has left.
 */
#include "modules/proxmox/manage.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/module.h"
#include "core/storage/sharing.h"
#include "core/volume/managed.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/thin-nodes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define LOCK_NAME "storaged-managed"

static const StorageConfig *find(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                (void) error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        return s;
}

int job_manage_prepare_hosts(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = type_find_action(s->type, "host-setup") ? job_act_on_nodes_of(j, s, NULL, "host-setup", &answers, err)
                                                        : 0;

        for (size_t i = 0; r >= 0 && i < answers.n; i++)
                if (answers.items[i].err.code < 0)
                        return error_set(err, answers.items[i].err.code,
                                         MSG(CANNOT_PREPARE_NODE, "can't prepare node '%s': %.800s"),
                                         answers.items[i].node, answers.items[i].err.text);
        return r;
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
        if (sharing_list_nodes(job_get_core(j), s, &nodes) < 0 || str_printf(&path, "/storage/%s/managed", storage) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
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

/* --- the task that runs `manage` or `unmanage` for the cluster */

static int check_nodes(Job *j, const ManageCall *m, struct storaged_error *err)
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
        r = job_pve_require(j, s->type->name, NULL, m->is_forced ? &offline : NULL, &why);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_MANAGE_STORAGE, "can't manage storage '%s': %.700s%s"), m->storage,
                                 why.text, r == -EHOSTDOWN ? ", or pass over it with --force" : "");
        for (size_t i = 0; i < offline.n; i++)
                job_log(j, "warning: node %s is offline: repeat this command when it is back", offline.items[i]);
        return 0;
}

static int prepare(Job *j, const ManageCall *m, struct storaged_error *err)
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
        return job_manage_prepare_hosts(j, s, err);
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

static int check_thin(Job *j, const ManageCall *m, struct storaged_error *err)
{
        const StorageConfig *s = find(job_get_core(j), m->storage, err);
        int r = s ? job_thin_is_used(j, s, NULL, err) : err->code;

        if (r > 0 && !m->is_forced)
                return error_set(
                        err, -EBUSY,
                        MSG(THIN_DISKS_PVE_OWN_CODE,
                            "storage '%s' is thin or has thin disks, on which Proxmox VE's own code can't start "
                            "guests: set --thin 0 and convert the disks with `pvesm move`, or use --force"),
                        m->storage);
        if (r > 0)
                job_log(j, "warning: guests with thin disks on storage '%s' can no longer start", m->storage);
        if (r < 0)
                return r;
        return 0;
}

static int change(Job *j, const ManageCall *m, struct storaged_error *err)
{
        if (m->is_managed) {
                TRY(check_nodes(j, m, err));
                TRY(prepare(j, m, err));
                TRY(check_guests(j, m, err));
        } else {
                TRY(check_thin(j, m, err));
                TRY(MODULES_CHECK(before_unmanage, j, m->storage, m->is_forced, err));
        }
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(job_managed_set(j, m->storage, m->is_managed, err));
        (void) fault_point("manage.switched");
        job_log(j, "storage '%s' is %s", m->storage, m->is_managed ? "managed" : "not managed");
        if (m->is_managed)
                MODULES_NOTIFY(after_manage, j, config_find(job_get_core(j)->config, m->storage));
        if (!m->is_managed)
                TRY(warn_of_locks(j, m, err));
        return job_manage_reconcile(j, m->storage, m->is_managed, err);
}

int job_manage_run(Job *j, const ManageCall *call, struct storaged_error *err)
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
        TRY(job_become_task(j, &(TaskSpec) { call->user, call->storage }, err));
        TRY(job_hold_lock(j, LOCK_NAME, LOCK_WAIT_LONG_USEC, err));
        return change(j, call, err);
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
