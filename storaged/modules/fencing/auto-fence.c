/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the fences that nobody has asked for, and lifts them again. storaged's own HA has its own.
 *
 * Even with manual fencing, a node is fenced on the storages from which its guests are taken over: when Proxmox VE's HA
 * manager gives it the state `fence`, when that HA has recovered a guest without waiting for a watchdog, and when the
 * administrator takes a volume over. The HA manager takes no action against a node that returns within a minute.
 *
 * The node is unfenced when it has rebooted, or has returned and ended its instances of those guests.
 *
 * Every node watches for these cases, and the one that gets the cluster's fencing lock acts. pmxcfs does not report
 * changes of the manager's status file, so the file is polled while a node is offline or fenced.
 */
#include "modules/fencing/auto-fence.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/knock.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "core/nodes/links.h"
#include "core/nodes/nodes.h"
#include "core/storage/managed.h"
#include "core/volume/held.h"
#include "modules/fencing/ability.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/module-state.h"
#include "modules/fencing/return.h"
#include "modules/fencing/step.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/volname.h"

#define POLL_USEC (3 * USEC_PER_SEC)

enum step {
        STEP_NONE,
        STEP_WATCH,
        STEP_FENCE,
        STEP_FENCE_SILENT,
        STEP_FENCE_UNARMED,
        STEP_FENCE_TAKEOVER,
        STEP_UNFENCE,
        STEP_UNFENCE_RETURNED, /* without a reboot */
};

static int read_status(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;

        (void) err;
        path = xasprintf("%s/ha/manager_status", c->paths.cluster);
        if (fs_read_file(path, RECORD_SIZE_MAX, &text, &len) >= 0)
                (void) json_parse(text, len, data); /* without a readable status, no node is fenced */
        return 0;
}

static bool follows_manager(const Core *c, const FencingState *fencing_state)
{
        return !fencing_state->options.ignores_pve_ha && (schema_is_beside_pve(c->schema) || pve_is_host(c));
}

static enum step judge_fenced(const Core *c, const FencingState *fencing_state, const char *node)
{
        if (!fencing_state_is_online(c, node))
                return STEP_WATCH;
        if (fenced_has_rebooted(fencing_state->fenced, node, fencing_state_get_text(fencing_state, node, "boot")))
                return STEP_UNFENCE;
        /* After a fence without a majority, the node may have had a quorum of its own, and have changed leases. */
        return json_get_bool(json_get(fencing_state->fenced, node), "alone", false) ? STEP_WATCH
                                                                                    : STEP_UNFENCE_RETURNED;
}

static enum step judge(const Core *c, const FencingState *fencing_state, json_object *status, const char *node)
{
        const bool is_limited = json_get(json_get(fencing_state->fenced, node), "only");

        if (str_eq(node, c->node) || (ha_is_used(c) && !is_limited))
                return STEP_NONE;
        if (fenced_is_automatic(fencing_state->fenced, node))
                return judge_fenced(c, fencing_state, node);
        if (!follows_manager(c, fencing_state) || fencing_state_is_online(c, node) ||
            fenced_has(fencing_state->fenced, node))
                return STEP_NONE;
        return str_eq(json_get_string(json_get(status, "node_status"), node), "fence") ? STEP_FENCE : STEP_WATCH;
}

/*
 * Whether the node is gone and may be fenced. It may still run guests over the SAN, so the administrator must have
 * allowed such fences.
 */
static bool is_gone_unfenced(const Core *c, const FencingState *fencing_state, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        return fencing_state->options.follows_pve_ha && !ha_is_used(c) && !fenced_has(fencing_state->fenced, node) &&
               !fenced_has(fencing_state->fenced, c->node) && node_check_gone(c, node, &ignored) == NODE_E_GONE;
}

typedef struct Order {
        enum step step;
        char node[256];
        StrList storages; /* the only ones to fence; if it is empty, all */
} Order;

static void order_free(void *data)
{
        Order *o = data;

        strlist_deinit(&o->storages);
        free(o);
}

static bool is_fenced_on_all(const FencingState *fencing_state, const char *node, const StrList *storages)
{
        VEC_EACH (storage, storages)
                if (!fenced_is_proven(fencing_state->fenced, node, *storage))
                        return false;
        return true;
}

