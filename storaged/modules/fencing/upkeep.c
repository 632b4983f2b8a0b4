/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The background tasks of fencing. They publish this node's addresses, register its reservation key, manage its
 * watchdog, and fence lost nodes. Each task is started by events, and is repeated after a failure.
 *
 * The tasks are separate because each may wait for a long time. For example, a dead SAN must not keep a node from
 * noticing that it is fenced. Without a shared storage that can fence, nothing runs.
 */
#include "modules/fencing/upkeep.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/pve-features.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "core/record-kinds.h"
#include "core/storage/action.h"
#include "core/storage/consent.h"
#include "host/uevents.h"
#include "modules/fencing/ability.h"
#include "modules/fencing/auto-fence.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/follow-up.h"
#include "modules/fencing/idle-watchdog.h"
#include "modules/fencing/keys.h"
#include "modules/fencing/module-state.h"
#include "modules/fencing/recheck.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/step.h"
#include "modules/fencing/watchdog.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/protocol/guard-protocol.h"

#define RETRY_USEC (5 * USEC_PER_SEC)
#define DLM_PAUSE_MAX_USEC (32 * USEC_PER_SEC)
#define RETRY_MAX_USEC (320 * USEC_PER_SEC)

#define FENCING_BACKGROUND_TASK(what, function)                                         \
        .name = "fencing", .id = what, .run = function, .retry_first_usec = RETRY_USEC, \
        .retry_max_usec = RETRY_MAX_USEC, .failure = "fencing"

static const BackgroundTask keys_background_task, losses_background_task, probe_background_task,
        restore_background_task, dlm_background_task, retries_background_task;

typedef struct Fencing {
        Core *core;
        size_t n_unfinished; /* fences that this node has to repeat */
        uint64_t dlm_pause_usec;
        FencingOptions options;
        Watchdog *watchdog;
        IdleWatchdog idle;
        bool is_guarded; /* storaged-guard is in charge of the watchdog */
        bool is_guard_armed;
        bool is_disarming;     /* the watchdog stays armed only until this node's record no longer promises a reset */
        bool is_watchdog_busy; /* another program has the watchdog open */
        bool is_recorded;      /* the record with this node's addresses and boot id is published and current */
        bool has_enabled_keys; /* multipathd was configured to register reservation keys */
        json_object *fenced;   /* the record of fenced nodes, as it was last read */
        /*
         * Fences that this node made without a majority, and that have vanished from the record of fences. NULL if
         * there are none.
         */
        json_object *dropped;
        char key[FENCING_STATE_KEY_SIZE];
        Uevents *paths;
        sd_event_source *addresses;
} Fencing;

static int load_fencing_state(Job *j, FencingState *ret, struct storaged_error *err)
{
        TRY(job_fencing_state_load(j, ret, err));
        return job_check_stop(j, err);
}

static bool has_fences(const Fencing *f)
{
        return f->fenced && json_object_object_length(f->fenced) > 0;
}

/* --- ending DLM's wait for fenced nodes */

/*
 * Polls dlm_controld for nodes whose fencing it awaits. dlm_controld sends no notifications, and may notice a lost node
 * later than storaged does. So it is polled at growing intervals after each event. Polling also continues while a node
 * is fenced, because dlm_controld may start later, and then waits for all missing nodes.
 */
static int serve_dlm(Job *j, void *data, struct storaged_error *err)
{
        Fencing *f = fencing_module_state(job_get_core(j))->upkeep;
        int r = dlm_wait_is_possible(f->core) ? job_dlm_wait_end(j, err) : 0;

        (void) data;
        if (f->dlm_pause_usec < DLM_PAUSE_MAX_USEC)
                f->dlm_pause_usec *= 2;
        else if (r == 0 && !has_fences(f))
                return 0;
        background_task_schedule(f->core, &dlm_background_task, f->dlm_pause_usec);
        if (r < 0)
                return r;
        return 0;
}

