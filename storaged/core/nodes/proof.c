/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A record that can't be read adds no evidence, so a failure here can only lead to a refusal. */
#include "core/nodes/proof.h"

#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/job/record.h"
#include "core/module.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "core/nodes/removed.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "wire/command-name.h"

const char *const proof_word_names[] = { "none", "vouched", "named", "off", NULL };

enum proof_word proof_word_from_name(const char *name, enum proof_word fallback)
{
        for (enum proof_word word = 0; word < WORD_MAX; word++)
                if (str_eq(name, proof_word_names[word]))
                        return word;
        return fallback;
}

typedef struct Inquiry {
        const ProofQuestion *question;
        Evidence evidence;
        bool was_removed; /* the record of removed nodes has a node of this name */
} Inquiry;

static bool is_given(const char *text)
{
        return text && *text;
}

/*
 * Whether the node has booted since it activated the volume, and has not used the volume since. A guest that was
 * started without storaged runs under the old lease; its node publishes that.
 */
static bool has_rebooted_since(Core *c, const ProofQuestion *q)
{
        AUTO_JSON *self = NULL, *running = NULL;
        const char *boot;

        if (!is_given(q->boot) || !q->volid ||
            record_load(&c->paths, &fence_node_record_kind, q->node, &self, NULL) < 0)
                return false;
        boot = json_get_string(self, "boot");
        if (!is_given(boot) || str_eq(boot, q->boot) || !json_get(self, "release"))
                return false;
        if (record_load(&c->paths, &running_record_kind, q->node, &running, NULL) < 0)
                return false;
        return str_eq(json_get_string(running, "boot"), boot) &&
               !running_has_name(json_get(running, "guests"), q->volid, true);
}

static int read_records(Core *c, void *data, struct storaged_error *err)
{
        AUTO(removed_deinit) RemovedNodes removed = { 0 };
        AUTO_JSON *fenced = NULL;
        Inquiry *in = data;
        const ProofQuestion *q = in->question;

        if (fenced_load(&c->paths, &fenced, err) >= 0)
                in->evidence.is_fenced = fenced_is_proven(fenced, q->node, q->storage);
        in->evidence.has_rebooted = has_rebooted_since(c, q);
        in->was_removed = removed_load(&c->paths, &removed, err) >= 0 && removed_find(&removed, q->node);
        return 0;
}

/*
 * Whether the node is an offline member of Proxmox VE that may have a quorum of its own. Elsewhere the administrator
 * declares such a node dead by removing it, but a node of Proxmox VE would have to be reinstalled after that.
 */
static bool must_be_named(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        if (!schema_is_beside_pve(c->schema) || !m || m->is_online)
                return false;
        if (!membership_is_settled(c->members) || !membership_is_quorate(c->members))
                return false;
        return !membership_is_majority(c->members) || membership_get_split_option(c->members);
}

/* Whether the time of --gone-after is running for the node. That needs a majority, and no quorum on the other side. */
static bool is_absence_timed(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && m->gone_usec != 0 && !membership_get_split_option(c->members);
}

/* Like node_check_gone(). Returns 0 if only --dead-node can say that the node is gone. */
static int check_gone(const Core *c, const ProofQuestion *q, struct storaged_error *err)
{
        if (must_be_named(c, q->node))
                return 0;
        if (q->skips_wait && is_absence_timed(c, q->node))
                return NODE_E_GONE;
        return node_check_gone(c, q->node, err);
}

static void add_membership(const Core *c, Inquiry *in)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const ProofQuestion *q = in->question;
        const Member *m = membership_find(c->members, q->node);
        const int gone = check_gone(c, q, &ignored);
        const bool is_former_member = !m && gone == 0 && membership_is_cluster(c->members);
        Evidence *e = &in->evidence;

        e->is_online = str_eq(q->node, c->node) || (m && m->is_online);
        e->is_vouched_for = q->word != WORD_NONE;
        e->is_long_gone = gone == NODE_E_GONE || is_former_member || (gone == 0 && q->word == WORD_NAMED);
        e->is_spared &= m != NULL;
        e->is_declared_off |= q->word == WORD_OFF || (m && m->is_confirmed_off);
        e->is_declared_off |= is_former_member && in->was_removed;
}

static int collect(Job *j, Inquiry *in, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) job_in_io_thread(j, read_records, in, &ignored);
        MODULES_NOTIFY(add_evidence, j, in->question, &in->evidence);
        add_membership(job_get_core(j), in); /* this comes last, because the node may have returned meanwhile */
        return job_check_stop(j, err);
}

/* Whether only the administrator's word says that a member of the cluster can't write. */
static bool rests_on_word(const Core *c, const Inquiry *in)
{
        const enum proof proof = proof_judge(&in->evidence);

        return (proof == PROOF_VOUCHED_FOR || proof == PROOF_DECLARED_OFF) && !in->evidence.is_fenced &&
               !in->evidence.was_reset && membership_find(c->members, in->question->node);
}

static int investigate(Job *j, Inquiry *in, struct storaged_error *err)
{
        const ProofQuestion *q = in->question;

        TRY(collect(j, in, err));
        if (!q->fences_first || !rests_on_word(job_get_core(j), in))
                return 0;
        MODULES_NOTIFY(fence_before_takeover, j, q->node, q->storage);
        *in = (Inquiry) { q };
        return collect(j, in, err);
}

int job_proof_find(Job *j, const ProofQuestion *q, struct storaged_error *err)
{
        Inquiry in = { q };

        TRY(investigate(j, &in, err));
        return (int) proof_judge(&in.evidence);
}

static int refuse(const Core *c, const Inquiry *in, struct storaged_error *err)
{
        const ProofQuestion *q = in->question;
        const int gone = TRY(check_gone(c, q, err));

        if (gone == 0 && must_be_named(c, q->node))
                return error_set_param(err, -EINVAL, "dead-node",
                                       MSG(NODE_MAY_RUNNING_QUORUM_OWN_ACTIVATE,
                                           "node '%s' may be running with a quorum of its own: run `pvesm fence %s`, "
                                           "or power it off and run `pvesm activate %s --force --dead-node %s`"),
                                       q->node, q->node, command_name_argument(q->volid, "VOLUME"), q->node);
        if (gone == 0)
                return error_set_param(err, -EINVAL, "dead-node",
                                       MSG(FORCE_NEEDS_DEAD_NODE,
                                           "--force needs --dead-node: volume '%s' is held by node '%s', and "
                                           "there is no cluster that knows whether that node is gone"),
                                       q->volid ?: "", q->node);
        return error_set_param(err, -EBUSY, "dead-node",
                               MSG(MAY_RUNNING_BECAUSE_HA_NOT_RESET,
                                   "node '%s' may still be running, because HA does not reset a node without HA "
                                   "guests, or one that storage '%s' can fence: run `pvesm fence %s`, or power it off "
                                   "and run `ha-manager confirm-off %s`"),
                               q->node, q->storage, q->node, q->node);
}

int job_proof_require(Job *j, const ProofQuestion *q, struct storaged_error *err)
{
        Inquiry in = { q };
        enum proof proof;

        TRY(investigate(j, &in, err));
        proof = proof_judge(&in.evidence);
        if (proof != PROOF_NONE)
                return (int) proof;
        if (q->word != WORD_NONE || in.evidence.is_online)
                return refuse(job_get_core(j), &in, err);
        return error_set(err, -EBUSY,
                         MSG(NOTHING_PROVES_NODE,
                             "nothing proves that node '%s' can no longer write to storage '%s': run `pvesm fence %s`"),
                         q->node, q->storage, q->node);
}
