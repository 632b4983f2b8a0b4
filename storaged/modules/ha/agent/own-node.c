/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles this node's joining and leaving of HA. Only an explicit command announces a shutdown of the node. Stopping
 * storaged never does, so a restart or an upgrade moves no guests.
 */
#include "modules/ha/agent/own-node.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/options.h"
#include "core/nodes/node-call.h"
#include "core/volume/held.h"
#include "host/guest-process.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/guard-watchdog.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory-index.h"
#include "modules/ha-state/fenceable.h"
#include "modules/ha-state/rules/guard.h"
#include "modules/ha/admin.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/can-fence.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/agent/suspend.h"
#include "modules/ha/module-state.h"
#include "modules/members/services.h"
#include "wire/volname.h"

#define REBOOT_TIMEOUT_S 30
#define LINGER_USEC (120 * USEC_PER_SEC)
/* The longest delay of this node's shutdown. It is less than the timeout of storaged-ha-leave.service. */
#define LINGER_MAX_USEC (HA_STOP_TIMEOUT_MAX_S * USEC_PER_SEC)
#define STANDBY_CHECK_USEC (5 * USEC_PER_SEC)
#define POLL_USEC (200 * USEC_PER_MSEC)

static int write_if_raised(Job *j, const HaStore *s, const HaNodeRecord *n, struct storaged_error *err)
{
        return n->number == s->nodes[s->self].number ? 0 : job_ha_store_write_node(j, s, s->self, n, err);
}

/*
 * Kills the HA guests and reboots this fenced node. The reboot is needed because the guests run elsewhere by now, while
 * their old writes may still be queued in this node's kernel.
 */
static int reboot_fenced(Job *j, HaAgent *a, const char *reason, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        LocalResource *r;
        int n;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (r->role.is_managed)
                        local_resource_kill(r);
        if (a->is_rebooting)
                return 0;
        log_error("%s: killing its HA guests, and rebooting", reason);
        if (job_guard_condemn(j, &why) < 0)
                log_warning("%s", why.text);
        n = job_unit(j, "reboot", "system", REBOOT_TIMEOUT_S, NULL, err);
        a->is_rebooting = n >= 0;
        return n;
}

int job_ha_node_join(Job *j, const char *node, const char *boot_id, unsigned watchdog_s, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        enum ha_join result;
        HaNodeRecord n;
        int i;

        TRY(job_ha_store_lock(j, &s, err));
        i = TRY(ha_locate_node(&s.policy, "member", node, err));
        n = s.nodes[i];
        result = ha_node_join(&n, boot_id, watchdog_s);
        if (n.number != s.nodes[i].number)
                TRY(job_ha_store_write_node(j, &s, i, &n, err));
        return (int) result;
}

/* Asks another node to record this node's join. Returns an enum ha_join, or `failure` if no node has done so. */
static int join_by_proxy(Job *j, const HaAgent *a, unsigned watchdog_s, int failure)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const Core *c = job_get_core(j);
        char timeout[16];

        if (job_fencing_state_load(j, &fencing_state, &ignored) < 0)
                return failure;
        (void) snprintf(timeout, sizeof(timeout), "%u", watchdog_s);
        for (size_t i = 0; i < fencing_state.nodes.n; i++) {
                const NodeCall call = {
                        fencing_state.nodes.items[i],
                        "POST",
                        { "ha-join" },
                        .form = { { "member", c->node }, { "boot", a->boot_id }, { "watchdog", timeout } }
                };
                AUTO_JSON *answer = NULL;

                if (!str_eq(call.node, c->node) && fencing_state_is_online(c, call.node) &&
                    job_node_call(j, &call, &answer, &ignored) >= 0)
                        return json_get_bool(answer, "up", false) ? HA_JOIN_RESUME : HA_JOIN_WAIT;
        }
        return failure;
}

/*
 * Records that this node has joined HA. If the local disk is full or broken, another node writes the record, because
 * the frozen guests can be thawed only after the join.
 */
