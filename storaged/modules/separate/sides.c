/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether each storage ends up with the leaving node or with the cluster. A storage that is restricted to the
 * node leaves with it. Any other shared storage stays with the cluster. Both sides keep the storages that are not
 * shared.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/storage/definition.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/members/runtime.h"
#include "modules/separate/parts.h"

#define SPREAD_TIMEOUT_S 30
#define LIBVIRT_TIMEOUT_S 120 /* after a boot, libvirtd may start later than storaged */

bool side_lists(const StorageConfig *s, const char *node)
{
        return s->nodes.n == 0 || strlist_has(&s->nodes, node);
}

bool side_is_node(const StorageConfig *s, const char *node)
{
        return s->nodes.n == 1 && side_lists(s, node);
}

bool side_is_cluster(const StorageConfig *s, const char *node)
{
        return s->is_shared && !side_is_node(s, node);
}

bool side_is_provable(const StorageConfig *s)
{
        return s && !s->is_disabled && !s->broken && s->type && s->type->has_plugin && s->type->has_identify;
}

bool side_has_sessions(const Job *j, const SeparateStorage *row)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, row->id);

        return side_is_provable(s) && storage_has_sessions(s);
}

int side_get_others(const Core *c, const StorageConfig *s, const char *node, StrList *ret, struct storaged_error *err)
{
        (void) err;
        MEMBER_EACH (m, c->members)
                if (!str_eq(m->name, node) && (!s || side_lists(s, m->name)))
                        strlist_append(ret, m->name);
        return 0;
}

static void add_row(const StorageConfig *s, const char *node, SeparateStorages *rows)
{
        SeparateStorage row = {
                .id = xstrdup(s->id),
                .type = xstrdup(s->type_name),
                .vg = xstrdup(storage_get_volume_group(s)),
                .nodes = strlist_join(&s->nodes, ","),
                .is_listed = side_lists(s, node),
        };

        alloc_check(row.nodes);
        VEC_APPEND(rows, row);
}

int side_collect(Job *j, bool (*is_wanted)(const StorageConfig *s, const char *node), const char *node,
                 SeparateStorages *rows, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        TRY(job_read_config(j, err));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if ((!is_wanted || is_wanted(s, node)) && !separate_storages_find(rows, s->id))
                        add_row(s, node, rows);
        }
        return 0;
}

/* --- removing storages and changing their node lists in storage.cfg */

