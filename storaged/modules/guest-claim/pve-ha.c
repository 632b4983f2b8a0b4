/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * HA's files show only the present. A guest that HA has moved may since have been removed from HA, and the time of the
 * loss is forgotten when storaged restarts. So each node polls the files while another is lost, and keeps what it has
 * seen in a record of its own.
 *
 * The lock manager DLM grants no lock after a loss until it is told that the node was fenced, and HA does not tell it.
 * That can't wait for a guest's start: the storage is unresponsive meanwhile, so Proxmox VE would never get as far as
 * the activation.
 */
#include "modules/guest-claim/pve-ha.h"

#include <errno.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "core/storage/action.h"
#include "modules/guest-claim/module-state.h"
#include "modules/guest-claim/record-kinds.h"
#include "wire/config/section-edit.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"

#define FILE_SIZE_MAX (1u << 20) /* the largest file that pmxcfs stores */
#define POLL_USEC USEC_PER_SEC
/*
 * How long this node may look away without missing a guest. HA needs several of its rounds of 10 s to adopt a guest,
 * recover it and drop it again.
 */
#define BLINK_USEC (20 * USEC_PER_SEC)
/* An agent renews its lock at the beginning of a round, and writes its status at the end, at most this much later. */
#define AGENT_ROUND_S 20
#define NSEC_PER_SECOND (1000 * USEC_PER_SEC)

static const JsonField loss_fields[] = {
        JSON_STRING(NodeLoss, boot, "boot"),
        JSON_UINT(NodeLoss, agent_s, "agent"),
        JSON_UINT(NodeLoss, earliest_s, "earliest"),
        JSON_UINT(NodeLoss, left_s, "left", JSON_REQUIRED),
        JSON_UINT(NodeLoss, resources_ns, "resources"),
        JSON_STRINGS(NodeLoss, ha_guests, "ha-guests"),
        JSON_BOOL(NodeLoss, has_gap, "gap"),
        JSON_STRINGS(NodeLoss, old_guests, "old-guests"),
        JSON_BOOL(NodeLoss, had_lock, "had-lock"),
        { 0 },
};

void ha_facts_deinit(HaFacts *f)
{
        json_object_put(f->agent);
        json_object_put(f->manager);
        json_struct_deinit(loss_fields, &f->loss);
        *f = (HaFacts) { 0 };
}

/* --- reading HA's files, in the I/O thread */

typedef struct Observation {
        HaFacts *facts;
        uint64_t left_s;   /* since when this process has missed the node */
        bool saw_it_leave; /* this process has seen the node online, so `left_s` is the time of the loss */
        bool is_new;       /* the node was online since the last observation */
        bool is_late;      /* there was no observation just before this one */
} Observation;

/* A missing or empty file is no failure, and leaves *ret NULL. */
static int read_status(const char *path, json_object **ret)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        const int r = fs_read_file(path, FILE_SIZE_MAX, &text, &len);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return len == 0 ? 0 : json_parse(text, len, ret);
}

static bool is_ignored(const Section *resource)
{
        for (size_t i = 0; i < resource->n_pairs; i++)
                if (str_eq(resource->pairs[i].key, "state") && str_eq(resource->pairs[i].value, "ignored"))
                        return true;
        return false;
}

static int add_resources(const char *path, NodeLoss *loss)
{
        AUTO(section_edit_deinit) SectionEdit resources = { 0 };
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        const int r = fs_read_file(path, FILE_SIZE_MAX, &text, &len);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        TRY(section_edit_begin(&resources, text, len, 0));
        for (size_t i = 0; i < resources.file.n_sections; i++)
                if (!is_ignored(&resources.file.sections[i]))
                        strlist_append(&loss->ha_guests, resources.file.sections[i].id);
        return 0;
}

static void add_services(json_object *manager, NodeLoss *loss)
{
        json_object *services = json_get(manager, "service_status");

        if (!json_object_is_type(services, json_type_object))
                return;
        json_object_object_foreach (services, sid, service)
                if (service && strchr(sid, ':'))
                        strlist_append(&loss->ha_guests, strchr(sid, ':') + 1);
}

/*
 * Adds the guests whose configurations have been in that folder since before the loss. A move renews the file's time
 * in pmxcfs. In clusterfs it renews only the folder's, which counts in the moment after the loss.
 */
static void add_old_guests_in(const Observation *o, const char *folder)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        NodeLoss *loss = &o->facts->loss;
        const int r = fs_list_dir(folder, &files);
        FsSeen changed = { 0 };

        loss->has_gap |= r < 0 && r != -ENOENT;
        if (!o->is_late && fs_look(folder, &changed) >= 0 && changed.mtime_ns / NSEC_PER_SECOND >= loss->left_s)
                return;
        VEC_EACH (file, &files) {
                AUTO(freep) char *path = xasprintf("%s/%s", folder, *file);
                AUTO(freep) char *vmid = xstrndup(*file, strcspn(*file, "."));
                FsSeen seen = { 0 };

                if (!str_ends_with(*file, ".conf"))
                        continue;
                if (fs_look(path, &seen) < 0 || seen.mtime_ns / NSEC_PER_SECOND < loss->left_s)
                        strlist_append(&loss->old_guests, vmid);
        }
}

