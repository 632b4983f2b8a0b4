/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that uses a volume group through a local storage says so in the cluster directory, with the group's UUID and
 * LUNs, and the volumes that it holds. Before a node activates or changes a volume, it asks the other users of the same
 * group whether they hold it. For a node that does not answer, its record decides, until there is proof that the node
 * can't write. A group on a node's own disks has no other user, so its guests depend on no other node.
 */
#include "core/volume/local-group.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/guard.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/node-call.h"
#include "core/nodes/proof.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "core/storage/declared-local.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "core/storage/storage.h"
#include "core/volume/held.h"
#include "core/volume/lease.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define ACTIVATE_TIMEOUT_USEC (70 * USEC_PER_SEC)
#define PUBLISH_PAUSE_USEC (USEC_PER_SEC / 4)
#define PUBLISH_ATTEMPTS 12

/* The volume that is about to be activated or changed. */
typedef struct Wanted {
        Core *core;
        const char *volid, *volname;
        char storage[STORAGE_ID_MAX];
        Lease lease;        /* its cluster-wide lease; on a local storage, one from the time when that was shared */
        bool is_local;      /* its storage is not shared */
        bool is_declared;   /* it was declared local, so no other node has to be asked */
        bool can_be_shared; /* its storage's type has the property `shared`, unlike a thin pool */
} Wanted;

/* --- the records that say which node uses which group */

static bool is_local_group(const StorageConfig *s)
{
        return storage_get_volume_group(s) && !s->is_shared;
}

/* Whether the storage's definition lets a node that is cut off activate volumes, wherever the group is. */
static bool works_alone(const Core *c, const StorageConfig *s)
{
        return s->nodes.n == 1 || !sharing_can_be_asked(s) || storage_is_declared_local(c, s);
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

bool local_group_claims(json_object *use, const char *lv)
{
        json_object *volumes = json_get(use, "volumes");

        if (!json_object_is_type(volumes, json_type_array))
                return true;
        JSON_EACH (volume, volumes)
                if (str_eq(json_object_get_string(volume), lv))
                        return true;
        return false;
}

/* The volumes on which this node has a local lease. */
typedef struct LocalLeases {
        const char *storage, *node;
        StrList volumes;
} LocalLeases;

static void local_leases_deinit(LocalLeases *l)
{
        strlist_deinit(&l->volumes);
}

static int note_lease(void *leases, const char *node, const char *volid)
{
        const char *colon = strchr(volid, ':');
        LocalLeases *l = leases;

        if (str_eq(node, l->node))
                strlist_append(&l->volumes, volname_canonical(colon ? colon + 1 : volid));
        return 0;
}

static int list_leases(Core *c, void *leases, struct storaged_error *err)
{
        LocalLeases *l = leases;

        l->node = c->node;
        return held_each_on(&c->paths, l->storage, true, note_lease, l, err);
}

static void set_volumes(json_object *use, const StrList *volumes)
{
        json_object *list = json_array();

        VEC_EACH (volume, volumes)
                alloc_check(json_push_unique(list, *volume) >= 0);
        JSON_SET(use, J_VALUE("volumes", list));
}

typedef struct Publication {
        json_object *use;
        bool claims_all; /* this node may activate volumes without being able to publish them */
        bool is_quorate;
} Publication;

/* Lists the leases and writes the record in one step, so that no job can replace a newer list with an older one. */
static int store_use(Core *c, void *data, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Publication *p = data;
        AUTO(local_leases_deinit) LocalLeases leases = { json_get_string(p->use, "storage") };
        AUTO(freep) char *name = xasprintf("%s@%s", leases.storage, c->node);
        AUTO_JSON *stored = NULL;

        json_object_object_del(p->use, "volumes");
        if (!p->claims_all && list_leases(c, &leases, &ignored) >= 0)
                set_volumes(p->use, &leases.volumes);
        TRY(record_load(&c->paths, &group_use_record_kind, name, &stored, err));
        if (stored && str_eq(json_text(stored), json_text(p->use)))
                return 0;
        return p->is_quorate ? record_store(&c->paths, &group_use_record_kind, name, p->use, FENCE_NONE, err) : -EROFS;
}

static bool is_passing_refusal(int r)
{
        return r == -EROFS || r == -EACCES || r == -EAGAIN;
}

/* Tries again while the cluster directory is briefly read-only, as it is when the members change. */
static int publish_use(Job *j, json_object *use, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, json_get_string(use, "storage"));
        Publication p = { use, .claims_all = s && storage_config_is_enabled_on(s, c->node) && works_alone(c, s) };

        for (unsigned attempt = 1;; attempt++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r;

                p.is_quorate = membership_is_quorate(c->members);
                r = job_in_io_thread(j, store_use, &p, &why);
                if (r >= 0)
                        return 0;
                TRY(membership_check_quorum(c->members, err));
                if (!is_passing_refusal(r) || attempt == PUBLISH_ATTEMPTS)
                        return error_set(err, r, "%s", why.code < 0 ? why.text : fs_strerror(r));
                TRY(job_sleep(j, PUBLISH_PAUSE_USEC, err));
        }
}