static int is_wanted(Job *j, const char *node, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO_JSON *status = NULL;
        const Order *o = data;

        TRY(job_fencing_state_load(j, &fencing_state, err));
        TRY(job_in_io_thread(j, read_status, &status, err));
        if (o->step == STEP_FENCE_UNARMED || o->step == STEP_FENCE_TAKEOVER)
                return !fencing_state_is_online(job_get_core(j), node) &&
                       !is_fenced_on_all(&fencing_state, node, &o->storages);
        if (o->step == STEP_FENCE_SILENT)
                return is_gone_unfenced(job_get_core(j), &fencing_state, node);
        return judge(job_get_core(j), &fencing_state, status, node) == o->step;
}

static int run_order(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        static const char *const reasons[] = {
                [STEP_FENCE] = "is about to be recovered by Proxmox VE's HA",
                [STEP_FENCE_SILENT] = "answers at none of its addresses, and its unfinished change blocks a storage",
                [STEP_FENCE_UNARMED] = "had no armed watchdog, and Proxmox VE's HA has recovered a guest from it",
                [STEP_FENCE_TAKEOVER] = "is offline, and one of its volumes is being taken over",
                [STEP_UNFENCE] = "has rebooted",
                [STEP_UNFENCE_RETURNED] =
                        "has returned, and has ended its instances of the guests that were taken over",
        };
        Order *o = data;
        const FenceOrder order = { o->node,
                                   is_wanted,
                                   o,
                                   o->storages.n > 0 ? &o->storages : NULL,
                                   .needs_no_majority = o->step == STEP_FENCE_TAKEOVER,
                                   .confirm_return = o->step == STEP_UNFENCE_RETURNED ? job_return_ask : NULL };
        int r;

        (void) ret;
        job_log(j, "node %s %s", o->node, reasons[o->step]);
        r = o->step >= STEP_UNFENCE ? job_unfence_node(j, &order, err) : job_fence_node(j, &order, err);
        if (r == FENCE_E_UNWANTED)
                job_log(j, "nothing is left to do");
        if (r < 0)
                return r;
        return 0;
}

