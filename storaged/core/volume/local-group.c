/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that uses a volume group through a local storage says so in the cluster directory, with the group's UUID and
 * LUNs. Before a node activates or changes a volume, it asks the other users of the same group whether they hold it.
 * A group on a node's own disks has no other user, so its guests depend on no other node.
 */
#include "core/volume/local-group.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/guard.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/node-call.h"
#include "core/record-kinds.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "core/storage/storage.h"
#include "core/volume/held.h"
#include "core/volume/lease.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define ACTIVATE_TIMEOUT_USEC (70 * USEC_PER_SEC)

/* The volume that is about to be activated or changed. */
typedef struct Wanted {
        Core *core;
        const char *volid, *volname;
        char storage[STORAGE_ID_MAX];
        bool is_local;      /* its storage is not shared */
        bool can_be_shared; /* its storage's type has the property `shared`, unlike a thin pool */
} Wanted;

/* --- the records that say which node uses which group */

static bool is_local_group(const StorageConfig *s)
{
        return storage_get_volume_group(s) && !s->is_shared;
}

/* Describes this node's use of the storage's group. Returns a new record, or NULL if the group has a lock manager. */
static json_object *describe_use(const Core *c, const StorageConfig *s)
{
        AUTO(vg_record_deinit) VgRecord group = { 0 };
        AUTO_JSON *luns = json_array();

        group_read_record(c, s, &group);
        if (group.has_locks)
                return NULL;
        for (size_t i = 0; i < group.n_pvs; i++)
                if (group.pvs[i].lun[0])
                        alloc_check(json_push_unique(luns, group.pvs[i].lun) >= 0);
        return JSON_OBJECT(J_UINT("version", 1), J_STRING("node", c->node), J_STRING("storage", s->id),
                           J_STRING("vgname", storage_get_volume_group(s)), J_STRING("uuid", group.uuid),
                           J_VALUE("luns", TAKE(luns)));
}

enum group_match local_group_compare(json_object *a, json_object *b)
{
        const char *uuid = json_get_string(a, "uuid");

        if (!*uuid || !str_eq(uuid, json_get_string(b, "uuid")))
                return GROUP_DIFFERENT;
        if (json_count_rows(json_get(a, "luns")) == 0 || json_count_rows(json_get(b, "luns")) == 0)
                return GROUP_SAME_UUID;
        JSON_EACH (ours, json_get(a, "luns"))
                JSON_EACH (theirs, json_get(b, "luns"))
                        if (json_object_equal(ours, theirs))
                                return GROUP_SAME_LUNS;
        return GROUP_DIFFERENT;
}

static int publish_use(Job *j, json_object *use, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("%s@%s", json_get_string(use, "storage"), json_get_string(use, "node"));
        AUTO_JSON *stored = NULL;

        TRY(job_record_read(j, &group_use_record_kind, name, &stored, err));
        if (stored && str_eq(json_text(stored), json_text(use)))
                return 0;
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        return job_record_write(j, &group_use_record_kind, name, use, NULL, err);
}

/* --- checking the other users of a group */

/* Whether a storage on the volume's group is local. An explicit `shared 0` says that no node has to be asked. */
static bool needs_check(const Core *c, const StorageConfig *s)
{
        if (!storage_get_volume_group(s) || !membership_is_cluster(c->members))
                return false;
        if (!s->is_shared)
                return !storage_config_get(s, "shared");
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *other = c->config->storages[i];

                if (is_local_group(other) && str_eq(storage_get_volume_group(other), storage_get_volume_group(s)))
                        return true;
        }
        return false;
}

/* Returns 1 if the node has the volume open, or has its lease under `storage`, and else 0. */
static int is_held_on(Job *j, const Wanted *v, const char *vg, const char *node, const char *storage,
                      struct storaged_error *err)
{
        const char *lv = volname_canonical(v->volname);
        AUTO(freep) char *volid = xasprintf("%s:%s", storage, lv);
        const NodeCall call = { node, "GET", { "storage", storage, "holders" }, { { "volume", volid } } };
        const Member *m = membership_find(v->core->members, node);
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *holders = NULL;
        const StorageConfig *s;
        int r;

