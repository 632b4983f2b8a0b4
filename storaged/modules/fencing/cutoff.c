/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Cuts one node off one storage. First the other nodes register their reservation keys. Then the storage shuts the node
 * out, and confirms that. Finally, both the remaining cluster and the fenced node try a write, to verify the result.
 *
 * The storage's entry in the record of fences is saved before the storage is changed, so that an interrupted attempt
 * can be undone. The entry says "fenced" only at the end.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/fencing/cutoff-parts.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/module.h"
#include "core/nodes/releases.h"
#include "core/storage/vg-nodes.h"
#include "core/volume/held.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/silent-nodes.h"
#include "modules/fencing/step.h"
#include "wire/error-objects.h"
#include "wire/guest.h"
#include "wire/json-literal.h"

static const StorageConfig *find_storage(const Cutoff *x)
{
        return config_find(job_get_core(x->job)->config, x->storage);
}

static bool is_user(const Cutoff *x, const char *node)
{
        const StorageConfig *s = find_storage(x);

        return s && (s->nodes.n == 0 || strlist_has(&s->nodes, node));
}

/* Whether no particular node is to be fenced; see cutoff_dry_run(). */
static bool is_for_any_node(const Cutoff *x)
{
        return x->node[0] == '\0';
}

static bool stays(const Cutoff *x, const char *node)
{
        return !str_eq(node, x->node) && !fencing_state_is_out(x->fencing_state, node, x->storage);
}

/*
 * Picks the node that sends the fencing actions to the storage. That is the local node if it has the storage. A node
 * whose storaged was silent is the last choice.
 */
static const char *pick_agent(const Cutoff *x)
{
        const Core *c = job_get_core(x->job);
        const char *last_choice = c->node;

        for (size_t i = 0; !is_user(x, c->node) && i < x->fencing_state->nodes.n; i++) {
                const char *node = x->fencing_state->nodes.items[i];

                if (!stays(x, node) || !is_user(x, node) || !fencing_state_is_online(c, node))
                        continue;
                if (!silent_nodes_has(c, node))
                        return node;
                last_choice = node;
        }
        return last_choice;
}

static bool may_offer(const Cutoff *x, const char *action)
{
        return fencing_step_may_be_offered(job_get_core(x->job), find_storage(x), action);
}

/*
 * Returns whether the storage supports `action`, one of the LVM plugin's fencing actions. A node that only votes for
 * the quorum may lack that plugin, and then assumes that any storage on a volume group does.
 */
static bool offers_group_step(const Cutoff *x, const char *action)
{
        if (storage_get_volume_group(find_storage(x)))
                return may_offer(x, action);
        return fencing_step_is_offered(find_storage(x), action);
}

/* Whether the storage fences by reservation keys. */
static bool uses_keys(const Cutoff *x)
{
        return offers_group_step(x, "fence-register");
}

/* Runs a fencing action on `node`, and adds that node's reservation key to `params`, which may be NULL. */
static int act(const Cutoff *x, const char *node, const char *action, json_object *params, json_object **ret,
               struct storaged_error *err)
{
        AUTO_JSON *all = params ? json_object_get(params) : json_empty_object();
        char key[FENCING_STATE_KEY_SIZE];

        /*
         * Check that this node still holds the cluster's fencing lock, because the majority breaks that lock as soon as
         * this node loses contact.
         */
        if (x->fencing_state->lock && (str_eq(action, "fence") || str_eq(action, "unfence")))
                TRY(cluster_lock_check(x->fencing_state->lock, err));
        JSON_SET(all, J_STRING("key", fencing_state_get_key(x->fencing_state, job_get_core(x->job), node, key)));
        return job_fencing_step(x->job, &(FencingStep) { node, x->storage, action, all }, ret, err);
}

static void take_proof(json_object *answer, CutoffProof *ret)
{
        const char *method = json_get_string(answer, "method"), *text = json_get_string(answer, "proof");

        (void) snprintf(ret->method, sizeof(ret->method), "%s", method ? method : "");
        (void) snprintf(ret->text, sizeof(ret->text), "%s", text ? text : "");
        ret->can_read = json_get_int(answer, "readable", 0) == 1;
        ret->is_read_only = json_get_int(answer, "read-only", 0) == 1;
        ret->end_s = json_get_uint(answer, "ends", 0);
}

/* --- collecting the network addresses and reservation keys for a fence */

