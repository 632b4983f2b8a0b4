/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Extends a thin volume, also while its guest migrates.
 *
 * The target's QEMU reads the size of the device when the guest arrives. Whatever the guest has written beyond that
 * size then reads as zeroes, without an error. So during a migration the target node extends the volume first, and the
 * source node follows only after that has succeeded. The volume's lock keeps a new migration target from activating the
 * volume in between.
 *
 * Outside a migration, lvmlockd's locks are enough. They also reveal a migration, because LVM refuses to extend a
 * volume that two nodes share.
 *
 * A batch takes the storage's lock once, and adds the lock of each volume. It extends a migrating volume by itself, as
 * above. The others are passed to the plugin together (plugins/lvm/grow.c).
 */
#include "modules/thin/extend.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/volume/local-group.h"
#include "core/volume/settle.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/storage/storage.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "core/volume/unleased.h"
#include "modules/guest-control/migrating-copy.h"
#include "modules/thin/module-state.h"
#include "modules/thin/thin.h"
#include "modules/thin/watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ACTION_GROW "thin-grow"
#define ACTION_GROW_ALL "thin-grow-all"
#define DEFERRED_MAX 32 /* the limit of that action */
#define BYPASS_LOCK STORAGE_LOCK_PREFIX "%s:bypass"
#define TIMEOUT_USEC (300 * USEC_PER_SEC)
#define LOCK_WAIT_SHORT_USEC (5 * USEC_PER_SEC) /* other disks, which need no lock, are waiting behind this one */
/* The holder of a volume's lock may itself wait for the storage's lock, which a batch holds. */
#define LOCK_WAIT_IN_BATCH_USEC USEC_PER_SEC

static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        (void) userdata, (void) w;
        log_debug("%s", why->text); /* only log the error, because the next call starts a new worker */
}

static int on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        const ClusterLock *lock = ((const JobCall *) userdata)->place;

        (void) question;
        if (!lock)
                return 0;
        TRY(cluster_lock_check(lock, err));
        return cluster_lock_identify(lock, ret);
}

static int start_worker(Core *c, const ThinCall *call, struct storaged_error *err)
{
        /* A disabled storage is served, too, since its guests may still run. */
        const StorageConfig *s = config_find(c->config, call->storage);
        AUTO_JSON *start = s ? storage_start_args(c, s) : NULL;

        if (!start)
                return s ? error_oom(err)
                         : error_set(err, -ENOENT,
                                     PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                     call->storage);
        *call->worker = worker_free(*call->worker);
        return worker_new(c->workers,
                          &(WorkerSpec) { .plugin_path = s->type->plugin_path,
                                          .label = s->id,
                                          .is_essential = true,
                                          .start = start,
                                          .gone = on_gone },
                          call->worker, err);
}

static enum job_stop kill_at_end(void *data, bool is_end)
{
        Worker **w = data;

        if (!is_end)
                return JOB_STOP_FOLLOW;
        *w = worker_free(*w);
        return JOB_STOP_OVER;
}

unsigned thin_count_changes(const Core *c)
{
        return thin_module_state(c)->watch ? thin_module_state(c)->watch->n_changes : 0;
}

int job_thin_act(Job *j, const ThinCall *call, const JobAction *a, ClusterLock *lock, json_object **ret,
                 struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        json_object *params = json_ensure(args, "params", json_empty_object);
        WorkerCall request = { .op = "act",
                               .args = args,
                               .fd = -1,
                               .timeout_usec = TIMEOUT_USEC,
                               .done = job_call_on_body,
                               .ask = on_ask };
        int r;

        JSON_SET(args, J_STRING("action", a->action));
        Core *c = job_get_core(j);
        const bool is_counted = thin_module_state(c)->watch && (lock || str_eq(a->action, ACTION_GROW));
        JobCall *wait;

        for (const struct storaged_pair *p = a->args; p->key; p++)
                JSON_SET(params, J_STRING(p->key, p->value));
        if ((!*call->worker || !worker_is_idle(*call->worker)) && start_worker(c, call, err) < 0)
                return err->code;
        request.userdata = wait = job_call_new(j, err, "running '%s' on storage '%s'", a->action, call->storage);
        if (!wait)
                return err->code;
        wait->place = lock;
        if (worker_call(*call->worker, &request, err) < 0)
                job_call_done(wait, NULL, err);
        if (is_counted)
                thin_module_state(c)->watch->n_changes++;
        r = job_call_wait(wait, kill_at_end, call->worker, ret, err);
        if (is_counted && thin_module_state(c)->watch)
                thin_module_state(c)->watch->n_changes--;
        return r;
}