static int write_join(Job *j, const HaAgent *a, unsigned watchdog_s, enum ha_join *ret, struct storaged_error *err)
{
        int r = job_ha_node_join(j, job_get_core(j)->node, a->boot_id, watchdog_s, err);

        if (r == -ENOSPC || r == -EIO)
                r = TRY(join_by_proxy(j, a, watchdog_s, r));
        if (r < 0)
                return r;
        *ret = (enum ha_join) r;
        return 0;
}

/*
 * Joins this node to HA, and sets the watchdog's timeout.
 *
 * The other nodes rely on the timeout in this node's record, so the record must never state a shorter timeout than the
 * watchdog has. A longer timeout is therefore written to the record before it is set. Likewise, the watchdog is
 * disarmed only after the record says that it is off.
 */
static int join(Job *j, const HaNodeRecord *n, const FencingOptions *o, unsigned wanted_s, enum ha_join *ret,
                struct storaged_error *err)
{
        HaAgent *a = ha_module_state(job_get_core(j))->agent;
        unsigned real_s = 0;
        uint64_t asked_usec;

        /*
         * A node that is marked down has to reboot. Decide that without taking HA_LOCK, because the lock would stay
         * held after the node's reset.
         */
        if (n->state == HA_NODE_DOWN && n->proof != HA_PROOF_REBOOT && str_eq(n->boot_id, a->boot_id)) {
                *ret = HA_JOIN_REBOOT;
                return 0;
        }
        if (n->watchdog_s > 0 && wanted_s > n->watchdog_s && str_eq(n->boot_id, a->boot_id))
                TRY(write_join(j, a, wanted_s, ret, err));
        if (wanted_s > 0)
                TRY(job_guard_arm(j, o->watchdog, wanted_s, &real_s, err));
        asked_usec = now_usec();
        TRY(write_join(j, a, real_s, ret, err));
        if (*ret == HA_JOIN_RESUME && wanted_s == 0)
                TRY(job_guard_arm(j, o->watchdog, 0, &real_s, err));
        if (*ret == HA_JOIN_RESUME)
                TRY(job_guard_resume(j, asked_usec, err));
        a->armed_for_s = wanted_s;
        return 0;
}

/*
 * Returns the watchdog's timeout. More nodes or a quorum device may make the configured timeout too short. It is then
 * raised, because a node that refused to join would never thaw its guests.
 */
static unsigned choose_timeout(const Core *c, const FencingOptions *o)
{
        unsigned least_s = ha_guard_get_least_timeout(membership_get_stall_usec(c->members));

        /*
         * Use no watchdog if the quorum needs all nodes. Nothing can fail over then, and the watchdog would only stop
         * the surviving node's guests.
         */
        if (membership_needs_all(c->members))
                return 0;
        return o->watchdog_s > least_s ? o->watchdog_s : least_s;
}

int job_ha_own_node_check_majority(Job *j, const HaStore *s, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        GuardRequest q = { .op = GUARD_OP_SET_MAJORITY };
        Core *c = job_get_core(j);

        for (int i = 0; i < s->policy.n_nodes; i++)
                membership_set_confirmed_off(c->members, s->policy.nodes[i], ha_node_is_confirmed_off(&s->nodes[i]));
        /*
         * With Corosync's two_node, the guard requires no majority: neither node can recover the other's guests, so
         * each may keep its own guests running.
         */
        if (!str_eq(membership_get_split_option(c->members), "two_node"))
                q.majority = membership_get_majority(c->members);
        if (guard_state_read(c->paths.root, &guard, NULL) >= 0 && guard.majority != q.majority)
                (void) job_guard_call(j, &q, -EBADF, NULL, &ignored); /* the next round tries again */
        if (q.majority == 0 || membership_is_majority(c->members))
                return 0;
        return error_set(err, -EROFS,
                         MSG(QUORUM_NO_MAJORITY, "this quorum is no majority: switch the missing nodes off, and run "
                                                 "ha-manager confirm-off for each"));
}

/* --- standby: disarming the watchdog while this node runs no HA guest */

