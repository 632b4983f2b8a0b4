/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The plan: what a separation would do, and all that stands in its way. It changes nothing. */
#include "cluster/membership.h"
#include "core/fencing/upkeep.h"
#include "core/members/services.h"
#include "core/nodes/nodes.h"
#include "core/separate/parts.h"
#include "core/separate/steps.h"

#define ASSUMED_RATE (100u << 20) /* bytes a second, for the estimate */

json_object *plan_new(void)
{
        static const char *const lists[] = { "guests",      "volumes",  "storages", "ha",
                                             "replication", "blockers", "warnings" };
        AUTO_JSON *plan = json_object_new_object();

        for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
                if (!row_list(plan, lists[i]))
                        return NULL;
        return json_add_uint(plan, "bytes", 0) < 0 ? NULL : TAKE(plan);
}

int ready_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        (void) args, (void) ret;
        return services_check(job_get_core(j), err);
}

static int check_members(Job *j, json_object *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r = side_get_others(c, NULL, "", &nodes, err);

        if (!membership_is_quorate(c->members))
                finding_add(plan, "NO_QUORUM", "the cluster has no quorum");
        for (size_t i = 0; r >= 0 && i < nodes.n; i++) {
                const Member *m = membership_find(c->members, nodes.items[i]);

                if (!m || !m->is_online)
                        finding_add(plan, "NODE_OFFLINE", "node '%s' is offline", nodes.items[i]);
                else if (ask_work(j, nodes.items[i], "ready", NULL, NULL, err) < 0)
                        finding_add(plan, "NODE_NOT_READY", "node '%s': %s", nodes.items[i], err->text);
                r = job_check_stop(j, err);
        }
        return r;
}

static int check_others(Job *j, const char *node, json_object *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        int r = journal_list(j, &nodes, err);

        for (size_t i = 0; r >= 0 && i < nodes.n; i++) {
                AUTO(separation_deinit) Separation s = { 0 };

                r = journal_load(j, nodes.items[i], &s, err);
                if (r >= 0 && !str_eq(s.node, node) && !separation_is_done(&s))
                        finding_add(plan, "OTHER_SEPARATION", "node '%s' is being separated", s.node);
        }
        if (fencing_is_automatic(job_get_core(j)))
                finding_add(plan, "AUTOMATIC_FENCING", "automatic fencing would reset node '%s' when it leaves", node);
        return r;
}

static int add_votes(const Core *c, const char *node, json_object *plan)
{
        AUTO_JSON *status = nodes_to_status_json(c);
        json_object *votes = json_ensure(plan, "votes", json_object_new_object), *cluster = json_get_row(status, 0),
                    *row;
        bool has_device = json_get_bool(cluster, "qdevice", false);
        int64_t after = 0, quorum;

        EACH_ROW (row, status)
                if (row_is(row, "type", "node") && !row_is(row, "name", node))
                        after += json_get_int(row, "votes", 1);
        quorum = after / 2 + 1;
        if (has_device)
                finding_add(plan, "QDEVICE", "the quorum device will be removed");
        if (after == 2)
                finding_add(plan, "NO_SPARE_VOTE", "2 votes remain, and both are needed");
        if (json_add_int(votes, "before", json_get_int(cluster, "expected_votes", after + 1)) < 0 ||
            json_add_int(votes, "after", after) < 0 || json_add_int(votes, "quorum", quorum) < 0 ||
            json_add_int(votes, "spare", after - quorum) < 0)
                return -ENOMEM;
        return json_add_bool01(votes, "qdevice", has_device);
}

static int add_storages(Job *j, const char *node, json_object *plan, struct storaged_error *err)
{
        json_object *rows = json_get(plan, "storages"), *row;
        const Core *c = job_get_core(j);
        int r = side_collect(j, side_is_cluster, node, rows, err);

        for (size_t i = 0; r >= 0 && (row = json_get_row(rows, i)); i++) {
                const StorageConfig *s = config_find(c->config, row_text(row, "storage"));
                AUTO(strlist_deinit) StrList others = STRLIST_INIT;
                json_object *with = row_list(row, "shared_with");

                r = side_get_others(c, s, node, &others, err);
                for (size_t k = 0; k < others.n; k++)
                        if (json_push(with, json_object_new_string(others.items[k])) < 0)
                                return no_memory(err);
                if (!side_is_provable(s))
                        finding_add(plan, storage_config_is_enabled_on(s, node) ? "STORAGE_UNPROVABLE" : "NOT_VERIFIED",
                                    "access to storage '%s' can't be tried, because %s", s->id,
                                    s->is_disabled ? "it is disabled"
                                    : s->broken    ? "its definition is invalid"
                                                   : "its type has no plugin for that");
        }
        return r;
}