int job_thin_ask(Job *j, const ThinCall *call, const char *action, json_object **ret, struct storaged_error *err)
{
        return job_thin_act(j, call, &(JobAction) { .action = action, .args = { { "volume", call->volname } } }, NULL,
                            ret, err);
}

int job_thin_await(Job *j, const ThinCall *call, struct storaged_error *err)
{
        return job_thin_act(j, call, &(JobAction) { .action = ACTION_AWAIT_LUNS }, NULL, NULL, err);
}

typedef struct Extension {
        const ThinCall *call;
        ThinBatch *batch;
        ClusterLock *lock; /* NULL if lvmlockd's locks are enough */
        bool is_shared;
        uint64_t bytes; /* the wanted size; after each node's extension, the size that it has reached */
} Extension;

/* Returns the name of the plugin parameter that says how much of the free space a guest may take. */
static const char *get_purpose(const ThinCall *call)
{
        if (call->is_for_merge)
                return "for-merge";
        if (call->is_loan)
                return "loan";
        return call->is_early ? "early" : "for-guest";
}

static int extend_on(Job *j, Extension *e, const char *node, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, e->call->storage);
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *own = NULL;
        const bool has_lead = e->call->lead_bytes > 0 && !e->is_shared && str_eq(node, c->node);
        char size[24], lead[24], n_busy[24];
        const JobAction action = { .type = s ? s->type->name : "",
                                   .action = ACTION_GROW,
                                   .node = node,
                                   .storage = e->call->storage,
                                   .args = { { "volume", e->call->volname },
                                             { "size", size },
                                             { "uuid", e->call->uuid },
                                             { "unlocked", e->lock ? NULL : "1" },
                                             { get_purpose(e->call), e->call->is_for_guest ? "1" : NULL },
                                             { "shared", e->is_shared ? "1" : NULL },
                                             { "outgrown", e->call->is_outgrown ? "1" : NULL },
                                             { "lead", has_lead ? lead : NULL },
                                             { "busy", has_lead ? n_busy : NULL } } };

        (void) snprintf(size, sizeof(size), "%" PRIu64, e->bytes);
        (void) snprintf(lead, sizeof(lead), "%" PRIu64, e->call->lead_bytes);
        (void) snprintf(n_busy, sizeof(n_busy), "%u", e->call->n_busy);
        if (str_eq(node, c->node))
                TRY(job_thin_act(j, e->call, &action, e->lock, &own, err));
        else
                TRY(job_act(j, &action, &answers, err));
        e->bytes = json_get_uint(answers.n > 0 ? answers.items[0].data : own, "size", 0);
        return e->bytes > 0 ? 0
                            : error_set(err, -EPROTO,
                                        MSG(NODE_NOT_REPORT_NEW_SIZE, "node %s did not report the new size"), node);
}

/*
 * Returns 1 if the guest stays on this node, so that the size of the target node's device no longer matters. The guest
 * is asked, because the records don't tell: a dead target stays in the volume's lease, nobody aborts the migration
 * ticket of a failed `virsh migrate`, and a ticket may expire while its migration still runs.
 *
 * A migration to a lost node is cancelled, because the guest would otherwise be paused when its disk is full.
 */
static int is_guest_staying(Job *j, VolumeRecords *v, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(migrating_copy_deinit) MigratingCopy copy = { 0 };
        const char *target = volume_get_target(v);

        TRY(job_migrating_copy_find(j, v->volid, true, &copy, err));
        if (copy.state == MIGRATING_COPY_NONE)
                return 0;
        /* `qm migrate` starts the target long before QEMU's migration begins, so there the ticket has to agree. */
        if (copy.state != MIGRATING_COPY_SENDING &&
            (copy.guest->owner == GUEST_LIBVIRT || v->ticket.state == TICKET_ABORTING))
                return 1;
        if (!settle_is_lost(job_get_core(j), target) || v->ticket.state == TICKET_COMMITTING)
                return 0;
        if (!TRY(job_migrating_copy_cancel(j, &copy, err)))
                return 0;
        log_warning("guest %s: cancelled its migration to the lost node '%s', because volume '%s' has to grow",
                    copy.guest->id, target, v->volid);
        if (v->ticket.state == TICKET_PREPARED && volume_is_migrating(v)) {
                v->ticket.state = TICKET_ABORTING;
                TRY(job_store_records(j, v, RECORDS_TICKET, lock, err));
        }
        return 1;
}