static void schedule_dlm_check(Fencing *f)
{
        if (!membership_is_cluster(f->core->members) || (!has_fences(f) && !dlm_wait_is_possible(f->core)))
                return;
        f->dlm_pause_usec = USEC_PER_SEC;
        background_task_schedule(f->core, &dlm_background_task, f->dlm_pause_usec);
}

/* --- registering this node's reservation key on the LUNs */

static int act(Job *j, const Fencing *f, const char *storage, const char *action, bool is_admitted,
               struct storaged_error *err)
{
        AUTO_JSON *params = json_empty_object();

        JSON_SET(params, J_STRING("key", f->key), J_STRING("admitted", is_admitted ? "1" : "0"));
        return job_fencing_step(j, &(FencingStep) { f->core->node, storage, action, params }, NULL, err);
}

static int keep_key(Job *j, const Fencing *f, const FencingState *fencing_state, const char *storage,
                    struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState current = { 0 };
        const StorageConfig *s;
        int r;

        if (fencing_state_is_out(fencing_state, f->core->node, storage))
                return 0;
        r = act(j, f, storage, "fence-register", false, err);
        if (!has_fences(f) || r == -ENOTBLK || r == -EOPNOTSUPP)
                return 0; /* ignore the result, because no fence depends on the reservation key */
        if (r != -ESHUTDOWN)
                return r;
        /*
         * Reload the record of fences under the cluster lock, which ensures that it is the majority's current version.
         * The earlier copy may date from before this node was fenced.
         */
        r = TRY(job_fencing_state_lock(j, &current, err));
        if (fencing_state_is_out(&current, f->core->node, storage))
                return r;
        s = config_find(f->core->config, storage);
        if (!s || !membership_is_majority(f->core->members) ||
            !fencing_explains_reservation(current.fenced, storage_get_volume_group(s)))
                return error_set(err, -ESHUTDOWN,
                                 MSG(LUNS_RESERVED_WITHOUT_NODE_KEY,
                                     "its LUNs are reserved without this node's key, and "
                                     "another part of the cluster may have fenced this node"));
        return act(j, f, storage, "fence-register", true, err);
}

/*
 * Makes multipathd register this node's reservation key on each new path before using it. On a reserved LUN, writes
 * over a path without the key would fail. multipathd learns the key from the next registration.
 */
static void enable_keys(Job *j, Fencing *f)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_act_here(j, &(ActionCall) { LUN_PLUGIN, "config-keys" }, NULL, &why);

        if (r < 0)
                log_warning("set `reservation_key file` in multipath.conf: %s", why.text);
        f->has_enabled_keys = true;
        background_task_schedule(f->core, &keys_background_task, 0);
}

static int keep_keys(Job *j, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO(strlist_deinit) StrList consenting = STRLIST_INIT, storages = STRLIST_INIT;
        Fencing *f = fencing_module_state(job_get_core(j))->upkeep;
        int r = 0;

        (void) data;
        TRY(load_fencing_state(j, &fencing_state, err));
        TRY(job_keys_list_consenting(j, &fencing_state, &consenting, err));
        for (size_t i = 0; f->key[0] && i < consenting.n; i++) {
                const StorageConfig *s = config_find(f->core->config, consenting.items[i]);

                bool is_relevant = has_fences(f) || storage_config_is_enabled_on(s, f->core->node);

                if (s->is_shared && fencing_step_is_offered(s, "fence-register") && is_relevant)
                        strlist_append(&storages, s->id);
        }
        for (size_t i = 0; r != -ECANCELED && i < storages.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (keep_key(j, f, &fencing_state, storages.items[i], &why) < 0)
                        r = error_quote(err, why.code, &why,
                                        PUBLIC_MSG(ON_STORAGE, "storage '%s': %.900s", storage, reason),
                                        storages.items[i], why.text);
        }
        if (r == -ECANCELED)
                return r;
        if (storages.n > 0 && has_fences(f) && !f->has_enabled_keys)
                enable_keys(j, f);
        return r;
}

