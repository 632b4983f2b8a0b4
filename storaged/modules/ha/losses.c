/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/losses.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"

#define NAMED_MAX 5u

/* A copy of the view's cluster, with its own copies of the parts that a change may alter. */
typedef struct Future {
        HaCluster cluster;
        StrBuf texts[HA_FILE_MAX];
        HaConfig config;
        HaPolicy policy;
        HaNodeRecord *nodes;
        HaNodeFacts *node_facts;
        HaStorage *storages;
} Future;

static void future_deinit(Future *f)
{
        ha_policy_deinit(&f->policy);
        ha_config_deinit(&f->config);
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                strbuf_deinit(&f->texts[i]);
        free(f->nodes);
        free(f->node_facts);
        free(f->storages);
}

static void future_init(Future *f, const HaView *v)
{
        const int n_nodes = v->store.policy.n_nodes;

        f->cluster = v->cluster;
        f->cluster.nodes = f->nodes = xcalloc((size_t) n_nodes + 1, sizeof(*f->nodes));
        f->cluster.node_facts = f->node_facts = xcalloc((size_t) n_nodes + 1, sizeof(*f->node_facts));
        f->cluster.storages = f->storages = xcalloc(v->storage_ids.n + 1, sizeof(*f->storages));
        for (int i = 0; i < n_nodes; i++) {
                f->nodes[i] = v->cluster.nodes[i];
                f->node_facts[i] = v->cluster.node_facts[i];
        }
        for (size_t i = 0; i < v->storage_ids.n; i++)
                f->storages[i] = v->cluster.storages[i];
}

static int apply_edit(Future *f, const HaStore *s, const HaEdit *edit, struct storaged_error *err)
{
        char none[] = "", *texts[HA_FILE_MAX];

        for (size_t i = 0; i < HA_FILE_MAX; i++)
                texts[i] = s->texts[i] ?: none;
        TRY(ha_edit_apply(edit, texts, &s->policy, f->texts, err));
        for (enum ha_file i = 0; i < HA_FILE_MAX; i++)
                alloc_check(ha_config_parse(&f->config, i, f->texts[i].data, f->texts[i].len) >= 0);
        TRY(ha_policy_init(&f->policy, &f->config, s->policy.nodes, (size_t) s->policy.n_nodes, err));
        /* The view's records are indexed by resource. An edit that repairs an ignored section adds a resource. */
        if (f->policy.n_resources == s->policy.n_resources)
                f->cluster.policy = &f->policy;
        return 0;
}

static void restrict_storage(Future *f, const HaView *v, const StorageConfig *s)
{
        const HaPolicy *p = &v->store.policy;

        for (size_t i = 0; i < v->storage_ids.n; i++)
                for (int node = 0; str_eq(f->storages[i].id, s->id) && node < p->n_nodes; node++)
                        if (!storage_config_is_enabled_on(s, p->nodes[node]))
                                f->storages[i].active &= ~ha_node_bit(node);
}

/* Removes a node, or with HA_NONE the quorum device, and computes the new quorum. */
static void remove_voter(Future *f, int node)
{
        unsigned votes;

        if (node == HA_NONE)
                f->cluster.device_votes = 0;
        else
                f->node_facts[node] = (HaNodeFacts) { 0 };
        votes = f->cluster.device_votes;
        for (int i = 0; i < f->cluster.policy->n_nodes; i++)
                votes += f->node_facts[i].votes;
        f->cluster.quorum = votes / 2 + 1;
}

static int apply(Future *f, const HaView *v, const HaChange *change, struct storaged_error *err)
{
        const int maintained = ha_policy_find_node(&v->store.policy, change->maintained_node ?: "");
        const int removed = ha_policy_find_node(&v->store.policy, change->removed_node ?: "");

        if (maintained != HA_NONE)
                f->nodes[maintained].is_in_maintenance = true;
        if (removed != HA_NONE)
                remove_voter(f, removed);
        if (change->removes_quorum_device)
                remove_voter(f, HA_NONE);
        if (change->storage)
                restrict_storage(f, v, change->storage);
        return change->edit ? apply_edit(f, &v->store, change->edit, err) : 0;
}

static bool is_local(const Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && !s->is_shared;
}

char *ha_fate_explain(const Core *c, const HaView *v, const HaCluster *cluster, const HaFate *fate)
{
        const enum ha_reason reason = fate->status.reason;
        const char *detail = reason == HA_REASON_UNFIT ? ha_view_get_error(v, fate->resource, fate->status) : NULL;
        char why[384] = HA_FAILURE_PLAN_NO_QUORUM;

        if (reason == HA_REASON_STORAGE && is_local(c, cluster->storages[fate->status.subject].id))
                return xasprintf(MSG(STORAGE_NOT_SHARED, "its storage '%s' is not shared"),
                                 cluster->storages[fate->status.subject].id);
        if (!fate->lacks_quorum)
                (void) ha_status_describe(cluster, fate->resource, fate->status, why, sizeof(why));
        return detail ? xasprintf("%s: %s", why, detail) : xstrdup(why);
}

static void describe(const Core *c, const HaView *v, const Future *f, const HaFate *fate, StrList *ret)
{
        const HaPolicy *p = f->cluster.policy;
        AUTO(freep) char *why = ha_fate_explain(c, v, &f->cluster, fate);
        AUTO(freep)
        char *text = xasprintf(MSG(CAN_NO_LONGER_FAIL_OVER_NODE, "%s can then no longer fail over from node '%s': %s"),
                               p->resources[fate->resource].section->id, p->nodes[fate->from], why);

        strlist_append(ret, text);
}

int job_ha_predict_losses(Job *j, const HaChange *change, StrList *ret, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(future_deinit) Future f = { 0 };
        AUTO(ha_plan_deinit) HaPlan losses = { 0 };
        AUTO(freep) char *rest = NULL;

        TRY(job_ha_view_load(j, &v, err));
        future_init(&f, &v);
        TRY(apply(&f, &v, change, err));
        if (ha_plan_losses(&v.cluster, &f.cluster, &losses) < 0)
                return error_oom(err);
        for (size_t i = 0; i < losses.fates.n && i < NAMED_MAX; i++)
                describe(job_get_core(j), &v, &f, &losses.fates.items[i], ret);
        if (losses.fates.n > NAMED_MAX) {
                rest = xasprintf(MSG(MORE_GUESTS_CAN_NO_LONGER_FAIL, "%zu more guests can then no longer fail over"),
                                 losses.fates.n - NAMED_MAX);
                strlist_append(ret, rest);
        }
        return 0;
}

void job_ha_warn_of_fewer_votes(Job *j, const char *node, StrList *ret)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /* The removal of a node is either refused while there is a quorum device, or removes that, too. */
        const HaChange change = { .removed_node = node, .removes_quorum_device = true };

        if (ha_is_used(job_get_core(j)) && job_ha_predict_losses(j, &change, ret, &why) < 0)
                strlist_append(ret, why.text);
}
