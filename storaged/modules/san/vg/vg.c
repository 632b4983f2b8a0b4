/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Work on a volume group: check on its nodes, change it on one, then let the others follow. A failure or a stop
 * before the first change leaves nothing behind. After it the work is finished; if a node fails, the log says what is
 * done and what is missing, and each step can be repeated.
 */
#include "modules/san/vg/vg.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/str.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/module.h"
#include "core/storage/action.h"
#include "core/storage/call-lock.h"
#include "core/storage/definition.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/storage/vg-nodes.h"
#include "modules/fencing/cutoff.h"
#include "modules/proxmox/host.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-pve.h"
#include "modules/san/vg/host-id.h"
#include "modules/san/vg/vg-blank.h"
#include "modules/san/vg/vg-map.h"
#include "modules/san/vg/vg-protect.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"
#include "wire/wwid.h"

#define LOCKD_SOCKET "/run/lvm/lvmlockd.socket"
#define SETTLE_USEC (15 * USEC_PER_SEC)
#define UDEV_SCAN_USEC (2 * USEC_PER_SEC)
#define SANLOCK_VOLUME_MIB 256u /* the least that LVM gives the volume with the leases */

struct Vg {
        Core *core;
        enum vg_work work;
        char *name, *wwid, *locking, *wipe, *users;
        uint32_t n_paths;
        bool is_off;
        StrList nodes;         /* the members that take part. The first makes the change: this node, if it takes part */
        StrList absent;        /* those that are offline and fenced */
        StrList bystanders;    /* those that don't use the group */
        char **devices;        /* of the LUN on each node; NULL: not known */
        unsigned *host_ids;    /* of each node at sanlock; 0: none */
        Fence fence;           /* for host_ids */
        ClusterLock *lun_lock; /* Proxmox VE's, from the check of the LUN on; or NULL */
        bool is_open;          /* some process had the LUN open when it was checked */
        bool lacks_map;        /* a node had no multipath map for it then */
        char old_locking[16];  /* when the group was checked */
        uint64_t free_bytes;   /* likewise */
};

/* An action, by default of the LVM plugin. Its errors name the group, but not always the node. */
static int act(Job *j, const Vg *v, JobAction *a, Answers *ret, struct storaged_error *err)
{
        int r;

        a->type = a->type ?: "lvm";
        if (!a->node && v->absent.n + v->bystanders.n > 0)
                a->nodes = (const char *const *) v->nodes.items;
        r = job_act(j, a, ret, err);
        for (size_t i = 0; i < ret->n; i++) {
                const NodeAnswer *answer = &ret->items[i];

                if (answer->err.code < 0) {
                        *err = answer->err;
                        (void) error_name_node(err, answer->node);
                        break;
                }
        }
        return r;
}

/* --- checks */

/* `lun`: the LUN's row of the matrix. */
static int take_devices(Vg *v, json_object *lun)
{
        for (size_t i = 0; i < v->nodes.n; i++) {
                const char *device = json_get_string(json_get(json_get(lun, "nodes"), v->nodes.items[i]), "device");

                assert(!v->devices[i]);
                v->devices[i] = device ? strdup(device) : NULL;
                if (device && !v->devices[i])
                        return -ENOMEM;
        }
        return 0;
}

/* multipathd has no event for the end of a path's first check. */
int job_vg_read_lun(Job *j, const char *wwid, json_object **ret, struct storaged_error *err)
{
        const uint64_t end = now_usec() + SETTLE_USEC;
        int r = job_luns(j, wwid, LUNS_FRESH, ret, err);

        while (r >= 0 && now_usec() < end && vg_lun_is_settling(*ret, wwid)) {
                json_object_put(TAKE(*ret));
                r = job_sleep(j, USEC_PER_SEC, err) ?: job_luns(j, wwid, LUNS_FRESH, ret, err);
        }
        return r;
}

int job_vg_check_test(Job *j, json_object *lun, struct storaged_error *err)
{
        if (!json_get_string(lun, "wwid"))
                return 0;
        TRY(MODULES_CHECK(check_lun_not_tested, j, json_get_string(lun, "wwid"), err));
        return MODULES_CHECK(check_array_is_safe, j, lun, err);
}