/*
 * Whether the event may announce a new path: a disk is added, or a multipath map changes. A logical volume has no
 * paths, and a failover activates many of them while the lost node is fenced.
 */
static bool may_add_path(const Uevent *e)
{
        if (str_skip(e->name, "dm-"))
                return str_eq(e->action, "change") && !str_eq(e->dm_action, "PATH_FAILED") &&
                       !uevent_is_of_logical_volume(e);
        return str_skip(e->name, "sd") && str_eq(e->action, "add");
}

static void on_uevent(void *userdata, const Uevent *e)
{
        Fencing *f = userdata;

        if (e && !may_add_path(e))
                return;
        background_task_schedule(f->core, &keys_background_task, 0);
        /* A path may have returned because the array has restarted, and has forgotten its reservations. */
        if (!e || str_skip(e->name, "sd") || str_eq(e->dm_action, "PATH_REINSTATED"))
                recheck_schedule(f->core, true);
}

/*
 * Writes this node's reservation key to a file for the LVM plugin, which registers the key when it starts a volume
 * group's lockspace. An empty `key` removes the file.
 */
static int publish_key(Fencing *f, const char *key, struct storaged_error *err)
{
        const Paths *p = &f->core->paths;

        if (f->fenced && str_eq(key, f->key))
                return 0;
        if (*key)
                TRY(record_store_text(p, &reservation_key_record_kind, NULL, key, NULL, err));
        else
                TRY(record_remove(p, &reservation_key_record_kind, NULL, NULL, err));
        (void) snprintf(f->key, sizeof(f->key), "%s", key);
        if (*key)
                background_task_schedule(f->core, &keys_background_task, 0);
        return 0;
}

static int restore_dropped(Job *j, void *data, struct storaged_error *err)
{
        Fencing *f = fencing_module_state(job_get_core(j))->upkeep;
        int r = 0;

        (void) data;
        while (json_count_rows(f->dropped) > 0) {
                r = TRY(job_follow_up_restore(j, json_get_row(f->dropped, 0), err));
                (void) json_object_array_del_idx(f->dropped, 0, 1);
        }
        return r;
}

/*
 * Reacts to the current record of fences. New paths to LUNs are watched only while a LUN may be reserved. At other
 * times a path without a reservation key does no harm, because all nodes register their keys again before a fence.
 */
static int follow_fences(Fencing *f, const FencingState *fencing_state, struct storaged_error *err)
{
        const Core *c = f->core;
        char key[FENCING_STATE_KEY_SIZE];
        bool had_fences = has_fences(f), was_out = json_get(f->fenced, c->node), is_first = !f->fenced;
        int r = publish_key(
                f,
                fenced_has(fencing_state->fenced, c->node) ? "" : fencing_state_get_key(fencing_state, c, c->node, key),
                err);

        follow_up_find_dropped(c->node, f->fenced, fencing_state->fenced, &f->dropped);
        if (json_count_rows(f->dropped) > 0)
                background_task_schedule(f->core, &restore_background_task, 0);
        json_object_put(f->fenced);
        f->fenced = json_object_get(fencing_state->fenced);
        if (has_fences(f)) {
                schedule_dlm_check(f);
                recheck_schedule(f->core, is_first);
        }
        if (has_fences(f) && !ha_is_used(c) && background_task_get_pause(c, &auto_fence_background_task) == 0)
                background_task_schedule(f->core, &auto_fence_background_task, 0);
        if (had_fences != has_fences(f) || was_out || background_task_get_pause(c, &keys_background_task) > 0)
                background_task_schedule(f->core, &keys_background_task, 0);
        if (!has_fences(f))
                f->paths = uevents_free(f->paths);
        else if (r >= 0 && !f->paths)
                TRY(uevents_new(&f->paths, c->event, on_uevent, f, err));
        return r;
}

/* --- retrying fences that have failed */