        if (!m) /* a node that was removed from the cluster counts as switched off */
                return 0;
        if (!m->is_online)
                return error_set(err, -EHOSTDOWN, "node '%s' is offline", node);
        TRY(job_group_ask_active(j, vg, (const char *const[]) { node, NULL }, &answers, err));
        if (!answers.items[0].data)
                return error_set(err, -EHOSTDOWN, "%s", answers.items[0].err.text);
        if (group_is_open(&answers.items[0], lv))
                return 1;
        s = config_find(v->core->config, storage);
        if (!s || !storage_config_is_enabled_on(s, node))
                return 0;
        r = job_node_call(j, &call, &holders, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        JSON_EACH (holder, holders)
                if (str_eq(json_get_string(holder, "what"), "lease") && str_eq(json_get_string(holder, "node"), node))
                        return 1;
        return 0;
}

static int refuse_unknown(const Wanted *v, const char *storage, const struct storaged_error *why,
                          struct storaged_error *err)
{
        return error_set(err, -EBUSY,
                         "another node may use volume '%s' (%.400s), and storage '%s' has no cluster-wide leases: run "
                         "`pvesm set %s --shared 1`, or limit it to one node",
                         v->volid, why->text, storage, storage);
}

static int check_node(Job *j, const Wanted *v, const char *vg, const char *node, const char *storage, bool is_forced,
                      struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = is_held_on(j, v, vg, node, storage, &why);

        if (r > 0)
                return error_set(
                        err, -EBUSY,
                        "volume '%s' is active on node '%s', which uses the same volume group, and storage "
                        "'%s' has no cluster-wide leases: run `pvesm set %s --shared 1`, or limit it to one node",
                        v->volid, node, storage, storage);
        TRY(job_check_stop(j, err));
        return r < 0 && !is_forced ? refuse_unknown(v, storage, &why, err) : 0;
}

typedef struct FormerLease {
        const Wanted *request;
        Lease lease;
} FormerLease;

/* Reads the cluster-wide lease that the volume may still have from the time when its storage was shared. */
static int load_former_lease(Core *c, void *data, struct storaged_error *err)
{
        FormerLease *f = data;
        AUTO(freep) char *path = NULL;

        if (lease_path(&c->paths, f->request->storage, f->request->volname, false, &path) < 0)
                return error_oom(err);
        return lease_load(path, f->request->volid, &f->lease, err);
}

/* Publishes this node's use of the group, and then reads what the cluster directory says about the other nodes. */
static int exchange_uses(Job *j, json_object *use, FormerLease *former, RecordList *ret, struct storaged_error *err)
{
        if (guard_get_silence_usec() > 0)
                return error_set(err, -ETIMEDOUT, "%s", fs_strerror(-ETIMEDOUT));
        if (former->request->is_local) {
                TRY(publish_use(j, use, err));
                TRY(job_in_io_thread(j, load_former_lease, former, err));
        }
        return job_record_list(j, &group_use_record_kind, ret, err);
}

/*
 * Decides without the cluster directory, which a local storage must not depend on. Only a group on a SAN is then
 * refused, if the storage's definition lets other nodes use it.
 */
static int check_alone(Job *j, const Wanted *v, const struct storaged_error *why, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!s || s->nodes.n == 1 || !sharing_can_be_asked(s))
                return 0;
        TRY(job_act_on_nodes_of(j, s, v->core->node, "sharing", &answers, err));
        return json_get_bool(answers.items[0].data, "san", false) ? refuse_unknown(v, v->storage, why, err) : 0;
}