/* ret_is_open: only note that the LUN is open; NULL: refuse it then. A missing map is only noted the first time. */
static int check_lun_once(Job *j, Vg *v, bool *ret_is_open, struct storaged_error *err)
{
        const VgLunNeeds needs = { v->wipe, v->n_paths, .will_allow = !v->lacks_map, .bystanders = &v->bystanders };
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        int r = job_vg_read_lun(j, v->wwid, &matrix, err);

        if (r < 0)
                return r;
        TRY(job_vg_check_test(j, luns_find_in(matrix, v->wwid), err));
        luns_drop_nodes(matrix, &v->absent);
        if (vg_check_lun(matrix, v->wwid, &needs, ret_is_open, &reasons) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (reasons.len > 0)
                return error_set(
                        err, -EBUSY,
                        PUBLIC_MSG(LUN_UNUSABLE, "can't use LUN %s for volume group \"%s\": %s", wwid, vg, reason),
                        v->wwid, v->name, reasons.data);
        if (ret_is_open && *ret_is_open)
                return 0;
        r = job_lun_check_guests(j, luns_find_in(matrix, v->wwid), v->bystanders.n > 0 ? LUN_TAKEN_BY_SOME : LUN_TAKEN,
                                 err);
        luns_drop_nodes(matrix, &v->bystanders);
        v->lacks_map = vg_lun_lacks_map(matrix, v->wwid);
        if (r < 0 || v->lacks_map)
                return r;
        if (take_devices(v, luns_find_in(matrix, v->wwid)) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!v->devices[0])
                return error_set(err, -ENODEV, MSG(NODE_NO_DEVICE_LUN, "node %s has no device for LUN %s"),
                                 v->nodes.items[0], v->wwid);
        TRY(job_vg_check_blank(j, luns_find_in(matrix, v->wwid), v->nodes.items[0], v->wipe, err));
        if (v->n_paths == 0)
                job_log(j, "LUN %s: all %zu nodes see the same unused LUN over all paths", v->wwid, v->nodes.n);
        else
                job_log(j, "LUN %s: all %zu nodes see the same unused LUN", v->wwid, v->nodes.n);
        if (json_get_string(luns_find_in(matrix, v->wwid), "remark"))
                job_log(j, "LUN %s: %s", v->wwid, json_get_string(luns_find_in(matrix, v->wwid), "remark"));
        return 0;
}

static int check_lun(Job *j, void *data, struct storaged_error *err)
{
        Vg *v = data;

        return check_lun_once(j, v, &v->is_open, err);
}

/*
 * LVM and udev open a disk to scan it; LVM does so when we ask whether the group's name is free. So a LUN that was only
 * open is refused if it still is once that question is answered.
 */
static int check_lun_again(Job *j, Vg *v, struct storaged_error *err)
{
        return v->is_open ? check_lun_once(j, v, NULL, err) : 0;
}

/* udev opens a new map to scan it. */
static int check_new_maps(Job *j, void *data, struct storaged_error *err)
{
        Vg *v = data;
        int r = check_lun(j, v, err);

        if (r >= 0 && v->is_open)
                r = job_sleep(j, UDEV_SCAN_USEC, err);
        if (r < 0)
                return r;
        return check_lun_again(j, v, err);
}

/* Follows check_lun(). The LUN is allowed last, so that one that is refused for another reason gets no map. */
static int finish_lun_check(Job *j, Vg *v, struct storaged_error *err)
{
        int r = check_lun_again(j, v, err);

        if (r < 0 || !v->lacks_map)
                return r;
        return job_vg_map_lun(j, v->wwid, check_new_maps, v, err);
}

const char *vg_get_default_locking(const Core *c)
{
        size_t n = 0;

        (void) membership_get_members(c->members, &n);
        if (n < 2 || access(LOCKD_SOCKET, F_OK) < 0)
                return "none";
        return access("/sys/kernel/dlm", F_OK) == 0 ? "dlm" : "sanlock";
}

/* LVM has one global lock, so all groups need the same lock manager. */
static int check_rivals(const Vg *v, const NodeAnswer *answer, struct storaged_error *err)
{
        const char *fixed = json_get_string(answer->data, "fixed");

        JSON_EACH (group, json_get(answer->data, "rivals"))
                if (!str_eq(json_object_get_string(group), v->name))
                        return error_set(
                                err, -EBUSY,
                                "node %s: " MSG(VG_ANOTHER_LOCK_MANAGER,
                                                "volume group \"%s\" has another lock manager than %s, and LVM can use "
                                                "only one: convert that group to --locking none first"),
                                answer->node, json_object_get_string(group), v->locking);
        return fixed ? error_set(err, -EBUSY,
                                 "node %s: " MSG(
                                         LVMLOCKD_RUNS_GL_TYPE,
                                         "lvmlockd runs with --gl-type %s: restart it without that option to use %s"),
                                 answer->node, fixed, v->locking)
                     : 0;
}

static int check_locking(Job *j, void *data, struct storaged_error *err)
{
        JobAction a = { .action = "lock-check", .is_question = true };
        AUTO(answers_deinit) Answers answers = { 0 };
        Vg *v = data;
        int r;

        if (!v->locking)
                v->locking = strdup(vg_get_default_locking(v->core));
        if (!v->locking)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = v->work == VG_START ? 0 : job_pve_require_for_locks(j, v->name, v->locking, err);
        if (r < 0)
                return r;
        a.args[0] = (struct storaged_pair) { "locking", v->locking };
        if (v->work == VG_CREATE) /* a question of its own would cost each node the start of a worker */
                a.args[1] = (struct storaged_pair) { "vgname", v->name };
        r = act(j, v, &a, &answers, err);
        for (size_t i = 0; r >= 0 && i < answers.n; i++) {
                const NodeAnswer *answer = &answers.items[i];

                if (v->work == VG_CREATE && json_get_bool(answer->data, "exists", false))
                        return error_set(err, -EEXIST,
                                         "node %s: " PUBLIC_MSG(VG_EXISTS, "volume group \"%s\" exists already", vg),
                                         answer->node, v->name);
                if (v->work != VG_START)
                        r = check_rivals(v, answer, err);
                for (size_t k = 0; k < v->nodes.n; k++)
                        if (str_eq(v->nodes.items[k], answer->node))
                                v->host_ids[k] = (unsigned) json_get_uint(answer->data, "host_id", 0);
        }
        return r;
}

/* Every node must see the group. The first node's answer says how it is locked. */
static int see_group(Job *j, Vg *v, Answers *ret, struct storaged_error *err)
{
        JobAction a = { .action = "vg-info", .is_question = true, .args = { { "vgname", v->name } } };
        int r = act(j, v, &a, ret, err);

        for (size_t i = 0; r >= 0 && i < ret->n; i++)
                if (str_eq(ret->items[i].node, v->nodes.items[0])) {
                        const char *locking = json_get_string(ret->items[i].data, "locking");

                        (void) snprintf(v->old_locking, sizeof(v->old_locking), "%s", locking ?: "none");
                        v->free_bytes = json_get_uint(ret->items[i].data, "free", UINT64_MAX);
                        if (!v->locking)
                                v->locking = strdup(locking ? locking : "none");
                        r = v->locking ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                }
        return r;
}

/* Every node must have all LUNs of the group, and no active volume in it. */
static int check_unused(Job *j, Vg *v, bool must_be_empty, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = see_group(j, v, &answers, err);

        for (size_t i = 0; r >= 0 && i < answers.n; i++) {
                json_object *o = answers.items[i].data, *active = json_get(o, "active");
                uint64_t n_lvs = json_get_uint(o, "lvs", 0);

                if (json_get_uint(o, "missing", 0) > 0)
                        return error_set(err, -ENODEV,
                                         MSG(NODE_LACKS_LUN_VG, "node %s lacks a LUN of volume group \"%s\"; restore "
                                                                "it first (see `pvesm lun list`)"),
                                         answers.items[i].node, v->name);
                if (must_be_empty && n_lvs > 0)
                        return error_set(err, -ENOTEMPTY,
                                         PUBLIC_MSG(VG_NOT_EMPTY,
                                                    "volume group \"%s\" has %llu volumes; remove them first", vg,
                                                    count),
                                         v->name, (unsigned long long) n_lvs);
                if (json_object_is_type(active, json_type_array) && json_object_array_length(active) > 0)
                        return error_set(
                                err, -EBUSY,
                                MSG(VG_VOLUME_ACTIVE_NODE,
                                    "volume group \"%s\": volume %s is active on node %s; deactivate it there first"),
                                v->name, json_get_string(json_object_array_get_idx(active, 0), "lv"),
                                answers.items[i].node);
        }
        return r;
}

static int check_room(const Vg *v, struct storaged_error *err)
{
        if (!str_eq(v->locking, "sanlock") || str_eq(v->old_locking, "sanlock") ||
            v->free_bytes >> 20 >= SANLOCK_VOLUME_MIB)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(VG_HAS_MIB_FREE, "volume group \"%s\" has %u MiB free, and sanlock needs %u MiB for its "
                                              "leases: free a volume, or extend the group"),
                         v->name, (unsigned) (v->free_bytes >> 20), SANLOCK_VOLUME_MIB);
}