/* Lists the fences to retry. Takes the lock of fencing, so as to wait for a fence that is still running. */
static int list_unfinished(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };

        TRY(job_fencing_state_lock(j, &fencing_state, err));
        json_object_object_foreach (fencing_state.fenced, node, entry)
                if (entry && follow_up_is_retry_due(job_get_core(j), &fencing_state, node))
                        strlist_append(ret, node);
        return 0;
}

static int retry_fences(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        Fencing *f = fencing_module_state(job_get_core(j))->upkeep;
        int r = f->n_unfinished > 0 ? list_unfinished(j, &nodes, err) : 0;

        (void) data;
        for (size_t i = 0; r != -ECANCELED && i < nodes.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (job_fence_node_task(j, FENCE_NODE_AGAIN, nodes.items[i], &why) < 0)
                        r = error_quote(err, why.code, &why, "%s", why.text);
        }
        return r;
}

/*
 * Schedules a retry if more fences are unfinished than before. Other changes of the record must not reset the backoff,
 * because each attempt changes the record.
 */
static void plan_retries(Fencing *f, const FencingState *fencing_state)
{
        size_t n = 0;

        json_object_object_foreach (fencing_state->fenced, node, entry)
                n += entry && follow_up_is_retry_due(f->core, fencing_state, node);
        if (n > f->n_unfinished) {
                background_task_reset_pause(f->core, &retries_background_task);
                background_task_schedule(f->core, &retries_background_task, RETRY_USEC);
        }
        f->n_unfinished = n;
}

/* --- publishing this node's record, and arming its watchdog */

/*
 * Schedules an update of the record with this node's addresses and boot id, if the node needs such a record. A cluster
 * member keeps it even if no storage can fence, because unfencing uses the boot id to verify a reboot.
 */
static void schedule_record_update(Core *c)
{
        bool is_needed = fencing_module_state(c)->upkeep->watchdog || fencing_module_state(c)->upkeep->is_guarded;

        for (size_t i = 0; !is_needed && i < c->config->n_storages; i++)
                is_needed =
                        c->config->storages[i]->is_shared &&
                        (membership_is_cluster(c->members) || fencing_step_is_offered(c->config->storages[i], "fence"));
        if (is_needed)
                background_task_schedule(c, &fencing_background_task, 0);
}

static int on_address(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        char byte;

        (void) source;
        (void) events;
        (void) recv(fd, &byte, 1, MSG_DONTWAIT); /* drops the rest of the message */
        schedule_record_update(userdata);
        return 0;
}

