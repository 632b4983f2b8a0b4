/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/stopped.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/chain.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest-domain/outdated.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

void disk_locks_deinit(DiskLocks *locks)
{
        VEC_EACH (lock, locks)
                (void) op_lock_free(*lock);
        VEC_DEINIT(locks);
}

static bool is_shared(Core *c, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = volid ? backup_find_storage(c, volid, &ignored) : NULL;

        return s && s->is_shared;
}

static bool has_local_disk(Core *c, json_object *disks)
{
        JSON_EACH (disk, disks)
                if (!is_shared(c, json_get_string(disk, "volume")))
                        return true;
        return false;
}

int stopped_fail_running(const Guest *g, const char *node, struct storaged_error *err)
{
        return error_set_about(err, -EBUSY, ABOUT(.guest = g->id, .node = node),
                               MSG(GUEST_RUNS_SHUT_DOWN_FIRST, "guest %s runs on node '%s': shut it down first"), g->id,
                               node);
}

static int fail_runs_elsewhere(Job *j, const Guest *g, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList defining = STRLIST_INIT;

        strlist_append(&defining, node);
        TRY(job_keep_nodes_that_define(j, g->uuid, &defining, err));
        if (defining.n > 0) /* that node's scheduler backs the guest up, so this is no reason for an alarm yet */
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = g->id, .node = node),
                        MSG(GUEST_RUNS_ON_ITS_OTHER_NODE, "guest %s runs on node '%s': back it up there"), g->id, node);
        return error_set_about(
                err, -ENOTUNIQ, ABOUT(.guest = g->id, .node = node),
                MSG(GUEST_RUNS_WHERE_NOT_DEFINED,
                    "guest %s runs on node '%s', but is defined on '%s': where it runs, give the output of "
                    "`virsh dumpxml --migratable --security-info` to `virsh define`, and then undefine it on "
                    "the other node"),
                g->id, node, job_get_core(j)->node);
}

/* Asks the other members for their guests with this UUID. The answer of a member that fails has its error. */
static int ask_other_members(Job *j, const char *uuid, Answers *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("/guests?depth=visible&layers=0&name=%s", uuid);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        EverywhereCall ask = { .method = "GET", .path = path };
        int r;

        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_local)
                        strlist_append(&nodes, m->name);
        if (nodes.n == 0)
                return 0;
        ask.nodes = (const char *const *) nodes.items;
        r = job_ask(j, &ask, ret, err);
        return ret->n > 0 ? 0 : r;
}

/*
 * Refuses a guest that runs on another node, as it does after a plain `virsh migrate`. A node that does not answer
 * matters only for local disks, because a shared volume has a lease that tells where it is in use.
 */
static int check_runs_nowhere(Job *j, const Guest *g, json_object *disks, enum read_purpose purpose,
                              struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const NodeAnswer *failed = NULL;

        TRY(ask_other_members(j, g->uuid, &answers, err));
        VEC_EACH (answer, &answers) {
                AUTO(inventory_deinit) Inventory guests = { 0 };
                const Guest *there;

                if (answer->err.code < 0) {
                        failed = answer;
                        continue;
                }
                TRY(inventory_add_json(&guests, answer->data));
                there = inventory_find_named(&guests, g->uuid);
                if (there && there->is_running && purpose == READ_FOR_CLONE)
                        return stopped_fail_running(g, answer->node, err);
                if (there && there->is_running)
                        return fail_runs_elsewhere(j, g, answer->node, err);
        }
        if (!failed || !has_local_disk(job_get_core(j), disks))
                return 0;
        if (purpose == READ_FOR_CLONE)
                return error_set_about(
                        err, -EHOSTDOWN, ABOUT(.guest = g->id, .node = failed->node),
                        MSG(ORIGINAL_MAY_RUN_ON_SILENT_NODE,
                            "guest %s may run on node '%s', which can't be asked (%s), so its local disks may "
                            "be outdated: bring that node back"),
                        g->id, failed->node, failed->err.text);
        return error_set_about(
                err, -EHOSTDOWN, ABOUT(.guest = g->id, .node = failed->node),
                MSG(GUEST_MAY_RUN_ON_SILENT_NODE,
                    "guest %s may run on node '%s', which can't be asked (%s), so its local disks may be "
                    "outdated: bring that node back, or start the guest, also with `virsh start --paused`"),
                g->id, failed->node, failed->err.text);
}

/* Refuses local disks if another node has the same guest, because nothing tells which node's disks are the newer. */
static int check_only_copy(Job *j, const Guest *g, json_object *disks, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory others = { 0 };
        const Guest *twin;

        if (!has_local_disk(job_get_core(j), disks))
                return 0;
        TRY(job_add_members_domains(j, false, &others, err));
        twin = inventory_find_named(&others, g->uuid);
        if (twin)
                return error_set_about(err, -ENOTUNIQ, ABOUT(.guest = g->id, .node = twin->node),
                                       MSG(GUEST_ALSO_DEFINED_LOCAL_DISKS,
                                           "guest %s is also defined on node '%s', so its local disks may be outdated: "
                                           "undefine it on one of the nodes"),
                                       g->id, twin->node);
        return 0;
}

/* Refuses a volume that the guest could not start on now, because it is outdated or somebody may be writing to it. */
static int check_idle(Job *j, VolumeRecords *v, struct storaged_error *err)
{
        const VolumeAccess start = { .intent = TO_RUN, .node = job_get_core(j)->node };
        const enum volume_place place = volume_get_place(v, start.node);

        if (place != HELD_NOWHERE && place != HELD_HERE)
                return volume_refuse(v, err);
        v->holds.of[OP_LOCK_CLONE].node[0] = '\0'; /* a clone only reads, too */
        return volume_access_next(v, &start, err);
}