static int check_storages(const Vg *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = vg_list_storages(v->core->config, v->name, &storages, err);

        if (r >= 0 && storages.n > 0)
                return error_set(err, -EBUSY,
                                 PUBLIC_MSG(VG_IN_USE,
                                            "volume group \"%s\" is used by storage '%s'; remove the storage first", vg,
                                            storage),
                                 v->name, storages.items[0]);
        return r;
}

/* A storage is unusable once its group has left the LUN that it names. */
static int check_bases(const Vg *v, struct storaged_error *err)
{
        const Config *config = v->core->config;

        for (size_t i = 0; i < config->n_storages; i++) {
                const char *base = storage_config_get(config->storages[i], "base");

                if (base &&
                    (wwid_is_same(wwid_in_volid(base), v->wwid) || luns_is_volume(luns_find(v->core, v->wwid), base)))
                        return error_set(err, -EBUSY,
                                         MSG(LUN_BASE_STORAGE,
                                             "LUN %s is the base of storage '%s': remove that storage, which "
                                             "keeps its volumes, and add it again without a base"),
                                         v->wwid, config->storages[i]->id);
        }
        return 0;
}

/* *ret: a new reference to the LUN as the first node sees it, or NULL. */
static int read_lun(Job *j, const Vg *v, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *luns = NULL;
        JobCall *call;
        int r;

        if (!str_eq(v->nodes.items[0], v->core->node)) {
                r = job_luns(j, v->wwid, LUNS_FRESH, &luns, err);
                if (r >= 0)
                        *ret = json_object_get(
                                json_get(json_get(luns_find_in(luns, v->wwid), "nodes"), v->nodes.items[0]));
                return r;
        }
        call = job_call_new(j, err, "scanning for LUN %s", v->wwid);
        if (!call)
                return err->code;
        luns_query(v->core, LUNS_FRESH, job_call_on_reply, call);
        r = job_call_wait(call, NULL, NULL, &luns, err);
        if (r >= 0)
                *ret = json_object_get(luns_find_in(luns, v->wwid));
        return r;
}

