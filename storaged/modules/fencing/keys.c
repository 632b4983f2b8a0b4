/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides on which storages the nodes keep their reservation keys. A node must have its key on a LUN before it is lost,
 * because no other node can be fenced there while an offline node lacks one.
 */
#include "modules/fencing/keys.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/storage/consent.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/step.h"
#include "modules/ha-state/store.h"
#include "wire/json-literal.h"

static bool uses_keys(const StorageConfig *s)
{
        return s && s->is_shared && storage_get_volume_group(s) && fencing_step_is_offered(s, "fence-register");
}

int job_keys_list_consenting(Job *j, const FencingState *fencing_state, StrList *ret, struct storaged_error *err)
{
        const FencingOptions *o = &fencing_state->options;
        const ConsentFacts facts = {
                CONSENT_FENCING,
                .is_fencing_on = o->is_automatic || o->follows_pve_ha || ha_is_used(job_get_core(j)),
                .has_fences = fencing_state->fenced && json_object_object_length(fencing_state->fenced) > 0,
        };

        return job_consent_list(j, facts, ret, err);
}

/* --- the list of volume groups for the LVM plugin */

/* Replaces the list with `text`, or removes it if that is NULL. Returns 1 if it has changed. */
static int store_groups(const Paths *p, const char *text, struct storaged_error *err)
{
        AUTO(freep) char *old = NULL;

        TRY(record_load_text(p, &keyed_groups_record_kind, NULL, &old, err));
        if (text ? str_eq(old, text) : !old)
                return 0;
        if (text)
                TRY(record_store_text(p, &keyed_groups_record_kind, NULL, text, NULL, err));
        else
                TRY(record_remove(p, &keyed_groups_record_kind, NULL, NULL, err));
        return 1;
}

int job_keys_publish_groups(Job *j, const FencingState *fencing_state, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        AUTO(freep) char *text = xstrdup(",");
        const Core *c = job_get_core(j);

        if (!pve_is_host(c))
                return store_groups(&c->paths, NULL, err);
        TRY(job_keys_list_consenting(j, fencing_state, &storages, err));
        VEC_EACH (id, &storages) {
                const StorageConfig *s = config_find(c->config, *id);
                AUTO(freep) char *shorter = uses_keys(s) ? TAKE(text) : NULL;

                if (shorter)
                        text = xasprintf("%s%s,", shorter, storage_get_volume_group(s));
        }
        return store_groups(&c->paths, text, err);
}

/* --- registering and withdrawing the keys of all nodes */

void key_change_deinit(KeyChange *change)
{
        strlist_deinit(&change->nodes);
        strlist_deinit(&change->warnings);
}

typedef struct Round {
        FencingState fencing_state;
        const char *storage;
        KeyChange *result;
        bool is_withdrawal, is_dry_run;
} Round;

static void round_deinit(Round *round)
{
        fencing_state_deinit(&round->fencing_state);
}

static void warn(const Round *round, const char *node, const char *reason)
{
        AUTO(freep) char *text = NULL;

        if (round->is_withdrawal)
                text = xasprintf(MSG(NODE_MAY_KEEP_RESERVATION_KEY,
                                     "node '%s' may keep its reservation key (%.600s): repeat `pvesm unmanage %s` "
                                     "later"),
                                 node, reason, round->storage);
        else
                text = xasprintf(MSG(NODE_CANNOT_REGISTER_KEY, "node '%s' can't register its reservation key: %.600s"),
                                 node, reason);
        strlist_append(&round->result->warnings, text);
}

static int change_key(Job *j, const Round *round, const char *node, const char *key, struct storaged_error *err)
{
        /* Without its key, the node could no longer write to a LUN that is reserved. */
        AUTO_JSON *params =
                JSON_OBJECT(J_STRING("key", key), J_IF(round->is_withdrawal, J_STRING("if-unreserved", "1")));
        const char *action = round->is_withdrawal ? "fence-withdraw" : "fence-register";
        const Core *c = job_get_core(j);

        if (!fencing_state_is_online(c, node))
                return error_set(err, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node), node);
        if (round->is_dry_run)
                return 0;
        return job_fencing_step(j, &(FencingStep) { node, round->storage, action, params }, NULL, err);
}

static int visit_node(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Round *round = data;
        const Core *c = job_get_core(j);
        const char *node = round->fencing_state.nodes.items[i];
        const StorageConfig *s = config_find(c->config, round->storage);
        const bool is_user = s && storage_config_is_enabled_on(s, node);
        char key[FENCING_STATE_KEY_SIZE];
        int r;

        /* A fence has all nodes register, so a node that does not use the storage may have a key to withdraw. */
        if (!is_user && !round->is_withdrawal)
                return 0;
        if (!*fencing_state_get_key(&round->fencing_state, c, node, key) ||
            fencing_state_is_out(&round->fencing_state, node, round->storage))
                return 0;
        r = change_key(j, round, node, key, &why);
        if (r >= 0)
                strlist_append(&round->result->nodes, node);
        else if (is_user)
                warn(round, node, why.text);
        return job_check_stop(j, err);
}

static bool may_have_keys(const Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        return membership_is_cluster(c->members) && storage_get_volume_group(s) && s->is_shared &&
               fencing_step_may_be_offered(c, s, "fence-register");
}

int job_keys_register(Job *j, const char *storage, bool is_dry_run, KeyChange *ret, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { .storage = storage, .result = ret, .is_dry_run = is_dry_run };

        if (!may_have_keys(job_get_core(j), storage))
                return 0;
        TRY(job_fencing_state_load(j, &round.fencing_state, err));
        return job_each(j, round.fencing_state.nodes.n, FENCING_STEPS_AT_ONCE, visit_node, &round, err);
}

int job_keys_withdraw(Job *j, const char *storage, KeyChange *ret, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { .storage = storage, .result = ret, .is_withdrawal = true };
        AUTO(strlist_deinit) StrList consenting = STRLIST_INIT;

        if (!may_have_keys(job_get_core(j), storage))
                return 0;
        /* Hold the lock of fencing, so that no fence reserves the LUNs while the keys go. */
        TRY(job_fencing_state_lock(j, &round.fencing_state, err));
        TRY(job_keys_list_consenting(j, &round.fencing_state, &consenting, err));
        if (!strlist_has(&consenting, storage))
                return job_each(j, round.fencing_state.nodes.n, FENCING_STEPS_AT_ONCE, visit_node, &round, err);
        job_log(j, "the reservation keys stay, because fencing is on, a node is fenced, or another storage on the "
                   "volume group is managed");
        return 0;
}