static int watch_addresses(Fencing *f)
{
        const struct sockaddr_nl groups = { .nl_family = AF_NETLINK,
                                            .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR };
        AUTO(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

        if (fd < 0 || bind(fd, (const struct sockaddr *) &groups, sizeof(groups)) < 0)
                return -errno;
        TRY(sd_event_add_io(f->core->event, &f->addresses, fd, EPOLLIN, on_address, f->core));
        (void) TAKE_FD(fd);
        return sd_event_source_set_io_fd_own(f->addresses, true);
}

typedef struct Probe {
        bool is_in_step;
        json_object *fenced; /* the record of fenced nodes, or NULL if it can't be read */
} Probe;

/*
 * Whether the cluster file system's own status reports quorum. An unparsable status counts as quorum, so that it can't
 * reset all nodes.
 */
static bool has_quorum(const char *text, size_t len)
{
        AUTO_JSON *status = NULL;
        int r = json_parse(text, len, &status);

        if (r == -ENOMEM)
                return false;
        return !json_object_is_type(status, json_type_object) ||
               json_get_int(json_get(status, "cluster"), "quorate", 0) == 1;
}

/*
 * Checks that the cluster file system works. Only reads: a write would make storaged unkillable for as long as Corosync
 * hangs.
 */
static int probe_files(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *options = NULL, *members = NULL, *text = NULL;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Probe *p = data;
        size_t len = 0;
        int r;

        (void) err;
        options = xasprintf("%s/cluster.cfg", c->paths.cluster);
        members = xasprintf("%s/.members", c->paths.cluster);
        r = fs_read_file(members, RECORD_SIZE_MAX, &text, &len);
        /*
         * Without the file .members, this is either a plain directory or an empty mount point. Only the plain directory
         * has cluster.cfg.
         */
        if (r == -ENOENT || r == -ENOTDIR)
                p->is_in_step = fs_exists(options) > 0;
        else
                p->is_in_step = r >= 0 ? has_quorum(text, len) : r == -EFBIG;
        if (p->is_in_step)
                /* Ignore a damaged record of fences, because failing here would make the watchdogs reset all nodes. */
                (void) fenced_load(&c->paths, &p->fenced, &ignored);
        return 0;
}

/*
 * Tells the watchdog whether the cluster file system is current, since a node learns from there that it is fenced. The
 * watchdog logs failures.
 */
static int keep_in_step(Job *j, void *data, struct storaged_error *err)
{
        Fencing *f = fencing_module_state(job_get_core(j))->upkeep;
        Probe p = { 0 };
        int r = f->watchdog ? job_in_io_thread(j, probe_files, &p, err) : 0;

        (void) data;
        if (p.fenced && !json_object_equal(p.fenced, f->fenced))
                background_task_schedule(f->core, &fencing_background_task, 0);
        json_object_put(p.fenced);
        if (f->watchdog && p.is_in_step)
                watchdog_note_files(f->watchdog);
        if (f->watchdog)
                background_task_schedule(f->core, &probe_background_task,
                                         p.is_in_step ? fencing_get_probe_interval_usec(f->options.watchdog_s)
                                                      : USEC_PER_SEC);
        return r;
}

/*
 * Finds out whether storaged or the guard owns the watchdog. If the guard's state can't be read, the owner stays the
 * same.
 */
static int follow_guard(Fencing *f, struct storaged_error *err)
{
        AUTO(guard_state_deinit) GuardState s = { 0 };

        TRY(guard_state_read(f->core->paths.root, &s, err));
        if (f->is_guarded && !s.is_in_charge && s.device) /* the guard has just closed its device */
                idle_watchdog_record(f->core, s.device);
        f->is_guarded = s.is_in_charge;
        f->is_guard_armed = s.timeout_s > 0;
        if (!f->is_guarded) {
                idle_watchdog_adopt(&f->idle, f->core);
                return 0;
        }
        /* Record the device's name here, because the guard learns that name only if it arms the device itself. */
        if (f->watchdog)
                idle_watchdog_record(f->core, f->options.watchdog);
        f->watchdog = watchdog_leave(f->watchdog);
        idle_watchdog_deinit(&f->idle);
        return 0;
}

static int arm_watchdog(Fencing *f, struct storaged_error *err)
{
        const FencingOptions *o = &f->options;
        int r;

        if (f->idle.device && !str_eq(f->idle.device, o->watchdog))
                return error_set(
                        err, -EPERM,
                        MSG(WATCHDOG_CANNOT_STOPPED, "the watchdog %s can't be stopped: reboot this node to use %s"),
                        f->idle.device, o->watchdog);
        idle_watchdog_deinit(&f->idle); /* close the idle watchdog first, because a device can be opened only once */
        r = watchdog_new(&f->watchdog, f->core, o->watchdog, o->watchdog_s, err);
        if (r < 0)
                idle_watchdog_adopt(&f->idle, f->core);
        else
                idle_watchdog_hand_over(&f->idle, f->core);
        return r;
}

/*
 * Arms or disarms the watchdog.
 *
 * It is first armed only once this node is part of a majority, so that a node that boots alone is not reset again and
 * again. If storaged restarts without quorum, it still arms the watchdog if the node's published record says that it is
 * armed, because the other nodes rely on that record.
 *
 * A cluster that needs all its nodes for quorum gets no watchdog, because after one node fails it would only reset the
 * survivors.
 */
static int keep_watchdog(Fencing *f, const FencingState *fencing_state, const char *boot, struct storaged_error *err)
{
        json_object *entry = json_get(fencing_state->fenced, f->core->node);
        const FencingOptions *o = &fencing_state->options;
        bool is_wanted = o->is_automatic && fencing_state->is_cluster && !membership_needs_all(f->core->members);
        bool is_promised = fencing_state_has_watchdog(fencing_state, f->core->node) &&
                           str_eq(fencing_state_get_text(fencing_state, f->core->node, "boot"), boot);
        int r = follow_guard(f, err);

        if (o->error[0] && !str_eq(o->error, f->options.error))
                log_error("%s; nodes are not fenced automatically", o->error);
        const bool is_outdated =
                !is_wanted || !str_eq(o->watchdog, f->options.watchdog) || o->watchdog_s != f->options.watchdog_s;
        f->is_disarming = f->watchdog && is_outdated && fencing_state->is_cluster &&
                          json_get(json_get(fencing_state->records, f->core->node), "resets-after");
        if (f->is_disarming)
                return r;
        if (is_outdated)
                f->watchdog = watchdog_free(f->watchdog);
        if (!f->watchdog && !f->is_guarded)
                idle_watchdog_adopt(&f->idle, f->core);
        f->options = *o;
        f->is_watchdog_busy = false;
        const bool is_missing = is_wanted && !f->watchdog && !f->is_guarded;
        const bool may_arm = is_promised || membership_is_majority(f->core->members);
        if (r >= 0 && is_missing && may_arm) {
                r = arm_watchdog(f, err);
                f->is_watchdog_busy = r == -EBUSY;
                background_task_schedule(f->core, &probe_background_task, 0);
        }
        if (f->watchdog)
                watchdog_set_fenced(f->watchdog, fenced_has(fencing_state->fenced, f->core->node) &&
                                                         str_eq(json_get_string(entry, "boot"), boot));
        return r;
}

static int update_record(Job *j, Fencing *f, const FencingState *fencing_state, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;
        const Core *c = f->core;
        bool is_member = strlist_has(&fencing_state->nodes, c->node), is_quorate = membership_is_quorate(c->members);
        int armed, r = is_member && !f->addresses ? watch_addresses(f) : 0;

        if (r >= 0)
                r = fencing_state_make_record(false, &record);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_NODE_ADDRESSES, "can't read this node's addresses: %s"),
                                 strerror(-r));
        armed = keep_watchdog(f, fencing_state, json_get_string(record, "boot"), err);
        if (f->options.is_automatic)
                background_task_schedule(f->core, &losses_background_task, 0);
        plan_retries(f, fencing_state);
        r = follow_fences(f, fencing_state, err);
        JSON_SET(record, J_BOOL01("watchdog", f->watchdog || f->is_guard_armed),
                 J_IF(f->watchdog && !f->is_disarming, J_UINT("resets-after", watchdog_get_timeout(f->watchdog))),
                 J_VALUE("cannot-fence", ability_describe_obstacles(c, json_get(fencing_state->records, c->node))),
                 J_IF(pve_manages_multipath(c), J_BOOL01(PVE_MULTIPATH_ABILITY, true)));
        const bool may_write = r >= 0 && is_member && is_quorate;
        if (may_write && !json_object_equal(record, json_get(fencing_state->records, c->node))) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (job_record_write(j, &fence_node_record_kind, c->node, record, NULL, &why) < 0)
                        return error_quote(err, why.code, &why, "%s", why.text);
        }
        f->is_recorded = may_write && fencing_state->is_cluster;
        if (r < 0)
                return r;
        return armed;
}

