/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Taking a lease over from nodes that are gone. Two things must be certain first: that the nodes are gone (the cluster
 * knows that, see core/nodes/nodes.c; without a cluster the caller vouches for it), and that they can no longer write
 * to the storage (the plugin fences them, if it can). Then this node becomes the holder with a new generation, which
 * makes tickets of the old lease void. If the plugin then refuses to activate the volume, the old record is restored.
 *
 * A node that `pvesm fence` has cut off the storage need not be gone. But the storage must confirm that once more: an
 * array may have lost its reservations, or somebody may have changed an export. One confirmation serves all the
 * volumes that are taken over soon after it.
 */
#include "core/module.h"
#include "core/volume/activation.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "wire/command-name.h"
#include "wire/json-build.h"

#define CONFIRMATION_LIFE_USEC (30 * USEC_PER_SEC)
#define CONFIRMATION_WAIT_USEC (120 * USEC_PER_SEC)

typedef struct Confirmation {
        char storage[STORAGE_ID_MAX];
        char node[sizeof(((Lease *) NULL)->node)];
        uint64_t end_usec; /* CLOCK_BOOTTIME */
} Confirmation;

static Confirmation confirmations[32]; /* the latest ones */

typedef struct Holder {
        char node[NODE_NAME_MAX];
        struct storaged_error survivor; /* with a code: why time does not show that it can't write */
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

static int load(Core *c, void *data, struct storaged_error *err)
{
        Takeover *t = data;
        const char *const nodes[] = { t->request->records->lease.node, t->request->records->lease.partner };

        (void) err;
        (void) fenced_load(&c->paths, &t->fenced, NULL); /* if this fails, no node counts as fenced */
        for (size_t i = 0; i < ELEMENTSOF(nodes); i++) {
                Holder *h = &t->holders[t->n_holders];

                if (!*nodes[i] || str_eq(nodes[i], c->node))
                        continue;
                (void) snprintf(h->node, sizeof(h->node), "%s", nodes[i]);
                (void) MODULES_CHECK(check_node_is_reset, &c->paths, h->node, t->request->storage, &h->survivor);
                t->n_holders++;
        }
        return 0;
}

/* --- are the holders gone? */

/* The parameters with which the node was fenced from this storage; NULL: it is not. */
static json_object *find_fence(const Takeover *t, const char *node)
{
        json_object *row = fenced_get_row(t->fenced, node, t->request->storage);

        return fenced_is_proven(t->fenced, node, t->request->storage) ? json_get(row, "params") : NULL;
}

/*
 * Proxmox VE's HA (modules/guest/claim/claim-ha.c) or ours has shown that it was reset or is off, or `guest recover
 * --force` says so. No parameter of a volume's routes sets this.
 */
static bool was_reset(const Takeover *t, const char *node)
{
        return json_get(json_get(t->request->args, "reset_nodes"), node) != NULL;
}

/*
 * Without a majority, time proves nothing. Elsewhere the administrator vouches for a node by removing it, but a node of
 * Proxmox VE would have to be reinstalled after that.
 */
static bool needs_word(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return schema_is_beside_pve(c->schema) && m && !m->is_online && membership_is_settled(c->members) &&
               membership_is_quorate(c->members) &&
               (!membership_is_majority(c->members) || membership_get_split_option(c->members));
}

static int check_gone(const Takeover *t, const char *node, struct storaged_error *err)
{
        if (find_fence(t, node) || was_reset(t, node))
                return NODE_E_GONE;
        return needs_word(t->request->core, node) ? 0 : node_check_gone(t->request->core, node, err);
}

/* `named`: the nodes that the caller vouches for. Without any, the cluster must know that the holder is gone. */
static int check_holder(const Takeover *t, const Holder *h, const StrList *named, struct storaged_error *err)
{
        const VolumeJob *v = t->request;
        int r = named->n > 0 ? NODE_E_GONE : check_gone(t, h->node, err);

        if (r < 0)
                return r;
        if (r == 0 && needs_word(v->core, h->node))
                return error_set_param(err, -EINVAL, "dead-node",
                                       "node '%s' may be running with a quorum of its own: run `pvesm fence %s`, or "
                                       "power it off and run `pvesm activate %s --force --dead-node %s`",
                                       h->node, h->node, command_name_argument(v->volid, "VOLUME"), h->node);
        if (r == 0)
                return error_set_param(err, -EINVAL, "dead-node",
                                       "--force needs --dead-node: volume '%s' is held by node '%s', and there "
                                       "is no cluster that knows whether that node is gone",
                                       v->volid, h->node);
        /* A former member has been removed with the administrator's word that it is off. */
        if (h->survivor.code < 0 && !find_fence(t, h->node) && !was_reset(t, h->node) &&
            membership_find(v->core->members, h->node)) {
                *err = h->survivor;
                return err->code;
        }
        return 0;
}

static int check(const Takeover *t, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList named = STRLIST_INIT;
        const VolumeJob *v = t->request;
        int r = strlist_split(&named, json_get_string(v->args, "dead_nodes") ?: "", ",; ") < 0 ? error_oom(err) : 0;

        for (size_t i = 0; r >= 0 && i < named.n; i++)
                r = check_gone(t, named.items[i], err);
        for (size_t i = 0; r >= 0 && i < t->n_holders; i++)
                r = check_holder(t, &t->holders[i], &named, err);
        return r < 0 || named.n == 0 ? r : lease_check_dead(&v->records->lease, v->core->node, &named, err);
}

/* --- can they still write? */

static int confirm_fence(Job *j, VolumeJob *v, const char *node, json_object *params, struct storaged_error *err)
{
        static size_t n_confirmed;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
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
                        return 0;
        r = activation_call(j, v, v->op, "act",
                            json_with(TEXTS("action", "fence-check"), "params", json_object_get(params)), NULL, &why);
        if (r < 0)
                return error_set(err, r,
                                 "volume '%s' was not taken over: the storage does not confirm the fence "
                                 "(%s); run `pvesm fence %s` again",
                                 v->volid, why.text, node);
        log_warning("volume '%s': node '%s' was fenced", v->volid, node);
        k = &confirmations[n_confirmed++ % ELEMENTSOF(confirmations)];
        (void) snprintf(k->storage, sizeof(k->storage), "%s", v->storage);
        (void) snprintf(k->node, sizeof(k->node), "%s", node);
        k->end_usec = clock_usec(CLOCK_BOOTTIME) + CONFIRMATION_LIFE_USEC;
        return 0;
}

/* A plugin that records the holder's boot in "boot" also learns whether that node was reset. */
static json_object *describe_client(const Takeover *t, const char *node, const char *recorded)
{
        json_object *client = json_tokener_parse(recorded);

        if (!json_get(client, "boot") || !was_reset(t, node))
                return client;
        return json_with(client, "was-reset", json_object_new_int(1));
}

static int fence(Job *j, const Takeover *t, const char *node, struct storaged_error *err)
{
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
                args = json_with(args, "client", describe_client(t, node, client));
        r = activation_call(j, v, v->op, "fence", args, NULL, &why);
        if (r < 0)
                return error_set(err, r, "volume '%s' was not taken over: can't fence node '%s': %s", v->volid, node,
                                 why.text);
        log_warning("volume '%s': node '%s' was fenced", v->volid, node);
        return 0;
}

static void log_takeover(const Takeover *t)
{
        const VolumeJob *v = t->request;
        const Lease *l = &v->records->lease;
        const char *names = json_get_string(v->args, "dead_nodes"), *proof = "the cluster knows that it is gone";

        if (names)
                proof = "given as dead: ";
        else if (find_fence(t, l->node))
                proof = "it is fenced";
        else if (was_reset(t, l->node))
                proof = schema_is_beside_pve(v->core->schema) ? "Proxmox VE's HA has fenced it"
                                                              : "HA has shown that it can't write";
        log_warning("volume '%s': taken over from node '%s'%s%s by '%s' for user '%s'; %s%s", v->volid, l->node,
                    lease_is_shared(l) ? " and " : "", l->partner, v->core->node, v->user, proof, names ?: "");
}

int takeover_run(Job *j, VolumeJob *v, struct storaged_error *err)
{
        AUTO(takeover_deinit) Takeover t = { v };
        int r = job_in_io_thread(j, load, &t, err) ?: check(&t, err);

        for (size_t i = 0; r >= 0 && i < t.n_holders; i++) {
                const char *node = t.holders[i].node;
                json_object *params = find_fence(&t, node);

                /* A node that is off needs no fence, and this one could hit the guest that runs here. */
                if (!params && was_reset(&t, node) && lease_holds(&v->records->lease, v->core->node) &&
                    lease_has_one_address(&v->records->lease))
                        continue;
                r = params ? confirm_fence(j, v, node, params, err) : fence(j, &t, node, err);
        }
        if (r >= 0)
                r = volume_job_void_op_locks(j, v, err);
        if (r < 0)
                return r;
        r = fault_point("takeover.fenced");
        if (r < 0)
                return error_set(err, r, "volume '%s': can't take over its lease: %s", v->volid, strerror(-r));
        log_takeover(&t);
        return activation_enter(j, v, ACCESS_TAKE_OVER, err);
}