static int make_lock(Core *c, const char *volid, enum read_purpose purpose, OpLock **ret)
{
        if (purpose == READ_FOR_BACKUP)
                return op_lock_new(c, volid, OP_LOCK_READ, "backup", ret);
        /* Nobody writes to a template, and the guests of its linked clones must be able to start. */
        const bool is_template = file_is_template(volid_get_file_name(volid));
        return op_lock_new(c, volid, is_template ? OP_LOCK_READ_CONSTANT : OP_LOCK_CLONE, "clone", ret);
}

static int lock_volume(Job *j, const char *volid, enum read_purpose purpose, DiskLocks *locks,
                       struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *records = NULL;
        OpLock *hold = NULL;

        TRY(job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_records(j, volid, &records, err));
        TRY(check_idle(j, records, err));
        TRY(make_lock(job_get_core(j), volid, purpose, &hold));
        op_lock_set_task(hold, job_get_upid(j));
        VEC_APPEND(locks, hold);
        return job_op_lock_publish(j, hold, lock, err);
}

/* Refuses a disk that a running guest of this node has. Its lease does not tell, because that belongs to the node. */
static int check_unused_here(Job *j, json_object *disks, enum read_purpose purpose, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory running = { 0 };

        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES }, &running, err));
        JSON_EACH (disk, disks) {
                const char *volid = json_get_string(disk, "volume");

                INVENTORY_EACH (user, &running) {
                        const DiskRef *ref = volid ? guest_find_disk_ref(user, volid) : NULL;

                        if (!ref || !disk_ref_is_in_use(user, ref) || ref->is_readonly)
                                continue;
                        if (purpose == READ_FOR_CLONE)
                                return stopped_fail_running(user, job_get_core(j)->node, err);
                        return error_set_about(err, -EBUSY, ABOUT(.guest = user->id, .volume = volid),
                                               MSG(VOLUME_OF_RUNNING_GUEST,
                                                   "the running guest %s has the volume '%s': back up that guest"),
                                               user->id, volid);
                }
        }
        return 0;
}

int job_stopped_lock_disks(Job *j, const Guest *g, json_object *disks, enum read_purpose purpose, DiskLocks *ret,
                           struct storaged_error *err)
{
        AUTO(domain_deinit) Domain domain = { 0 };

        TRY(check_runs_nowhere(j, g, disks, purpose, err));
        TRY(job_outdated_read_checked(j, g->name, &domain, err));
        TRY(check_only_copy(j, g, disks, err));
        JSON_EACH (disk, disks)
                if (json_get(disk, "volume"))
                        TRY(lock_volume(j, json_get_string(disk, "volume"), purpose, ret, err));
        if (domain_has_managed_save(job_get_core(j), g->name))
                job_log(j, "the guest's saved memory is not in the %s, so the disks are as after a power cut",
                        purpose == READ_FOR_CLONE ? "clone" : "backup");
        return check_unused_here(j, disks, purpose, err);
}

int job_stopped_find_image(Job *j, const Guest *g, json_object *disk, enum read_purpose purpose, json_object **ret,
                           struct storaged_error *err)
{
        const char *slot = json_get_string(disk, "slot"), *format = json_get_string(disk, "format");
        const bool is_opaque = json_get(disk, "encrypted") && !str_eq(format, "raw");
        AUTO(disk_chain_deinit) DiskChain chain = { 0 };

        TRY(job_disk_chain_read(j, g, slot, &chain, err));
        if (chain.origin == CHAIN_OF_STORAGE && !is_opaque) {
                *ret = NULL;
                return 0;
        }
        if (!chain.qemu_name && purpose == READ_FOR_CLONE)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(DISK_NOT_READABLE_FOR_CLONE,
                            "disk %s is neither a volume nor a file: add its storage to storaged, or detach it"),
                        slot);
        if (!chain.qemu_name)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(DISK_ONLY_READ_BY_QEMU,
                                     "disk %s is neither a volume nor a file, so only the guest's QEMU can read it: "
                                     "start the guest, also with `virsh start --paused`"),
                                 slot);
        *ret = JSON_OBJECT(J_COPY("path", disk), J_STRING("format", format), J_STRING("qemu-name", chain.qemu_name),
                           J_BOOL01("opaque", is_opaque));
        return 0;
}

int job_stopped_copy_disk(Job *j, const Guest *g, json_object *disk, BackupCall *write, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall export = { "export", json_get_string(disk, "volume") };
        json_object *image = NULL;

        TRY(job_stopped_find_image(j, g, disk, READ_FOR_BACKUP, &image, err));
        if (!image)
                return job_backup_stream(j, &export, write, err);
        JSON_SET(write->args, J_VALUE("source", image));
        return job_backup_copy(j, write, err);
}

bool job_stopped_has_lost_disk(Job *j, DiskLocks *locks)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        job_undo(j);
        VEC_EACH (lock, locks)
                if (job_op_lock_finish(j, *lock, &ignored) == -ESTALE)
                        return true;
        return false;
}

int job_stopped_unlock_disks(Job *j, const Guest *g, DiskLocks *locks, struct storaged_error *err)
{
        pid_t pid = 0;

        VEC_EACH (lock, locks)
                TRY(job_op_lock_finish(j, *lock, err));
        disk_locks_deinit(locks);
        TRY(domain_read_pid(job_get_core(j), g->name, &pid, err));
        if (pid > 0)
                return error_set_about(err, -ESTALE, ABOUT(.guest = g->id),
                                       "guest %s: " MSG(HAS_JUST_STARTED, "it has just been started"), g->id);
        return 0;
}