static int keep_record(Job *j, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int published, r = load_fencing_state(j, &fencing_state, err);

        (void) data;
        json_object_put(c->node_records);
        c->node_records = r < 0 ? NULL : json_object_get(fencing_state.records);
        if (r >= 0 && !releases_are_announced(c))
                background_task_schedule(c, &releases_background_task, releases_background_task.delay_usec);
        if (r < 0)
                return r;
        /* The groups come before the key, because without their list the plugin would register the key everywhere. */
        published = job_keys_publish_groups(j, &fencing_state, &why);
        if (published > 0)
                background_task_schedule(c, &keys_background_task, 0);
        /* The watchdog must not depend on that list. */
        r = TRY(update_record(j, fencing_module_state(c)->upkeep, &fencing_state, err));
        return published < 0 ? error_quote(err, published, &why, "%s", why.text) : r;
}

/* --- fencing lost nodes automatically */

/*
 * Returns whether this node is responsible for fencing lost nodes. That is the node with the lowest id among those
 * whose storaged is known to run.
 */
static bool is_in_charge(const Core *c, const FencingState *fencing_state)
{
        for (size_t i = 0; membership_is_majority(c->members) && i < fencing_state->nodes.n; i++) {
                const char *node = fencing_state->nodes.items[i];

                bool runs_storaged =
                        fencing_state_has_watchdog(fencing_state, node) || membership_needs_all(c->members);

                if (fencing_state_is_online(c, node) && runs_storaged && !fenced_has(fencing_state->fenced, node))
                        return str_eq(node, c->node);
        }
        return false;
}