static int find_device(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO_JSON *lun = NULL;
        int r = read_lun(j, v, &lun, err);
        const char *device = json_get_string(lun, "device");

        if (r < 0)
                return r;
        v->devices[0] = device ? strdup(device) : NULL;
        return v->devices[0] ? 0
                             : error_set(err, -ENODEV, MSG(NODE_NOT_SEE_LUN, "node %s does not see LUN %s"),
                                         v->nodes.items[0], v->wwid);
}

/* --- changes */

void vg_unlock(VgLocks *locks)
{
        while (locks->n > 0)
                (void) cluster_lock_release(locks->items[--locks->n]);
        VEC_DEINIT(locks);
}

int job_lock_vg(Job *j, const char *vg, VgLocks *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = vg_list_storages(job_get_core(j)->config, vg, &storages, err);

        for (size_t i = 0; r >= 0 && i < storages.n; i++) {
                ClusterLock *lock = NULL;

                r = job_lock_storage(j, storages.items[i], LOCK_WAIT_LONG_USEC, &lock, err);
                if (r >= 0 && VEC_PUSH(ret, lock) < 0) {
                        (void) cluster_lock_release(lock);
                        r = error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                }
        }
        return r;
}

static int write_host_ids(Core *c, void *data, struct storaged_error *err)
{
        const Vg *v = data;

        return host_ids_assign(&c->paths, (const char *const *) v->nodes.items, v->nodes.n, v->host_ids, &v->fence,
                               err);
}

static int assign_host_ids(Job *j, Vg *v, struct storaged_error *err)
{
        int r;

        if (!str_eq(v->locking, "sanlock"))
                return 0;
        r = cluster_lock_prove(job_get_lock(j), &v->fence, err);
        return r < 0 ? r : job_in_io_thread(j, write_host_ids, v, err);
}

/* An action on node i. The action gets what is known of the node; locking and wipe: NULL if it does not take them. */
static int change(Job *j, const Vg *v, size_t i, const char *action, const char *locking, const char *wipe,
                  struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        bool is_shared = str_eq(locking, "none") && str_eq(v->locking, "none") && v->nodes.n + v->absent.n > 1;
        char id[16];
        JobAction a = { .action = action,
                        .node = v->nodes.items[i],
                        .args = { { "vgname", v->name },
                                  { "device", v->devices[i] },
                                  { "host-id", v->host_ids[i] && !str_eq(action, "lock-stop") ? id : NULL },
                                  { "locking", locking },
                                  { "shared", is_shared ? "1" : NULL },
                                  { "wipe-signature", wipe } } };
        int r;

        (void) snprintf(id, sizeof(id), "%u", v->host_ids[i]);
        job_log(j, "%s on node %s", action, a.node);
        r = act(j, v, &a, &answers, err);
        job_undo(j); /* from now on a stop has no effect: a group that only some nodes can use helps nobody */
        return r;
}

/* One node after the other: if two start locks at once, the first activation fails ("lock start in progress"). */
static int change_each(Job *j, const Vg *v, size_t first, const char *action, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = first; r >= 0 && !str_eq(v->locking, "none") && i < v->nodes.n; i++)
                r = change(j, v, i, action, NULL, NULL, err);
        return r;
}