/* --- checking the other users of a group */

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
                return error_set(err, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node), node);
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

/* Returns 1 if the volume's group is on a SAN, and else 0. */
static int is_on_san(Job *j, const Wanted *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!s || !sharing_can_be_asked(s))
                return 0;
        TRY(job_act_on_nodes_of(j, s, v->core->node, "sharing", &answers, err));
        return json_get_bool(answers.items[0].data, "san", false);
}

/*
 * Whether a node that does not answer may have the volume. `use` is its record, or NULL if a lease names the node. Only
 * a majority can be sure that it has the node's latest record. And only on a SAN does a node that is cut off activate
 * no further volumes; see check_alone().
 */
static bool may_hold(Job *j, const Wanted *v, const char *node, json_object *use)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *running = NULL;

        if (!membership_is_majority(v->core->members) || local_group_claims(use, volname_canonical(v->volname)))
                return true;
        if (is_on_san(j, v, &ignored) <= 0)
                return true;
        return job_record_read(j, &running_record_kind, node, &running, &ignored) < 0 ||
               running_has_name(json_get(running, "guests"), v->volname, true);
}

static int check_silent_node(Job *j, const Wanted *v, const char *node, json_object *use,
                             const struct storaged_error *why, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        const ProofQuestion question = { .node = node, .storage = v->storage, .volid = v->volid, .held = &held };
        const Member *m;

        if (!may_hold(j, v, node, use))
                return 0;
        /* HA resets a node only for the sake of its cluster-wide leases, so a local lease must not count as held. */
        TRY(job_held_volumes(j, node, &held, err));
        if (TRY(job_proof_find(j, &question, err)) != PROOF_NONE)
                return 0;
        m = membership_find(v->core->members, node);
        if (m && !m->is_online && m->is_unexpected) /* `pvecm expected` has declared it off */
                return 0;
        if (m && m->is_online)
                return error_quote(err, -EBUSY, why,
                                   MSG(MAY_USE_VOLUME_WITHOUT_CLUSTER,
                                       "node '%s' may use volume '%s' without a cluster-wide "
                                       "lease (%.400s): start storaged there"),
                                   node, v->volid, why->text);
        return error_set(err, -EBUSY,
                         MSG(OFFLINE_MAY_USE_VOLUME,
                             "node '%s' is offline, and may use volume '%s' without a cluster-wide lease: make sure "
                             "that the missing nodes are off, then run `pvecm expected %u`"),
                         node, v->volid, (unsigned) membership_count_votes(v->core->members, true));
}

/* `use` is the node's record, or NULL if the volume's former lease names the node. */
static int check_node(Job *j, const Wanted *v, const char *vg, const char *node, json_object *use, bool is_forced,
                      struct storaged_error *err)
{
        const char *storage = use ? json_get_string(use, "storage") : v->storage;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = is_held_on(j, v, vg, node, storage, &why);