static int run_task(Job *j, enum step step, const char *node, const StrList *storages, struct storaged_error *err)
{
        AUTO(freep) Order *o = xcalloc(1, sizeof(*o));
        JobSpec spec = { .name = step >= STEP_UNFENCE ? "unfence" : "fence",
                         .id = node,
                         .has_task = true,
                         .is_sync = true,
                         .run = run_order,
                         .free_data = order_free };
        JobCall *call;

        call = job_call_new(j, err, "waiting for the task %s", spec.name);
        if (!call)
                return err->code;
        o->step = step;
        (void) snprintf(o->node, sizeof(o->node), "%s", node);
        for (size_t i = 0; storages && i < storages->n; i++)
                strlist_append(&o->storages, storages->items[i]);
        spec.data = TAKE(o);
        job_begin(job_get_core(j), &spec, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

typedef VEC(Knock) Knocks;

static void knocks_deinit(Knocks *k)
{
        VEC_DEINIT(k);
}

static int knock(void *knocks, atomic_bool *is_ending, struct storaged_error *err)
{
        Knocks *k = knocks;

        (void) is_ending, (void) err;
        knock_all(k->items, k->n);
        return 0;
}

/* Returns 1 if the node answers at none of its addresses, else 0. Addresses that another node also has are ignored. */
static int is_silent(Job *j, const FencingState *fencing_state, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList own = STRLIST_INIT, others = STRLIST_INIT;
        AUTO(knocks_deinit) Knocks knocks = { 0 };
        const Core *c = job_get_core(j);

        VEC_EACH (name, &fencing_state->nodes)
                if (strlist_split(str_eq(*name, node) ? &own : &others,
                                  fencing_state_get_text(fencing_state, *name, "addresses"), ",") < 0)
                        return error_oom(err);
        for (size_t i = 0; c->links && i < own.n; i++) {
                Knock one = { .port = links_get_port(c->links) };

                (void) snprintf(one.ip, sizeof(one.ip), "%s", own.items[i]);
                if (!strlist_has(&others, one.ip))
                        VEC_APPEND(&knocks, one);
        }
        TRY(job_thread(j, "trying the addresses of a lost node", knock, &knocks, err));
        for (size_t i = 0; i < knocks.n; i++)
                if (knocks.items[i].result != KNOCK_BLOCKED) {
                        log_info("node '%s' may be running at %s, so it is not fenced", node, knocks.items[i].ip);
                        return 0;
                }
        return knocks.n > 0;
}

int job_fence_if_silent(Job *j, const char *node, const StrList *storages, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList able = STRLIST_INIT;
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        int r;

        TRY(job_fencing_state_load(j, &fencing_state, err));
        if (is_gone_unfenced(job_get_core(j), &fencing_state, node))
                TRY(job_fencing_list_able(j, node, storages, &able, NULL, err));
        if (able.n == 0)
                return 0;
        r = is_silent(j, &fencing_state, node, err);
        return r <= 0 ? r : run_task(j, STEP_FENCE_SILENT, node, NULL, err);
}

int job_fence_for_recovery(Job *j, const char *node, const StrList *storages, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList able = STRLIST_INIT, silent = STRLIST_INIT;
        int r;

        /* If the guest can't start anyway, a fence on its other storages would only harm the node's other guests. */
        TRY(job_fencing_list_able(j, node, storages, &able, &silent, err));
        VEC_EACH (storage, storages)
                if (!strlist_has(&able, *storage) && !strlist_has(&silent, *storage))
                        return error_set(err, -EOPNOTSUPP, MSG(STORAGE_CANNOT_FENCE, "storage '%s' can't fence"),
                                         *storage);
        r = run_task(j, STEP_FENCE_UNARMED, node, storages, err);
        background_task_schedule(job_get_core(j), &auto_fence_background_task, POLL_USEC);
        return r;
}

/* Appends those of `storages` that can fence the node and admit it again, unless a takeover shuts its clients out
 * anyway. */
static int list_liftable(Job *j, const char *node, const StrList *storages, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT, able = STRLIST_INIT;
        const Core *c = job_get_core(j);

        VEC_EACH (id, storages) {
                const StorageConfig *s = config_find(c->config, *id);

                if (fencing_step_is_offered(s, "fence") && !type_has_op(s->type, SCHEMA_OP_FENCE))
                        strlist_append(&wanted, *id);
        }
        /* A storage that gives no clear answer is tried, so that its failure raises the alarm. */
        if (wanted.n > 0)
                TRY(job_fencing_list_able(j, node, &wanted, &able, &able, err));
        VEC_EACH (id, &able) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                if (!ability_can_probe_undo(config_find(c->config, *id)) ||
                    job_fencing_probe_undo(j, c->node, *id, &ignored) != -EPERM)
                        strlist_append(ret, *id);
        }
        return job_check_stop(j, err);
}

void job_fence_before_takeover(Job *j, const char *node, const char *storage)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, liftable = STRLIST_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *fenced = NULL;

        if (job_fenced_read(j, &fenced, &err) < 0)
                return;
        /*
         * A fence that has failed there has its alarm already, and each further volume would wait for it again. One
         * that is still being made is awaited, by its lock.
         */
        const bool is_being_made = str_eq(json_get_string(json_get(fenced, node), "state"), "fencing");
        if (fenced_has(fenced, node) && fenced_get_row(fenced, node, storage) && !is_being_made)
                return;
        strlist_append(&storages, storage);
        if (list_liftable(j, node, &storages, &liftable, &err) < 0 || liftable.n == 0)
                return;
        if (run_task(j, STEP_FENCE_TAKEOVER, node, &liftable, &err) < 0)
                log_warning("node '%s' is not fenced from storage '%s', so the takeover relies on the administrator's "
                            "word: %s",
                            node, storage, err.text);
        background_task_schedule(job_get_core(j), &auto_fence_background_task, POLL_USEC);
}

