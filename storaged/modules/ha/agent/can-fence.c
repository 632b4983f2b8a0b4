/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maintains the list of storages that can fence this node, which is part of the node's HA record. A storage is added to
 * the list before storaged-guard begins to rely on its fencing, and is removed only after the guard has stopped relying
 * on it.
 */
#include "modules/ha/agent/can-fence.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/guard-client.h"
#include "core/volume/held.h"
#include "modules/fencing/ability.h"
#include "modules/fencing/step.h"
#include "modules/ha-state/fenceable.h"
#include "modules/ha-state/survivor.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/module-state.h"

#define ASK_USEC (300 * USEC_PER_SEC)     /* the storages are polled, as no event announces a new export hook */
#define ASK_LUNS_USEC (60 * USEC_PER_SEC) /* any machine on the SAN can leave a key on a LUN */
#define REFRESH_USEC (15 * USEC_PER_SEC)
#define DELAY_USEC USEC_PER_SEC

/*
 * Lists the storages that can fence this node. A storage without a clear answer is left out, because the node gives up
 * its reset for the listed ones, and makes the result BACKGROUND_E_AGAIN.
 */
static int ask_storages(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList used = STRLIST_INIT, silent = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r;

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (s->is_shared && fencing_step_is_offered(s, "fence") && storage_config_is_enabled_on(s, c->node))
                        strlist_append(&used, s->id);
        }
        r = TRY(job_fencing_list_able(j, NULL, &used, ret, &silent, err));
        VEC_EACH (id, &silent)
                log_info("storage '%s' has not said whether it can fence this node, and will be asked again", *id);
        /* If a key is missing, a node that has just got the storage is about to register it. */
        return r == ABILITY_E_KEY_MISSING || silent.n > 0 ? BACKGROUND_E_AGAIN : 0;
}

static bool has_all(const StrList *list, const StrList *wanted)
{
        for (size_t i = 0; i < wanted->n; i++)
                if (!strlist_has(list, wanted->items[i]))
                        return false;
        return true;
}

/* Removes the storages that can't fence according to any node. Returns whether there was one. */
static bool remove_blocked(StrList *list, const StrList *blocked)
{
        StrList kept = STRLIST_INIT;
        const size_t n = list->n;

        VEC_EACH (id, list)
                if (!strlist_has(blocked, *id))
                        strlist_append(&kept, *id);
        strlist_deinit(list);
        *list = kept;
        return kept.n < n;
}

static bool is_up(const Core *c, const HaStore *s)
{
        return s->policy.n_resources > 0 && s->nodes[s->self].state == HA_NODE_UP &&
               str_eq(s->nodes[s->self].boot_id, ha_module_state(c)->agent->boot_id);
}

/* Writes `list` to this node's record, and returns the previous list in its place. */
static int write_list(Job *j, StrList *list, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        StrList old;

        TRY(job_ha_store_lock(j, &s, err));
        if (!is_up(job_get_core(j), &s))
                return 0;
        old = s.can_fence[s.self];
        s.can_fence[s.self] = *list;
        *list = old;
        s.nodes[s.self].number++;
        return job_ha_store_write_node(j, &s, s.self, &s.nodes[s.self], err);
}

/* Updates the list. Unless `asks` is set, it only follows what the nodes have published about the storages. */
static int keep_list(Job *j, bool asks, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList list = STRLIST_INIT, blocked = STRLIST_INIT;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int none, asked = 0;

        TRY(job_ha_store_load_one(j, "", &s, &none, err));
        if (!is_up(job_get_core(j), &s))
                return 0;
        if (asks)
                asked = TRY(ask_storages(j, &list, err));
        for (size_t i = 0; !asks && i < s.can_fence[s.self].n; i++)
                strlist_append(&list, s.can_fence[s.self].items[i]);
        TRY(job_fencing_list_blocked(j, &blocked, err));
        if (remove_blocked(&list, &blocked))
                asked = BACKGROUND_E_AGAIN;
        if (list.n == s.can_fence[s.self].n && has_all(&list, &s.can_fence[s.self]))
                return asked;
        /* A node that has lost the cluster can't change its record. The others still go by it, so a reset is no use. */
        if (!membership_is_majority(job_get_core(j)->members))
                return BACKGROUND_E_AGAIN;
        if (!has_all(&list, &s.can_fence[s.self]))
                TRY(job_guard_set_fenceable(j, false, err));
        TRY(write_list(j, &list, err));
        return asked;
}

static int keep_flag(Job *j, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        const Core *c = job_get_core(j);
        int none;

        TRY(job_lock(j, FENCEABLE_LOCK, true, FENCEABLE_LOCK_WAIT_USEC, &lock, err));
        TRY(guard_state_read(c->paths.root, &guard, err));
        if (!guard.is_in_charge || guard.can_be_fenced)
                return 0;
        TRY(job_ha_store_load_one(j, "", &s, &none, err));
        TRY(job_held_or_damaged(j, c->node, &held, err));
        if (!is_up(c, &s))
                return 0;
        return ha_can_fence_all(&s.can_fence[s.self], &held) ? job_guard_set_fenceable(j, true, err) : 0;
}

static uint64_t get_interval_usec(const Core *c)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && storage_get_volume_group(c->config->storages[i]))
                        return ASK_LUNS_USEC;
        return ASK_USEC;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        HaAgent *a = ha_module_state(c)->agent;
        bool asks;
        int r;

        (void) data;
        if (!ha_is_used(c) || !a || !a->has_joined)
                return 0;
        asks = now_usec() >= a->ask_storages_usec;
        if (asks)
                a->ask_storages_usec = now_usec() + get_interval_usec(c);
        r = keep_list(j, asks, err);
        if (r != 0)
                a->ask_storages_usec = 0;
        background_task_schedule(c, &ha_can_fence_background_task,
                                 a->ask_storages_usec > now_usec() ? a->ask_storages_usec - now_usec()
                                                                   : get_interval_usec(c));
        if (r < 0)
                return r;
        TRY(keep_flag(j, err));
        return r;
}

static bool is_relevant_action(const HaAgent *a, const char *action)
{
        /*
         * An activation triggers the check only if one is pending. The activation shows that its storage is back, while
         * the next regular retry may be minutes away.
         */
        return str_eq(action, "deactivate_volume") || (str_eq(action, "activate_volume") && a->ask_storages_usec == 0);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        if (!ha_module_state(c)->agent || !ha_is_used(c))
                return;
        if (e->trigger == WAKE_ON_VOLUME && !is_relevant_action(ha_module_state(c)->agent, e->action))
                return;
        if (e->trigger == WAKE_ON_CONFIG)
                ha_module_state(c)->agent->ask_storages_usec = 0;
        background_task_schedule(c, &ha_can_fence_background_task, DELAY_USEC);
}

void ha_can_fence_refresh(Core *c)
{
        HaAgent *a = ha_module_state(c)->agent;

        if (!a || a->ask_storages_usec == 0 || a->ask_storages_usec + REFRESH_USEC > now_usec() + get_interval_usec(c))
                return;
        a->ask_storages_usec = 0;
        background_task_schedule(c, &ha_can_fence_background_task, 0);
}

const BackgroundTask ha_can_fence_background_task = {
        .name = "ha",
        .id = "can-fence",
        .wake_on = WAKE_ON_CONFIG | WAKE_ON_VOLUME,
        .files = WATCHED_FILES("priv/storaged/fencing/node-*"),
        .on_event = on_event,
        .run = run,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = ASK_USEC,
        .failure = "can't tell which storages can fence this node",
};
