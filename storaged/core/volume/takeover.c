/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Taking a lease over from nodes that can no longer write to the storage. core/nodes/proof.h decides that for each
 * holder, and the plugin then shuts the holder's clients out of the volume, if it can. This node becomes the holder
 * with a new generation, which makes tickets of the old lease void. If the plugin then refuses to activate the volume,
 * the old record is restored.
 *
 * A node that `pvesm fence` has cut off the storage need not be gone. But the storage must confirm that once more: an
 * array may have lost its reservations, or somebody may have changed an export. One confirmation serves all the
 * volumes that are taken over soon after it.
 */
#include "core/volume/activation.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/nodes/fenced.h"
#include "core/nodes/proof.h"
#include "core/volume/state.h"
#include "wire/json-build.h"

#define CONFIRMATION_LIFE_USEC (30 * USEC_PER_SEC)
#define CONFIRMATION_WAIT_USEC (120 * USEC_PER_SEC)

typedef struct Confirmation {
        char storage[STORAGE_ID_MAX];
        char node[sizeof(((Lease *) NULL)->node)];
        uint64_t end_usec;   /* CLOCK_BOOTTIME */
        bool is_short_lived; /* the storage will end the fence by itself */
} Confirmation;

static Confirmation confirmations[32]; /* the latest ones */

typedef struct Holder {
        char node[NODE_NAME_MAX];
        enum proof proof;
} Holder;

typedef struct Takeover {
        VolumeJob *request;
        json_object *fenced; /* core/nodes/fenced.h */
        Holder holders[2];   /* apart from this node */
        size_t n_holders;
} Takeover;

static void takeover_deinit(Takeover *t)
{
        json_object_put(t->fenced);
}

static int load_fences(Core *c, void *data, struct storaged_error *err)
{
        Takeover *t = data;

        (void) err;
        (void) fenced_load(&c->paths, &t->fenced, NULL); /* if this fails, no fence can be confirmed */
        return 0;
}

/* --- is there proof that the holders can't write? */

/*
 * Returns what the request says about the holders. Requests from the API have no argument "word": --force is the
 * administrator's word there.
 */
static enum proof_word get_word(const VolumeJob *v, const StrList *named)
{
        return proof_word_from_name(json_get_string(v->args, "word"), named->n > 0 ? WORD_NAMED : WORD_VOUCHED);
}

static int require_proof(Job *j, const VolumeJob *v, const char *node, enum proof_word word, struct storaged_error *err)
{
        const bool is_for_ha = json_get_bool(v->args, "for_ha", false); /* HA makes its own fences */
        const ProofQuestion q = { .node = node,
                                  .storage = v->storage,
                                  .word = word,
                                  .volid = v->volid,
                                  .boot = volume_get_holder_boot(v->records, node),
                                  .is_for_ha_guest = is_for_ha,
                                  .fences_first = !is_for_ha };

        return job_proof_require(j, &q, err);
}

static int find_proofs(Job *j, Takeover *t, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList named = STRLIST_INIT;
        const VolumeJob *v = t->request;
        const char *holders[2];

        if (strlist_split(&named, json_get_string(v->args, "dead_nodes") ?: "", ",; ") < 0)
                return error_oom(err);
        VEC_EACH (node, &named)
                TRY(require_proof(j, v, *node, get_word(v, &named), err));
        if (named.n > 0)
                TRY(lease_check_dead(&v->records->lease, v->core->node, &named, err));
        t->n_holders = volume_list_other_holders(v->records, v->core->node, holders);
        for (size_t i = 0; i < t->n_holders; i++) {
                Holder *h = &t->holders[i];

                (void) snprintf(h->node, sizeof(h->node), "%s", holders[i]);
                h->proof = (enum proof) TRY(require_proof(j, v, h->node, get_word(v, &named), err));
        }
        return 0;
}

/* --- shutting the holders out */

/* The answer of confirm_fence() if the storage will end the fence by itself, as Ceph does with a short entry. */
enum { FENCE_E_SHORT_LIVED = 1 };

static int confirm_fence(Job *j, VolumeJob *v, const char *node, json_object *params, struct storaged_error *err)
{
        static size_t n_confirmed;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *answer = NULL;
        char name[STORAGE_ID_MAX + 16];
        Confirmation *k;
        int r;

        /* The takeovers of a failover begin together, and would all ask before the first has its answer. */
        (void) snprintf(name, sizeof(name), "fenced-%s", v->storage);
        cluster_lock_fit_name(name);
        r = job_lock(j, name, true, CONFIRMATION_WAIT_USEC, &lock, err);
        if (r < 0)
                return r;
        for (k = confirmations; k < confirmations + ELEMENTSOF(confirmations); k++)
                if (str_eq(k->storage, v->storage) && str_eq(k->node, node) && clock_usec(CLOCK_BOOTTIME) < k->end_usec)
                        return k->is_short_lived ? FENCE_E_SHORT_LIVED : 0;
        r = activation_call(j, v, v->op, "act",
                            json_with(TEXTS("action", "fence-check"), "params", json_object_get(params)), &answer,
                            &why);
        if (r < 0)
                return error_set(err, r,
                                 MSG(VOLUME_NOT_TAKEN_OVER_STORAGE,
                                     "volume '%s' was not taken over: the storage does not "
                                     "confirm the fence (%s); run `pvesm fence %s` again"),
                                 v->volid, why.text, node);
        log_warning("volume '%s': node '%s' was fenced", v->volid, node);
        k = &confirmations[n_confirmed++ % ELEMENTSOF(confirmations)];
        (void) snprintf(k->storage, sizeof(k->storage), "%s", v->storage);
        (void) snprintf(k->node, sizeof(k->node), "%s", node);
        k->end_usec = clock_usec(CLOCK_BOOTTIME) + CONFIRMATION_LIFE_USEC;
        k->is_short_lived = json_get(answer, "ends") != NULL;
        return k->is_short_lived ? FENCE_E_SHORT_LIVED : 0;
}