/* Appends the items of the comma-separated `list` to `to`, except those that are already in `to` or in `except`. */
static int merge(StrList *to, const char *list, const StrList *except)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        TRY(strlist_split(&words, list ? list : "", ","));
        for (size_t i = 0; i < words.n; i++)
                if (!strlist_has(to, words.items[i]) && !(except && strlist_has(except, words.items[i])))
                        strlist_append(to, words.items[i]);
        return 0;
}

static int add_list(json_object *to, const char *key, const StrList *list)
{
        AUTO(freep) char *text = strlist_join(list, ",");

        if (!text)
                return -ENOMEM;
        JSON_SET(to, J_STRING(key, text));
        return 0;
}

/* Returns the addresses of the node that is to be fenced. In a dry run, the record of fences may lack the node. */
static const char *get_addresses(const Cutoff *x)
{
        const char *noted = json_get_string(json_get(x->fencing_state->fenced, x->node), "addresses");

        return noted ?: fencing_state_get_text(x->fencing_state, x->node, "addresses");
}

/*
 * Adds the addresses to block. An address that another node also has is left out: it belongs to a local bridge, or has
 * moved there. The dry run for any node uses this node's addresses, so that all nodes together cover each of them.
 */
static int add_addresses(const Cutoff *x, json_object *to)
{
        AUTO(strlist_deinit) StrList own = STRLIST_INIT, others = STRLIST_INIT;
        const char *self = job_get_core(x->job)->node, *target = is_for_any_node(x) ? self : x->node;
        AUTO_JSON *here = NULL;
        bool is_complete = true;

        TRY(fencing_state_make_record(false, &here));
        if (!str_eq(target, self))
                TRY(merge(&others, json_get_string(here, "addresses"), NULL));
        VEC_EACH (node, &x->fencing_state->nodes) {
                const char *list = fencing_state_get_text(x->fencing_state, *node, "addresses");

                if (!stays(x, *node) || str_eq(*node, target))
                        continue;
                is_complete &= *list != '\0';
                TRY(merge(&others, list, NULL));
        }
        TRY(merge(&own, is_for_any_node(x) ? json_get_string(here, "addresses") : get_addresses(x), &others));
        if (is_complete && (x->flags & CUTOFF_KEEP_CEPH))
                TRY(add_list(to, "other-addresses", &others));
        return add_list(to, "addresses", &own);
}

static int add_keys(const Cutoff *x, json_object *to)
{
        AUTO(strbuf_deinit) StrBuf all = STRBUF_INIT, needed = STRBUF_INIT;

        for (size_t i = 0; i < x->fencing_state->nodes.n; i++) {
                const char *node = x->fencing_state->nodes.items[i];
                char key[FENCING_STATE_KEY_SIZE];

                if (!stays(x, node))
                        continue;
                strbuf_addf(&all, "%s,", fencing_state_get_key(x->fencing_state, job_get_core(x->job), node, key));
                if (is_user(x, node))
                        strbuf_addf(&needed, "%s=%s,", node, key[0] ? key : "0");
        }
        if (strbuf_error(&all) < 0 || strbuf_error(&needed) < 0)
                return -ENOMEM;
        JSON_SET(to, J_STRING("other-keys", all.data), J_STRING("needed-keys", needed.data));
        return 0;
}

static int make_params(const Cutoff *x, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *o = JSON_OBJECT(J_STRING("member", x->node));
        int r = add_addresses(x, o);

        if (r >= 0)
                r = add_keys(x, o);
        if (r < 0)
                return error_set(err, r,
                                 MSG(CANNOT_LIST_NODES_ADDRESSES_KEYS, "can't list the nodes' addresses and keys: %s"),
                                 strerror(-r));
        if (x->flags & CUTOFF_KEEP_CEPH)
                JSON_SET(o, J_STRING("keep-ceph", "1"));
        *ret = TAKE(o);
        return 0;
}

/* --- updating the record of fenced nodes */

int cutoff_enter(FencingState *r, const char *node, const char *state, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList addresses = STRLIST_INIT;
        json_object *entry = json_get(r->fenced, node);
        if (!entry) {
                entry = JSON_OBJECT(J_VALUE("storages", json_empty_object()));
                JSON_SET(r->fenced, J_VALUE(node, entry));
        }
        if (!fenced_has(r->fenced, node))
                JSON_SET(entry, J_STRING("boot", fencing_state_get_text(r, node, "boot")));
        if (merge(&addresses, json_get_string(entry, "addresses"), NULL) < 0 ||
            merge(&addresses, fencing_state_get_text(r, node, "addresses"), NULL) < 0 ||
            add_list(entry, "addresses", &addresses) < 0)
                return error_oom(err);
        JSON_SET(entry, J_STRING("state", state));
        return 0;
}