/* Returns 1 if this node holds a volume of an HA guest, else 0. */
static int holds_ha_volume(Job *j, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT, asked = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory v = { 0 };
        int r = job_held_volumes(j, job_get_core(j)->node, &held, err);

        VEC_EACH (volid, &held) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (r < 0 || volid_split(*volid, storage, &volname, NULL) < 0 || strlist_has(&asked, storage))
                        continue;
                strlist_append(&asked, storage);
                r = job_add_ha_volumes(j, &(InventoryQuery) { INVENTORY_VISIBLE, .storage = storage }, &v, err);
        }
        inventory_index_build(&v);
        VEC_EACH (volid, &held)
                INVENTORY_SEARCH_EACH (ha, &v, ha_volumes, HA_VOLUMES_BY_VOLUME, *volid)
                        if (volid_is_same(ha->volid, *volid))
                                return 1;
        return r;
}

static bool has_start_at_gate(const LocalResource *r)
{
        return r->gate.n_requests > 0 && local_resource_is_domain(r) && !local_resource_has_name_conflict(r) &&
               r->role.is_owner && r->role.is_managed;
}

static bool needs_watchdog(const Core *c, const HaStore *s)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        const bool is_armed = !s->nodes[s->self].is_on_standby;

        for (int i = 0; i < s->policy.n_resources; i++) {
                const LocalResource *r = local_resource_find(c, s->policy.resources[i].section->id);
                const HaLocal local = { r && r->process.pid > 0 ? HA_COPY_RUNNING : HA_COPY_NONE,
                                        .is_busy =
                                                is_armed && (!r || !r->inspection.is_done || r->process.is_starting ||
                                                             r->migration.is_active || r->gate.n_requests > 0) };

                if (ha_needs_watchdog(&s->records[i], s->self, &local))
                        return true;
                /*
                 * A pending manual start needs the watchdog, because its admission waits until the watchdog is armed.
                 */
                if (r && has_start_at_gate(r))
                        return true;
        }
        return guard_state_read(c->paths.root, &guard, NULL) < 0 || guard.guests.n > 0;
}

/*
 * Goes on standby, which turns the watchdog off, unless this node holds an HA guest's lease. Such a node needs the
 * watchdog: if it were lost, only the watchdog's reset would free the lease.
 */
static int enter_standby(Job *j, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        HaNodeRecord n;

        if (TRY(holds_ha_volume(j, err)) > 0)
                return 0;
        TRY(job_ha_store_lock(j, &s, err));
        if (needs_watchdog(job_get_core(j), &s))
                return 0;
        n = s.nodes[s.self];
        ha_node_stand_by(&n);
        return write_if_raised(j, &s, &n, err);
}

/* Tries to go on standby if no guest needs the watchdog. After a failure, the watchdog just stays armed. */
static void consider_standby(Job *j, HaAgent *a, const HaStore *s)
{
        if (a->armed_for_s == 0 || a->is_stopping || now_usec() < a->standby_usec)
                return;
        if (needs_watchdog(job_get_core(j), s))
                return;
        a->standby_usec = now_usec() + STANDBY_CHECK_USEC;
        (void) enter_standby(j, &(struct storaged_error) STORAGED_ERROR_INIT);
        background_task_schedule(job_get_core(j), &ha_agent_background_task, STANDBY_CHECK_USEC);
}

/*
 * Keeps the watchdog disarmed, and checks that storaged-guard still answers. The check is needed because, with the
 * watchdog off, a dead guard causes no reset and would go unnoticed.
 */
static int keep_standby(Job *j, HaAgent *a, const GuardState *guard)
{
        unsigned timeout_s;

        if (!a->has_joined)
                background_task_schedule(job_get_core(j), &ha_can_fence_background_task, 0);
        a->has_joined = true;
        if (guard->timeout_s > 0)
                (void) job_guard_arm(j, NULL, 0, &timeout_s, &a->watchdog);
        else
                (void) job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_PING }, -EBADF, NULL, &a->watchdog);
        return 1;
}

/* Arms the watchdog. An error is kept for the report, so that the manager chooses another node. */
static int arm_after_standby(Job *j, HaAgent *a, const FencingOptions *o, unsigned wanted_s)
{
        unsigned real_s;
        int r = job_guard_arm(j, o->watchdog, wanted_s, &real_s, &a->watchdog);

        if (r >= 0 || r == -EAGAIN) /* a gap in the quorum checks is temporary */
                a->watchdog.code = 0;
        a->has_joined = true;
        return a->watchdog.code;
}

