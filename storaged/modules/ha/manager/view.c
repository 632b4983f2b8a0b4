/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds a view, which is the input for HA's decisions. The files are read first. This node's observations are then
 * added without waiting in between, so that they are consistent.
 */
#include "modules/ha/manager/view.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/config/options.h"
#include "core/config/traits.h"
#include "core/volume/held.h"
#include "modules/fencing/follow-up.h"
#include "modules/fencing/locks.h"
#include "modules/fencing/power.h"
#include "modules/fencing/step.h"
#include "modules/guest-control/policy.h"
#include "modules/guest-domain/portable.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/rules/agent.h"
#include "modules/ha/manager/presence.h"

#define MIGRATIONS_AT_ONCE 4

void ha_view_deinit(HaView *v)
{
        for (int i = 0; v->reports && i < v->store.policy.n_nodes; i++)
                ha_node_report_deinit(&v->reports[i]);
        for (int i = 0; v->profiles && i < v->store.policy.n_resources; i++)
                ha_profile_deinit(&v->profiles[i]);
        free(v->heartbeat_s);
        free(v->reports);
        free(v->profiles);
        free(v->node_facts);
        free(v->facts);
        free(v->storages);
        free(v->storage_indexes);
        strlist_deinit(&v->storage_ids);
        fencing_state_deinit(&v->fencing_state);
        ha_store_deinit(&v->store);
        *v = (HaView) { 0 };
}

static int load_reports(Core *c, void *data, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        HaView *v = data;
        const HaPolicy *p = &v->store.policy;
        size_t n_nodes = (size_t) p->n_nodes + 1, n = (size_t) p->n_resources + 1;

        v->heartbeat_s = xcalloc(n_nodes, sizeof(*v->heartbeat_s));
        v->reports = xcalloc(n_nodes, sizeof(*v->reports));
        v->node_facts = xcalloc(n_nodes, sizeof(*v->node_facts));
        v->profiles = calloc(n, sizeof(*v->profiles));
        v->facts = calloc(n, sizeof(*v->facts));
        if (!v->profiles || !v->facts)
                return error_oom(err);
        for (int i = 0; i < p->n_nodes; i++)
                TRY(ha_node_report_load(&c->paths, p->nodes[i], &v->reports[i], err));
        for (int i = 0; i < p->n_resources; i++)
                TRY(ha_profile_load(&c->paths, p->resources[i].section->id, &v->profiles[i], err));
        return 0;
}

/*
 * Returns whether fencing the node has finished. Fencing must succeed only on the storages that the node's HA record
 * lists as able to fence it. The other storages are tried once, to protect the guests that HA does not manage.
 */
static bool is_fence_complete(const Core *c, const HaView *v, int node)
{
        const char *name = v->store.policy.nodes[node];
        const char *state = json_get_string(json_get(v->fencing_state.fenced, name), "state");
        const StrList *able = &v->store.can_fence[node];

        for (size_t i = 0; i < able->n; i++)
                if (!fenced_is_proven(v->fencing_state.fenced, name, able->items[i]))
                        return false;
        if (fenced_has(v->fencing_state.fenced, name))
                return str_eq(state, "fenced") || str_eq(state, "incomplete");
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && fencing_step_is_offered(c->config->storages[i], "fence"))
                        return false;
        return true;
}

/*
 * Whether the node has booted since it last joined. Nodes join only while HA is used, so a healthy node may still be
 * marked `down` from an earlier time.
 */
static bool has_rebooted(const Core *c, const HaView *v, int node)
{
        const char *name = v->store.policy.nodes[node], *boot = fencing_state_get_text(&v->fencing_state, name, "boot");

        return fencing_state_is_online(c, name) && boot[0] && !str_eq(boot, v->store.nodes[node].boot_id);
}

static uint64_t get_lost_usec(const Member *m)
{
        if (m && m->is_online)
                return 0;
        return m && m->gone_usec ? m->gone_usec : now_usec();
}

