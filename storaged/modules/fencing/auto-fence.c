/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences and unfences nodes automatically on behalf of Proxmox VE's HA.
 *
 * A node is fenced only once the HA manager gives it the state `fence`, because the manager takes no action against a
 * node that returns within a minute. A node that has rebooted is unfenced, because the manager will give guests back to
 * it.
 *
 * Apart from that, and even with manual fencing, a node is fenced on the storages of a guest that HA has recovered from
 * it without waiting for a watchdog. The start of that guest asks for this.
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
#include "modules/fencing/ability.h"
#include "modules/fencing/fence-node.h"
#include "modules/ha-state/store.h"

#define POLL_USEC (3 * USEC_PER_SEC)

enum step { STEP_NONE, STEP_WATCH, STEP_FENCE, STEP_FENCE_SILENT, STEP_FENCE_UNARMED, STEP_UNFENCE };

static int read_status(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;

        if (str_printf(&path, "%s/ha/manager_status", c->paths.cluster) < 0)
                return error_oom(err);
        if (fs_read_file(path, RECORD_SIZE_MAX, &text, &len) >= 0)
                (void) json_parse(text, len, data); /* without a readable status, no node is fenced */
        return 0;
}

static enum step judge(const Core *c, const FencingState *fencing_state, json_object *status, const char *node)
{
        const char *boot = fencing_state_get_text(fencing_state, node, "boot");
        bool is_online = fencing_state_is_online(c, node);

        if (str_eq(node, c->node) || ha_is_used(c))
                return STEP_NONE;
        if (fenced_is_automatic(fencing_state->fenced, node))
                return is_online && fenced_has_rebooted(fencing_state->fenced, node, boot) ? STEP_UNFENCE : STEP_WATCH;
        if (!fencing_state->options.follows_pve_ha || is_online || fenced_has(fencing_state->fenced, node))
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
        StrList storages; /* for STEP_FENCE_UNARMED */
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
        if (o->step == STEP_FENCE_UNARMED)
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
                [STEP_UNFENCE] = "has rebooted",
        };
        Order *o = data;
        const FenceOrder order = { o->node, is_wanted, o, o->storages.n > 0 ? &o->storages : NULL };
        int r;

        (void) ret;
        job_log(j, "node %s %s", o->node, reasons[o->step]);
        r = o->step == STEP_UNFENCE ? job_unfence_node(j, &order, err) : job_fence_node(j, &order, err);
        if (r == FENCE_E_UNWANTED)
                job_log(j, "nothing is left to do");
        if (r < 0)
                return r;
        return 0;
}

static int run_task(Job *j, enum step step, const char *node, const StrList *storages, struct storaged_error *err)
{
        AUTO(freep) Order *o = xcalloc(1, sizeof(*o));
        JobSpec spec = { .name = step == STEP_UNFENCE ? "unfence" : "fence",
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
        int r = job_fencing_state_load(j, &fencing_state, err);

        if (r >= 0 && is_gone_unfenced(job_get_core(j), &fencing_state, node))
                r = job_fencing_list_able(j, node, storages, &able, NULL, err);
        if (r < 0)
                return r;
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

static int follow(Job *j, void *data, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO_JSON *status = NULL;
        Core *c = job_get_core(j);
        bool is_watching = false;
        int r = job_fencing_state_load(j, &fencing_state, err);

        (void) data;
        if (r >= 0 && fencing_state.options.follows_pve_ha)
                r = job_in_io_thread(j, read_status, &status, err);
        if (r < 0 || fenced_has(fencing_state.fenced, c->node))
                return r;
        for (size_t i = 0; r != -ECANCELED && i < fencing_state.nodes.n; i++) {
                enum step step = judge(c, &fencing_state, status, fencing_state.nodes.items[i]);
                struct storaged_error why = STORAGED_ERROR_INIT;

                is_watching |= step != STEP_NONE;
                if (step >= STEP_FENCE && membership_is_majority(c->members) &&
                    run_task(j, step, fencing_state.nodes.items[i], NULL, &why) < 0)
                        r = error_set(err, why.code, "%s", why.text);
        }
        if (r >= 0 && is_watching)
                background_task_schedule(c, &auto_fence_background_task, POLL_USEC);
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        const bool is_beside_pve = schema_is_beside_pve(c->schema) || pve_is_host(c);

        (void) e;
        if (is_beside_pve && membership_is_cluster(c->members) && membership_is_majority(c->members))
                background_task_schedule(c, &auto_fence_background_task, 0);
}

const BackgroundTask auto_fence_background_task = {
        .name = "fencing",
        .id = "auto",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("cluster.cfg", "priv/storaged/fencing/state.json"),
        .on_event = on_event,
        .run = follow,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "automatic fencing",
};