/* Fences a node that Proxmox VE's HA has declared dead, on the managed storages where it holds volumes. */
static int fence_on_managed(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT, storages = STRLIST_INIT, liftable = STRLIST_INIT;

        TRY(job_held_volumes(j, node, &held, err));
        VEC_EACH (volid, &held) {
                char id[STORAGE_ID_MAX];
                const char *volname;

                if (volid_split(*volid, id, &volname, NULL) >= 0 && !strlist_has(&storages, id) &&
                    TRY(job_managed_get(j, id, err)) > 0)
                        strlist_append(&storages, id);
        }
        TRY(list_liftable(j, node, &storages, &liftable, err));
        return liftable.n > 0 ? run_task(j, STEP_FENCE, node, &liftable, err) : 0;
}

static int take_step(Job *j, const FencingState *fencing_state, enum step step, const char *node,
                     struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (step == STEP_FENCE && !fencing_state->options.follows_pve_ha)
                return fence_on_managed(j, node, err);
        /* Ask first, so that the fence stays a proof, and no task fails, for as long as the node is not ready. */
        if (step == STEP_UNFENCE_RETURNED && job_return_ask(j, node, &why) < 0)
                return error_quote(
                        err, why.code, &why,
                        MSG(STAYS_FENCED_UNTIL_REBOOT, "node '%s' stays fenced until it is rebooted, or this ends: %s"),
                        node, why.text);
        return run_task(j, step, node, NULL, err);
}

/* Tells the status of the storages which of them refuse this node. A fence that is about to end does not count. */
static void note_own_fence(Core *c, const FencingState *fencing_state)
{
        json_object *fenced = fencing_state->fenced;
        const char *boot = fencing_state_get_text(fencing_state, c->node, "boot");
        const bool is_ending = fenced_is_automatic(fenced, c->node) && fenced_has_rebooted(fenced, c->node, boot);
        AUTO(strlist_deinit) StrList before = c->fenced_storages;

        if (!fenced_has(fenced, c->node))
                fencing_module_state(c)->returned_usec = 0;
        c->fenced_storages = STRLIST_INIT;
        for (size_t i = 0; !is_ending && c->config && i < c->config->n_storages; i++)
                if (fenced_is_proven(fenced, c->node, c->config->storages[i]->id))
                        strlist_append(&c->fenced_storages, c->config->storages[i]->id);
        for (size_t i = 0; c->config && i < c->config->n_storages; i++) {
                const char *id = c->config->storages[i]->id;

                if (strlist_has(&before, id) != strlist_has(&c->fenced_storages, id))
                        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_STATUS, .storage = id });
        }
}

static int follow(Job *j, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO_JSON *status = NULL;
        Core *c = job_get_core(j);
        bool is_watching = false;
        int r = 0;

        (void) data;
        TRY(job_fencing_state_load(j, &fencing_state, err));
        note_own_fence(c, &fencing_state);
        if (fenced_has(fencing_state.fenced, c->node)) {
                background_task_schedule(c, &auto_fence_background_task, USEC_PER_SEC);
                return 0;
        }
        if (!membership_is_majority(c->members))
                return 0;
        if (follows_manager(c, &fencing_state))
                TRY(job_in_io_thread(j, read_status, &status, err));
        for (size_t i = 0; r != -ECANCELED && i < fencing_state.nodes.n; i++) {
                enum step step = judge(c, &fencing_state, status, fencing_state.nodes.items[i]);
                struct storaged_error why = STORAGED_ERROR_INIT;

                is_watching |= step != STEP_NONE;
                if (step >= STEP_FENCE && membership_is_majority(c->members) &&
                    take_step(j, &fencing_state, step, fencing_state.nodes.items[i], &why) < 0)
                        r = error_quote(err, why.code, &why, "%s", why.text);
        }
        if (r >= 0 && is_watching)
                background_task_schedule(c, &auto_fence_background_task, POLL_USEC);
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (membership_is_cluster(c->members) && membership_is_quorate(c->members)) {
                background_task_reset_pause(c, &auto_fence_background_task);
                background_task_schedule(c, &auto_fence_background_task, 0);
        }
}

const BackgroundTask auto_fence_background_task = {
        .name = "fencing",
        .id = "auto",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("cluster.cfg", "priv/storaged/fencing/state.json"),
        .on_event = on_event,
        .run = follow,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = 15 * USEC_PER_SEC,
        .failure = "automatic fencing",
};
