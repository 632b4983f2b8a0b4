/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the leaving node's access to the shared storages. First the node releases each storage, and then the storage is
 * told to refuse the node.
 */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/nodes/everywhere.h"
#include "core/storage/identity.h"
#include "core/storage/storage.h"
#include "modules/fencing/cutoff.h"
#include "modules/separate/parts.h"

#define TIMEOUT_USEC (60 * USEC_PER_SEC)
#define DEACTIVATE_TRIES 20u

typedef int (*storage_fn)(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err);

static const StorageConfig *find_storage(const Job *j, const SeparateStorage *row)
{
        return config_find(job_get_core(j)->config, row->id);
}

static int each_storage(Job *j, Separation *s, storage_fn fn, struct storaged_error *err)
{
        TRY(job_read_config(j, err));
        for (size_t i = 0; i < s->storages.n; i++)
                if (side_is_provable(find_storage(j, &s->storages.items[i])))
                        TRY(fn(j, s, &s->storages.items[i], err));
        return 0;
}

/* Deactivates a storage, with retries: the storage's own worker is also unmounting it, and may still have it open. */
int deactivate_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        const StorageCall call = { .op = "deactivate", .fd = -1, .timeout_usec = TIMEOUT_USEC };
        int r = TRY(job_read_config(j, err));

        (void) ret;
        for (unsigned n = 1; r >= 0; n++) {
                const StorageConfig *s = config_find(job_get_core(j)->config, json_get_string(args, "storage") ?: "");

                r = side_is_provable(s) ? job_worker(j, s->type, s, &call, NULL, err) : 0;
                if (r >= 0 || r == -EOPNOTSUPP)
                        return 0;
                if (r != -ETIMEDOUT && n < DEACTIVATE_TRIES)
                        r = TRY(job_sleep(j, 500 * USEC_PER_MSEC, err));
        }
        return r;
}

static int release(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        const char *text =
                storage_has_trait(find_storage(j, row), STORAGED_TRAIT_MOUNTED) ? "unmounted" : "deactivated";
        AUTO_JSON *args = json_struct_new(separate_storage_fields, row);
        int r = TRY(args ? ask_work(j, s->node, WORK_DEACTIVATE, args, NULL, err) : error_oom(err));

        if (row->vg) {
                text = row->wwids.n > 0 ? MSG(LOCKS_STOPPED_LUNS_REMOVED, "locks stopped, LUNs removed")
                                        : "locks stopped";
                r = luns_switch_locks(j, s->node, row, false, err);
                /*
                 * Withdraw the node's reservation key. A failure is only logged, because not every array supports
                 * reservations, and the next step preempts a key that remains.
                 */
                if (r > 0 && job_cutoff_withdraw(j, s->node, row->id, err) < 0)
                        separation_log(j, s, "  %s: %s", row->id, err->text);
                if (r >= 0)
                        r = TRY(luns_release(j, s->node, row, err));
        }
        if (r < 0)
                return r;
        separation_log(j, s, "  %s: %s", row->id, text);
        str_assign(&row->released, text);
        return separation_save(j, s, err);
}

static int attach(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        int r = 0;

        if (row->wwids.n > 0) {
                r = luns_rescan(j, s->node, row, err);
                if (r == 0 && row->is_listed)
                        return error_set(err, -ENODEV,
                                         MSG(NODE_NOT_SEE_LUNS_STORAGE,
                                             "node '%s' does not see the LUNs of storage '%s': map "
                                             "them to it again, then repeat abort"),
                                         s->node, row->id);
                if (r > 0)
                        r = luns_restore(j, s->node, row, err);
        }
        free(TAKE(row->released));
        return r >= 0 && row->is_listed && row->vg ? luns_switch_locks(j, s->node, row, true, err) : r;
}

/*
 * Releases a storage unless it has iSCSI or NVMe sessions. Storages with sessions are released last and restored first,
 * because the volume groups of other storages may be on their LUNs.
 */
static int release_early(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        return side_has_sessions(j, row) ? 0 : release(j, s, row, err);
}

static int log_out(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        if (!side_has_sessions(j, row))
                return 0;
        TRY(side_set_listed(j, s, row->id, false, err));
        return release(j, s, row, err);
}

