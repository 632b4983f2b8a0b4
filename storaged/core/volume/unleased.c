/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds nodes that use a volume without holding its lease. In a volume group with a lock manager, LVM itself refuses a
 * second node. In a group without one, we have to ask the other nodes which devices their kernels have open.
 */
#include "core/volume/unleased.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/module.h"
#include "core/nodes/fenced.h"
#include "core/nodes/running.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/volume/activation.h"
#include "core/volume/lease.h"
#include "core/volume/shared-disk.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"

bool unleased_can_be_active(const Core *c, const StorageConfig *s)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };

        if (!storage_get_volume_group(s) || !s->is_shared)
                return false;
        group_read_record(c, s, &record);
        return !record.has_locks;
}

/* --- checking the other nodes before this node takes a lease or changes a volume */

static bool is_temporary(const VolumeJob *v)
{
        return MODULE_CALL(is_temporary_volume, false, v->core, v->volname);
}

/*
 * For a node whose storaged does not answer, returns whether its last published record shows no use of the volume
 * without a lease. The record may be outdated. It is enough evidence to start a guest, but not to change a disk that no
 * LVM lock protects.
 */
static bool is_ruled_out(Job *j, const VolumeJob *v, const char *node, int error)
{
        bool is_change = volume_op_has(v->op, OP_WRITES) && !is_temporary(v);
        AUTO_JSON *guests = NULL;

        if (is_change && unleased_can_be_active(v->core, config_find(v->core->config, v->storage)))
                return false;
        guests = job_running_stand_in(j, node, error);
        return guests && !running_has_name(guests, v->volname, true);
}

/*
 * Asks the other online nodes to remove their block devices for the volume, except nodes that `fenced` shows as cut
 * off. Each answer may be an error.
 *
 * A node that does not answer may keep its device if its published list of running guests shows no use of the volume.
 * The next activation on that node replaces the device.
 */
static int ask_to_forget(Job *j, const VolumeJob *v, const char *type, json_object *fenced, Answers *ret,
                         struct storaged_error *err)
{
        JobAction a = { type, "forget", .storage = v->storage, .args = { { "volume", v->volname } } };
        AUTO(strlist_deinit) StrList all = STRLIST_INIT, nodes = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        int r;

        if (!s)
                return err->code;
        r = sharing_list_nodes(v->core, s, &all);
        VEC_EACH (node, &all) {
                if (str_eq(*node, v->core->node) ||
                    json_get_bool(fenced_get_row(fenced, *node, v->storage), "fenced", false))
                        continue;
                if (r >= 0 && !(running_is_late(v->core, *node) && is_ruled_out(j, v, *node, -ETIMEDOUT)))
                        strlist_append(&nodes, *node);
        }
        if (r < 0)
                return error_oom(err);
        a.nodes = (const char *const *) nodes.items;
        r = nodes.n > 0 ? job_act(j, &a, ret, &why) : 0;
        for (NodeAnswer *one = ret->items; one < ret->items + ret->n; one++)
                if (one->err.code < 0 && is_ruled_out(j, v, one->node, one->err.code))
                        one->err.code = 0;
        if (r < 0 && ret->n == 0)
                return error_quote(err, r, &why, "%s", why.text);
        return unleased_can_be_active(v->core, config_find(v->core->config, v->storage))
                       ? job_same_device_check(j, v, ret, err)
                       : 0;
}

static bool frees_snapshots(const VolumeJob *v)
{
        return str_ends_with(v->volname, ".qcow2") && !is_temporary(v) &&
               (volume_op_has(v->op, OP_MERGES) || v->op == &volume_ops[VOLUME_FREE] ||
                v->op == &volume_ops[VOLUME_CHECK_DELETE_SNAPSHOT]);
}

/*
 * Returns the name of a snapshot of the volume that the node's answer `a` lists as active, or NULL. With `is_open`, the
 * snapshot must also be open.
 */
