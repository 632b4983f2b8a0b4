/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The plan: what a separation would do, and all that stands in its way. It changes nothing. */
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/nodes/nodes.h"
#include "core/nodes/releases.h"
#include "core/nodes/stream.h"
#include "core/storage/identity.h"
#include "modules/fencing/upkeep.h"
#include "modules/ha-state/store.h"
#include "modules/members/services.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/parts.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define ASSUMED_RATE (100u << 20) /* bytes a second, for the estimate */
#define FILE_MAX (1u << 20)

/* --- entries of Proxmox VE's HA and replication that name the node or one of its guests */

static const struct ManagerFile {
        const char *name;
        enum finding_code code;
        bool is_by_guest; /* the id of a section begins with a VMID */
} files[] = {
        { "ha/resources.cfg", FINDING_HA, true },
        { "ha/groups.cfg", FINDING_HA },
        { "ha/rules.cfg", FINDING_HA },
        { "replication.cfg", FINDING_REPLICATION, true },
};

static bool names_guest(const Section *s, const SeparatePlan *plan)
{
        VEC_EACH (g, &plan->guests)
                if (g->vmid > 0 && g->vmid == strtoul(s->id, NULL, 10))
                        return true;
        return false;
}

/* Whether the section names the node. Lists of nodes have the form "n1:2,n2". */
static bool names_node(const Section *s, const char *node)
{
        for (const SectionPair *p = s->pairs; p && p < s->pairs + s->n_pairs; p++) {
                AUTO(strlist_deinit) StrList words = STRLIST_INIT;

                bool lists_nodes = str_eq(p->key, "nodes") || str_eq(p->key, "source") || str_eq(p->key, "target");

                if (lists_nodes && (strlist_split(&words, p->value, ",;: ") < 0 || strlist_has(&words, node)))
                        return true;
        }
        return false;
}

static int add_file(const Core *c, const struct ManagerFile *f, SeparatePlan *plan)
{
        AUTO(section_file_deinit) SectionFile parsed = SECTION_FILE_INIT;
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        AUTO(freep) char *path = NULL, *bytes = NULL;
        size_t len = 0;
        int r;

        path = xasprintf("%s/%s", c->paths.cluster, f->name);

        r = fs_read_file(path, FILE_MAX, &bytes, &len);
        if (r >= 0)
                r = textfile_read(bytes, len, TEXTFILE_TRIM, &text);
        if (r >= 0)
                r = section_file_parse(&text, &parsed);
        for (size_t i = 0; r >= 0 && i < parsed.n_sections; i++) {
                const Section *s = &parsed.sections[i];
                AUTO(freep) char *entry = NULL;

                if (!(f->is_by_guest && names_guest(s, plan)) && !names_node(s, plan->node))
                        continue;
                finding_add(plan, f->code, MSG(HAS_ENTRY, "%s has the entry '%s: %s'"), f->name, s->type, s->id);
                entry = xasprintf("%s: %s", s->type, s->id);
                strlist_append(f->code == FINDING_HA ? &plan->ha : &plan->replication, entry);
                r = 0;
        }
        return r == -ENOENT ? 0 : r;
}

static int add_managers(Core *c, void *plan, struct storaged_error *err)
{
        for (size_t i = 0; i < ELEMENTSOF(files); i++) {
                int r = add_file(c, &files[i], plan);

                if (r < 0)
                        return error_set(err, r, "can't read %s/%s: %s", c->paths.cluster, files[i].name,
                                         fs_strerror(r));
        }
        return 0;
}

/*
 * Blocks the plan while Proxmox VE's HA could move guests to the node. That HA ignores storages, and prefers the node
 * with the fewest guests.
 */
static int check_pve_recovery(Job *j, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL, *remedy = NULL;
        AUTO_JSON *status = NULL;
        json_object *services;
        size_t len = 0;

        TRY(job_read_file(j, &(ClusterFileType) { "ha/manager_status" }, &text, &len, err));
        if (json_parse(text, len, &status) < 0)
                return 0;
        services = json_get(status, "service_status");
        if (!json_object_is_type(services, json_type_object) || json_object_object_length(services) == 0)
                return 0;
        if (json_get(status, "disarm") ||
            !str_eq(json_get_string(json_get(status, "node_status"), plan->node), "online"))
                return 0;
        remedy = xasprintf("run ha-manager crm-command node-maintenance enable %s", plan->node);
        finding_add(plan, FINDING_HA, "HA may move guests to node '%s', which is about to lose their storages",
                    plan->node);
        finding_set_remedy(plan, remedy);
        return 0;
}

