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
#include "core/volume/activation-parts.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/ha-store/survivor.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "wire/json.h"

#define CONFIRMATION_LIFE_USEC (30 * USEC_PER_SEC)

typedef struct Confirmation {
        char storage[STORAGE_ID_MAX];
        char node[sizeof(((Lease *) NULL)->node)];
        uint64_t end_usec; /* CLOCK_BOOTTIME */
} Confirmation;

static Confirmation confirmations[32]; /* the latest ones */

static void fence_next(Activation *a);

static const char *holder(const Lease *l, size_t i)
{
        return i == 0 ? l->node : l->partner;
}

/* The parameters with which the node was fenced from this storage; NULL: it is not. */
static json_object *find_fence(const Activation *a, const char *node)
{
        json_object *row = fenced_get_row(a->fenced, node, a->job->storage);

        return fenced_is_proven(a->fenced, node, a->job->storage) ? json_get(row, "params") : NULL;
}

static bool is_confirmed(const Activation *a, const char *node)
{
        for (const Confirmation *k = confirmations; k < confirmations + ELEMENTSOF(confirmations); k++)
                if (str_eq(k->storage, a->job->storage) && str_eq(k->node, node) &&
                    clock_usec(CLOCK_BOOTTIME) < k->end_usec)
                        return true;
        return false;
}

static void note_confirmation(const Activation *a, const char *node)
{
        static size_t n;
        Confirmation *k = &confirmations[n++ % ELEMENTSOF(confirmations)];

        (void) snprintf(k->storage, sizeof(k->storage), "%s", a->job->storage);
        (void) snprintf(k->node, sizeof(k->node), "%s", node);
        k->end_usec = clock_usec(CLOCK_BOOTTIME) + CONFIRMATION_LIFE_USEC;
}

/* Proxmox VE's HA (core/pve/claim-ha.c) or ours has shown that it was reset or is off. No API parameter sets this. */
static bool was_reset(const Activation *a, const char *node)
{
        return json_get(json_get(a->given, "reset_nodes"), node) != NULL;
}

static int check_gone(const Activation *a, const char *node, struct storaged_error *err)
{
        return find_fence(a, node) || was_reset(a, node) ? NODE_E_GONE : node_check_gone(a->job->core, node, err);
}

/* The caller listed no dead nodes: the cluster must know that the holders are gone. */
static int check_unnamed(const Activation *a, StrList *ret_dead, struct storaged_error *err)
{
        for (size_t i = 0; i < 2; i++) {
                const char *node = holder(&a->lease, i);
                int r = *node && strcmp(node, activation_here(a)) != 0 ? check_gone(a, node, err) : 1;

                if (r == 0)
                        return error_set_param(err, -EINVAL, "dead-node",
                                               "--force needs --dead-node: volume '%s' is held by node '%s', and there "
                                               "is no cluster that knows whether that node is gone",
                                               a->volid, node);
                if (r > 0 && *node)
                        r = strlist_adds(ret_dead, node);
                if (r == -ENOMEM)
                        return error_set(err, r, "out of memory");
                if (r < 0)
                        return r;
        }
        return 0;
}

static int check_named(const Activation *a, const StrList *dead, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; i < dead->n && r >= 0; i++)
                r = check_gone(a, dead->items[i], err);
        return r;
}

void takeover_load(const Paths *p, Activation *a)
{
        for (size_t i = 0; i < 2; i++)
                if (*holder(&a->lease, i))
                        (void) ha_check_no_survivor(p, holder(&a->lease, i), a->job->storage, &a->survivors[i]);
}

/* A former member has been removed with the administrator's word that it is off. */
static int check_no_survivor(const Activation *a, struct storaged_error *err)
{
        for (size_t i = 0; i < 2; i++) {
                const char *node = holder(&a->lease, i);

                if (a->survivors[i].code < 0 && !str_eq(node, activation_here(a)) && !find_fence(a, node) &&
                    !was_reset(a, node) && membership_find(a->job->core->members, node)) {
                        *err = a->survivors[i];
                        return err->code;
                }
        }
        return 0;
}

static int check(const Activation *a, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList dead = STRLIST_INIT;
        const char *names = json_get_string(a->given, "dead_nodes");
        Lease after = a->lease;
        int r = names ? strlist_split(&dead, names, ",; ") : 0;

        if (r < 0)
                return error_set(err, r, "out of memory");
        r = dead.n > 0 ? check_named(a, &dead, err) : check_unnamed(a, &dead, err);
        if (r >= 0)
                r = check_no_survivor(a, err);
        return r < 0 ? r : lease_take_over(&after, activation_here(a), &dead, 0, err);
}