static const char *find_snapshot(const NodeAnswer *a, const VolumeJob *v, bool is_open)
{
        JSON_EACH (row, json_get(a->data, "active")) {
                const char *lv = json_get_string(row, "lv") ?: "";

                if (volname_is_snapshot_device(lv, v->volname) && (!is_open || json_get_uint(row, "open", 0) > 0))
                        return lv;
        }
        return NULL;
}

/*
 * Refuses to free a snapshot that another node is reading. No lease protects such a reader, which would go on to read
 * unrelated data from the freed space.
 */
static int check_no_readers(Job *j, const VolumeJob *v, const Answers *asked, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        char vg[128];

        if (!frees_snapshots(v) || !unleased_can_be_active(v->core, s))
                return 0;
        for (size_t i = 0; i < asked->n; i++)
                if (asked->items[i].err.code == 0)
                        strlist_append(&nodes, asked->items[i].node);
        (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
        TRY(job_group_ask_active(j, vg, (const char *const *) nodes.items, &answers, err));
        for (const NodeAnswer *one = answers.items; one < answers.items + answers.n; one++)
                if (find_snapshot(one, v, true))
                        return error_set(
                                err, -EBUSY,
                                MSG(VOLUME_OPEN_NODE, "volume %s:%s is open on node %s by %s; stop that first"),
                                v->storage, find_snapshot(one, v, true), one->node, "a reader");
        return 0;
}

/*
 * Tells whether a node's answer shows that it has the volume open. If the operation changes the volume, an open
 * snapshot counts, too.
 */
static bool is_open_on(const NodeAnswer *a, const VolumeJob *v)
{
        return (volume_op_has(v->op, OP_WRITES) && find_snapshot(a, v, true)) ||
               group_is_open(a, volname_canonical(v->volname));
}

/*
 * Decides whether a node that has failed to remove its device blocks the activation. A node that has lost the storage
 * can still report that it does not have the volume open, and then the guest may start.
 */
static int check_refusal(Job *j, const VolumeJob *v, const char *vg, const NodeAnswer *refusal, bool is_forced,
                         struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        TRY(job_group_ask_active(j, vg, (const char *const[]) { refusal->node, NULL }, &answers, err));
        if (answers.items[0].data ? !is_open_on(&answers.items[0], v) : is_forced)
                return 0;
        if (answers.items[0].data)
                return error_quote(err, -EBUSY, &refusal->err,
                                   MSG(CANNOT_ACTIVATE_VOLUME,
                                       "can't activate volume '%s:%s': node '%s' uses it without a lease: %.600s"),
                                   v->storage, v->volname, refusal->node, refusal->err.text);
        if (MODULE_CALL(is_volume_unused_on, false, j, refusal->node, v->volname))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(CANNOT_ACTIVATE_VOLUME_USE,
                             "can't activate volume '%s:%s': node '%s' may use it without a lease (%.500s); start "
                             "storaged there, or use --force if you are sure that it doesn't"),
                         v->storage, v->volname, refusal->node, answers.items[0].err.text);
}

/*
 * Returns whether a change may proceed although a node has failed to remove its device. By the time Proxmox VE asks for
 * a change, it has stopped the guest or merged its snapshot, and can't undo that. So for its requests, the evidence
 * that would allow starting the guest is enough. For other requests, a node that has lost the storage must report that
 * it has no device for the volume.
 */
static bool is_excused(Job *j, const VolumeJob *v, const NodeAnswer *refusal)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        json_object *active;
        char vg[128];

        if (!s || !storage_get_volume_group(s))
                return false;
        (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
        if ((volume_op_has(v->op, OP_LIVE) || json_get(v->args, "reclaim")) &&
            job_managed_get(j, v->storage, &ignored) > 0)
                return check_refusal(j, v, vg, refusal, false, &ignored) >= 0;
        if (refusal->err.code == -ETIMEDOUT || /* don't ask a node again that has just timed out */
            job_group_ask_active(j, vg, (const char *const[]) { refusal->node, NULL }, &answers, &ignored) < 0)
                return false;
        active = json_get(answers.items[0].data, "active");
        return active && !json_find_row(active, "lv", volname_canonical(v->volname)) &&
               !find_snapshot(&answers.items[0], v, false);
}