/*
 * Reports the leaving node's resources in storaged's own HA as blockers. Such a resource has no VMID to find it by, so
 * its node is read from its HA record.
 */
static int add_ha_resources(Job *j, enum finding_code fencing, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList owned = STRLIST_INIT;
        AUTO(ha_store_deinit) HaStore store = { 0 };
        int node, r = TRY(ha_is_used(job_get_core(j)) ? job_ha_store_load(j, &store, err) : 0);

        if (store.policy.n_resources == 0)
                return r;
        node = ha_policy_find_node(&store.policy, plan->node);
        if (store.mode == HA_ARMED && node != HA_NONE && ha_node_is_guarded(&store.nodes[node]))
                finding_add(plan, fencing, MSG(HA_FENCE_NODE_WHEN_LEAVES, "HA would fence node '%s' when it leaves"),
                            plan->node);
        ha_store_list_owned(&store, plan->node, &owned);
        for (size_t i = 0; i < owned.n; i++) {
                finding_add(plan, FINDING_HA, MSG(NODE_HAS_HA_RESOURCE, "the node has the HA resource %s"),
                            owned.items[i]);
                finding_set_remedy(plan, MSG(MOVE_NODE_STAYS_TAKE_OUT_OF_HA,
                                             "move it to a node that stays, or take it out of HA if it is to leave"));
                /*
                 * Report this blocker first, because after a failover the HA resource is the cause of the other
                 * blockers.
                 */
                finding_put_first(plan);
                strlist_append(&plan->ha, owned.items[i]);
        }
        return 0;
}

/* --- checking the cluster's members, votes and storages */

int ready_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        (void) args;
        *ret = json_empty_object();
        return services_belong_to_pve(job_get_core(j)) ? 0 : services_check(job_get_core(j), err);
}

static int check_members(Job *j, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r = side_get_others(c, NULL, "", &nodes, err);

        if (!membership_is_quorate(c->members))
                finding_add(plan, FINDING_NO_QUORUM, PUBLIC_MSG(HA_NO_QUORUM, "the cluster has no quorum"));
        for (size_t i = 0; r >= 0 && i < nodes.n; i++) {
                const Member *m = membership_find(c->members, nodes.items[i]);
                AUTO_JSON *ready = NULL;

                if (!m || !m->is_online)
                        finding_add(plan, FINDING_NODE_OFFLINE, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node),
                                    nodes.items[i]);
                else if (job_release_check(j, nodes.items[i], err) < 0 ||
                         ask_work(j, nodes.items[i], WORK_READY, NULL, &ready, err) < 0)
                        finding_add(plan, FINDING_NODE_NOT_READY, MSG(ON_QUOTED_NODE, "node '%s': %s"), nodes.items[i],
                                    err->text);
                TRY(job_check_stop(j, err));
        }
        return r;
}

static int check_others(Job *j, const char *node, enum finding_code fencing, SeparatePlan *plan,
                        struct storaged_error *err)
{
        AUTO(separations_deinit) Separations all = { 0 };

        TRY(journal_list(j, &all, err));
        VEC_EACH (s, &all)
                if (!str_eq(s->node, node) && s->state != SEPARATION_DONE)
                        finding_add(plan, FINDING_OTHER_SEPARATION, MSG(NODE_SEPARATED, "node '%s' is being separated"),
                                    s->node);
        if (fencing_is_automatic(job_get_core(j)))
                finding_add(plan, fencing,
                            MSG(AUTOMATIC_FENCING_RESET_NODE, "automatic fencing would reset node '%s' when it leaves"),
                            node);
        return 0;
}

static int add_votes(const Core *c, const char *node, SeparatePlan *plan)
{
        AUTO_JSON *status = nodes_to_status_json(c);
        json_object *cluster = json_get_row(status, 0);
        SeparateVotes v = { .has_device = json_get_bool(cluster, "qdevice", false) };

        JSON_EACH (row, status)
                if (str_eq(json_get_string(row, "type"), "node") && !str_eq(json_get_string(row, "name"), node))
                        v.after += json_get_int(row, "votes", 1);
        v.before = json_get_int(cluster, "expected_votes", v.after + 1);
        v.quorum = v.after / 2 + 1;
        v.spare = v.after - v.quorum;
        if (v.has_device && services_belong_to_pve(c)) {
                finding_add(plan, FINDING_NODE_NOT_READY, "the cluster has a quorum device");
                finding_set_remedy(plan, "run pvecm qdevice remove");
        } else if (v.has_device) {
                finding_add(plan, FINDING_QDEVICE, MSG(QUORUM_DEVICE_REMOVED, "the quorum device will be removed"));
        }
        if (v.after == 2)
                finding_add(plan, FINDING_NO_SPARE_VOTE,
                            MSG(VOTES_REMAIN_BOTH_NEEDED, "2 votes remain, and both are needed"));
        plan->votes = v;
        plan->has_votes = true;
        return status ? 0 : -ENOMEM;
}