/* Proxmox VE runs LVM's own commands, which need lvmlockd for such a group. */
static int start_locks(Job *j, const Vg *v, size_t first, struct storaged_error *err)
{
        JobAction setup = { .action = "host-setup" };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = change_each(j, v, first, "lock-start", err);

        if (r >= 0 && v->absent.n > 0 && !str_eq(v->locking, "none"))
                job_log(j, "run `pvesm vg start %s` when all nodes are back", v->name);
        if (r >= 0 && !str_eq(v->locking, "none") && pve_is_host(v->core) && act(j, v, &setup, &answers, err) < 0)
                job_log(j, "warning: %s", err->text);
        return r;
}

static void enable_recheck(Job *j, const Vg *v)
{
        JobAction a = { .type = "multipath", .action = "config-recheck" };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };

        if (str_skip(v->devices[0] ?: "", "/dev/mapper/") && act(j, v, &a, &answers, &why) < 0)
                job_log(j, "warning: set `recheck_wwid yes` in multipath.conf: %s", why.text);
        for (size_t i = 0; i < answers.n; i++)
                if (json_get_bool(answers.items[i].data, "changed", false))
                        job_log(j, "node %s: multipath now has `recheck_wwid yes` for all LUNs", answers.items[i].node);
}

/* Else a node's own LVM would overlook the new LUN. A node that misses this catches up at its next status check. */
static void drop_hints(Job *j, const Vg *v)
{
        JobAction a = { .type = "lvm", .action = "drop-hints", .nodes = (const char *const *) v->nodes.items + 1 };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };

        if (v->nodes.n > 1)
                (void) job_act(j, &a, &answers, &ignored);
}

/* No volume of the storage is active, so there are no leases to take. */
static int share_storage(Job *j, const char *id, struct storaged_error *err)
{
        static const struct storaged_pair shared = { "shared", "1" };
        const StorageConfig *s = config_find(job_get_core(j)->config, id);
        JobCall *call;
        bool is_shared;
        int r;

        if (!s || !sharing_can_be_asked(s))
                return 0;
        is_shared = s->is_shared;
        r = pve_is_host(job_get_core(j)) ? job_managed_set(j, id, true, err) : 0;
        if (r < 0 || is_shared)
                return r;
        job_log(j, "storage '%s' becomes shared", id);
        call = job_call_new(j, err, "changing storage '%s'", id);
        if (!call)
                return err->code;
        definition_update(job_get_core(j),
                          &(DefinitionChange) { .id = id, .pairs = &shared, .n_pairs = 1, .is_forced = true },
                          job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

static int share_storages(Job *j, const Vg *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = str_eq(v->locking, "none") ? 0 : vg_list_storages(v->core->config, v->name, &storages, err);

        for (size_t i = 0; r >= 0 && i < storages.n; i++)
                r = share_storage(j, storages.items[i], err);
        return r;
}

/* --- which nodes take part */

static int list_participants(Vg *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList users = STRLIST_INIT;
        int r = vg_list_other_members(v->core, &v->bystanders, &users, err);

        if (r < 0)
                return r;
        VEC_EACH (node, &users)
                if (!strlist_has(&v->absent, *node) && strlist_adds(&v->nodes, *node) < 0)
                        return error_oom(err);
        if (v->nodes.n == 0)
                return error_set(err, -EHOSTDOWN,
                                 MSG(NONE_NODES_VG_ONLINE, "none of the nodes of volume group \"%s\" is online"),
                                 v->name);
        v->devices = calloc(v->nodes.n, sizeof(*v->devices));
        v->host_ids = calloc(v->nodes.n, sizeof(*v->host_ids));
        return v->devices && v->host_ids ? 0 : error_oom(err);
}

/* The nodes that use the group, except for those that are fenced. */
static int choose_users(Job *j, Vg *v, struct storaged_error *err)
{
        int r = vg_list_bystanders(v->core, v->name, v->users, &v->bystanders, err);

        if (r >= 0)
                r = job_list_absent(j, &v->absent, err);
        if (r < 0)
                return r;
        return list_participants(v, err);
}

/* The nodes that use the group, and all others that see it, because those may have its locks or active volumes. */
static int choose_all_that_see(Job *j, Vg *v, struct storaged_error *err)
{
        JobAction a = { .type = "lvm", .action = "vg-info", .is_question = true, .args = { { "vgname", v->name } } };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList unlisted = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = vg_list_bystanders(v->core, v->name, v->users, &unlisted, err);

        if (r < 0)
                return r;
        a.nodes = (const char *const *) unlisted.items;
        if (unlisted.n > 0)
                (void) job_act(j, &a, &answers, &ignored);
        VEC_EACH (one, &answers)
                if (!one->data && strlist_adds(&v->bystanders, one->node) < 0)
                        return error_oom(err);
        return list_participants(v, err);
}

/* --- the work */

int job_vg_check_new(Job *j, Vg *v, struct storaged_error *err)
{
        int r = choose_users(j, v, err);

        if (r >= 0)
                r = job_lock_lun_with_pve(j, v->wwid, &v->lun_lock, err);
        if (r >= 0)
                r = job_both(j, check_locking, check_lun, v, err); /* each costs every node the start of a worker */
        if (r >= 0)
                r = finish_lun_check(j, v, err);
        return r < 0 ? r : assign_host_ids(j, v, err);
}

int job_vg_create(Job *j, Vg *v, struct storaged_error *err)
{
        return change(j, v, 0, "vg-create", v->locking, v->wipe, err);
}

/* vgcreate starts this node's locks. With dlm it waits for them; sanlock takes longer than vgcreate waits. */
int job_vg_start_new(Job *j, Vg *v, struct storaged_error *err)
{
        if (str_eq(v->locking, "none")) /* else the start of the locks drops them */
                drop_hints(j, v);
        enable_recheck(j, v);
        return start_locks(j, v, str_eq(v->locking, "dlm") ? 1 : 0, err);
}

static int create(Job *j, Vg *v, struct storaged_error *err)
{
        int r = job_vg_check_new(j, v, err);

        if (r >= 0)
                r = job_vg_create(j, v, err);
        return r < 0 ? r : job_vg_start_new(j, v, err);
}

static int extend_fencing(Job *j, const Vg *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = vg_list_storages(v->core->config, v->name, &storages, &why);

        for (size_t i = 0; r >= 0 && i < storages.n; i++)
                r = job_cutoff_extend(j, storages.items[i], &why);
        return r < 0 ? error_set(err, r,
                                 MSG(LUN_ADDED_VG, "LUN %s was added to volume group \"%s\", but may not refuse fenced "
                                                   "nodes (%.600s): run `pvesm fence` for them again"),
                                 v->wwid, v->name, why.text)
                     : 0;
}

/* Updates the hints and the list of `vg guard` on each node. A node that misses this catches up at its next status
 * check. */
static void extend_guards(Job *j, const Vg *v)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) vg_list_storages(v->core->config, v->name, &storages, &ignored);
        if (storages.n == 0)
                drop_hints(j, v);
        VEC_EACH (id, &storages) {
                AUTO(answers_deinit) Answers answers = { 0 };

                (void) act(j, v, &(JobAction) { .action = "guard-follow", .storage = *id }, &answers, &ignored);
        }
}