/*
 * Returns true if every program that changes the volume group's metadata takes storaged's writer lock. Proxmox VE's own
 * LVM code does not take it. But on a managed storage, that code runs only under a separate lock, the bypass lock of
 * Storaged/Lvm.pm.
 */
static bool do_all_writers_lock(Job *j, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO(freep) char *storage_aliases = NULL;

        if (!volume_locks_are_agreed_on(c, storage) || !unleased_can_be_active(c, config_find(c->config, storage)))
                return false;
        return !schema_is_beside_pve(c->schema) || (group_name_lock(c, storage, "", &storage_aliases) >= 0 &&
                                                    !storage_aliases && job_managed_get(j, storage, &ignored) > 0);
}

/* Whether a program other than storaged may hold the storage's lock, which Proxmox VE also uses. */
static bool may_have_foreign_holder(Job *j, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        char name[sizeof(STORAGE_LOCK_PREFIX) + STORAGE_ID_MAX];

        if (!schema_is_beside_pve(job_get_core(j)->schema))
                return false;
        (void) snprintf(name, sizeof(name), STORAGE_LOCK_PREFIX "%s", storage);
        (void) job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/locks" }, &answers, &ignored);
        for (size_t i = 0; i < answers.n; i++)
                if (json_get(json_find_row(answers.items[i].data, "name", name), "node"))
                        return false;
        return true;
}

static bool take_bypass(Job *j, const ThinCall *call, const char *volid, ClusterLock **ret)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *volume = NULL;
        char name[sizeof(BYPASS_LOCK) + STORAGE_ID_MAX];
        ClusterLock *bypass = NULL;

        (void) snprintf(name, sizeof(name), BYPASS_LOCK, call->storage);
        if (job_lock_volume(j, volid, LOCK_ACTIVATION, LOCK_WAIT_SHORT_USEC, &volume, &ignored) < 0 ||
            job_lock(j, name, false, LOCK_WAIT_SHORT_USEC, &bypass, &ignored) < 0)
                return false;
        cluster_lock_couple(volume, bypass);
        if (may_have_foreign_holder(j, call->storage))
                return false;
        *ret = TAKE(volume);
        return true;
}

/* Whether another operation has the volume's lock. Any other failure is left for the next attempt to report. */
static bool is_volume_busy(Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        return job_lock_volume_alone(j, volid, 2 * LOCK_WAIT_IN_BATCH_USEC, &lock, &why) == -ETIMEDOUT;
}

/*
 * Takes the storage's lock for extending a volume. Goes ahead without that lock if its holder hangs, waits for a node
 * that hangs, or is dead. That is safe because an extension chooses no volume name, so the volume's lock and the lock
 * on the volume group's metadata (plugins/common-lvm/writer.c) are enough.
 */
static int lock_for_growth(Job *j, const ThinCall *call, const char *volid, ThinBatch *batch,
                           struct storaged_error *err)
{
        const bool may_bypass = do_all_writers_lock(j, call->storage);
        const bool tries_again = may_bypass || (call->has_rivals && !call->has_locks);
        const uint64_t wait_usec = call->has_locks || tries_again ? LOCK_WAIT_SHORT_USEC : LOCK_WAIT_USEC;
        const uint64_t end = now_usec() + LOCK_WAIT_USEC;

        TRY(job_local_group_check_change(j, call->storage, err));
        for (bool is_late = false;; is_late = true) {
                int r;

                TRY(job_thin_await(j, call, err));
                batch->is_bypass = is_late && may_bypass && take_bypass(j, call, volid, &batch->lock);
                r = batch->is_bypass ? 0 : job_lock_volume(j, volid, LOCK_FOR_GUEST, wait_usec, &batch->lock, err);
                batch->locked_usec = now_usec();
                if (r != -ETIMEDOUT || !tries_again || now_usec() >= end)
                        return r;
                if (call->has_rivals && is_volume_busy(j, volid))
                        return r;
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
        }
}

void thin_batch_deinit(ThinBatch *b)
{
        b->lock = cluster_lock_release(b->lock);
        json_object_put(TAKE(b->deferred));
}

bool thin_batch_is_open(const ThinBatch *b)
{
        return b->lock && cluster_lock_is_held(b->lock) && json_count_rows(b->deferred) < DEFERRED_MAX;
}