/*
 * Returns the name of what a fence applies to: the storage's volume group if it has one, and otherwise its id. All
 * storages on one volume group share that group's reservation.
 */
static const char *get_place(const Cutoff *x)
{
        const StorageConfig *s = find_storage(x);
        const char *vg = storage_get_volume_group(s);

        return vg ? vg : x->storage;
}

static json_object *get_row(const Cutoff *x)
{
        return fenced_get_row(x->fencing_state->fenced, x->node, x->storage);
}

/* Whether the storage has confirmed this fence at some time. */
static bool was_confirmed(json_object *row)
{
        return json_get(row, "method") || json_get(row, "lapsed");
}

/*
 * Saves the storage's entry in the record of fences. `fence` is NULL if the node is not fenced, and `failure` then says
 * why. `params` is borrowed, and NULL if the storage was not changed.
 */
static int save_row(const Cutoff *x, const CutoffProof *fence, const char *failure, json_object *params,
                    struct storaged_error *err)
{
        AUTO_JSON *row = json_empty_object();
        const char *method = fence ? fence->method : NULL, *proof = fence ? fence->text : failure;
        json_object *old = get_row(x);
        char shown[STORAGED_ERROR_TEXT];

        JSON_SET(row, J_BOOL01("fenced", method), J_STRING("method", method),
                 J_STRING("proof", str_show(proof, strlen(proof), shown, sizeof(shown))),
                 J_STRING("place", get_place(x)), J_COPY("restored", old));
        if (fence)
                JSON_SET(row, J_IF(fence->end_s > 0, J_UINT("ends", fence->end_s)));
        else
                JSON_SET(row, J_IF(params && was_confirmed(old), J_BOOL01("lapsed", true)),
                         J_IF(may_offer(x, "fence"), J_COPY("added", old)));
        if (params)
                json_set_or_null(row, "params", json_object_get(params));
        JSON_SET(json_get(json_get(x->fencing_state->fenced, x->node), "storages"), J_VALUE(x->storage, TAKE(row)));
        return job_fencing_state_save(x->job, x->fencing_state, err);
}

/* --- cutting the node off the storage, and verifying the result */

/* Whether a reservation can't harm the node: no storage on these LUNs lists it, and it holds none of their volumes. */
static bool is_bystander(const Cutoff *x, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        const char *vg = storage_get_volume_group(find_storage(x));

        if (!vg || vg_is_used_on(job_get_core(x->job)->config, vg, node) ||
            job_held_or_damaged(x->job, node, &held, &ignored) < 0)
                return false;
        VEC_EACH (volid, &held)
                if (volid_is_on(*volid, x->storage))
                        return false;
        return true;
}

typedef struct Registration {
        const Cutoff *cutoff;
        /* A node that makes dry runs of its own, and so publishes whether it can register, only has to answer. */
        bool trusts_dry_runs;
} Registration;

static int register_other(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Registration *registration = data;
        Cutoff x = *registration->cutoff;
        const char *node = x.fencing_state->nodes.items[i];
        int r;

        x.job = j;
        if (!stays(&x, node) || !fencing_state_is_online(job_get_core(j), node))
                return 0;
        if (registration->trusts_dry_runs && release_is_announced(job_get_core(j), node))
                r = job_release_check(j, node, &why);
        else
                r = act(&x, node, "fence-register", NULL, NULL, &why);
        if (r >= 0 || is_bystander(&x, node))
                return 0;
        return error_quote(
                err, why.code, &why,
                MSG(RESERVATION_ALSO_LOCK_OUT_NODE,
                    "a reservation would also lock out node '%s', which can't register%s: %.700s"),
                node,
                *fencing_state_get_text(x.fencing_state, node, "boot") ? "" : MSG(UPGRADE_FIRST, " (upgrade it first)"),
                why.text);
}

static int run_registration(Registration *r, struct storaged_error *err)
{
        return job_each(r->cutoff->job, r->cutoff->fencing_state->nodes.n, FENCING_STEPS_AT_ONCE, register_other, r,
                        err);
}

/*
 * Registers the reservation keys of all nodes that are not fenced. That includes nodes without the storage, because
 * they may have joined the volume group's lockspace. Offline nodes are checked by the plugin.
 */
static int register_others(const Cutoff *x, struct storaged_error *err)
{
        return run_registration(&(Registration) { x, .trusts_dry_runs = false }, err);
}