/* Whether the record, the agent and the guard agree that this node is up with the wanted timeout. */
static bool is_joined(const HaAgent *a, const HaNodeRecord *n, const GuardState *guard, unsigned wanted_s)
{
        return n->state == HA_NODE_UP && a->has_joined && !guard->is_paused && a->armed_for_s == wanted_s &&
               n->watchdog_s == guard->timeout_s && !n->is_on_standby;
}

int job_ha_own_node_keep(Job *j, const HaStore *s, struct storaged_error *err)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        Core *c = job_get_core(j);
        HaAgent *a = ha_module_state(c)->agent;
        const HaNodeRecord *n = &s->nodes[s->self];
        bool is_this_boot = str_eq(n->boot_id, a->boot_id) && n->state != HA_NODE_LEFT;
        const bool awaits_unfence = is_this_boot && n->state == HA_NODE_DOWN && n->proof == HA_PROOF_REBOOT;
        enum ha_join result = HA_JOIN_WAIT;
        unsigned wanted_s;

        TRY(job_fencing_state_load_as(j, true, &fencing_state, err));
        TRY(guard_state_read(c->paths.root, &guard, err));
        wanted_s = s->mode == HA_ARMED && s->policy.n_resources > 0 ? choose_timeout(c, &fencing_state.options) : 0;
        a->is_stopping |= is_this_boot && ha_node_is_stopping(n);
        if (a->has_left || awaits_unfence)
                return 0;
        a->is_on_standby = is_this_boot && n->state == HA_NODE_UP && n->is_on_standby;
        if (a->is_on_standby && wanted_s > 0 && !guard.is_paused) {
                if (a->watchdog.code == 0 && !needs_watchdog(c, s))
                        return keep_standby(j, a, &guard);
                if (arm_after_standby(j, a, &fencing_state.options, wanted_s) < 0)
                        return 1;
        } else if (is_this_boot && is_joined(a, n, &guard, wanted_s)) {
                consider_standby(j, a, s);
                return 1;
        }
        TRY(join(j, n, &fencing_state.options, wanted_s, &result, err));
        a->has_joined = true;
        a->watchdog.code = 0;
        if (result == HA_JOIN_RESUME) {
                /*
                 * Ask the storages again whether they can fence, except after a standby. A standby may end because of a
                 * failover, during which the storages are busy.
                 */
                if (!a->is_on_standby)
                        a->ask_storages_usec = 0;
                background_task_schedule(c, &ha_can_fence_background_task, 0);
                background_task_schedule(c, &ha_suspend_background_task, 0);
                background_task_schedule(c, &ha_agent_background_task, 0);
        }
        return result == HA_JOIN_REBOOT ? reboot_fenced(j, a, "the cluster has marked this node as down", err) : 0;
}

/*
 * Takes the watchdog back from storaged-guard when HA is no longer used. The guard's flag `can_be_fenced` is cleared
 * first, because nothing would clear it later.
 */
static int retire(Job *j, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(job_lock(j, FENCEABLE_LOCK, true, FENCEABLE_LOCK_WAIT_USEC, &lock, err));
        TRY(job_guard_set_fenceable(j, false, err));
        return job_guard_retire(j, err);
}

/*
 * Returns whether the kernel has DLM lockspaces although dlm_controld is not running. dlm_controld exits with Corosync,
 * and does not start again while those lockspaces exist.
 */
static bool has_abandoned_lockspaces(const Core *c)
{
        AUTO(strlist_deinit) StrList spaces = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("%s/sys/kernel/dlm", c->paths.root);
        AUTO(freep) char *pid_file = xasprintf("%s/run/dlm_controld/dlm_controld.pid", c->paths.root);

        return fs_list_dir(dir, &spaces) >= 0 && spaces.n > 0 && fs_exists(pid_file) == 0;
}

/*
 * Reboots this node if DLM keeps it from rejoining the cluster. When a lost node returns, the other nodes' DLM kills
 * its Corosync before the node can read that it is marked down.
 */
