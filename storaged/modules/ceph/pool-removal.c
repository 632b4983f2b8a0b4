/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pool goes before its storages, because one of them may have the only key with which it can be removed. */
#include "modules/ceph/pool-removal.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/action.h"
#include "core/storage/definition.h"
#include "modules/ceph/clusters.h"
#include "wire/json.h"

/* The caller may name monitors that no storage has, so the cluster itself is asked for its id. */
static int ask_for_login(Job *j, const Pairs *args, json_object **ret, struct storaged_error *err)
{
        static const char *const keys[] = { "monhost", "username", "keyring" };
        struct storaged_pair connection[ELEMENTSOF(keys)];
        ActionCall action = { "rbd", "ceph-login", .args = connection };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (pairs_get(args, keys[i]))
                        connection[action.n_args++] = (struct storaged_pair) { keys[i], pairs_get(args, keys[i]) };
        return job_act_here(j, &action, ret, err);
}

static int list_storages(Job *j, const PoolRemoval *spec, const Pairs *args, StrList *ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
        AUTO_JSON *login = NULL;

        TRY(ask_for_login(j, args, &login, err));
        alloc_check(ceph_get_storages(job_get_core(j), args, json_get_string(login, "fsid"), spec->pool, &names) >= 0);
        if (names.len == 0)
                return 0;
        if (!spec->removes_storages)
                return error_set_param(err, -EBUSY, "name",
                                       MSG(POOL_USED_STORAGE, "pool '%s' is used by storage %s: remove that first"),
                                       spec->pool, names.data);
        alloc_check(strlist_split(ret, names.data, ", ") >= 0);
        return 0;
}

/* The comparison of monitors errs on the side of a refusal, and must not choose what is removed. */
static int check_same_cluster(const Core *c, const Pairs *args, const char *storage, struct storaged_error *err)
{
        const char *ours = pairs_get(args, "monhost");
        const char *theirs = storage_config_get(config_find(c->config, storage), "monhost");

        if (ceph_clusters_find_fsid(ceph_clusters_get(c), theirs) || str_eq(ours ?: "", theirs ?: ""))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(STORAGE_MAY_USE_POOL,
                             "storage '%s' has a pool of this name, and it is unknown on which Ceph cluster: "
                             "make it work, or remove it first"),
                         storage);
}

static int remove_storage(Job *j, const char *storage, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "removing storage '%s'", storage);

        if (!call)
                return err->code;
        definition_remove(job_get_core(j), storage, job_call_on_reply, call);
        TRY(job_call_wait(call, job_stop_at_end, NULL, NULL, err));
        job_log(j, "removed storage %s", storage);
        return 0;
}

int job_ceph_pool_remove(Job *j, const PoolRemoval *spec, StrList *ret_storages, struct storaged_error *err)
{
        AUTO(pairs_deinit) Pairs args = { 0 };

        TRY(job_ceph_clusters_update(j, err));
        TRY(ceph_get_args(job_get_core(j), &args, &spec->call, err));
        TRY(list_storages(j, spec, &args, ret_storages, err));
        VEC_EACH (storage, ret_storages)
                TRY(check_same_cluster(job_get_core(j), &args, *storage, err));
        if (!spec->call.is_direct)
                TRY(job_become_task(j, &(TaskSpec) { spec->call.user }, err));
        TRY(job_act_here(j, &(ActionCall) { "rbd", spec->call.action, .args = args.items, .n_args = args.n }, NULL,
                         err));
        if (spec->is_dry_run)
                return 0;
        job_undo(j);
        VEC_EACH (storage, ret_storages)
                TRY(remove_storage(j, *storage, err));
        return 0;
}