/* Returns whether a refused test write shows only that the storage is read-only. */
static bool is_read_only(const Cutoff *x, const CutoffProof *trial)
{
        const StorageConfig *s = find_storage(x);

        return s && trial->can_read && fencing_may_be_read_only(s->contents, storage_config_get(s, "options"));
}

/*
 * Checks by a trial write that this partition of the cluster can still use the storage. If the partition has the
 * majority, a write without a result is accepted, because it may be waiting for locks of the node that is to be fenced.
 */
int cutoff_check_own_access(const Cutoff *x, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *agent = pick_agent(x);
        CutoffProof trial;
        int r;

        if (!is_user(x, agent) || !may_offer(x, "fence-try"))
                return 0;
        r = job_cutoff_try(x->job, agent, x->storage, &trial, &why);
        if (r == CUTOFF_E_REFUSED && !is_read_only(x, &trial))
                return error_set(err, -ESHUTDOWN,
                                 MSG(NODE_CANNOT_WRITE_STORAGE,
                                     "node '%s' can't write to storage '%s' (%.300s), and may be fenced itself"),
                                 agent, x->storage, trial.text);
        if (r < 0 && !membership_is_majority(job_get_core(x->job)->members))
                return error_quote(
                        err, r, &why,
                        MSG(CANNOT_TELL_WHETHER_NODE_FENCED, "can't tell whether node '%s' is fenced itself: %.800s"),
                        agent, why.text);
        return job_check_stop(x->job, err);
}

int cutoff_is_refused(const Cutoff *x)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        CutoffProof trial;
        int r = TRY(fencing_state_is_online(job_get_core(x->job), x->node)
                            ? job_cutoff_try(x->job, x->node, x->storage, &trial, &why)
                            : -EHOSTDOWN);

        return r == CUTOFF_E_REFUSED && !is_read_only(x, &trial);
}

/*
 * Makes the trial write of the remaining cluster, without which no fence counts. Returns CUTOFF_E_WRITTEN, or
 * CUTOFF_E_REFUSED for a storage that is meant to be read-only.
 */
static int try_own_side(const Cutoff *x, const char *agent, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        CutoffProof trial;
        const int r = job_cutoff_try(x->job, agent, x->storage, &trial, &why);

        if (r == CUTOFF_E_WRITTEN || (r == CUTOFF_E_REFUSED && is_read_only(x, &trial)))
                return r;
        TRY(job_check_stop(x->job, err));
        return error_set(err, -EIO,
                         MSG(NODE_CANNOT_WRITE_STORAGE_ITSELF, "node '%s' can't write to the storage itself: %.800s"),
                         agent, r < 0 ? why.text : trial.text);
}

/*
 * Verifies the fence by test writes from the remaining cluster and from the fenced node. The fenced node need not
 * answer, but its write must not succeed.
 */
static int try_both_sides(const Cutoff *x, CutoffProof *proof, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *agent = pick_agent(x);
        size_t len = strlen(proof->text);
        CutoffProof trial;
        int r = TRY(try_own_side(x, agent, err));
        const bool only_reads = r == CUTOFF_E_REFUSED;

        r = fencing_state_is_online(job_get_core(x->job), x->node)
                    ? job_cutoff_try(x->job, x->node, x->storage, &trial, &why)
                    : -EHOSTDOWN;
        if (r == CUTOFF_E_WRITTEN)
                return error_set(err, -EBUSY,
                                 MSG(NODE_CAN_STILL_WRITE,
                                     "node '%s' can still write (%s: %.200s), although the %s says: %.400s"),
                                 x->node, trial.method, trial.text, proof->method, proof->text);
        if (r < 0 && why.code < 0)
                job_log(x->job, "%s: no trial write on node %s: %s", x->storage, x->node, why.text);
        (void) snprintf(proof->text + len, sizeof(proof->text) - len, "; %s %s; %s: %.200s", agent,
                        only_reads ? "reads" : "writes", x->node, r < 0 ? MSG(NO_ANSWER, "no answer") : trial.text);
        return job_check_stop(x->job, err);
}

/*
 * Verifies that an export is read-only anyway, so that no export hook is needed to fence the node. A "permission
 * denied" is not enough, because a squashed root may still write to other directories. This result never permits taking
 * over a volume, because its entry in the record of fences has no "params".
 */