static void observe_node(Core *c, HaView *v, int node)
{
        const char *name = v->store.policy.nodes[node];
        const HaNodeRecord *record = &v->store.nodes[node];
        const Member *m = membership_find(c->members, name);
        bool is_fenced = fenced_has(v->fencing_state.fenced, name);

        v->heartbeat_s[node] = ha_presence_get_heartbeat(c, name);
        v->node_facts[node] = (HaNodeFacts) {
                .is_member = m && m->is_online,
                .is_answering = ha_presence_is_alive(c, name) && record->boot_id[0] &&
                                str_eq(v->reports[node].boot_id, record->boot_id),
                .lost_usec = get_lost_usec(m),
                .record_usec = ha_presence_note(c, name, record->number),
                .is_fenced = is_fenced,
                .is_fence_complete = has_rebooted(c, v, node) || is_fence_complete(c, v, node),
                /* Treat a fence from before HA was used as a manual fence, so that the manager marks the node down. */
                .is_fenced_by_hand = is_fenced && (record->state == HA_NODE_UP ||
                                                   !fenced_is_automatic(v->fencing_state.fenced, name)),
                .has_other_guests = v->reports[node].has_other_guests,
                .memory = v->reports[node].memory,
                .votes = m ? m->votes : 0,
        };
        ha_presence_get_times(c, name, &v->node_facts[node].published_s, &v->node_facts[node].member_s);
}

static int find_guest(const HaView *v, const char *id, const HaRecord *record)
{
        HaNodeSet running = 0, defined = 0, held = 0, name_conflicts = 0, answering = 0, found;
        bool have_all_looked = true;

        for (int i = 0; i < v->store.policy.n_nodes; i++) {
                const HaReportRow *row = ha_node_report_find(&v->reports[i], id);

                if (!v->node_facts[i].is_answering)
                        continue;
                have_all_looked &= row != NULL;
                running |= row && row->is_running ? ha_node_bit(i) : 0;
                defined |= row && row->is_defined ? ha_node_bit(i) : 0;
                held |= row && row->is_held_elsewhere ? ha_node_bit(i) : 0;
                name_conflicts |= row && row->has_name_conflict ? ha_node_bit(i) : 0;
                answering |= ha_node_bit(i);
        }
        if (!defined && ha_may_be_reinstalled(record, answering, v->store.policy.n_nodes))
                defined = name_conflicts;
        /*
         * Ignore the guest's definitions on other nodes while its last node does not answer, because they may be
         * leftovers.
         */
        if (record->owner != HA_NONE && !(answering & ha_node_bit(record->owner)) &&
            !ha_node_is_confirmed_off(&v->store.nodes[record->owner]))
                defined = 0;
        found = !running && have_all_looked ? defined : running;
        /*
         * A stopped systemd unit is reported both by the cluster's first node and by the node that holds its volumes.
         * Prefer the node with the volumes.
         */
        if (!running && (found & ~held) && str_skip(id, ha_type_names[HA_TYPE_UNIT]))
                found &= ~held;
        /*
         * If all nodes answer, ignore that another node holds the volumes, because that node is known not to have the
         * guest. The guest's start will ask that node to release them.
         */
        if (__builtin_popcountll(answering) == v->store.policy.n_nodes)
                held = 0;
        return __builtin_popcountll(found) == 1 && !(found & held) ? ha_first_node(found) : HA_NONE;
}

static void observe_resource(Core *c, HaView *v, const ResumePolicy *order, int i)
{
        const HaSection *section = v->store.policy.resources[i].section;
        const HaProfile *profile = &v->profiles[i];
        int owner = v->store.records[i].owner;
        const HaReportRow *row = owner == HA_NONE ? NULL : ha_node_report_find(&v->reports[owner], section->id);
        const Guest guest = { .id = strchr(section->id, ':') + 1, .name = section->domain };
        uint64_t position = policy_get_position(order, &guest);
        AUTO(freep) char *subject = xasprintf("order of %s", section->id);
        HaFacts *f = &v->facts[i];

        if (row)
                f->report =
                        (HaReport) { row->order, row->outcome,
                                     ha_presence_note(c, section->id, row->order * 8 + row->outcome), row->ran_usec };
        f->order_usec = ha_presence_note(c, subject, v->store.records[i].order * 2 + v->store.records[i].is_queued);
        f->found_on = find_guest(v, section->id, &v->store.records[i]);
        for (int node = 0; !v->store.records[i].is_released && node < v->store.policy.n_nodes; node++) {
                row = ha_node_report_find(&v->reports[node], section->id);
                f->unfit |= row && row->is_unfit ? ha_node_bit(node) : 0;
                f->name_conflicts |= row && row->has_name_conflict ? ha_node_bit(node) : 0;
        }
        f->is_tied = profile->tie != NULL;
        f->n_optional = profile->n_optional;
        f->has_block_job = profile->last.has_block_job;
        f->memory = profile->memory;
        f->can_migrate = profile->can_migrate;
        f->start_order = position;
        if (position == UINT64_MAX && profile->has_order && profile->order <= UINT32_MAX)
                f->start_order = UINT32_MAX + profile->order; /* start after the guests that `guest policy` lists */
}

