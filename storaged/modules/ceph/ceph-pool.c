/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates a pool and, if wanted, a storage on it: the action makes the pool and its Ceph user, then the storage is
 * defined. If that fails, pool and user are removed again. The action notes what it begins in a file that stays until
 * the storage is defined: if storaged is killed before, the next create of that name removes what it finds first.
 */
#include "modules/ceph/ceph.h"

#include <errno.h>
#include <stdlib.h>

#include "base/fault.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/pve-ceph.h"
#include "core/config/secret.h"
#include "core/job/job.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "core/storage/definition.h"
#include "modules/ceph/record-kinds.h"

typedef struct NewPool {
        Pairs args; /* of the action */
        const char *pool;
        char *data_pool;
        char *note;          /* the action's file (plugins/rbd/admin-pool-intent.c) */
        bool is_note_old;    /* storaged was killed after it had defined the storage: nothing is to be undone */
        const char *storage; /* NULL: only the pool is wanted */
        const char *content;
        char *keyring;
} NewPool;

static void new_pool_deinit(NewPool *p)
{
        pairs_deinit(&p->args);
        free(p->data_pool);
        free(p->note);
        free(p->keyring);
}

static int define_storage(Job *j, const NewPool *p, struct storaged_error *err)
{
        const struct storaged_pair all[] = { { "pool", p->pool },
                                             { "username", pairs_get(&p->args, "client") },
                                             { "data-pool", p->data_pool },
                                             { "monhost", pairs_get(&p->args, "monhost") },
                                             { "content", p->content } };
        struct storaged_pair pairs[sizeof(all) / sizeof(all[0])];
        DefinitionChange change = { .id = p->storage, .type = "rbd", .pairs = pairs };
        JobCall *call = job_call_new(j, err, "defining storage '%s'", p->storage);

        if (!call)
                return err->code;
        for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
                if (all[i].value)
                        pairs[change.n_pairs++] = all[i];
        definition_add(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

static int destroy_pool(Job *j, const NewPool *p, const char *pool, const char *client)
{
        static const char *const connection[] = { "monhost", "username", "keyring" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        struct storaged_pair args[5] = { { "pool-name", pool } };
        ActionCall action = { .type = "rbd", .action = "ceph-pool-destroy", .args = args, .n_args = 1 };
        int r;

        for (size_t i = 0; i < 3; i++)
                if (pairs_get(&p->args, connection[i]))
                        args[action.n_args++] =
                                (struct storaged_pair) { connection[i], pairs_get(&p->args, connection[i]) };
        if (client)
                args[action.n_args++] = (struct storaged_pair) { "client", client };
        r = job_act_here(j, &action, NULL, &err);
        if (r < 0)
                job_log(j, "can't remove the new pool %s: %s", pool, err.text);
        return r;
}

static int remove_file(Core *c, void *path, struct storaged_error *err)
{
        (void) c, (void) err;
        return fs_unlink(path);
}

static void undo(Job *j, const NewPool *p)
{
        int r, r_data = 0;

        job_undo(j);
        r = destroy_pool(j, p, p->pool, pairs_get(&p->args, "client"));
        if (p->data_pool)
                r_data = destroy_pool(j, p, p->data_pool, NULL);
        if (r == -ECANCELED || r_data == -ECANCELED)
                return; /* storaged ends; perhaps the storage is defined after all */
        if (p->keyring)
                (void) job_in_io_thread(j, remove_file, p->keyring, NULL);
        if (r >= 0 && r_data >= 0)
                (void) job_in_io_thread(j, remove_file, p->note, NULL);
}

static int create(Job *j, const NewPool *p, struct storaged_error *err)
{
        ActionCall action = { .type = "rbd", .action = "ceph-pool-create", .args = p->args.items, .n_args = p->args.n };
        int r;

        if (p->is_note_old)
                (void) job_in_io_thread(j, remove_file, p->note, NULL);
        r = job_act_here(j, &action, NULL, err);
        if (r < 0 || !p->storage)
                return r;
        (void) fault_point("ceph.pool.made");
        r = define_storage(j, p, err);
        if (r < 0) {
                job_log(j, "can't define storage %s, removing the new pool %s: %s", p->storage, p->pool, err->text);
                undo(j, p);
                return r;
        }
        (void) fault_point("ceph.pool.defined");
        (void) job_in_io_thread(j, remove_file, p->note, NULL);
        job_log(j, "storage %s is defined on pool %s", p->storage, p->pool);
        return 0;
}

/*
 * The storage gets a Ceph user of its own, whose key opens this pool and nothing else. On Proxmox VE's own cluster it
 * uses the administrator, as with `pveceph`, unless the caller names a user.
 */
static int prepare_user(Core *c, NewPool *p, const char *id)
{
        int r = 0;

        if (!pairs_get(&p->args, "client")) {
                if (!pairs_get(&p->args, "monhost") && pve_ceph_exists(&c->paths))
                        return 0;
                r = pairs_add(&p->args, "client", id);
        }
        if (r >= 0)
                r = secret_prepare_file(&c->paths, "rbd", id, "keyring", &p->keyring);
        if (r < 0)
                return r;
        return pairs_add(&p->args, "client-keyring", p->keyring);
}

static int prepare_storage(Core *c, NewPool *p, const CephPoolCreate *create, struct storaged_error *err)
{
        const char *id = create->add_storage;
        int r;

        if (!id)
                return 0;
        if (config_find(c->config, id))
                return error_set_param(err, -EEXIST, "add-storage",
                                       MSG(STORAGE_EXISTS_ALREADY, "storage '%s' exists already"), id);
        r = prepare_user(c, p, id);
        if (r >= 0)
                r = pairs_add(&p->args, "keep-note", "1");
        return r < 0 ? error_set_param(err, r, "add-storage",
                                       PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), id, strerror(-r))
                     : 0;
}

static int new_pool_init(Core *c, NewPool *p, const CephPoolCreate *create, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf users = STRBUF_INIT;
        int r = ceph_get_args(c, &p->args, &create->call, err);

        if (r >= 0)
                r = ceph_get_storages(c, &p->args, NULL, create->pool, &users);
        p->pool = create->pool;
        p->storage = create->add_storage;
        p->content = create->content;
        p->is_note_old = users.len > 0;
        if (r >= 0)
                r = record_path(&c->paths, &new_pool_record_kind, create->pool, &p->note);
        if (r >= 0 && create->is_erasure)
                r = str_printf(&p->data_pool, "%s-data", create->pool);
        return r < 0 ? r : prepare_storage(c, p, create, err);
}

int job_ceph_pool_create(Job *j, const CephPoolCreate *spec, struct storaged_error *err)
{
        AUTO(new_pool_deinit) NewPool p = { 0 };
        int r = new_pool_init(job_get_core(j), &p, spec, err);

        if (r < 0 && err->code == 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(r);
        TRY(job_become_task(j, &(TaskSpec) { spec->call.user }, err));
        return create(j, &p, err);
}