static int prove_read_only(const Cutoff *x, CutoffProof *ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_cutoff_try(x->job, pick_agent(x), x->storage, ret, &why) != CUTOFF_E_REFUSED || !ret->is_read_only ||
            !is_read_only(x, ret))
                return err->code;
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        *ret = (CutoffProof) { .method = MSG(READ_ONLY_EXPORT, "read-only export"),
                               .text = MSG(NOTHING_CHANGED, "nothing was changed") };
        return try_both_sides(x, ret, err);
}

/* Fails if a remaining node has the same NVMe host identifier as `node`. */
static int check_nvme_host(const Cutoff *x, const char *node, struct storaged_error *err)
{
        const char *id = fencing_state_get_text(x->fencing_state, node, "nvme-host");

        VEC_EACH (other, &x->fencing_state->nodes) {
                const char *other_id = fencing_state_get_text(x->fencing_state, *other, "nvme-host");
                const bool has_same_id = *id && strcasecmp(id, other_id) == 0;

                if (has_same_id && !str_eq(*other, node) && stays(x, *other))
                        return error_set(err, -EBUSY,
                                         MSG(NODES_SAME_ETC_NVME_HOSTID,
                                             "nodes '%s' and '%s' have the same /etc/nvme/hostid, "
                                             "so the array can't tell them apart"),
                                         node, *other);
        }
        return 0;
}

/*
 * Fails if the storage can't tell the fenced node from a remaining one. An NVMe target treats cloned nodes as one host,
 * so the key of either node lets both write. `answer` is the plugin's, and names the method of the fence.
 */
static int check_identity(const Cutoff *x, json_object *answer, struct storaged_error *err)
{
        if (!str_skip(json_get_string(answer, "method") ?: "", "NVMe"))
                return 0;
        return check_nvme_host(x, is_for_any_node(x) ? job_get_core(x->job)->node : x->node, err);
}

static int pass(const char *point, struct storaged_error *err)
{
        int r = fault_point(point);

        return r < 0 ? error_set(err, r, "%s: %s", point, strerror(-r)) : 0;
}

/* Lets the plugin check its preconditions for the fence. Succeeds if the plugin has no such check. */
static int probe(const Cutoff *x, struct storaged_error *err)
{
        const char *agent = pick_agent(x);
        AUTO_JSON *params = NULL, *answer = NULL;

        if ((x->flags & CUTOFF_KEEP_CEPH) || !offers_group_step(x, "fence-probe"))
                return 0;
        TRY(make_params(x, &params, err));
        TRY(act(x, agent, "fence-probe", params, &answer, err));
        return check_identity(x, answer, err);
}

static int prepare_luns(const Cutoff *x, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /* Each node makes the dry run for any node often, so that run starts no workers on the other nodes. */
        const bool trusts_dry_runs = is_for_any_node(x) && offers_group_step(x, "fence-probe");
        const int r = probe(x, &why);

        if (r >= 0)
                return run_registration(&(Registration) { x, trusts_dry_runs }, err);
        if (r != -ENOKEY)
                return error_quote(err, r, &why, "%s", why.text);
        why = (struct storaged_error) STORAGED_ERROR_INIT;
        if (register_others(x, &why) >= 0)
                return probe(x, err);
        TRY(job_check_stop(x->job, err));
        return error_quote(err, -ENOKEY, &why, "%s", why.text);
}

/*
 * Does all that a fence does before it shuts the node out. If this fails, even by a timeout, the storage is certainly
 * unchanged, and `unfence` need not reach it.
 */
static int prepare(const Cutoff *x, struct storaged_error *err)
{
        if (uses_keys(x)) {
                TRY(MODULES_CHECK(check_array_fences, x->job, pick_agent(x), x->storage, err));
                return prepare_luns(x, err);
        }
        if (!is_for_any_node(x))
                TRY(cutoff_check_own_access(x, err));
        return probe(x, err);
}

int cutoff_dry_run(const Cutoff *x, struct storaged_error *err)
{
        TRY(prepare(x, err));
        /* Until a lost node is fenced, a trial write may wait for that node's locks. */
        if (is_for_any_node(x))
                TRY(try_own_side(x, pick_agent(x), err));
        return 0;
}

bool cutoff_can_confirm(const Cutoff *x)
{
        return may_offer(x, "fence-check") && json_get(get_row(x), "params");
}

/* Adds the keys of the nodes that have joined, or were unfenced, since `params` were recorded. */
static int add_later_keys(const Cutoff *x, json_object *params)
{
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;
        AUTO_JSON *now = json_empty_object();
        size_t n_recorded;

        TRY(add_keys(x, now));
        TRY(merge(&keys, json_get_string(params, "other-keys"), NULL));
        n_recorded = keys.n;
        TRY(merge(&keys, json_get_string(now, "other-keys"), NULL));
        return keys.n > n_recorded ? add_list(params, "other-keys", &keys) : 0;
}