int job_unleased_check(Job *j, const VolumeJob *v, bool is_forced, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO(answers_deinit) Answers answers = { 0 };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *fenced = NULL;
        char vg[128];

        if (!unleased_can_be_active(v->core, s))
                return 0;
        (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
        (void) job_fenced_read(j, &fenced, &ignored); /* if this fails, no node counts as fenced */
        TRY(ask_to_forget(j, v, VOLUME_GROUP_PLUGIN, fenced, &answers, err));
        for (size_t i = 0; i < answers.n; i++)
                /*
                 * Ignore failed removals for a volume of which storaged manages only the lease, because its device is
                 * never removed.
                 */
                if (answers.items[i].err.code < 0 && !v->is_lease_only)
                        TRY(check_refusal(j, v, vg, &answers.items[i], is_forced, err));
        return 0;
}

int job_unleased_remove_devices(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!s || !s->is_shared)
                return 0;
        if (!s->type || !type_find_action(s->type, "forget"))
                return 0;
        TRY(ask_to_forget(j, v, s->type->name, NULL, &answers, err));
        for (size_t i = 0; i < answers.n; i++)
                if (answers.items[i].err.code < 0 && !is_excused(j, v, &answers.items[i]))
                        return error_set(
                                err, -EBUSY,
                                MSG(VOLUME_NOT_CHANGED,
                                    "volume '%s:%s' was not changed: node '%s' may still have devices for it: %s"),
                                v->storage, v->volname, answers.items[i].node, answers.items[i].err.text);
        return check_no_readers(j, v, &answers, err);
}

/* --- creating leases for the volumes that are already in use when a storage is added */

typedef struct Adoption {
        Defining *defining;
        /*
         * The nodes' two answers. They are asked twice, so that udev, which opens a volume briefly, does not count as a
         * user.
         */
        Answers first, second;
        ClusterLock *lock;
        Fence fence;
} Adoption;

static void adoption_deinit(Adoption *a)
{
        answers_deinit(&a->first);
        answers_deinit(&a->second);
        fence_deinit(&a->fence);
        (void) cluster_lock_release(a->lock);
}

