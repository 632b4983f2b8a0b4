/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/setup.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/fenced.h"
#include "core/nodes/releases.h"
#include "core/storage/definition.h"
#include "modules/fencing/ability.h"
#include "modules/fencing/power.h"
#include "modules/fencing/upkeep.h"
#include "modules/guest/ha-volumes.h"
#include "modules/ha/lasting-locks.h"
#include "modules/ha/losses.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool exists(const Core *c, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, name);

        return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Whether Pacemaker is running, or will start at the next boot. */
static bool has_pacemaker(const Core *c)
{
        return exists(c, "/run/systemd/units/invocation:pacemaker.service") ||
               exists(c, "/etc/systemd/system/multi-user.target.wants/pacemaker.service");
}

int job_ha_probe_setup(Job *j, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO(strlist_deinit) StrList lasting = STRLIST_INIT;
        AUTO_JSON *o = JSON_OBJECT(J_VALUE("lasting-locks", json_array()));

        TRY(job_fencing_state_load(j, &fencing_state, err));
        JSON_SET(o, J_BOOL01("pve", pve_is_host(c)), J_BOOL01("pacemaker", has_pacemaker(c)),
                 J_BOOL01("softdog", exists(c, "/sys/module/softdog")),
                 J_BOOL01("watchdog-busy", fencing_is_watchdog_busy(job_get_core(j))),
                 J_BOOL01("watchdog",
                          fencing_state.options.watchdog[0] == '/' && exists(c, fencing_state.options.watchdog)));
        ha_list_lasting_locks(c, &lasting);
        VEC_EACH (storage, &lasting)
                json_array_append(json_get(o, "lasting-locks"), json_string(*storage));
        *ret = TAKE(o);
        return 0;
}

static HaSetupNode read_answer(const HaView *v, int node, const Answers *answers)
{
        HaSetupNode n = { v->store.policy.nodes[node],
                          v->store.nodes[node].state == HA_NODE_NEW ? HA_SETUP_SILENT : HA_SETUP_KNOWN };

        for (const NodeAnswer *a = answers->items; a && a < answers->items + answers->n; a++) {
                if (!str_eq(a->node, n.name))
                        continue;
                if (a->data)
                        return (HaSetupNode) { n.name,
                                               HA_SETUP_KNOWN,
                                               json_get_int(a->data, "pve", 0),
                                               json_get_int(a->data, "pacemaker", 0),
                                               !json_get_int(a->data, "watchdog", 0),
                                               json_get_int(a->data, "watchdog-busy", 0) };
        }
        return n;
}

/* Whether the node's release is too old. A node that did not answer is not asked again, to avoid a second timeout. */
static bool is_too_old(Job *j, const char *node, const Answers *answers)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (release_is_announced(job_get_core(j), node))
                return false;
        VEC_EACH (a, answers) {
                const bool has_answered = a->err.code != -ETIMEDOUT && a->err.code != -EHOSTDOWN;

                if (str_eq(a->node, node) && !a->is_local && has_answered)
                        return job_release_check(j, node, &ignored) == -EOPNOTSUPP;
        }
        return false;
}

static void read_lasting_locks(const HaView *v, const Answers *answers, StrList *ret)
{
        VEC_EACH (a, answers) {
                const int node = ha_policy_find_node(&v->store.policy, a->node);

                JSON_EACH (storage, json_get(a->data, "lasting-locks"))
                        if (node != HA_NONE)
                                strlist_append(&ret[node], json_object_get_string(storage));
        }
}

int job_ha_find_hazards(Job *j, const HaView *v, HaHazards *ret, StrList *ret_lasting_locks, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        HaSetupNode nodes[HA_NODES_MAX];
        HaSetup setup = { nodes, (size_t) v->store.policy.n_nodes };

        /* Load the options that apply with HA, even before the first resource exists. */
        TRY(job_fencing_state_load_as(j, true, &fencing_state, err));
        (void) job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/ha/setup" }, &answers, err);
        *err = (struct storaged_error) STORAGED_ERROR_INIT; /* each answer has its own error */
        TRY(job_check_stop(j, err));
        if (ret_lasting_locks)
                read_lasting_locks(v, &answers, ret_lasting_locks);
        for (int i = 0; i < v->store.policy.n_nodes; i++) {
                nodes[i] = read_answer(v, i, &answers);
                if (is_too_old(j, nodes[i].name, &answers))
                        nodes[i].answer = HA_SETUP_OLD;
        }
        setup.is_fencing_automatic = fencing_state.options.is_automatic;
        setup.fencing_error = fencing_state.options.error;
        setup.is_cluster = membership_is_cluster(c->members);
        setup.split_option = membership_get_split_option(c->members);
        return ha_hazards_find(&setup, ret) < 0 ? error_oom(err) : 0;
}