int cutoff_confirm(const Cutoff *x, CutoffProof *ret, json_object **ret_params, struct storaged_error *err)
{
        AUTO_JSON *params = NULL, *answer = NULL;

        if (json_object_deep_copy(json_get(get_row(x), "params"), &params, NULL) < 0 || add_later_keys(x, params) < 0)
                return error_oom(err);
        TRY(job_fencing_step(x->job, &(FencingStep) { pick_agent(x), x->storage, "fence-check", params }, &answer,
                             err));
        if (ret)
                take_proof(answer, ret);
        if (ret_params)
                *ret_params = TAKE(params);
        return 0;
}

/* Makes the storage refuse the node. For `params`, see attempt(). */
static int change_storage(const Cutoff *x, json_object **params, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *ours = NULL;
        int r;

        TRY(make_params(x, &ours, err));
        TRY(save_row(x, NULL, "not finished", ours, err));
        TRY(pass("cutoff.noted", err));
        r = act(x, pick_agent(x), "fence", ours, ret, err);
        if (uses_keys(x) || (r != -EOPNOTSUPP && r != -EINVAL)) {
                json_object_put(*params);
                *params = TAKE(ours);
        }
        return r;
}

/*
 * Tries the fence once. *params has the parameters of an earlier attempt or NULL, and is replaced if the storage may
 * have been changed.
 */
static int attempt(const Cutoff *x, json_object **params, CutoffProof *ret, struct storaged_error *err)
{
        bool has_keys = uses_keys(x);
        AUTO_JSON *answer = NULL;
        int r = prepare(x, err);

        if (r >= 0)
                r = change_storage(x, params, &answer, err);
        if (r == -EOPNOTSUPP && !has_keys &&
            /*
             * A read-only export is enough only for a fence. A node that is being separated from the cluster must lose
             * read access, too.
             */
            fenced_has(x->fencing_state->fenced, x->node))
                return prove_read_only(x, ret, err);
        if (r < 0)
                return r;
        TRY(pass("cutoff.fenced", err));
        take_proof(answer, ret);
        TRY(check_identity(x, answer, err));
        return try_both_sides(x, ret, err);
}

/* Whether a fence that has lapsed is really gone. Otherwise the storage was only out of reach for a while. */
static bool is_gone(const Cutoff *x)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        return json_get(get_row(x), "lapsed") && cutoff_can_confirm(x) && cutoff_confirm(x, NULL, NULL, &ignored) < 0;
}