        if (r > 0 && !v->is_local && str_eq(storage, v->storage))
                return error_set(err, -EBUSY,
                                 MSG(ACTIVE_NODE_SINCE_BEFORE_STORAGE,
                                     "volume '%s' is active on node '%s' since before its "
                                     "storage became shared: stop its guest there"),
                                 v->volid, node);
        if (r > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_ACTIVE_NODE_USES,
                            "volume '%s' is active on node '%s', which uses the same volume group, and storage '%s' "
                            "has no cluster-wide leases: run `pvesm set %s --shared 1`, or limit it to one node"),
                        v->volid, node, storage, storage);
        TRY(job_check_stop(j, err));
        return r < 0 && !is_forced ? check_silent_node(j, v, node, use, &why, err) : 0;
}

static int load_lease(Core *c, void *wanted, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Wanted *v = wanted;

        if (lease_path(&c->paths, v->storage, v->volname, false, &path) < 0)
                return error_oom(err);
        return lease_load(path, v->volid, &v->lease, err);
}

static int check_directory_answers(struct storaged_error *err)
{
        return guard_is_hanging() ? error_set(err, -ETIMEDOUT, "%s", fs_strerror(-ETIMEDOUT)) : 0;
}

/* Publishes this node's use of the group, and then reads what the cluster directory says about the other nodes. */
static int exchange_uses(Job *j, json_object *use, Wanted *v, RecordList *ret, struct storaged_error *err)
{
        TRY(check_directory_answers(err));
        if (v->is_local)
                TRY(publish_use(j, use, err));
        TRY(job_in_io_thread(j, load_lease, v, err));
        return job_record_list(j, &group_use_record_kind, ret, err);
}

/*
 * Decides without the cluster directory, which a local storage must not depend on. Only a group on a SAN is then
 * refused, if the storage's definition lets other nodes use it.
 */
static int check_alone(Job *j, const Wanted *v, const struct storaged_error *why, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);

        if (!v->is_local)
                return error_quote(err, why->code, why, "%s", why->text);
        if (!s || works_alone(v->core, s) || TRY(is_on_san(j, v, err)) == 0)
                return 0;
        return error_quote(
                err, -EBUSY, why,
                MSG(ANOTHER_NODE_MAY_USE_VOLUME,
                    "another node may use volume '%s' (%.400s), and storage '%s' has no cluster-wide leases: "
                    "run `pvesm set %s --shared 1`, or limit it to one node"),
                v->volid, why->text, v->storage, v->storage);
}