/* Fails if a node that was fenced without HA is online again. That node may run guests, and HA would reboot it. */
static int check_returned_nodes(const Core *c, const HaView *v, const char *what, struct storaged_error *err)
{
        if (ha_is_used(c) && v->store.mode == HA_ARMED)
                return 0;
        for (int i = 0; i < v->store.policy.n_nodes; i++) {
                const char *node = v->store.policy.nodes[i];

                if (fenced_has(v->fencing_state.fenced, node) && fencing_state_is_online(c, node) &&
                    v->store.nodes[i].state != HA_NODE_DOWN)
                        return error_set(err, -EBUSY,
                                         MSG(CANNOT_NODE_STILL_FENCED, "can't %s: node '%s' is still fenced, so HA "
                                                                       "would reboot it: run `pvesm unfence %s`"),
                                         what, node, node);
        }
        return 0;
}

int job_ha_check_setup(Job *j, const char *what, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_hazards_deinit) HaHazards hazards = { 0 };

        TRY(job_ha_view_load(j, &v, err));
        TRY(job_ha_find_hazards(j, &v, &hazards, NULL, err));
        if (hazards.n == 0)
                return check_returned_nodes(job_get_core(j), &v, what, err);
        return error_set(err, -EBUSY, "can't %s: %s; %s", what, hazards.items[0].text, hazards.items[0].action);
}

int job_ha_check_softdog(Job *j, const char *id, json_object *storages, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT, able = STRLIST_INIT, switched = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *weak_node = NULL;

        (void) job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/ha/setup" }, &answers, &ignored);
        TRY(job_power_list_nodes(j, &switched, err));
        VEC_EACH (a, &answers)
                if (json_get_bool(a->data, "softdog", false) && !strlist_has(&switched, a->node))
                        weak_node = a->node;
        if (!weak_node)
                return 0;
        JSON_EACH (storage, storages)
                strlist_append(&wanted, json_object_get_string(storage));
        /* A key that is still missing is registered soon, and a storage that does not answer may be able to fence. */
        if (TRY(job_fencing_list_able(j, NULL, &wanted, &able, &able, err)) == ABILITY_E_KEY_MISSING)
                return 0;
        VEC_EACH (storage, &wanted)
                if (!strlist_has(&able, *storage))
                        return error_set_param(
                                err, -EBUSY, "accept-softdog",
                                MSG(SOFTDOG_IS_ONLY_PROOF,
                                    "can't add %s: storage '%s' can't fence, so only softdog would stop node '%s', and "
                                    "softdog can hang with the kernel. A disk could then get two writers. Use a "
                                    "hardware watchdog or `pvesm fence-device add`, or accept that with "
                                    "--accept-softdog"),
                                id, *storage, weak_node);
        return 0;
}

static bool is_withdrawn(const StorageConfig *now, const StorageConfig *next)
{
        return !next || (next->is_disabled && !now->is_disabled) || (now->is_shared && !next->is_shared) ||
               (now->contents & ~next->contents & STORAGED_CONTENT_IMAGES);
}

static bool excludes_node(const StorageConfig *s, const char *node)
{
        return *node && s->nodes.n > 0 && !strlist_has(&s->nodes, node);
}

static int check_failover(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList losses = STRLIST_INIT;

        TRY(job_ha_predict_losses(j, &(HaChange) { .storage = next }, &losses, err));
        if (losses.n > 0)
                return error_set(err, -EBUSY, "%s. --force skips this check", losses.items[0]);
        return 0;
}

int job_ha_check_storage(Job *j, const Defining *d, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory v = { 0 };
        const Core *c = job_get_core(j);
        const StorageConfig *now = config_find(c->config, d->id), *next = d->storage;
        bool is_lost = now && is_withdrawn(now, next);
        int r;

        if (!now || d->is_forced || !membership_is_cluster(c->members))
                return 0;
        if (!is_lost && !pairs_get(d->given, "nodes"))
                return 0;
        r = job_add_ha_volumes(j, &(InventoryQuery) { INVENTORY_VISIBLE, .storage = d->id }, &v, err);
        VEC_EACH (ha, &v.ha_volumes)
                if (is_lost || excludes_node(next, ha->owner))
                        return error_set(err, -EBUSY,
                                         "HA resource %s would lose its volume '%s': move the %s first, or run "
                                         "`ha-manager set %s --state ignored`%s",
                                         ha->resource, ha->volid, is_lost ? "volume" : "guest", ha->resource,
                                         next ? MSG(FORCE_SKIPS_CHECK, ". --force skips this check") : "");
        if (r < 0 || v.ha_volumes.n == 0)
                return r;
        return check_failover(j, next, err);
}

int job_ha_check_fencing_mode(Job *j, const char *mode, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int r = TRY(str_eq(mode, "manual") && ha_is_used(job_get_core(j)) ? job_ha_store_load(j, &s, err) : 0);

        if (s.policy.n_resources == 0 || s.mode != HA_ARMED)
                return r;
        return error_set(
                err, -EBUSY,
                MSG(HA_STILL_FENCE_RESET_NODES,
                    "HA would still fence and reset nodes: run `ha-manager crm-command disarm-ha freeze` first"));
}

int ha_check_host(const Core *c, struct storaged_error *err)
{
        if (pve_is_host(c))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(NODE_RUNS_PVE_OWN, "this node runs Proxmox VE: use its own ha-manager"));
        return 0;
}