/*
 * Fences the lost nodes, unless the HA manager does that. A node that was shut down has disarmed its watchdog, and is
 * not lost.
 */
static int fence_lost(Job *j, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        Core *c = job_get_core(j);
        int r = TRY(load_fencing_state(j, &fencing_state, err));

        (void) data;
        if (ha_is_used(c))
                return 0;
        for (size_t i = 0;
             fencing_state.options.is_automatic && is_in_charge(c, &fencing_state) && i < fencing_state.nodes.n; i++) {
                const char *node = fencing_state.nodes.items[i];
                const Member *m = membership_find(c->members, node);
                uint64_t due, now = now_usec();

                bool has_left = m && !m->is_online && m->gone_usec;

                if (!has_left || !fencing_state_has_watchdog(&fencing_state, node) ||
                    json_get(fencing_state.fenced, node))
                        continue;
                due = m->gone_usec + fencing_state.options.delay_s * USEC_PER_SEC;
                if (due > now) {
                        background_task_schedule(c, &losses_background_task, due - now);
                        continue;
                }
                r = job_fence_node_task(j, FENCE_NODE_LOST, node, err);
        }
        return r;
}

/* --- reacting to cluster events, and starting and stopping the module */

static void on_event(Core *c, const BackgroundEvent *e)
{
        Fencing *f = fencing_module_state(c)->upkeep;

        if (!f || c->is_stopping)
                return;
        if (e->trigger == WAKE_ON_CONFIG && has_fences(f))
                recheck_schedule(c, true);
        if (e->trigger == WAKE_ON_START || e->trigger == WAKE_ON_MEMBERS)
                schedule_dlm_check(f);
        /*
         * The cluster file system is slow during a membership change, so read it only if some work depends on the
         * membership.
         */
        const bool depends_on_members = !f->is_recorded || background_task_get_pause(c, &fencing_background_task) > 0 ||
                                        f->options.is_automatic || f->options.error[0] || has_fences(f);
        if (e->trigger != WAKE_ON_MEMBERS || depends_on_members)
                schedule_record_update(c);
}

const BackgroundTask fencing_background_task = {
        FENCING_BACKGROUND_TASK("record", keep_record),
        .wake_on = WAKE_ON_START | WAKE_ON_CONFIG | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("cluster.cfg", "priv/storaged/fencing*", "priv/storaged/host-ids", "ha/resources.cfg",
                               CONSENT_FILES),
        .on_event = on_event,
};
static const BackgroundTask keys_background_task = { FENCING_BACKGROUND_TASK("keys", keep_keys) };
static const BackgroundTask losses_background_task = { FENCING_BACKGROUND_TASK("losses", fence_lost) };
static const BackgroundTask probe_background_task = { FENCING_BACKGROUND_TASK("probe", keep_in_step),
                                                      .is_vital = true };