/* Describes this node's use of the group. The storage's first activation on this node finds the group's UUID. */
static int identify_group(Job *j, const Wanted *v, json_object **ret, struct storaged_error *err)
{
        const StorageCall activate = { .op = "activate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC };
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO_JSON *use = storage_get_volume_group(s) ? describe_use(v->core, s) : NULL;

        if (!use || *json_get_string(use, "uuid")) {
                *ret = TAKE(use);
                return 0;
        }
        TRY(job_storage(j, s, &activate, NULL, err));
        s = config_find(v->core->config, v->storage);
        *ret = storage_get_volume_group(s) ? describe_use(v->core, s) : NULL;
        return 0;
}

static int check_user(Job *j, const Wanted *v, json_object *ours, json_object *use, bool is_forced,
                      struct storaged_error *err)
{
        const char *node = json_get_string(use, "node"), *vg = json_get_string(ours, "vgname");
        const bool has_become_shared = !v->is_local && str_eq(json_get_string(use, "storage"), v->storage);
        const enum group_match match = local_group_compare(ours, use);

        if (match == GROUP_DIFFERENT || str_eq(node, v->core->node))
                return 0;
        if (has_become_shared && lease_holds(&v->lease, node)) /* the rules for leases have dealt with that node */
                return 0;
        if (has_become_shared || match == GROUP_SAME_LUNS)
                return check_node(j, v, vg, node, use, is_forced, err);
        /* The node may be a clone of this one, so only its actual use of the volume counts. */
        return v->can_be_shared ? check_node(j, v, vg, node, use, true, err) : 0;
}

static int check_users(Job *j, Wanted *v, bool is_forced, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList uses = { 0 };
        AUTO_JSON *ours = NULL;

        TRY(identify_group(j, v, &ours, err));
        if (!ours)
                return 0;
        if (v->is_declared) { /* the record is only for the case that the storage becomes shared later */
                if (!guard_is_slow())
                        (void) publish_use(j, ours, &why);
                return job_check_stop(j, err);
        }
        if (exchange_uses(j, ours, v, &uses, &why) < 0)
                return is_forced ? job_check_stop(j, err) : check_alone(j, v, &why, err);
        if (v->is_local && lease_is_held(&v->lease) && !lease_holds(&v->lease, v->core->node))
                TRY(check_node(j, v, json_get_string(ours, "vgname"), v->lease.node, NULL, is_forced, err));
        VEC_EACH (use, &uses)
                if (use->data)
                        TRY(check_user(j, v, ours, use->data, is_forced, err));
        return 0;
}

static int list_names(Core *c, void *ret, struct storaged_error *err)
{
        return record_list_names(&c->paths, &group_use_record_kind, ret, err);
}

/*
 * Whether a record may concern the group of a shared storage. The records' names tell that, so that starting a guest
 * does not read a file for each node's own disks.
 */
static bool may_have_local_users(Job *j, const Wanted *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const char *vg;

        if (check_directory_answers(&ignored) < 0 || job_in_io_thread(j, list_names, &names, &ignored) < 0)
                return true;
        vg = storage_get_volume_group(config_find(v->core->config, v->storage));
        VEC_EACH (name, &names) {
                AUTO(freep) char *storage = xasprintf("%.*s", (int) strcspn(*name, "@"), *name);
                const StorageConfig *s = config_find(v->core->config, storage);

                if (!s || str_eq(storage_get_volume_group(s), vg))
                        return true;
        }
        return false;
}

int job_local_group_check(Job *j, const char *volid, bool is_forced, struct storaged_error *err)
{
        AUTO(freep) Wanted *v = xcalloc(1, sizeof(*v));
        const StorageConfig *s;

        v->core = job_get_core(j);
        v->volid = volid;
        TRY(volid_split(volid, v->storage, &v->volname, err));
        s = config_find(v->core->config, v->storage);
        if (!storage_get_volume_group(s) || !membership_is_cluster(v->core->members))
                return 0;
        v->is_local = !s->is_shared;
        v->is_declared = storage_is_declared_local(v->core, s);
        v->can_be_shared = s->type && s->type->sharing != STORAGED_SHARED_NO;
        return v->is_local || may_have_local_users(j, v) ? check_users(j, v, is_forced, err) : 0;
}

/* Whether the record is that of another member, which may still use its storage. */
static bool is_other_user(const Core *c, json_object *use)
{
        const char *node = json_get_string(use, "node");
        const StorageConfig *s = config_find(c->config, json_get_string(use, "storage") ?: "");

        return node && !str_eq(node, c->node) && membership_find(c->members, node) && is_local_group(s) &&
               storage_config_is_enabled_on(s, node);
}

int job_local_group_check_change(Job *j, const char *storage, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) Wanted *v = xcalloc(1, sizeof(*v));
        AUTO(record_list_deinit) RecordList uses = { 0 };
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO_JSON *ours = NULL;

        v->core = job_get_core(j);
        (void) snprintf(v->storage, sizeof(v->storage), "%s", storage);
        if (!is_local_group(s) || !membership_is_cluster(v->core->members) || storage_is_declared_local(v->core, s))
                return 0;
        TRY(identify_group(j, v, &ours, err));
        if (!ours || json_count_rows(json_get(ours, "luns")) == 0)
                return 0;
        /* Of two nodes that begin at the same time, at least one sees the other's record. */
        if (check_directory_answers(&why) < 0 || publish_use(j, ours, &why) < 0 ||
            job_record_list(j, &group_use_record_kind, &uses, &why) < 0) {
                v->is_local = true;
                v->volid = v->storage;
                return check_alone(j, v, &why, err);
        }
        VEC_EACH (use, &uses)
                if (use->data && is_other_user(v->core, use->data) &&
                    local_group_compare(ours, use->data) == GROUP_SAME_LUNS)
                        return error_set(err, -EBUSY,
                                         MSG(GROUP_CHANGED_WITHOUT_CLUSTER_LOCK,
                                             "node '%s' uses the same volume group, and storage '%s' has no "
                                             "cluster-wide lock for changing it: run `pvesm set %s --shared 1`, or "
                                             "limit it to one node"),
                                         json_get_string(use->data, "node"), storage, storage);
        return 0;
}