int cutoff_run(const Cutoff *x, CutoffProof *ret, struct storaged_error *err)
{
        AUTO_JSON *params = json_object_get(json_get(get_row(x), "params"));
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const bool was_gone = is_gone(x);
        int r = attempt(x, &params, ret, err);

        if (r < 0) {
                (void) save_row(x, NULL, err->text, params, &ignored); /* the first error matters more */
                return r;
        }
        if (was_gone) {
                log_error("storage '%s' had lost the fence of node '%s', which is restored", x->storage, x->node);
                JSON_SET(get_row(x), J_UINT("restored", clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        }
        return save_row(x, ret, NULL, params, err);
}

/*
 * Asks each node whether DLM may be told of the fence. That message reaches all nodes, but each node knows only its own
 * lockspaces.
 */
static bool may_tell_dlm(const Cutoff *x, const char *groups)
{
        for (size_t i = 0; i < x->fencing_state->nodes.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO_JSON *params = json_empty_object();
                const char *node = x->fencing_state->nodes.items[i];

                if (str_eq(node, x->node) || !fencing_state_is_online(job_get_core(x->job), node))
                        continue;
                JSON_SET(params, J_TEXT("groups", groups));
                if (act(x, node, "fence-lockspaces", params, NULL, &why) < 0) {
                        job_log(x->job, "%s: DLM is not told, because of node %s: %s", x->storage, node, why.text);
                        return false;
                }
        }
        return true;
}

int cutoff_unlock(const Cutoff *x, const char *groups, struct storaged_error *err)
{
        uint32_t number = fencing_state_get_id(x->fencing_state, job_get_core(x->job), x->node);
        AUTO_JSON *params = NULL;
        char id[16] = "";
        int r;

        if (!may_offer(x, "fence-unlock"))
                return 0;
        if (number && !fencing_state_is_online(job_get_core(x->job), x->node))
                (void) snprintf(id, sizeof(id), "%u", number);
        if (id[0] && offers_group_step(x, "fence-lockspaces") && !may_tell_dlm(x, groups))
                id[0] = '\0';
        TRY(make_params(x, &params, err));
        JSON_SET(params, J_TEXT("node-id", id), J_TEXT("groups", groups),
                 J_STRING("host-id", json_object_get_string(json_get(x->fencing_state->host_ids, x->node))));
        r = act(x, pick_agent(x), "fence-unlock", params, NULL, err);
        if (r == -EOPNOTSUPP && !offers_group_step(x, "fence-unlock"))
                return 0; /* the plugin on the acting node has no locks to release */
        return r;
}

/* --- giving the node access to the storage again */

static bool is_last(const Cutoff *x)
{
        json_object_object_foreach (x->fencing_state->fenced, node, entry) {
                json_object_object_foreach (json_get(entry, "storages"), id, row) {
                        bool is_same = str_eq(node, x->node) && str_eq(id, x->storage);

                        if (!is_same && json_get(row, "params") && str_eq(json_get_string(row, "place"), get_place(x)))
                                return false;
                }
        }
        return true;
}

/* Whether the node is online, and the storage accepts its trial write. */
static bool can_write(const Cutoff *x)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        CutoffProof trial;

        return fencing_state_is_online(job_get_core(x->job), x->node) &&
               job_cutoff_try(x->job, x->node, x->storage, &trial, &ignored) == CUTOFF_E_WRITTEN;
}

/*
 * Registers the node's key on LUNs that stay reserved for another fence. An offline node does that by itself when it
 * returns.
 */
static int admit(const Cutoff *x, struct storaged_error *err)
{
        AUTO_JSON *params = JSON_OBJECT(J_STRING("admitted", "1"));

        if (is_last(x) || !fencing_state_is_online(job_get_core(x->job), x->node))
                return 0;
        return act(x, x->node, "fence-register", params, NULL, err);
}

/* Verifies an unfence for which the plugin has given no proof of its own, such as that of an export hook. */
static int check_lifted(const Cutoff *x, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = find_storage(x);
        CutoffProof proof;

        if (!s || fencing_may_be_read_only(s->contents, storage_config_get(s, "options")))
                return 0; /* the storage may refuse the node's writes without a fence, too */
        if (!cutoff_can_confirm(x) || cutoff_confirm(x, &proof, NULL, &ignored) < 0 || can_write(x))
                return job_check_stop(x->job, err);
        return error_set(err, -EBUSY, MSG(STORAGE_STILL_REFUSES_NODE, "the storage still refuses node '%s': %.800s"),
                         x->node, proof.text);
}

/*
 * Whether a failed undo does not matter, because the storage has never confirmed the fence: it accepts the node's
 * writes, or it is disabled and not known to refuse them.
 */
static bool is_without_effect(const Cutoff *x, int failure)
{
        const StorageConfig *s = find_storage(x);
        int refused;

        if (!s || was_confirmed(get_row(x)))
                return false;
        if (uses_keys(x))
                return s->is_disabled && failure == -ENOENT;
        refused = cutoff_is_refused(x);
        return refused == 0 || (refused < 0 && s->is_disabled);
}

/*
 * Undoes the fence of the storage that `row` describes. The node from pick_agent() is asked to do so even if the local
 * node lacks the storage's plugin.
 */
static int revert_row(const Cutoff *x, json_object *row, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *params = json_get(row, "params");
        AUTO_JSON *answer = NULL;
        int r;

        if (!json_object_is_type(params, json_type_object))
                return 0;
        JSON_SET(params, J_STRING("last", is_last(x) ? "1" : "0"));
        r = act(x, pick_agent(x), "unfence", params, &answer, &why);
        /*
         * There is nothing to undo if the storage's type can't fence. An interrupted attempt leaves parameters in the
         * record of fences even for such a type.
         */
        if (r == -EOPNOTSUPP && !was_confirmed(row) && !fencing_step_is_offered(find_storage(x), "unfence"))
                return 0;
        if (r < 0 && is_without_effect(x, r)) {
                job_log(x->job, "%s: it has never confirmed the fence, so this is ignored: %s", x->storage, why.text);
                return job_check_stop(x->job, err);
        }
        if (r < 0)
                return error_quote(err, r, &why, "%s", why.text);
        if (json_get_int(answer, "refused", 0) == 1)
                job_log(x->job, "%s: warning: %s", x->storage, json_get_string(answer, "proof"));
        if (json_get(answer, "proof") || !is_user(x, x->node) || json_get(params, "keep-ceph"))
                return 0;
        return uses_keys(x) ? admit(x, err) : check_lifted(x, err);
}

int cutoff_revert(const Cutoff *x, struct storaged_error *err)
{
        if (!find_storage(x))
                job_log(x->job, "%s: the storage is no longer defined; undo the fence there by hand", x->storage);
        else
                TRY(revert_row(x, fenced_get_row(x->fencing_state->fenced, x->node, x->storage), err));
        TRY(pass("cutoff.reverted", err));
        json_object_object_del(json_get(json_get(x->fencing_state->fenced, x->node), "storages"), x->storage);
        return 0;
}

int cutoff_revert_unrecorded(const Cutoff *x, struct storaged_error *err)
{
        AUTO_JSON *params = NULL;

        TRY(make_params(x, &params, err));
        JSON_SET(params, J_STRING("last", is_last(x) ? "1" : "0"));
        if (uses_keys(x))
                TRY(register_others(x, err)); /* fails if the reservation excludes this partition of the cluster */
        return act(x, pick_agent(x), "unfence", params, NULL, err);
}

/* --- extending existing fences to a newly added LUN */

int job_cutoff_extend(Job *j, const char *storage, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        Cutoff x = { j, &fencing_state, "", storage, 0 };
        CutoffProof proof;
        int r;

        if (!uses_keys(&x) || !find_storage(&x)->is_shared || !membership_is_cluster(job_get_core(j)->members))
                return 0;
        r = TRY(job_fencing_state_lock(j, &fencing_state, err));
        if (register_others(&x, &why) < 0)
                job_log(j, "warning: storage '%s' can't fence a node: %s", storage, why.text);
        json_object_object_foreach (fencing_state.fenced, node, entry) {
                x.node = node;
                if (r >= 0 && json_get_bool(json_get(json_get(entry, "storages"), storage), "fenced", false))
                        r = cutoff_run(&x, &proof, err);
        }
        return r;
}

/* --- cutting off a node that is being separated from the cluster */

int job_cutoff_storage(Job *j, const char *node, const char *storage, unsigned flags, CutoffProof *ret,
                       struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };

        TRY(job_fencing_state_lock(j, &fencing_state, err));
        if (fenced_has(fencing_state.fenced, node))
                return error_set(
                        err, -EBUSY,
                        MSG(NODE_FENCED_RUN_UNFENCE_FIRST, "node '%s' is fenced: run `pvesm unfence %s` first"), node,
                        node);
        TRY(cutoff_enter(&fencing_state, node, "separated", err));
        return cutoff_run(&(Cutoff) { j, &fencing_state, node, storage, flags }, ret, err);
}