/* Describes this node's use of the group. The storage's first activation on this node finds the group's UUID. */
static int identify_group(Job *j, const Wanted *v, json_object **ret, struct storaged_error *err)
{
        const StorageCall activate = { .op = "activate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC };
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO_JSON *use = describe_use(v->core, s);

        if (!use || *json_get_string(use, "uuid")) {
                *ret = TAKE(use);
                return 0;
        }
        TRY(job_storage(j, s, &activate, NULL, err));
        s = config_find(v->core->config, v->storage);
        *ret = storage_get_volume_group(s) ? describe_use(v->core, s) : NULL;
        return 0;
}

static int check_users(Job *j, const Wanted *v, bool is_forced, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList uses = { 0 };
        FormerLease former = { v };
        AUTO_JSON *ours = NULL;
        const char *vg;

        TRY(identify_group(j, v, &ours, err));
        if (!ours)
                return 0;
        if (exchange_uses(j, ours, &former, &uses, &why) < 0)
                return is_forced ? job_check_stop(j, err) : check_alone(j, v, &why, err);
        vg = json_get_string(ours, "vgname");
        if (lease_is_held(&former.lease) && !lease_holds(&former.lease, v->core->node))
                TRY(check_node(j, v, vg, former.lease.node, v->storage, is_forced, err));
        VEC_EACH (use, &uses) {
                const char *node = json_get_string(use->data, "node"), *storage = json_get_string(use->data, "storage");
                const StorageConfig *s = config_find(v->core->config, storage ?: "");
                /* A lost node can't withdraw its record when the storage becomes shared. */
                const bool is_outdated = s && s->is_shared;
                enum group_match match;

                if (!use->data || is_outdated || str_eq(node, v->core->node))
                        continue;
                match = local_group_compare(ours, use->data);
                if (match == GROUP_SAME_LUNS)
                        TRY(check_node(j, v, vg, node, storage, is_forced, err));
                /* The node may be a clone of this one, so only its actual use of the volume counts. */
                if (match == GROUP_SAME_UUID && v->can_be_shared)
                        TRY(check_node(j, v, vg, node, storage, true, err));
        }
        return 0;
}

int job_local_group_check(Job *j, const char *volid, bool is_forced, struct storaged_error *err)
{
        Wanted v = { .core = job_get_core(j), .volid = volid };
        const StorageConfig *s;

        TRY(volid_split(volid, v.storage, &v.volname, err));
        s = config_find(v.core->config, v.storage);
        if (!needs_check(v.core, s))
                return 0;
        v.is_local = !s->is_shared;
        v.can_be_shared = s->type && s->type->sharing != STORAGED_SHARED_NO;
        return check_users(j, &v, is_forced, err);
}

/* --- keeping this node's records up to date, after an upgrade, a join or a change of storage.cfg */

typedef struct LeaseSearch {
        const char *storage, *node;
        bool is_found;
} LeaseSearch;

static int note_holder(void *search, const char *node, const char *volume)
{
        LeaseSearch *s = search;

        (void) volume;
        s->is_found |= str_eq(node, s->node);
        return 0;
}

/* Returns 1 if this node has a local lease on the storage, and else 0. */
static int has_leases(Core *c, void *storage, struct storaged_error *err)
{
        LeaseSearch s = { storage, c->node };

        TRY(held_each_on(&c->paths, storage, true, note_holder, &s, err));
        return s.is_found;
}

static int publish_if_used(Job *j, char *storage, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *use = NULL;
        const StorageConfig *s;

        if (TRY(job_in_io_thread(j, has_leases, storage, err)) == 0)
                return 0;
        s = config_find(c->config, storage);
        if (is_local_group(s))
                use = describe_use(c, s);
        return use ? publish_use(j, use, err) : 0;
}

/* A guest keeps running when its node loses the storage, so the record stays for as long as the node has a lease. */
static int withdraw_if_unused(Job *j, const RecordEntry *use, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrdup(json_get_string(use->data, "storage"));
        const Core *c = job_get_core(j);
        const bool is_held = TRY(job_in_io_thread(j, has_leases, storage, err)) > 0;
        const StorageConfig *s = config_find(c->config, storage);

        if (is_local_group(s) && (is_held || storage_config_is_enabled_on(s, c->node)))
                return 0;
        if (!s && is_held)
                return 0;
        return job_record_remove(j, &group_use_record_kind, use->name, NULL, err);
}

static int update_uses(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList uses = { 0 };
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);

        (void) data;
        if (c->is_config_unknown || !membership_is_cluster(c->members) || !membership_is_quorate(c->members))
                return 0;
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (is_local_group(c->config->storages[i]))
                        strlist_append(&storages, c->config->storages[i]->id);
        VEC_EACH (storage, &storages)
                TRY(publish_if_used(j, *storage, err));
        TRY(job_record_list(j, &group_use_record_kind, &uses, err));
        VEC_EACH (use, &uses)
                if (str_eq(json_get_string(use->data, "node"), c->node))
                        TRY(withdraw_if_unused(j, use, err));
        return 0;
}

const BackgroundTask local_group_background_task = {
        .name = "publish",
        .id = "local-groups",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .period_usec = 600 * USEC_PER_SEC,
        .run = update_uses,
        .failure = "can't publish which local volume groups this node uses",
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
};