static void add_old_guests(const Core *c, const Observation *o)
{
        AUTO(freep) char *top = xasprintf("%s/nodes", c->paths.cluster);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const int r = fs_list_dir(top, &nodes);

        o->facts->loss.has_gap |= r < 0 && r != -ENOENT;
        VEC_EACH (node, &nodes) {
                AUTO(freep) char *machines = xasprintf("%s/%s/qemu-server", top, *node);
                AUTO(freep) char *containers = xasprintf("%s/%s/lxc", top, *node);

                if (str_eq(*node, o->facts->node))
                        continue;
                add_old_guests_in(o, machines);
                add_old_guests_in(o, containers);
        }
}

/* Continues `stored` if it is about the same loss, and otherwise begins the record of a new one. */
static void resume_loss(const Core *c, const Observation *o, json_object *stored, const char *boot,
                        uint64_t resources_ns)
{
        const uint64_t agent_s = json_get_uint(o->facts->agent, "timestamp", 0), lock_s = o->facts->lock_s;
        NodeLoss *loss = &o->facts->loss;
        const bool is_read = stored && !o->is_new && json_struct_read(loss_fields, stored, loss, NULL) >= 0;

        if (is_read && str_eq(loss->boot, boot) && loss->agent_s == agent_s) {
                loss->has_gap |= o->is_late && resources_ns != loss->resources_ns;
        } else if (is_read && !o->is_late) { /* the node's last writes have arrived after the loss was noticed */
                str_assign(&loss->boot, boot);
                loss->agent_s = agent_s;
        } else {
                json_struct_deinit(loss_fields, loss);
                *loss = (NodeLoss) { .boot = xstrdup(boot), .agent_s = agent_s, .left_s = o->left_s };
                loss->earliest_s = o->saw_it_leave ? o->left_s - 1 : agent_s + AGENT_ROUND_S;
                loss->has_gap = o->is_late && resources_ns / NSEC_PER_SECOND > agent_s;
                add_old_guests(c, o);
        }
        loss->had_lock |= lock_s + AGENT_ROUND_S >= agent_s && lock_s <= MIN(agent_s + AGENT_ROUND_S, loss->left_s);
        loss->resources_ns = resources_ns;
}

static bool is_of_last_boot(const Core *c, const HaFacts *f)
{
        AUTO(freep) char *path = NULL;
        FsSeen seen = { 0 };

        if (record_path(&c->paths, &fence_node_record_kind, f->node, &path) < 0 || fs_look(path, &seen) < 0)
                return false;
        return seen.mtime_ns / NSEC_PER_SECOND <= json_get_uint(f->agent, "timestamp", 0);
}

static int observe(Core *c, void *data, struct storaged_error *err)
{
        const Observation *o = data;
        HaFacts *f = o->facts;
        AUTO(freep) char *agent = xasprintf("%s/nodes/%s/lrm_status", c->paths.cluster, f->node);
        AUTO(freep) char *manager = xasprintf("%s/ha/manager_status", c->paths.cluster);
        AUTO(freep) char *resources = xasprintf("%s/ha/resources.cfg", c->paths.cluster);
        AUTO(freep) char *lock = xasprintf("%s/lock/ha_agent_%s_lock", c->paths.priv, f->node);
        AUTO_JSON *stored = NULL, *self = NULL, *record = NULL;
        FsSeen lock_seen = { 0 }, resources_seen = { 0 };

        (void) read_status(agent, &f->agent); /* without it, the node's watchdog does not count as armed */
        if (fs_look(lock, &lock_seen) >= 0)
                f->lock_s = lock_seen.mtime_ns / NSEC_PER_SECOND;
        (void) fs_look(resources, &resources_seen);
        (void) record_load(&c->paths, &fence_node_record_kind, f->node, &self, NULL);
        f->is_agent_of_last_boot = self && is_of_last_boot(c, f);
        (void) record_load(&c->paths, &node_loss_record_kind, f->node, &stored, NULL);
        resume_loss(c, o, stored, json_get_string(self, "boot") ?: "", resources_seen.mtime_ns);

        f->is_readable = read_status(manager, &f->manager) >= 0 && add_resources(resources, &f->loss) >= 0;
        add_services(f->manager, &f->loss);
        sorted_make_unique(&f->loss.ha_guests);
        record = json_struct_new(loss_fields, &f->loss);
        /* A full disk must not stop a failover. The next observation then begins anew. */
        if (!stored || !str_eq(json_text(record), json_text(stored)))
                f->loss.has_gap |=
                        record_store(&c->paths, &node_loss_record_kind, f->node, record, FENCE_NONE, err) < 0;
        return 0;
}

/* --- remembering when each node was last seen and last observed */

/* Returns this process's notes about the node: {"online": it was seen so, "new", "observed": CLOCK_MONOTONIC}. */
static json_object *get_notes(const Core *c, const char *node)
{
        GuestClaimModuleState *state = guest_claim_module_state(c);

        if (!state->lost_nodes)
                state->lost_nodes = json_empty_object();
        return json_ensure(state->lost_nodes, node, json_empty_object);
}