/* Without "votes", the cluster was in no state to be asked any further. */
int plan_survey(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *plan = plan_new();
        int r;

        if (!membership_find(c->members, node))
                return error_set_param(err, -ENOENT, "member", "node '%s' is not a member of the cluster", node);
        r = json_add_string(plan, "node", node) < 0 ? no_memory(err) : check_members(j, plan, err);
        if (r >= 0 && findings_check(plan, NULL) >= 0) {
                json_object_put(TAKE(plan));
                r = ask_work(j, node, "survey", NULL, &plan, err);
                if (r >= 0)
                        r = add_votes(c, node, plan) < 0 ? no_memory(err) : check_others(j, node, plan, err);
                if (r >= 0)
                        r = add_storages(j, node, plan, err);
                if (r >= 0)
                        r = job_aside(j, plan_add_managers, plan, err);
        }
        if (r >= 0)
                *ret = TAKE(plan);
        return r;
}

int plan_separation(Job *j, json_object *request, json_object **ret, struct storaged_error *err)
{
        uint64_t limit = json_get_uint(request, "bwlimit", 0) << 10, rate = limit > 0 ? limit : ASSUMED_RATE;
        AUTO_JSON *plan = NULL;
        int r;

        if (!json_get(request, "storage"))
                return error_set_param(err, -EINVAL, "storage", "name the node's own storage with --storage");
        r = plan_survey(j, row_text(request, "node"), &plan, err);
        if (r >= 0 && json_copy_members(plan, request, (const char *const[]) { "storage", "type", NULL }) < 0)
                r = no_memory(err);
        if (r >= 0 && json_get(plan, "votes"))
                r = target_plan(j, request, plan, err);
        if (r < 0)
                return r;
        if (json_add_uint(plan, "rate", rate) < 0 ||
            json_add_uint(plan, "seconds", (json_get_uint(plan, "bytes", 0) + rate - 1) / rate) < 0 ||
            json_add_new(plan, "steps", steps_to_json(NULL)) < 0 || !json_get(plan, "blockers"))
                return no_memory(err);
        *ret = TAKE(plan);
        return 0;
}

static int plan_run(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        return plan_separation(j, request, ret, err);
}

void separate_plan(Core *c, json_object *request, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) { .name = "separate",
                               .id = "plan",
                               .run = plan_run,
                               .data = json_object_get(request),
                               .free_data = json_release },
                  fn, userdata);
}

/* --- entries of Proxmox VE's HA and replication that name the node or one of its guests */

#define FILE_MAX (1u << 20)

static const struct ManagerFile {
        const char *name, *list, *code;
        bool is_by_guest; /* the id of a section begins with a VMID */
} files[] = {
        { "ha/resources.cfg", "ha", "HA", true },
        { "ha/groups.cfg", "ha", "HA" },
        { "ha/rules.cfg", "ha", "HA" },
        { "replication.cfg", "replication", "REPLICATION", true },
};

static bool names_guest(const Section *s, json_object *plan)
{
        json_object *guest;

        EACH_ROW (guest, json_get(plan, "guests"))
                if (json_get_uint(guest, "vmid", UINT64_MAX) == strtoul(s->id, NULL, 10))
                        return true;
        return false;
}

/* Lists have the form "n1:2,n2". */
static bool names_node(const Section *s, const char *node)
{
        for (const SectionPair *p = s->pairs; p && p < s->pairs + s->n_pairs; p++) {
                AUTO(strlist_deinit) StrList words = STRLIST_INIT;

                if ((str_eq(p->key, "nodes") || str_eq(p->key, "source") || str_eq(p->key, "target")) &&
                    (strlist_split(&words, p->value, ",;: ") < 0 || strlist_has(&words, node)))
                        return true;
        }
        return false;
}

static int add_file(const Core *c, const struct ManagerFile *f, json_object *plan)
{
        AUTO(section_file_deinit) SectionFile parsed = SECTION_FILE_INIT;
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        AUTO(freep) char *path = NULL, *bytes = NULL;
        size_t len = 0;
        int r = str_printf(&path, "%s/%s", c->paths.cluster, f->name);

        if (r >= 0)
                r = fs_read_file(path, FILE_MAX, &bytes, &len);
        if (r >= 0)
                r = textfile_read(bytes, len, TEXTFILE_TRIM, &text);
        if (r >= 0)
                r = section_file_parse(&text, &parsed);
        for (size_t i = 0; r >= 0 && i < parsed.n_sections; i++) {
                const Section *s = &parsed.sections[i];
                AUTO(freep) char *entry = NULL;

                if (!(f->is_by_guest && names_guest(s, plan)) && !names_node(s, row_text(plan, "node")))
                        continue;
                finding_add(plan, f->code, "%s has the entry '%s: %s'", f->name, s->type, s->id);
                r = str_printf(&entry, "%s: %s", s->type, s->id);
                if (r >= 0)
                        r = json_push(json_get(plan, f->list), json_object_new_string(entry));
        }
        return r == -ENOENT ? 0 : r;
}

int plan_add_managers(Core *c, void *plan, struct storaged_error *err)
{
        for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
                int r = add_file(c, &files[i], plan);

                if (r < 0)
                        return error_set(err, r, "can't read %s/%s: %s", c->paths.cluster, files[i].name,
                                         fs_strerror(r));
        }
        return 0;
}