/* Whether the guest has a disk on this unshared storage. `add` refuses such a disk, but one may be attached later. */
static bool has_local_disk(const Core *c, const HaView *v, int resource, const char *storage)
{
        const StrList *of_unit = &v->store.policy.resources[resource].section->volumes;
        const StrList *volumes = of_unit->n > 0 ? of_unit : &v->profiles[resource].volumes;
        const StorageConfig *s = config_find(c->config, storage);

        for (size_t i = 0; s && !s->is_shared && i < volumes->n; i++)
                if (volid_is_on(volumes->items[i], storage) && !portable_is_interchangeable(volumes->items[i]))
                        return true;
        return false;
}

/* Returns the storage's index in storage_ids, and adds it if necessary. The storage can be active only on `nodes`. */
static int add_storage(HaView *v, const char *id, HaNodeSet nodes)
{
        for (size_t i = 0; i < v->storage_ids.n; i++)
                if (str_eq(v->storage_ids.items[i], id) && v->storages[i].active == nodes)
                        return (int) i;
        v->storages[v->storage_ids.n].active = nodes;
        strlist_append(&v->storage_ids, id);
        return (int) v->storage_ids.n - 1;
}

/*
 * Returns the storages that resource `i` may write to. If the guest's owner has not published its storages (HaProfile),
 * all storages that can fence the guest's node are returned.
 */
static const StrList *get_storages(const HaView *v, int i)
{
        int owner = v->store.records[i].owner;

        return v->profiles[i].is_known || owner == HA_NONE ? &v->profiles[i].storages : &v->store.can_fence[owner];
}

static int observe_storages(const Core *c, HaView *v)
{
        const HaPolicy *p = &v->store.policy;
        size_t n = 0;

        for (int i = 0; i < p->n_resources; i++)
                n += get_storages(v, i)->n;
        v->storage_indexes = calloc(n + 1, sizeof(*v->storage_indexes));
        v->storages = calloc(n + 1, sizeof(*v->storages));
        if (!v->storage_indexes || !v->storages)
                return -ENOMEM;
        n = 0;
        for (int i = 0; i < p->n_resources; i++) {
                const StrList *ids = get_storages(v, i);
                HaNodeSet owner = ha_node_bit(v->store.records[i].owner);

                v->facts[i].storages = v->storage_indexes + n;
                v->facts[i].n_storages = ids->n;
                for (size_t k = 0; k < ids->n; k++) {
                        HaNodeSet nodes = has_local_disk(c, v, i, ids->items[k]) ? owner : UINT64_MAX;

                        if ((v->storage_indexes[n++] = add_storage(v, ids->items[k], nodes)) < 0)
                                return -ENOMEM;
                }
        }
        for (size_t k = 0; k < v->storage_ids.n; k++) {
                HaStorage *s = &v->storages[k];

                s->id = v->storage_ids.items[k];
                for (int i = 0; i < p->n_nodes; i++) {
                        s->active &= strlist_has(&v->reports[i].storages, s->id) ? UINT64_MAX : ~ha_node_bit(i);
                        s->can_fence |= strlist_has(&v->store.can_fence[i], s->id) ? ha_node_bit(i) : 0;
                        s->fenced |= fenced_is_proven(v->fencing_state.fenced, p->nodes[i], s->id) ? ha_node_bit(i) : 0;
                }
        }
        return 0;
}