void pve_ha_end(Core *c)
{
        json_object_put(TAKE(guest_claim_module_state(c)->lost_nodes));
}

/* Returns when the node was lost. Returns 0 if it is online, is no member, or may have a quorum of its own. */
static uint64_t get_gone_usec(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && !membership_get_split_option(c->members) ? m->gone_usec : 0;
}

static Observation begin_observation(const Core *c, HaFacts *facts, uint64_t gone_usec)
{
        json_object *notes = get_notes(c, facts->node);
        const bool is_new = json_get_bool(notes, "new", false);
        const uint64_t last_usec = is_new ? gone_usec : json_get_uint(notes, "observed", 0);
        const Observation o = {
                .facts = facts,
                .left_s = (clock_usec(CLOCK_REALTIME) - (now_usec() - gone_usec)) / USEC_PER_SEC,
                .saw_it_leave = json_get_bool(notes, "online", false),
                .is_new = is_new,
                .is_late = last_usec == 0 || now_usec() - last_usec > BLINK_USEC,
        };

        JSON_SET(notes, J_BOOL01("new", false), J_UINT("observed", now_usec()));
        return o;
}

int job_pve_ha_observe(Job *j, const char *node, HaFacts *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const uint64_t gone_usec = get_gone_usec(c, node);
        Observation o;
        int r;

        if (gone_usec == 0)
                return 0;
        ret->node = node;
        o = begin_observation(c, ret, gone_usec);
        r = job_in_io_thread(j, observe, &o, err);
        if (r < 0 || get_gone_usec(c, node) != gone_usec)
                ha_facts_deinit(ret);
        return r;
}

static bool is_fenced_by_ha(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(ha_facts_deinit) HaFacts facts = { 0 };

        return job_pve_ha_observe(j, node, &facts, &ignored) >= 0 && claim_judge_ha(&facts) == HA_FENCED;
}

/* Whether Proxmox VE's HA may be at work. Its manager writes that file even if it has no guests. */
static bool may_have_pve_ha(const Core *c)
{
        AUTO(freep) char *path = xasprintf("%s/ha/manager_status", c->paths.cluster);

        return pve_is_host(c) || fs_glance_exists(path) != 0;
}

void pve_ha_add_evidence(Job *j, const ProofQuestion *q, Evidence *e)
{
        if (may_have_pve_ha(job_get_core(j)) && is_fenced_by_ha(j, q->node))
                e->was_reset = true;
}

/* --- following each lost node in the background */

static bool has_shared_group(const Config *config)
{
        for (size_t i = 0; config && i < config->n_storages; i++)
                if (config->storages[i]->is_shared &&
                    storage_has_trait(config->storages[i], STORAGED_TRAIT_GROUP_LOCKS))
                        return true;
        return false;
}

static int tell_dlm(Job *j, const char *node, struct storaged_error *err)
{
        const Member *m = membership_find(job_get_core(j)->members, node);
        char id[16];
        const ActionCall call = { .type = VOLUME_GROUP_PLUGIN,
                                  .action = "dlm-fenced",
                                  .args = &(struct storaged_pair) { "node-id", id },
                                  .n_args = 1 };

        if (!m || !has_shared_group(job_get_core(j)->config))
                return 0;
        (void) snprintf(id, sizeof(id), "%u", m->id);
        log_warning("node '%s' was fenced by Proxmox VE's HA; DLM no longer has to wait for it", node);
        return job_act_here(j, &call, NULL, err);
}

static int follow_node(Job *j, void *node, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const uint64_t gone_usec = get_gone_usec(c, node);

        if (gone_usec == 0)
                return 0;
        /* Without HA, one observation is enough: it notes which guests were on the other nodes. */
        if (!is_fenced_by_ha(j, node))
                return may_have_pve_ha(c) ? BACKGROUND_E_AGAIN : 0;
        if (json_get_uint(get_notes(c, node), "told-dlm", 0) == gone_usec)
                return BACKGROUND_E_AGAIN;
        JSON_SET(get_notes(c, node), J_UINT("told-dlm", gone_usec));
        TRY(tell_dlm(j, node, err));
        return BACKGROUND_E_AGAIN;
}

static const BackgroundTask node_background_task = {
        .name = "await-ha",
        .run = follow_node,
        .free_data = free,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
        .failure = "can't tell DLM that node '%s' is fenced",
};

static void on_members(Core *c, const BackgroundEvent *e)
{
        (void) e;
        MEMBER_EACH (m, c->members) {
                if (m->is_online)
                        JSON_SET(get_notes(c, m->name), J_BOOL01("online", true), J_BOOL01("new", true));
                if (get_gone_usec(c, m->name) == 0 || background_task_has(c, &node_background_task, m->name))
                        continue;
                if (!c->is_passive)
                        (void) background_task_add(c, &node_background_task, m->name, xstrdup(m->name));
        }
}

const BackgroundTask pve_ha_background_task = { .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS, .on_event = on_members };