/* --- keeping this node's records up to date, after a deactivation, an upgrade, a join or a change of storage.cfg */

void local_group_note_release(Core *c, const char *storage)
{
        if (is_local_group(config_find(c->config, storage)))
                background_task_schedule(c, &local_group_background_task, 0);
}

static int publish_storage(Job *j, const char *storage, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        AUTO_JSON *use = is_local_group(s) ? describe_use(c, s) : NULL;

        return use ? publish_use(j, use, err) : 0;
}

static int publish_if_used(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(local_leases_deinit) LocalLeases leases = { storage };

        TRY(job_in_io_thread(j, list_leases, &leases, err));
        return leases.volumes.n > 0 ? publish_storage(j, storage, err) : 0;
}

/* Lists the volumes with a local lease that may still be active here, and that no cluster-wide lease protects. */
static int list_unprotected(Job *j, const LocalLeases *leases, const char *vg, StrList *ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        json_object *active;

        if (leases->volumes.n == 0)
                return 0;
        TRY(job_group_ask_active(j, vg, (const char *const[]) { leases->node, NULL }, &answers, err));
        active = json_get(answers.items[0].data, "active");
        VEC_EACH (lv, &leases->volumes) {
                AUTO(freep) char *volid = xasprintf("%s:%s", leases->storage, *lv);

                if (active && !json_find_row(active, "lv", *lv))
                        continue;
                if (TRY(job_held_is_by(j, volid, leases->node, err)) == 0)
                        strlist_append(ret, *lv);
        }
        return 0;
}

/* Shrinks the record of a storage that has become shared. Returns BACKGROUND_E_AGAIN until the record is gone. */
static int retire_use(Job *j, const RecordEntry *use, const LocalLeases *leases, struct storaged_error *err)
{
        AUTO(freep) char *before = xstrdup(json_text(use->data));
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;

        TRY(list_unprotected(j, leases, json_get_string(use->data, "vgname"), &volumes, err));
        if (volumes.n == 0)
                return job_record_remove(j, &group_use_record_kind, use->name, NULL, err);
        set_volumes(use->data, &volumes);
        if (!str_eq(before, json_text(use->data)))
                TRY(job_record_write(j, &group_use_record_kind, use->name, use->data, NULL, err));
        return BACKGROUND_E_AGAIN;
}

/* A guest keeps running when its node loses the storage, so the record stays for as long as the node has a lease. */
static int update_use(Job *j, const RecordEntry *use, struct storaged_error *err)
{
        AUTO(local_leases_deinit) LocalLeases leases = { json_get_string(use->data, "storage") };
        const Core *c = job_get_core(j);
        const StorageConfig *s;

        TRY(job_in_io_thread(j, list_leases, &leases, err));
        s = config_find(c->config, leases.storage);
        if (storage_get_volume_group(s) && s->is_shared)
                return retire_use(j, use, &leases, err);
        if (is_local_group(s) && (leases.volumes.n > 0 || storage_config_is_enabled_on(s, c->node)))
                return publish_storage(j, leases.storage, err);
        if (!s && leases.volumes.n > 0)
                return 0;
        return job_record_remove(j, &group_use_record_kind, use->name, NULL, err);
}

static int update_uses(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList uses = { 0 };
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        bool is_unfinished = false;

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
                        is_unfinished |= TRY(update_use(j, use, err)) == BACKGROUND_E_AGAIN;
        return is_unfinished ? BACKGROUND_E_AGAIN : 0;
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