/* A plugin that records the holder's boot in "boot" also learns whether that node was reset. */
static json_object *describe_client(const Holder *h, const char *recorded)
{
        json_object *client = json_tokener_parse(recorded);

        if (!json_get(client, "boot") || !proof_shows_end(h->proof))
                return client;
        return json_with(client, "was-reset", json_object_new_int(1));
}

static int fence_clients(Job *j, const Takeover *t, const Holder *h, struct storaged_error *err)
{
        const char *node = h->node;
        VolumeJob *v = t->request;
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        const char *client = lease_get_client(&v->records->lease, node);
        json_object *args;
        int r;

        if (!s || !type_has_op(s->type, SCHEMA_OP_FENCE))
                return s ? 0 : err->code;
        args = TEXTS("volume", v->volname, "node", node);
        if (*client)
                args = json_with(args, "client", describe_client(h, client));
        r = activation_call(j, v, v->op, "fence", args, NULL, &why);
        if (r < 0)
                return error_set(
                        err, r, MSG(VOLUME_NOT_TAKEN_OVER, "volume '%s' was not taken over: can't fence node '%s': %s"),
                        v->volid, node, why.text);
        log_warning("volume '%s': node '%s' was fenced", v->volid, node);
        return 0;
}

/* The parameters with which the node was fenced from this storage; NULL: it is not. */
static json_object *find_fence(const Takeover *t, const char *node)
{
        json_object *row = fenced_get_row(t->fenced, node, t->request->storage);

        return fenced_is_proven(t->fenced, node, t->request->storage) ? json_get(row, "params") : NULL;
}

static int shut_out(Job *j, const Takeover *t, const Holder *h, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const VolumeJob *v = t->request;
        const Lease *lease = &v->records->lease;
        const StorageConfig *s = config_find(v->core->config, v->storage);
        json_object *params = find_fence(t, h->node);
        int r;

        /* A guest does not wait for the confirmation of a fence on which nothing depends. */
        if (proof_shows_end(h->proof) && s && s->type && !type_has_op(s->type, SCHEMA_OP_FENCE))
                return 0;
        if (params)
                r = confirm_fence(j, t->request, h->node, params, &why);
        else
                r = error_set(
                        &why, -EBUSY,
                        MSG(NOTHING_PROVES_NODE,
                            "nothing proves that node '%s' can no longer write to storage '%s': run `pvesm fence %s`"),
                        h->node, v->storage, h->node);
        if (r == 0)
                return 0;
        if (r == -ECANCELED || (r < 0 && h->proof == PROOF_FENCE))
                return error_set(err, r, "%s", why.text);
        /* A node that is off needs no fence, and this one could hit the guest that runs here. */
        if (proof_shows_end(h->proof) && lease_holds(lease, v->core->node) && lease_has_one_address(lease))
                return 0;
        return fence_clients(j, t, h, err);
}

static void log_takeover(const Takeover *t)
{
        const VolumeJob *v = t->request;

        for (const Holder *h = t->holders; h < t->holders + t->n_holders; h++)
                log_warning("volume '%s': taken over from node '%s' by '%s' for user '%s'; %s", v->volid, h->node,
                            v->core->node, v->user, proof_describe(h->proof));
}

int takeover_run(Job *j, VolumeJob *v, struct storaged_error *err)
{
        AUTO(takeover_deinit) Takeover t = { v };
        int r;

        TRY(find_proofs(j, &t, err));
        TRY(job_in_io_thread(j, load_fences, &t, err));
        for (size_t i = 0; i < t.n_holders; i++)
                TRY(shut_out(j, &t, &t.holders[i], err));
        TRY(volume_job_void_op_locks(j, v, err));
        r = fault_point("takeover.fenced");
        if (r < 0)
                return error_set(err, r, "volume '%s': " MSG(CANNOT_TAKE_OVER_LEASE, "can't take over its lease: %s"),
                                 v->volid, strerror(-r));
        log_takeover(&t);
        return activation_enter(j, v, ACCESS_TAKE_OVER, err);
}