static const BackgroundTask restore_background_task = { FENCING_BACKGROUND_TASK("restore", restore_dropped) };
static const BackgroundTask dlm_background_task = { FENCING_BACKGROUND_TASK("dlm", serve_dlm) };
static const BackgroundTask retries_background_task = { FENCING_BACKGROUND_TASK("retries", retry_fences) };

bool fencing_is_automatic(const Core *c)
{
        return fencing_module_state(c)->upkeep && fencing_module_state(c)->upkeep->options.is_automatic;
}

bool fencing_has_fences(const Core *c)
{
        return fencing_module_state(c)->upkeep && has_fences(fencing_module_state(c)->upkeep);
}

int fencing_try_watchdog(Core *c, const FencingOptions *o, struct storaged_error *err)
{
        Fencing *f = fencing_module_state(c)->upkeep;
        Watchdog *w = NULL;
        int r;

        if (!f || ha_is_used(c))
                return 0;
        if (f->watchdog || f->is_guarded || f->idle.device) /* it is open already */
                return 0;
        r = watchdog_new(&w, c, o->watchdog, o->watchdog_s, err);
        (void) watchdog_free(w);
        idle_watchdog_adopt(&f->idle, c);
        if (r >= 0)
                log_info("the watchdog %s was armed only as a test", o->watchdog);
        return r;
}

bool fencing_is_watchdog_busy(Core *c)
{
        if (!fencing_module_state(c)->upkeep || !fencing_module_state(c)->upkeep->is_watchdog_busy)
                return false;
        background_task_schedule(c, &fencing_background_task, 0);
        return true;
}

int fencing_get_watchdog_fd(const Core *c)
{
        return fencing_module_state(c)->upkeep && fencing_module_state(c)->upkeep->watchdog
                       ? watchdog_get_fd(fencing_module_state(c)->upkeep->watchdog)
                       : -EBADF;
}

int fencing_get_fd_for_guard(const Core *c)
{
        if (fencing_module_state(c)->upkeep && fencing_module_state(c)->upkeep->idle.device)
                return fencing_module_state(c)->upkeep->idle.fd;
        return fencing_get_watchdog_fd(c);
}

void fencing_follow_guard(Core *c)
{
        if (!fencing_module_state(c)->upkeep || c->is_stopping)
                return;
        (void) follow_guard(fencing_module_state(c)->upkeep, NULL); /* the background task reports a failure */
        background_task_schedule(c, &fencing_background_task, 0);
}

int fencing_open(Core *c)
{
        Fencing *f = xcalloc(1, sizeof(*f));

        f->core = c;
        f->idle = IDLE_WATCHDOG_INIT;
        fencing_module_state(c)->upkeep = f;
        /*
         * Check the watchdog now, because one that is unused but can't be stopped must be fed at once. The background
         * task repeats this call, and reports a failure.
         */
        (void) follow_guard(f, NULL);
        return 0;
}

void fencing_close(Core *c)
{
        Fencing *f = TAKE(fencing_module_state(c)->upkeep);
        AUTO_JSON *record = NULL;

        json_object_put(TAKE(fencing_module_state(c)->obstacles));
        strlist_deinit(&fencing_module_state(c)->silent_nodes);
        if (!f)
                return;
        (void) follow_guard(f, NULL);
        const bool ends_disarmed = f->watchdog || (f->is_guarded && !f->is_guard_armed);
        if (ends_disarmed &&
            (fencing_state_make_record(false, &record) < 0 ||
             record_store(&c->paths, &fence_node_record_kind, c->node, record, FENCE_NONE, NULL) < 0)) {
                log_warning("can't announce that storaged stops: this node will be fenced if it leaves the cluster");
                f->watchdog = watchdog_leave(f->watchdog); /* the other nodes rely on the reset */
        }
        (void) watchdog_free(f->watchdog);
        idle_watchdog_deinit(&f->idle);
        (void) sd_event_source_disable_unref(f->addresses);
        (void) uevents_free(f->paths);
        json_object_put(f->fenced);
        json_object_put(f->dropped);
        json_object_put(TAKE(c->node_records));
        free(f);
}