static const char *explain_unprovable(const StorageConfig *s)
{
        if (s->is_disabled)
                return MSG(IT_IS_DISABLED, "it is disabled");
        return s->broken ? MSG(DEFINITION_INVALID, "its definition is invalid")
                         : MSG(TYPE_HAS_NO_PLUGIN, "its type has no plugin for that");
}

static int add_storages(Job *j, const char *node, SeparatePlan *plan, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        int r = TRY(side_collect(j, side_is_cluster, node, &plan->storages, err));

        for (size_t i = 0; r >= 0 && i < plan->storages.n; i++) {
                SeparateStorage *row = &plan->storages.items[i];
                const StorageConfig *s = config_find(c->config, row->id);

                row->has_shared_with = true;
                r = side_get_others(c, s, node, &row->shared_with, err);
                if (!side_is_provable(s))
                        finding_add(
                                plan,
                                storage_config_is_enabled_on(s, node) ? FINDING_STORAGE_UNPROVABLE
                                                                      : FINDING_NOT_VERIFIED,
                                MSG(ACCESS_STORAGE_CANNOT_TRIED, "access to storage '%s' can't be tried, because %s"),
                                s->id, explain_unprovable(s));
        }
        return r;
}

/*
 * Returns true for a file storage that is not shared, and that both the leaving node and the cluster keep. Other types
 * are left out because they can't be tested for sharing: they take no probe file, and their ids are equal on cloned
 * nodes.
 */
static bool is_kept_by_both(const StorageConfig *s, const char *node)
{
        return !s->is_shared && side_is_provable(s) && side_lists(s, node) && !side_is_node(s, node) &&
               s->type->naming == STORAGED_NAMING_FILE;
}

/*
 * Returns true if the test of access to a storage is inconclusive. That includes a storage for disks that has refused
 * root, because guests may write to disks where root can neither write nor see a probe file.
 */
static bool is_uncertain(const Core *c, const char *id, const SeparateProbe *probe)
{
        const StorageConfig *s = config_find(c->config, id);

        return !probe_is_conclusive(probe) ||
               (s && (s->contents & STORAGED_CONTENT_IMAGES) && probe_is_squashed(probe, storage_get_traits(s)));
}

static int try_unshared(Job *j, const char *id, SeparatePlan *plan, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(separate_probe_deinit) SeparateProbe written = { 0 }, removed = { 0 };
        AUTO(strlist_deinit) StrList others = STRLIST_INIT;
        const Core *c = job_get_core(j);
        char mark[STREAM_TOKEN_SIZE];
        int r;

        stream_make_token(mark);
        TRY(side_get_others(c, config_find(c->config, id), plan->node, &others, err));
        r = probe_storage(j, plan->node, id, "write", mark, &written, err);
        if (r >= 0 && is_uncertain(c, id, &written) && written.code != EROFS)
                finding_add(plan, FINDING_STORAGE_UNAVAILABLE,
                            PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), id, written.reason ?: "");
        if (written.mark != PROBE_FILE_WRITTEN)
                return r;
        for (size_t i = 0; r >= 0 && i < others.n; i++) {
                AUTO(separate_probe_deinit) SeparateProbe seen = { 0 };

                r = probe_storage(j, others.items[i], id, "look", mark, &seen, err);
                if (r >= 0 && probe_is_same(&written, &seen))
                        finding_add(plan, FINDING_STORAGE_UNMARKED,
                                    "storage '%s' is not shared, but nodes '%s' and '%s' reach the same files", id,
                                    plan->node, others.items[i]);
                else if (r >= 0 && is_uncertain(c, id, &seen))
                        finding_add(plan, FINDING_STORAGE_UNAVAILABLE, "storage '%s' on node '%s': %s", id,
                                    others.items[i], seen.reason ?: "");
        }
        if (r == -ECANCELED)
                job_undo(j);
        (void) probe_storage(j, plan->node, id, "remove", mark, &removed, &ignored);
        return r;
}