static int log_in(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        AUTO(freep) char *section = identity_section(find_storage(j, row));
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        EverywhereCall call = { .nodes = (const char *const[]) { s->node, NULL },
                                .method = "POST",
                                .path = "/identity" };

        if (!side_has_sessions(j, row) || !row->is_listed)
                return 0;
        everywhere_add_param(&form, "storage", row->id);
        everywhere_add_param(&form, "config", section ?: "");
        everywhere_add_param(&form, "use", "1");
        call.form = form.data;
        if (!section || strbuf_error(&form) < 0)
                return error_oom(err);
        TRY(side_set_listed(j, s, row->id, true, err));
        return job_ask(j, &call, &answers, err);
}

int detach_release(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(each_storage(j, s, release_early, err));
        TRY(each_storage(j, s, log_out, err));
        return separation_found(s, MSG(NODE_RELEASED_ALL_SHARED_STORAGES, "node %s has released all shared storages"),
                                s->node);
}

int detach_attach(Job *j, void *s, struct storaged_error *err)
{
        TRY(each_storage(j, s, log_in, err));
        return each_storage(j, s, attach, err);
}

static bool is_own_in_cluster(const StorageConfig *s, const char *node)
{
        return side_is_node(s, node) && storage_get_traits(s)->cluster_id_length > 0;
}

/*
 * Returns 1 if the leaving node keeps, or may keep, a storage in the same storage cluster (such as Ceph) as `shared`.
 * Cutting the node off from `shared`, as with Ceph's blocklist, would affect that whole cluster, and stop the guests on
 * the kept storage. The cluster is recognized by its id, with which the identity of such a storage begins.
 */
static int keeps_same_cluster(Job *j, const Separation *s, const SeparateStorage *shared, struct storaged_error *err)
{
        size_t id_length = storage_get_traits(find_storage(j, shared))->cluster_id_length;
        AUTO(separate_storages_deinit) SeparateStorages own = { 0 };

        if (id_length > 0)
                TRY(side_collect(j, is_own_in_cluster, s->node, &own, err));
        for (size_t i = 0; i < own.n; i++) {
                AUTO(separate_probe_deinit) SeparateProbe a = { 0 }, b = { 0 };

                (void) probe_storage(j, s->node, own.items[i].id, "look", NULL, &a, err);
                (void) probe_storage(j, job_get_core(j)->node, shared->id, "look", NULL, &b, err);
                const bool are_known = a.id && *a.id && b.id && *b.id;
                if (!are_known || strncmp(a.id, b.id, id_length) == 0)
                        return 1;
        }
        return 0;
}

/*
 * Makes a storage refuse the leaving node. A failure does not end the step, because the administrator can revoke the
 * access by hand, and `verify` checks the result.
 */
static int cut_off(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        CutoffProof proof = { 0 };
        int r = TRY(keeps_same_cluster(j, s, row, err));

        r = job_cutoff_storage(j, s->node, row->id, r > 0 ? CUTOFF_KEEP_CEPH : 0, &proof, err);
        if (r == -ECANCELED)
                return r;
        if (r < 0)
                (void) separation_found(
                        s, MSG(SOME_STORAGES_NEED_NODE_ACCESS, "some storages need the node's access revoked by hand"));
        row->is_by_hand = r < 0;
        free(TAKE(row->cut_off));
        row->cut_off = xasprintf("%s: %s", r < 0 ? MSG(TO_DO_BY_HAND, "to do by hand") : proof.method,
                                 r < 0 ? err->text : proof.text);
        separation_log(j, s, "  %s: %s", row->id, row->cut_off);
        return separation_save(j, s, err);
}

static int let_in(Job *j, Separation *s, SeparateStorage *row, struct storaged_error *err)
{
        int r = job_cutoff_undo(j, s->node, row->id, err);

        free(TAKE(row->cut_off));
        row->is_by_hand = false;
        return r == -EOPNOTSUPP ? 0 : r;
}

int detach_cut_off(Job *j, void *s, struct storaged_error *err)
{
        (void) separation_found(s, MSG(ALL_SHARED_STORAGES_CONFIRMED, "all shared storages have confirmed it"));
        return each_storage(j, s, cut_off, err);
}

int detach_let_in(Job *j, void *s, struct storaged_error *err)
{
        return each_storage(j, s, let_in, err);
}