int job_ha_own_node_check_stranded(Job *j, struct storaged_error *err)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        Core *c = job_get_core(j);

        if (guard_state_read(c->paths.root, &guard, NULL) < 0 || ha_module_state(c)->agent->is_stopping ||
            !has_abandoned_lockspaces(c))
                return 0;
        if (guard.timeout_s > 0 ? !guard.is_paused
                                : !ha_module_state(c)->agent->is_on_standby || guest_process_any_qemu(c->paths.root))
                return 0;
        return reboot_fenced(j, ha_module_state(c)->agent, "this node has lost the cluster, and DLM can't rejoin it",
                             err);
}

int job_ha_own_node_prune(Job *j, const HaStore *s, struct storaged_error *err)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        int r = guard_state_read(job_get_core(j)->paths.root, &guard, err);

        /*
         * Wait while unconfigured resources still have records, because those records tell the other nodes that
         * storaged-guard controls their guests.
         */
        if (s->orphans.n > 0) {
                background_task_schedule(job_get_core(j), &ha_use_background_task, 0);
                return r;
        }
        TRY(r);
        VEC_EACH (g, &guard.guests) {
                int i = ha_policy_find_resource(&s->policy, g->id);
                bool is_unmanaged = i == HA_NONE || s->records[i].state == HA_STATE_NEW || s->records[i].is_released;

                if (!g->suspended && is_unmanaged)
                        TRY(job_guard_forget(j, g->id, err));
        }
        return s->policy.n_resources == 0 && guard.is_in_charge ? retire(j, err) : 0;
}

/* --- stopping or moving the HA guests when this node shuts down */

/* Returns the shutdown policy. An invalid policy is ignored here, because it was reported when the file was read. */
static enum ha_shutdown_policy get_policy(json_object *options)
{
        enum ha_shutdown_policy policy = HA_POLICY_CONDITIONAL;
        char text[64];

        (void) snprintf(text, sizeof(text), "shutdown_policy=%s",
                        json_get_string(json_get(options, "ha"), "shutdown_policy") ?: "conditional");
        (void) ha_shutdown_policy_parse(text, &policy);
        return policy;
}

static int announce(Job *j, bool is_reboot, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO_JSON *options = NULL;
        HaNodeRecord n;

        TRY(job_read_options(j, &options, err));
        TRY(job_ha_store_lock(j, &s, err));
        n = s.nodes[s.self];
        if (!str_eq(n.boot_id, ha_module_state(job_get_core(j))->agent->boot_id) || n.state != HA_NODE_UP)
                return error_set(err, -ENOLINK, MSG(HAS_NOT_JOINED_BOOT, "it has not joined in this boot"));
        ha_node_begin_shutdown(&n, get_policy(options), is_reboot);
        log_info("this node shuts down; its HA resources follow the policy %s", ha_shutdown_names[n.shutdown]);
        for (int i = 0; n.shutdown == HA_SHUTDOWN_MIGRATE && i < s.policy.n_resources; i++) {
                HaRecord *record = &s.records[i];

                if (record->owner != s.self || record->failed_moves == 0)
                        continue;
                record->failed_moves = 0; /* the cause of the failed moves may be gone */
                record->number++;
                TRY(job_ha_store_write_record(j, &s, i, record, err));
        }
        return write_if_raised(j, &s, &n, err);
}

static bool is_active(const LocalResource *r)
{
        return r->process.pid > 0 || r->process.is_starting || (r->job.is_running && r->job.step != HA_STEP_WAIT);
}

static const LocalResource *find_active(const HaAgent *a)
{
        const LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (r->role.is_managed && is_active(r))
                        return r;
        return NULL;
}

static int stop_guests(Job *j, HaAgent *a, bool is_reboot, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);

        if (announce(j, is_reboot, &why) < 0) {
                log_warning("can't announce this node's shutdown: %s", why.text);
                a->is_stopping = true;
        }
        background_task_schedule(c, &ha_agent_background_task, 0);
        while (!a->is_stopping || find_active(a)) {
                const bool can_await_manager = membership_is_quorate(c->members) && ha_is_used(c) && !a->is_rebooting;

                if (!a->is_stopping && !can_await_manager) {
                        a->is_stopping = true;
                        background_task_schedule(c, &ha_agent_background_task, 0);
                }
                TRY(job_sleep(j, POLL_USEC, err));
        }
        return 0;
}