int side_remove_storage(Job *j, const char *id, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "removing storage '%s'", id);

        if (!call)
                return err->code;
        definition_remove(job_get_core(j), id, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* Sets the storage's option `nodes`. An empty list means all nodes. */
static int set_nodes(Job *j, const char *id, const StrList *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList remove = STRLIST_INIT;
        AUTO(freep) char *text = strlist_join(nodes, ",");
        const struct storaged_pair pair = { "nodes", text };
        DefinitionChange change = { .id = id,
                                    .pairs = &pair,
                                    .n_pairs = nodes->n > 0,
                                    .remove = nodes->n > 0 ? NULL : &remove,
                                    .is_forced = true };
        JobCall *call;

        if (!text)
                return error_oom(err);
        strlist_append(&remove, "nodes");
        call = job_call_new(j, err, "changing the nodes of storage '%s'", id);
        if (!call)
                return err->code;
        definition_update(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* Lists the nodes that may use the storage. `is_with` says whether `node` is included or left out. */
static int list_nodes(const Core *c, const StorageConfig *s, const char *node, bool is_with, StrList *ret,
                      struct storaged_error *err)
{
        int r = s->nodes.n == 0 ? side_get_others(c, NULL, node, ret, err) : 0;

        for (size_t i = 0; r >= 0 && i < s->nodes.n; i++)
                if (!str_eq(s->nodes.items[i], node))
                        strlist_append(ret, s->nodes.items[i]);
        if (r < 0)
                return error_oom(err);
        if (is_with)
                strlist_append(ret, node);
        return 0;
}

/*
 * Returns true if the storage is meant for all nodes: it had no option `nodes` before the separation, and nobody has
 * excluded a cluster member since.
 */
static bool is_for_all(const Core *c, const Separation *s, const StorageConfig *storage)
{
        const SeparateStorage *before = separate_storages_find(&s->storages, storage->id);

        MEMBER_EACH (m, c->members)
                if (!str_eq(m->name, s->node) && !side_lists(storage, m->name))
                        return false;
        return before && str_eq(before->nodes, "");
}

int side_set_listed(Job *j, const Separation *s, const char *id, bool is_listed, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *storage = config_find(c->config, id);

        if (!storage || side_lists(storage, s->node) == is_listed || side_is_node(storage, s->node))
                return 0;
        if (!is_listed || !is_for_all(c, s, storage))
                TRY(list_nodes(c, storage, s->node, is_listed, &nodes, err));
        return set_nodes(j, id, &nodes, err);
}

typedef struct Listing {
        const char *node, *id;
        bool is_logged;
} Listing;

static int check_listed(Job *j, void *listing, struct storaged_error *err)
{
        Listing *l = listing;
        const NodeCall call = { l->node, "GET", { "storage" }, .query = { { "storage", l->id } } };
        AUTO_JSON *rows = NULL;
        int r = job_node_call(j, &call, &rows, err);

        if (r < 0 && r != -ENOENT)
                return r;
        if (json_get_bool(json_find_row(rows, "storage", l->id), "enabled", false))
                return 0;
        if (!l->is_logged)
                job_log(j, "  waiting for node %s to read the definition of storage '%s'", l->node, l->id);
        l->is_logged = true;
        return error_set(err, -ETIMEDOUT,
                         MSG(NOT_READ_NEW_DEFINITION_STORAGE,
                             "node '%s' has not read the new definition of storage '%s': check "
                             "its cluster file system, then repeat the command"),
                         l->node, l->id);
}

int side_wait_listed(Job *j, const char *node, const char *id, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, id);

        if (!side_is_provable(s) || !side_lists(s, node))
                return 0;
        return job_retry(j, SPREAD_TIMEOUT_S, check_listed, &(Listing) { .node = node, .id = id }, err);
}

int sides_split(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(side_collect(j, side_is_cluster, s->node, &s->storages, err));
        for (size_t i = 0; i < s->storages.n; i++)
                TRY(luns_note(j, s->node, false, &s->storages.items[i], err));
        TRY(separation_save(j, s, err));
        for (size_t i = 0; i < s->storages.n; i++)
                /*
                 * Keep the node on storages with iSCSI or NVMe sessions for now, because detach_release() still needs
                 * their LUNs.
                 */
                if (!side_has_sessions(j, &s->storages.items[i]))
                        TRY(side_set_listed(j, s, s->storages.items[i].id, false, err));
        return separation_found(s, MSG(NO_SHARED_STORAGE_LISTS_NODE, "no shared storage lists node %s any more"),
                                s->node);
}

int sides_join(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(job_read_config(j, err));
        for (size_t i = 0; i < s->storages.n; i++)
                if (s->storages.items[i].is_listed)
                        TRY(side_set_listed(j, s, s->storages.items[i].id, true, err));
        for (size_t i = 0; i < s->storages.n; i++)
                TRY(side_wait_listed(j, s->node, s->storages.items[i].id, err));
        return 0;
}

static int forget_login(Job *j, void *id, struct storaged_error *err)
{
        return job_ceph_login_forget(j, id, err);
}

/* Removes a storage of the other side, or corrects its list of nodes. Returns 1 if the storage was removed. */
static int clean_one(Job *j, const Separation *s, char *id, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *storage = config_find(c->config, id);

        if (!storage)
                return 0;
        if (s->is_alone ? side_is_cluster(storage, s->node) || !side_lists(storage, s->node)
                        : side_is_node(storage, s->node))
                return job_retry(j, LIBVIRT_TIMEOUT_S, forget_login, id, err) < 0 || side_remove_storage(j, id, err) < 0
                               ? err->code
                               : 1;
        if (!storage->type || storage->broken)
                return 0;
        if (storage->nodes.n == 0 || side_is_node(storage, s->node))
                return 0;
        if (s->is_alone)
                strlist_append(&nodes, s->node);
        return s->is_alone || is_for_all(c, s, storage) ? set_nodes(j, id, &nodes, err)
                                                        : side_set_listed(j, s, id, false, err);
}

int sides_clean(Job *j, void *separation, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf removed = STRBUF_INIT;
        AUTO(separate_storages_deinit) SeparateStorages rows = { 0 };
        Separation *s = separation;
        int r = TRY(side_collect(j, NULL, s->node, &rows, err));

        /*
         * Leave storage.cfg alone if the departed node is in a cluster again, because the file may now be another
         * cluster's. Proxmox VE lets a node join without asking storaged.
         */
        if (s->is_alone && membership_is_cluster(job_get_core(j)->members))
                return separation_found(s, "the node is in a cluster again, so storage.cfg stays as it is");
        /*
         * Handle the storages on volume groups first, because a storage can't be removed while another has it as its
         * `base`.
         */
        for (size_t i = 0; r >= 0 && i < 2 * rows.n; i++) {
                const SeparateStorage *row = &rows.items[i % rows.n];

                r = (row->vg != NULL) == (i < rows.n) ? clean_one(j, s, row->id, err) : 0;
                if (r > 0)
                        strbuf_addf(&removed, " %s", row->id);
        }
        if (r < 0)
                return r;
        return separation_found(s, MSG(REMOVED_STORAGE_CFG, "removed from storage.cfg:%s"),
                                removed.data ? removed.data : " none");
}