static int extend(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r = job_lock_lun_with_pve(j, v->wwid, &v->lun_lock, err);

        if (r >= 0)
                r = check_lun(j, v, err);
        if (r >= 0)
                r = finish_lun_check(j, v, err);
        if (r >= 0)
                r = job_lock_vg(j, v->name, &locks, err);
        if (r >= 0)
                r = change(j, v, 0, "vg-extend", NULL, v->wipe, err);
        vg_unlock(&locks);
        if (r < 0)
                return r;
        enable_recheck(j, v);
        r = extend_fencing(j, v, err);
        extend_guards(j, v);
        return r;
}

static bool is_open_on_lun(json_object *volume, const char *wwid)
{
        JSON_EACH (lun, json_get(volume, "luns"))
                if (wwid_is_same(json_object_get_string(lun) ?: "", wwid))
                        return json_get_uint(volume, "open", 0) > 0;
        return false;
}

/* pvmove changes only the devices of its own node. LVM sees those, and never moves sanlock's leases. */
static int check_lun_is_left(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_group_ask_active(j, v->name, (const char *const *) v->nodes.items + 1, &answers, err);

        for (const NodeAnswer *one = answers.items; r >= 0 && one < answers.items + answers.n; one++) {
                const Member *member = membership_find(v->core->members, one->node);

                if (one->err.code < 0 && one->err.code != -ENOENT && member && member->is_online) /* ENOENT: no LVM */
                        return error_set(err, -EAGAIN,
                                         MSG(NODE_CANNOT_TELL_VOLUMES_ACTIVE,
                                             "node %s can't tell which volumes of \"%s\" are active: %.700s"),
                                         one->node, v->name, one->err.text);
                JSON_EACH (volume, json_get(one->data, "active"))
                        if (!str_eq(json_get_string(volume, "lv"), "lvmlock") && is_open_on_lun(volume, v->wwid))
                                return error_set(err, -EBUSY,
                                                 MSG(NODE_USES_VOLUME_LUN,
                                                     "node %s uses volume %s on LUN %s; if pvmove has moved it on "
                                                     "another node, back its guest up before you stop it"),
                                                 one->node, json_get_string(volume, "lv"), v->wwid);
        }
        return r;
}