/* Records since when a guest has lacked its disks. The time counts only while another node has the storages. */
static void observe_reach(Core *c, HaView *v, int i)
{
        const char *id = v->store.policy.resources[i].section->id;
        const int owner = v->store.records[i].owner;
        const HaReportRow *row = owner == HA_NONE ? NULL : ha_node_report_find(&v->reports[owner], id);
        AUTO(freep) char *subject = xasprintf("disks of %s", id);
        HaFacts *f = &v->facts[i];
        HaNodeSet others = 0;

        f->reach = row ? row->reach : HA_REACH_OK;
        for (int node = 0; f->reach != HA_REACH_OK && node < v->store.policy.n_nodes; node++)
                others |= node != owner && v->node_facts[node].is_answering ? ha_node_bit(node) : 0;
        for (size_t k = 0; k + f->n_optional < f->n_storages; k++)
                others &= v->storages[f->storages[k]].active;
        /*
         * Restart the outage's timer whenever the manager changes. A node that was not the manager may have missed
         * changes, and may still remember the start of an earlier outage.
         */
        f->cut_off_usec = ha_presence_note(c, subject, others ? 1 + ha_presence_get_manager_usec(c) : 0);
        if (!others)
                f->cut_off_usec = 0;
}

/*
 * Returns whether a lock manager, such as DLM, may be in use. A lock manager waits until a lost node is fenced, even if
 * that node holds no volumes.
 */
static bool has_shared_group(const Core *c)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && storage_get_volume_group(c->config->storages[i]))
                        return true;
        return dlm_wait_is_possible(c);
}

/*
 * Returns whether marking the node down would free any of its volumes. A node on standby is not reset, so only its
 * volumes on storages that can fence it would be freed.
 */
static bool would_free_volumes(Job *j, const HaStore *s, int node)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;

        if (job_held_or_damaged(j, s->policy.nodes[node], &held, &(struct storaged_error) STORAGED_ERROR_INIT) < 0)
                return true;
        VEC_EACH (volid, &held)
                VEC_EACH (storage, &s->can_fence[node])
                        if (volid_is_on(*volid, *storage))
                                return true;
        return held.n > 0 && !s->nodes[node].is_on_standby;
}

static HaNodeSet find_idle(Job *j, const HaStore *s)
{
        const Core *c = job_get_core(j);
        HaNodeSet idle = 0;

        for (int i = 0; i < s->policy.n_nodes; i++) {
                bool is_idle = s->nodes[i].state == HA_NODE_UP && !fencing_state_is_online(c, s->policy.nodes[i]);

                for (int k = 0; is_idle && k < s->policy.n_resources; k++)
                        is_idle = !ha_waits_for_node(&s->records[k], &s->nodes[i], i);
                if (is_idle && !has_shared_group(c) && !would_free_volumes(j, s, i))
                        idle |= ha_node_bit(i);
        }
        return idle;
}

/* Reads the datacenter's options. An error gives NULL, which means the defaults, so that it can't block a failover. */
static json_object *read_options(Job *j)
{
        json_object *options = NULL;

        (void) job_read_options(j, &options, &(struct storaged_error) STORAGED_ERROR_INIT);
        return options;
}

static uint64_t get_quorum_check(const Core *c)
{
        return membership_is_majority(c->members) ? membership_get_quorum_check_usec(c->members) : 0;
}