/*
 * Returns 1 if a local guest may be using something that HA is about to start on another node, else 0. Other guests
 * don't matter, and simply end when the node shuts down.
 */
static int may_use_resources(Job *j, const HaAgent *a, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const LocalResource *local_resource;

        if (find_active(a))
                return 1;
        if (!guest_process_any_qemu(c->paths.root))
                return 0;
        LIST_FOREACH (local_resource, &a->local_resources, entry)
                if (local_resource->process.pid > 0)
                        return 1;
        return holds_ha_volume(j, err);
}

static int write_leave(Job *j, const HaAgent *a, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        HaNodeRecord n;

        TRY(job_ha_store_lock(j, &s, err));
        n = s.nodes[s.self];
        if (str_eq(n.boot_id, a->boot_id))
                ha_node_leave(&n);
        return write_if_raised(j, &s, &n, err);
}

/*
 * Returns whether this node should delay its shutdown so that the other nodes keep the quorum. If all nodes shut down
 * together, the slowest node would otherwise lose the quorum, and its guests would be paused while they shut down. In a
 * power failure, that node may not even have begun its shutdown, because each node polls the UPS by itself.
 */
static bool is_vote_needed(Job *j, uint64_t waited_usec)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        const Membership *members = job_get_core(j)->members;
        uint64_t staying = membership_get_device_votes(members);
        bool is_any_at_risk = false;
        int none;

        if (!membership_is_majority(members) || job_ha_store_load_one(j, "", &s, &none, &ignored) < 0)
                return false;
        for (int i = 0; i < s.policy.n_nodes; i++) {
                const Member *m = membership_find(members, s.policy.nodes[i]);
                const bool is_online_peer = m && m->is_online && !m->is_local;
                const bool may_start_our_guests = s.mode == HA_ARMED && membership_needs_all(members);

                if (!is_online_peer || s.nodes[i].state == HA_NODE_LEFT)
                        continue;
                staying += s.nodes[i].shutdown == HA_SHUTDOWN_NONE ? m->votes : 0;
                if (s.nodes[i].shutdown != HA_SHUTDOWN_NONE && s.nodes[i].watchdog_s > 0)
                        is_any_at_risk |= waited_usec < LINGER_MAX_USEC;
                else if (s.nodes[i].shutdown != HA_SHUTDOWN_NONE || s.nodes[i].watchdog_s > 0 || may_start_our_guests)
                        is_any_at_risk |= waited_usec < LINGER_USEC;
        }
        return is_any_at_risk && staying < membership_get_majority(members);
}

static int leave(Job *j, HaAgent *a, struct storaged_error *err)
{
        const uint64_t begun_usec = now_usec();
        const Core *c = job_get_core(j);
        unsigned timeout_s;
        int r;

        if (!a->is_stopping)
                return error_set(err, -EINVAL,
                                 MSG(NODE_NOT_ANNOUNCED_SHUTDOWN,
                                     "node '%s' has not announced a shutdown: run pvesm ha-shutdown first"),
                                 c->node);
        if (TRY(may_use_resources(j, a, err)) > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(GUESTS_STILL_RUN_NODE, "guests still run on node '%s': stop them, or it will be fenced"),
                        c->node);
        a->has_left = true;
        r = write_leave(j, a, err);
        /*
         * If the record can't be written, the other nodes rely on the watchdog. So it stays armed while a guest runs.
         */
        if (r < 0 && guest_process_any_qemu(c->paths.root))
                return r;
        if (r < 0)
                job_log(j, "warning: %s", err->text);
        TRY(job_guard_arm(j, NULL, 0, &timeout_s, err));
        while (is_vote_needed(j, now_usec() - begun_usec))
                TRY(job_sleep(j, POLL_USEC, err));
        return 0;
}

int job_ha_shut_down(Job *j, enum ha_shutdown_phase phase, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        HaAgent *a = ha_is_used(c) ? ha_agent_get(c) : NULL;

        if (!a)
                return ha_is_used(c) ? error_oom(err) : 0;
        return phase == HA_PHASE_LEAVE ? leave(j, a, err) : stop_guests(j, a, phase == HA_PHASE_REBOOT, err);
}