static int reduce(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r = check_bases(v, err);

        if (r >= 0)
                r = find_device(j, v, err) ?: check_lun_is_left(j, v, err);
        if (r >= 0)
                r = job_lock_vg(j, v->name, &locks, err);
        return r < 0 ? r : change(j, v, 0, "vg-reduce", NULL, NULL, err);
}

static int destroy(Job *j, Vg *v, struct storaged_error *err)
{
        int r = check_storages(v, err);

        if (r >= 0)
                r = check_unused(j, v, true, err);
        if (r >= 0) /* not on this node, which removes the group under its own lock */
                r = change_each(j, v, 1, "lock-stop", err);
        return r < 0 ? r : change(j, v, 0, "vg-destroy", NULL, NULL, err);
}

/* After a conversion has failed. `is_dropped`: the group has no locks now. */
static void restore_locks(Job *j, Vg *v, bool is_dropped)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        memset(v->host_ids, 0, v->nodes.n * sizeof(*v->host_ids)); /* they are for the new lock manager */
        if (is_dropped && change(j, v, 0, "vg-convert", v->old_locking, NULL, &why) < 0) {
                job_log(j, "warning: volume group %s has no locks now: %s", v->name, why.text);
                return;
        }
        for (size_t i = 0; i < v->nodes.n; i++)
                if (change(j, v, i, "lock-start", NULL, NULL, &why) < 0)
                        job_log(j, "warning: %s", why.text);
}

/* LVM drops a group's locks only on the last node that has them, and goes to another lock manager only from none. */
static int change_locking(Job *j, Vg *v, struct storaged_error *err)
{
        bool is_dropped;
        int r = 0;

        if (str_eq(v->old_locking, "none") || str_eq(v->old_locking, v->locking))
                return change(j, v, 0, "vg-convert", v->locking, NULL, err);
        for (size_t i = 1; r >= 0 && i < v->nodes.n; i++)
                r = change(j, v, i, "lock-stop", NULL, NULL, err);
        if (r >= 0)
                r = change(j, v, 0, "vg-convert", "none", NULL, err);
        is_dropped = r >= 0;
        if (is_dropped && !str_eq(v->locking, "none"))
                r = change(j, v, 0, "vg-convert", v->locking, NULL, err);
        if (r < 0)
                restore_locks(j, v, is_dropped);
        else if (str_eq(v->locking, "sanlock"))
                job_log(j, "before the next boot, disable dlm on all nodes, or give lvmlockd --gl-type sanlock");
        return r;
}

static int convert(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r = check_locking(j, v, err);

        if (r >= 0)
                r = job_lock_vg(j, v->name, &locks, err);
        if (r >= 0)
                r = check_unused(j, v, false, err) ?: check_room(v, err);
        if (r >= 0)
                r = assign_host_ids(j, v, err);
        if (r >= 0)
                (void) fault_point("vg.unused");
        if (r >= 0)
                r = change_locking(j, v, err);
        if (r >= 0)
                r = share_storages(j, v, err);
        return r < 0 ? r : start_locks(j, v, 0, err);
}

/* Volumes that are active stay active. */
static int start(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = see_group(j, v, &answers, err);

        if (r >= 0)
                r = check_locking(j, v, err);
        if (r >= 0)
                r = assign_host_ids(j, v, err);
        return r < 0 ? r : start_locks(j, v, 0, err);
}

static int accept_group(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r = vg_list_storages(v->core->config, v->name, &storages, err);

        if (r >= 0)
                r = job_lock_vg(j, v->name, &locks, err);
        return r < 0 ? r : job_vg_accept(j, &(VgCall) { .vg = v->name, .wwid = v->wwid }, &storages, err);
}

static int protect(Job *j, Vg *v, struct storaged_error *err)
{
        AUTO(vg_unlock) VgLocks locks = { 0 };
        int r = job_lock_vg(j, v->name, &locks, err);

        if (r < 0)
                return r;
        return v->is_off ? job_vg_unprotect(j, v->name, &v->nodes, err) : job_vg_protect(j, v->name, &v->nodes, err);
}

static const struct {
        int (*run)(Job *j, Vg *v, struct storaged_error *err);
        int (*choose_nodes)(Job *j, Vg *v, struct storaged_error *err); /* NULL: `run` does that */
} works[] = {
        [VG_CREATE] = { create },
        [VG_EXTEND] = { extend, choose_users },
        [VG_REDUCE] = { reduce, choose_all_that_see },
        [VG_DESTROY] = { destroy, choose_all_that_see },
        [VG_CONVERT] = { convert, choose_all_that_see },
        [VG_START] = { start, choose_users },
        [VG_ACCEPT] = { accept_group },
        [VG_PROTECT] = { protect, choose_users },
};