static void taken(Activation *a)
{
        const char *names = json_get_string(a->given, "dead_nodes");

        a->is_taken_over = true;
        log_warning("volume '%s': taken over from node '%s'%s%s by '%s' for user '%s'; %s%s", a->volid, a->before.node,
                    lease_is_shared(&a->before) ? " and " : "", a->before.partner, activation_here(a), a->job->user,
                    names                           ? "given as dead: "
                    : find_fence(a, a->before.node) ? "it is fenced"
                    : was_reset(a, a->before.node)
                            ? (schema_is_beside_pve(a->job->core->schema) ? "Proxmox VE's HA has fenced it"
                                                                          : "HA has shown that it can't write")
                            : "the cluster knows that it is gone",
                    names ? names : "");
        activation_call_plugin(a, "exclusive", activation_finish);
}

static void take(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = fault_point("takeover.fenced");

        if (r < 0) {
                (void) error_set(&err, r, "volume '%s': can't take over its lease: %s", a->volid, strerror(-r));
                activation_fail(a, &err);
                return;
        }
        lease_take(&a->lease, a->volid, activation_here(a), clock_usec(CLOCK_REALTIME));
        activation_store_lease(a, taken);
}

static void on_fenced(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        struct storaged_error failure = STORAGED_ERROR_INIT;
        VolumeJob *j = userdata;
        Activation *a = j->activation;

        (void) body;
        (void) len;
        if (!err) {
                log_warning("volume '%s': node '%s' was fenced", a->volid, holder(&a->before, a->fence_at));
                if (find_fence(a, holder(&a->before, a->fence_at)))
                        note_confirmation(a, holder(&a->before, a->fence_at));
                a->fence_at++;
                fence_next(a);
                return;
        }
        if (find_fence(a, holder(&a->before, a->fence_at)))
                (void) error_set(&failure, err->code,
                                 "volume '%s' was not taken over: the storage does not confirm the fence "
                                 "(%s); run `pvesm fence %s` again",
                                 a->volid, err->text, holder(&a->before, a->fence_at));
        else
                (void) error_set(&failure, err->code, "volume '%s' was not taken over: can't fence node '%s': %s",
                                 a->volid, holder(&a->before, a->fence_at), err->text);
        activation_fail(a, &failure);
}

static int submit_fence(Activation *a, const char *node, struct storaged_error *err)
{
        const char *client = lease_get_client(&a->before, node);
        AUTO_JSON *args = json_object_new_object(), *o = NULL;
        int r = json_add_string(args, "volume", a->job->volname);

        if (r >= 0)
                r = json_add_string(args, "node", node);
        if (r >= 0 && *client)
                r = json_parse(client, strlen(client), &o);
        if (r >= 0 && *client)
                r = json_add(args, "client", TAKE(o));
        if (r < 0)
                return error_set(err, r, "out of memory");
        json_object_put(a->job->args);
        a->job->args = TAKE(args);
        return volume_job_submit(a->job, "fence", on_fenced, err);
}

static int submit_confirmation(Activation *a, json_object *params, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();

        if (json_add_string(args, "action", "fence-check") < 0 || json_add(args, "params", json_object_get(params)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        json_object_put(a->job->args);
        a->job->args = TAKE(args);
        return volume_job_submit(a->job, "act", on_fenced, err);
}

static void fence_next(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(a->job->core, a->job->storage, &err);

        for (; s && a->fence_at < 2; a->fence_at++) {
                const char *node = holder(&a->before, a->fence_at);
                json_object *params = find_fence(a, node);

                if (!*node || str_eq(node, activation_here(a)) ||
                    (params ? is_confirmed(a, node) : !type_has_op(s->type, SCHEMA_OP_FENCE)))
                        continue;
                if ((params ? submit_confirmation(a, params, &err) : submit_fence(a, node, &err)) < 0)
                        activation_fail(a, &err);
                return;
        }
        if (s)
                take(a);
        else
                activation_fail(a, &err);
}

void takeover_begin(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (check(a, &err) < 0)
                activation_fail(a, &err);
        else
                fence_next(a);
}