static void warn(Defining *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void warn(Defining *d, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        strlist_append(&d->warnings, text);
}

static bool is_used(const Adoption *a, size_t node, const char *lv)
{
        return group_is_open(&a->first.items[node], lv) && group_is_open(&a->second.items[node], lv);
}

static int give_lease(Core *c, Adoption *a, size_t node, const char *lv, struct storaged_error *err)
{
        AUTO(freep) Lease *lease = xcalloc(1, sizeof(*lease));
        AUTO(freep) char *volid = NULL;
        AUTO(freep) char *path = NULL;
        const char *name = a->first.items[node].node;

        volid = xasprintf("%s:%s", a->defining->id, lv);
        if (lease_path(&c->paths, a->defining->id, lv, false, &path) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (TRY(shared_disk_get(&c->paths, volid, err)) > 0)
                return 0;
        for (size_t other = 0; other < a->first.n; other++)
                if (other != node && is_used(a, other, lv)) {
                        if (other > node)
                                warn(a->defining,
                                     MSG(VOLUME_OPEN_NODES,
                                         "volume '%s' is open on nodes '%s' and '%s', so it gets no lease; if that is "
                                         "intended, run `pvesm shared-volume add %s`"),
                                     volid, name, a->first.items[other].node, volid);
                        return 0;
                }
        TRY(lease_load(path, volid, lease, err));
        if (lease_is_held(lease))
                return 0;
        lease_take(lease, volid, name, clock_usec(CLOCK_REALTIME));
        return lease_store(path, lease, &a->fence, err);
}

static int give_leases(Core *c, void *data, struct storaged_error *err)
{
        Adoption *a = data;
        json_object *row;

        for (size_t node = 0; node < a->first.n; node++)
                for (size_t i = 0; (row = json_get_row(json_get(a->first.items[node].data, "active"), i)); i++) {
                        const char *lv = json_get_string(row, "lv") ?: "";

                        if (is_used(a, node, lv) && volname_is_standard_device(lv))
                                TRY(give_lease(c, a, node, lv, err));
                }
        return 0;
}

static bool is_recorded(const VgRecord *record, const char *lun)
{
        for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++)
                if (!pv->lun[0] || str_eq(pv->lun, lun) || wwid_is_same(pv->lun, lun))
                        return true;
        return !vg_record_exists(record);
}

/*
 * Warns if another node uses the volume group on LUNs other than those recorded for the storage. That may mean that
 * this node has seen only a copy of the group.
 */
static void warn_of_other_lun(const Core *c, Defining *d, const NodeAnswer *node)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        json_object *row, *lun;

        group_read_record(c, d->storage, &record);
        for (size_t i = 0; (row = json_get_row(json_get(node->data, "active"), i)); i++)
                for (size_t k = 0; (lun = json_get_row(json_get(row, "luns"), k)); k++)
                        if (json_get_uint(row, "open", 0) > 0 &&
                            !is_recorded(&record, json_object_get_string(lun) ?: "")) {
                                warn(d,
                                     MSG(NODE_USES_VOLUME_LUN_STORAGE,
                                         "node '%s' uses volume %s on LUN %s, but storage '%s' is on other LUNs, "
                                         "perhaps a snapshot: before you start a guest, choose with `pvesm vg accept "
                                         "%s --wwid WWID`"),
                                     node->node, json_get_string(row, "lv"), json_object_get_string(lun), d->id,
                                     record.name);
                                return;
                        }
}

/*
 * Creates leases for the volumes that are already in use. This node writes the leases of all nodes, so that the other
 * nodes need not know the storage yet.
 */
static int adopt(Job *j, Adoption *a, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const StorageConfig *s = a->defining->storage;
        bool is_any_active = false;
        int r = sharing_list_nodes(job_get_core(j), s, &nodes);

        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(job_group_ask_active(j, storage_get_volume_group(s), (const char *const *) nodes.items, &a->first, err));
        for (const NodeAnswer *one = a->first.items; one < a->first.items + a->first.n; one++) {
                is_any_active |= json_count_rows(json_get(one->data, "active")) > 0;
                warn_of_other_lun(job_get_core(j), a->defining, one);
                if (!one->data)
                        warn(a->defining,
                             MSG(VOLUMES_NODE_USES_GET_NO_LEASES,
                                 "the volumes that node '%s' uses get no leases: %.600s"),
                             one->node, one->err.text);
        }
        if (!is_any_active)
                return 0;
        TRY(job_lock_storage(j, s->id, LOCK_WAIT_BRIEF_USEC, &a->lock, err));
        TRY(job_group_ask_active(j, storage_get_volume_group(s), (const char *const *) nodes.items, &a->second, err));
        TRY(cluster_lock_prove(a->lock, &a->fence, err));
        return job_in_io_thread(j, give_leases, a, err);
}

void unleased_adopt(Job *j, Defining *d)
{
        AUTO(adoption_deinit) Adoption a = { .defining = d };
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!storage_get_volume_group(d->storage) || !d->storage->is_shared || d->storage->is_disabled)
                return;
        if ((d->is_new || pairs_get(d->given, "shared")) && adopt(j, &a, &err) < 0)
                warn(d,
                     "storage '%s': " MSG(VOLUMES_IN_USE_MAY_LACK_LEASES,
                                          "the volumes that are in use may lack their leases: %.600s"),
                     d->id, err.text);
}