static int vg_run(Job *j, Vg *v, struct storaged_error *err)
{
        int r = works[v->work].choose_nodes ? works[v->work].choose_nodes(j, v, err) : 0;

        if (r >= 0)
                r = works[v->work].run(j, v, err);
        if (v->wwid)
                luns_touch(v->core, "");
        if (r >= 0 && (v->wwid || v->work == VG_DESTROY))
                job_luns_reread(j);
        return r;
}

void vg_free(Vg *v)
{
        if (!v)
                return;
        for (size_t i = 0; v->devices && i < v->nodes.n; i++)
                free(v->devices[i]);
        (void) cluster_lock_release(v->lun_lock);
        free(v->devices);
        free(v->host_ids);
        strlist_deinit(&v->nodes);
        strlist_deinit(&v->absent);
        strlist_deinit(&v->bystanders);
        fence_deinit(&v->fence);
        free(v->name);
        free(v->wwid);
        free(v->locking);
        free(v->wipe);
        free(v->users);
        free(v);
}

static int copy(char **ret, const char *from)
{
        *ret = from ? strdup(from) : NULL;
        return from && !*ret ? -ENOMEM : 0;
}

static int vg_init(Vg *v, const VgCall *call)
{
        if (copy(&v->name, call->vg) < 0 || copy(&v->wwid, call->wwid) < 0 || copy(&v->locking, call->locking) < 0 ||
            copy(&v->wipe, call->wipe) < 0 || copy(&v->users, call->nodes) < 0)
                return -ENOMEM;
        if (v->work == VG_EXTEND && v->n_paths == 0) /* a full group can't wait until a fabric is repaired */
                v->n_paths = 1;
        return 0;
}

Vg *vg_new(Core *c, const VgCall *call)
{
        Vg *v = calloc(1, sizeof(*v));

        if (!v)
                return NULL;
        *v = (Vg) { .core = c, .work = call->work, .n_paths = call->n_paths, .is_off = call->is_off };
        if (vg_init(v, call) >= 0)
                return v;
        vg_free(v);
        return NULL;
}

int job_vg(Job *j, const VgCall *call, struct storaged_error *err)
{
        Vg *v = vg_new(job_get_core(j), call);
        int r = v ? vg_run(j, v, err) : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        vg_free(v);
        return r;
}

int job_vg_task(Job *j, const VgCall *call, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        assert(call->vg && (call->work == VG_ACCEPT || (call->wwid != NULL) == (call->work <= VG_REDUCE)));
        TRY(membership_check_quorum(c->members, err));
        TRY(vg_check_node_names(c, call->nodes, err));
        TRY(job_become_task(j, &(TaskSpec) { call->user }, err));
        TRY(job_hold_lock(j, VG_LOCK_NAME, LOCK_WAIT_LONG_USEC, err));
        return job_vg(j, call, err);
}

/* --- what all nodes know of a group */

/* What the group is, from the first node that sees it; and of each node, what is active there. */
static int merge(const Answers *answers, json_object *ret)
{
        json_object *nodes = json_object_new_object();
        bool is_first = true;
        int r = nodes ? json_add(ret, "nodes", nodes) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < answers->n; i++) {
                const NodeAnswer *a = &answers->items[i];
                json_object *one = json_object_new_object();

                r = one ? json_add(nodes, a->node, one) : -ENOMEM;
                if (r >= 0)
                        r = a->data ? json_add(one, "active", json_object_get(json_get(a->data, "active")))
                                    : json_add_string(one, "error", a->err.text);
                if (r < 0 || !a->data || !is_first)
                        continue;
                is_first = false;
                json_object_object_foreach (a->data, key, value)
                        if (r >= 0 && !str_eq(key, "active"))
                                r = json_add(ret, key, json_object_get(value));
        }
        return r;
}

int job_vg_query(Job *j, const char *vg, json_object **ret, struct storaged_error *err)
{
        JobAction a = { .type = "lvm", .action = "vg-info", .is_question = true, .args = { { "vgname", vg } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *o = json_object_new_object();
        bool is_seen = false;
        int r = o ? job_act(j, &a, &answers, err) : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        for (size_t i = 0; i < answers.n; i++)
                is_seen |= answers.items[i].data != NULL;
        if (answers.n > 0 && !is_seen)
                return error_set_param(err, answers.items[0].err.code, "vgname", "%s", answers.items[0].err.text);
        if (!is_seen)
                return r;
        if (merge(&answers, o) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = TAKE(o);
        return 0;
}