static int complete(Job *j, HaView *v, struct storaged_error *err)
{
        AUTO(policy_deinit) ResumePolicy order = { 0 };
        AUTO(strlist_deinit) StrList holders = STRLIST_INIT, switched = STRLIST_INIT;
        Core *c = job_get_core(j);
        const HaPolicy *p = &v->store.policy;
        AUTO_JSON *options = NULL;
        unsigned votes;
        HaNodeSet idle;
        const char *manager;
        uint64_t quorum_check_usec;

        TRY(job_fencing_state_load(j, &v->fencing_state, err));
        TRY(job_in_io_thread(j, load_reports, v, err));
        TRY(job_locks_list_holders(j, &holders, err));
        votes = membership_get_device_votes(c->members);
        idle = find_idle(j, &v->store);
        options = read_options(j);
        /*
         * Continue if the fence devices can't be read. A failover works without them, because switching a node off only
         * shortens the wait.
         */
        if (job_power_list_nodes(j, &switched, err) == -ECANCELED)
                return -ECANCELED;
        if (job_read_policy(j, &order, err) < 0 && err->code != -EBADMSG) /* a damaged start order is ignored */
                TRY(err->code);
        /*
         * Get the time of the last quorum check only now, because reading the files may take longer than a check stays
         * valid. Corosync reports membership changes on a separate connection. So afterwards, let the event loop
         * process any change that happened before that quorum check.
         */
        quorum_check_usec = get_quorum_check(c);
        TRY(job_sleep(j, USEC_PER_MSEC, err));
        for (int i = 0; i < p->n_nodes; i++) {
                observe_node(c, v, i);
                v->node_facts[i].is_idle = idle & ha_node_bit(i);
                v->node_facts[i].has_locks = strlist_has(&holders, p->nodes[i]);
                v->node_facts[i].has_power_agent = strlist_has(&switched, p->nodes[i]) && !has_rebooted(c, v, i);
                votes += v->node_facts[i].votes;
        }
        for (int i = 0; i < p->n_resources; i++)
                observe_resource(c, v, &order, i);
        if (observe_storages(c, v) < 0)
                return error_oom(err);
        for (int i = 0; i < p->n_resources; i++)
                observe_reach(c, v, i);
        manager = ha_presence_get_manager(c);
        v->manager = manager ? ha_policy_find_node(p, manager) : HA_NONE;
        v->cluster =
                (HaCluster) { .policy = p,
                              .mode = v->store.mode,
                              .may_overcommit = str_eq(json_get_string(json_get(options, "ha"), "overcommit"), "1"),
                              .max_migrations = (unsigned) json_get_uint(options, "max_workers", MIGRATIONS_AT_ONCE),
                              .fence_delay_s = v->fencing_state.options.delay_s,
                              .quorum = votes / 2 + 1,
                              .device_votes = membership_get_device_votes(c->members),
                              .nodes = v->store.nodes,
                              .node_facts = v->node_facts,
                              .records = v->store.records,
                              .facts = v->facts,
                              .storages = v->storages,
                              .now_usec = now_usec(),
                              .wall_usec = clock_usec(CLOCK_REALTIME),
                              .quorum_check_usec = get_quorum_check(c) ? quorum_check_usec : 0,
                              .manager_usec = ha_presence_get_manager_usec(c),
                              .cold_start_usec = ha_presence_get_cold_start(c) };
        v->has_quorum = membership_is_majority(c->members);
        return 0;
}

int job_ha_view_load(Job *j, HaView *ret, struct storaged_error *err)
{
        TRY(job_ha_store_load(j, &ret->store, err));
        return complete(j, ret, err);
}

int job_ha_view_lock(Job *j, HaView *ret, struct storaged_error *err)
{
        TRY(job_ha_store_lock(j, &ret->store, err));
        return complete(j, ret, err);
}

int job_ha_view_write_nodes(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err)
{
        const HaStore *s = &v->store;
        int r = 0;

        for (int i = 0; r >= 0 && i < s->policy.n_nodes; i++) {
                if (d->nodes[i].number == s->nodes[i].number)
                        continue;
                r = job_ha_store_write_node(j, s, i, &d->nodes[i], err);
                (void) fault_point("ha.manager.node-written");
        }
        return r;
}

int job_ha_view_write_resources(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err)
{
        const HaStore *s = &v->store;
        int r = 0;

        for (int i = 0; r >= 0 && i < s->policy.n_resources; i++) {
                if (d->records[i].number == s->records[i].number)
                        continue;
                r = job_ha_store_write_record(j, s, i, &d->records[i], err);
                (void) fault_point("ha.manager.resource-written");
        }
        return r;
}

int job_ha_view_write(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err)
{
        TRY(job_ha_view_write_nodes(j, v, d, err));
        return job_ha_view_write_resources(j, v, d, err);
}

int ha_view_explain(const HaView *v, HaDecision *ret)
{
        HaCluster c = v->cluster;

        c.quorum_check_usec = v->has_quorum ? c.now_usec : 0;
        return ha_decide(&c, ret);
}

const char *ha_view_get_error(const HaView *v, int resource, HaStatus status)
{
        int node = status.reason == HA_REASON_UNFIT ? status.subject : v->store.records[resource].owner;
        const char *id = v->store.policy.resources[resource].section->id;
        const HaReportRow *row = node == HA_NONE ? NULL : ha_node_report_find(&v->reports[node], id);

        if (node != v->store.records[resource].owner && v->profiles[resource].tie)
                return v->profiles[resource].tie;
        if (!row)
                return NULL;
        return status.reason == HA_REASON_UNFIT ? row->why_unfit : row->error;
}