/*
 * Adds a further volume's lock to the locks of a batch. What allows a bypass is checked anew for each volume.
 */
static int join_batch(Job *j, const ThinCall *call, const char *volid, ThinBatch *batch)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the volume's own batch reports a lasting failure */
        ClusterLock *own = NULL;

        if (batch->is_bypass && (!do_all_writers_lock(j, call->storage) || may_have_foreign_holder(j, call->storage)))
                return THIN_E_LATER;
        if (job_lock_volume_alone(j, volid, LOCK_WAIT_IN_BATCH_USEC, &own, &ignored) < 0)
                return THIN_E_LATER;
        if (own)
                cluster_lock_couple(batch->lock, own);
        return 0;
}

static int defer(Extension *e)
{
        const ThinCall *call = e->call;

        if (!e->batch->deferred)
                e->batch->deferred = json_array();
        json_array_append(e->batch->deferred,
                          JSON_OBJECT(J_STRING("volume", call->volname), J_STRING("uuid", call->uuid),
                                      J_UINT("size", e->bytes), J_BOOL01("early", call->is_early),
                                      J_UINT("lead", call->lead_bytes), J_UINT("busy", call->n_busy)));
        return THIN_E_DEFERRED;
}

static int extend_under_lock(Job *j, Extension *e, struct storaged_error *err)
{
        const ThinCall *call = e->call;
        const char *here = job_get_core(j)->node;
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the target's failure is the one to report */
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO(freep) char *volid = xasprintf("%s:%s", call->storage, call->volname);
        int r = 0;

        if (!e->batch->lock)
                TRY(lock_for_growth(j, call, volid, e->batch, err));
        else if (join_batch(j, call, volid, e->batch) == THIN_E_LATER)
                return THIN_E_LATER;
        TRY(job_read_lease(j, volid, &v, err));
        TRY(volume_access_next(v, &(VolumeAccess) { TO_GROW, here, .needs_lease = call->is_for_guest }, err));
        e->lock = e->batch->lock;
        e->is_shared = !volume_is_free(v) && (call->has_locks || v->ticket.state != TICKET_NONE);
        const bool is_leaving = volume_get_place(v, here) == HELD_LEAVING;
        const bool may_migrate = e->is_shared || is_leaving;
        if (call->may_defer && !call->has_locks && !may_migrate)
                return defer(e);
        /* Another node, or a disk that has just failed, may take long. Deferred volumes don't wait for that. */
        if (e->batch->deferred)
                return THIN_E_LATER;
        if (is_leaving)
                r = extend_on(j, e, volume_get_target(v), err);
        if (r < 0 && is_guest_staying(j, v, e->lock, &ignored) > 0)
                r = 0;
        if (r >= 0)
                r = extend_on(j, e, here, err);
        e->lock = NULL;
        return r;
}

int job_thin_extend_in_batch(Job *j, ThinBatch *batch, const ThinCall *call, uint64_t bytes, uint64_t *ret,
                             struct storaged_error *err)
{
        Core *c = job_get_core(j);
        Extension e = { .call = call, .batch = batch, .bytes = bytes };
        int r = 0;

        if (call->has_locks) {
                TRY(membership_check_quorum(c->members, err));
                r = extend_on(j, &e, c->node, err);
        }
        if (!call->has_locks || r == -EUSERS) /* with -EUSERS, the plugin says that two nodes have the volume */
                r = extend_under_lock(j, &e, err);
        if (call->has_locks) /* the other disks don't need the cluster's lock */
                thin_batch_deinit(batch);
        if (r != 0)
                return r;
        storage_touch(c, call->storage);
        *ret = e.bytes;
        return 0;
}

int job_thin_finish_batch(Job *j, const ThinBatch *batch, const ThinCall *call, json_object **ret,
                          struct storaged_error *err)
{
        const char *disks = json_object_to_json_string_ext(batch->deferred, JSON_C_TO_STRING_PLAIN);
        const JobAction action = { .action = ACTION_GROW_ALL, .args = { { "disks", disks } } };
        int r = disks ? job_thin_act(j, call, &action, batch->lock, ret, err) : error_oom(err);

        storage_touch(job_get_core(j), call->storage);
        return r;
}

int job_thin_extend(Job *j, const ThinCall *call, uint64_t bytes, uint64_t *ret, struct storaged_error *err)
{
        AUTO(thin_batch_deinit) ThinBatch batch = { 0 };

        return job_thin_extend_in_batch(j, &batch, call, bytes, ret, err);
}