static int check_unshared(Job *j, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(separate_storages_deinit) SeparateStorages rows = { 0 };

        TRY(side_collect(j, is_kept_by_both, plan->node, &rows, err));
        for (size_t i = 0; i < rows.n; i++)
                TRY(try_unshared(j, rows.items[i].id, plan, err));
        return 0;
}

/* --- combining the node's scan and the cluster's checks into the plan */

/* Asks the leaving node to scan its guests and their volumes, and replaces *plan with the result. */
static int ask_scan(Job *j, const char *node, json_object *target, SeparatePlan *plan, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        int r;

        TRY(ask_work(j, node, WORK_SCAN, target, &answer, err));
        separate_plan_deinit(plan);
        r = json_struct_read(separate_plan_fields, answer, plan, &why);
        return r < 0 ? error_quote(err, r, &why, MSG(CANNOT_READ_SURVEY_NODE, "can't read the survey of node '%s': %s"),
                                   node, why.text)
                     : 0;
}

int plan_scan(Job *j, const char *node, const StorageConfig *target, SeparatePlan *ret, struct storaged_error *err)
{
        AUTO(freep) char *section = target ? identity_section(target) : NULL;
        AUTO_JSON *args =
                section ? JSON_OBJECT(J_STRING("storage", target->id), J_STRING("definition", section)) : NULL;
        const enum finding_code fencing = target ? FINDING_FENCING_IS_ON : FINDING_AUTOMATIC_FENCING;
        const Core *c = job_get_core(j);

        if (!membership_find(c->members, node))
                return error_set_param(err, -ENOENT, "member",
                                       PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                                       node);
        if (target && !args)
                return error_oom(err);
        str_assign(&ret->node, node);
        TRY(check_members(j, ret, err));
        if (findings_check(ret, NULL) < 0)
                return 0;
        TRY(ask_scan(j, node, args, ret, err));
        if (add_votes(c, node, ret) < 0)
                return error_oom(err);
        TRY(check_others(j, node, fencing, ret, err));
        TRY(add_storages(j, node, ret, err));
        TRY(check_unshared(j, ret, err));
        TRY(add_ha_resources(j, fencing, ret, err));
        TRY(job_in_io_thread(j, add_managers, ret, err));
        return services_belong_to_pve(c) ? check_pve_recovery(j, ret, err) : 0;
}

int plan_separation(Job *j, const SeparateRequest *request, SeparatePlan *ret, struct storaged_error *err)
{
        AUTO(config_freep) Config *config = NULL;
        int r;

        if (!request->target.storage)
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(NAME_NODE_OWN_STORAGE, "name the node's own storage with --storage"));
        r = target_preview(job_get_core(j), request, &config, err); /* target_plan() reports a failure */
        TRY(plan_scan(j, request->node, r < 0 ? NULL : config_find(config, request->target.storage), ret, err));
        str_assign(&ret->storage, request->target.storage);
        str_assign(&ret->type, request->target.type);
        if (ret->has_votes && job_isolate_check(j, request->node, err) < 0) {
                finding_add(ret, FINDING_NODE_NOT_READY, "%s", err->text);
                finding_set_remedy(ret,
                                   MSG(CORRECT_FIRST_ISOLATE_REFUSE, "correct that first: isolate would refuse it"));
        }
        if (ret->has_votes)
                TRY(target_plan(j, request, ret, err));
        ret->has_estimate = true;
        ret->rate = request->bwlimit > 0 ? request->bwlimit << 10 : ASSUMED_RATE;
        ret->seconds = (ret->bytes + ret->rate - 1) / ret->rate;
        return ret->is_incomplete ? error_oom(err) : 0;
}

int job_separate_plan(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(separate_request_deinit) SeparateRequest request = { .phase = SEPARATE_PREPARE };
        AUTO(separate_plan_deinit) SeparatePlan plan = { 0 };

        job_rename(j, NULL, "plan");
        TRY(json_struct_read(separate_request_fields, args, &request, err));
        TRY(plan_separation(j, &request, &plan, err));
        *ret = json_struct_new(separate_plan_fields, &plan);
        JSON_SET(*ret, J_VALUE("steps", json_checked(separation_steps_to_json(NULL))));
        return 0;
}