int job_cutoff_undo(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        int r = TRY(job_fencing_state_lock(j, &fencing_state, err));

        if (fenced_has(fencing_state.fenced, node) || !fenced_get_row(fencing_state.fenced, node, storage))
                return r;
        TRY(cutoff_revert(&(Cutoff) { j, &fencing_state, node, storage, 0 }, err));
        if (json_object_object_length(json_get(json_get(fencing_state.fenced, node), "storages")) == 0)
                json_object_object_del(fencing_state.fenced, node);
        return job_fencing_state_save(j, &fencing_state, err);
}

int cutoff_list_reserved(const Core *c, json_object *fenced, const char *node, StrList *ret)
{
        if (!json_get(fenced, node) || fenced_has(fenced, node))
                return 0;
        json_object_object_foreach (json_get(json_get(fenced, node), "storages"), id, row) {
                const StorageConfig *s = config_find(c->config, id);

                if (storage_get_volume_group(s) && json_get(row, "params"))
                        strlist_append(ret, id);
        }
        return 0;
}

int job_cutoff_withdraw(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const Cutoff x = { j, &fencing_state, node, storage, 0 };

        if (!fencing_step_is_offered(find_storage(&x), "fence-withdraw"))
                return 0;
        TRY(job_fencing_state_load(j, &fencing_state, err));
        return act(&x, node, "fence-withdraw", NULL, NULL, err);
}

int job_cutoff_try(Job *j, const char *node, const char *storage, CutoffProof *ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(job_fencing_step(j, &(FencingStep) { node, storage, "fence-try", NULL }, &answer, err));
        take_proof(answer, ret);
        return json_get_int(answer, "refused", 0) == 1 ? CUTOFF_E_REFUSED : CUTOFF_E_WRITTEN;
}
