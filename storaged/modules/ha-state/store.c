/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes HA's configuration and records in the cluster directory. The files refer to nodes by name, and the
 * structs in memory by index. A node that was removed from the cluster gets the index HA_NONE.
 */
#include "modules/ha-state/store.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/sorted.h"
#include "base/textfile.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/oversize.h"
#include "core/job/record.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/module-state.h"
#include "modules/ha-state/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-struct.h"

const char *const ha_mode_names[HA_DISARMED_IGNORE + 1] = { "armed", "freeze", "ignore" };
const char *const ha_node_state_names[HA_NODE_LEFT + 1] = { "new", "up", "down", "left" };
const char *const ha_shutdown_names[HA_SHUTDOWN_MIGRATE + 1] = { "none", "freeze", "failover", "migrate" };

typedef struct StoredMode {
        enum ha_mode mode;
} StoredMode;

typedef struct StoredNode {
        HaNodeRecord r;
        StrList can_fence;
} StoredNode;

typedef struct StoredRecord {
        HaRecord r;
        char *owner, *target, *wish, *home, *origin, *rescued_from;
        StrList tried, lacking;
} StoredRecord;

static const JsonField mode_fields[] = { JSON_ENUM(StoredMode, mode, "mode", ha_mode_names, JSON_REQUIRED), { 0 } };

static const JsonField node_fields[] = {
        JSON_UINT(StoredNode, r.number, "number", JSON_REQUIRED),
        JSON_ENUM(StoredNode, r.state, "state", ha_node_state_names, JSON_REQUIRED),
        JSON_CHARS(StoredNode, r.boot_id, "boot"),
        JSON_UINT(StoredNode, r.boots, "boots"),
        JSON_UINT(StoredNode, r.watchdog_s, "watchdog"),
        JSON_BOOL(StoredNode, r.is_on_standby, "standby"),
        JSON_BOOL(StoredNode, r.is_in_maintenance, "maintenance"),
        JSON_ENUM(StoredNode, r.shutdown, "shutdown", ha_shutdown_names),
        JSON_BOOL(StoredNode, r.is_freeze_brief, "brief-freeze"),
        JSON_BOOL(StoredNode, r.is_evacuated, "evacuated"),
        JSON_ENUM(StoredNode, r.proof, "proof", ha_proof_names),
        JSON_UINT(StoredNode, r.fences, "fences"),
        JSON_UINT(StoredNode, r.fenced_s[0], "fenced-1"),
        JSON_UINT(StoredNode, r.fenced_s[1], "fenced-2"),
        JSON_UINT(StoredNode, r.fenced_s[2], "fenced-3"),
        JSON_STRINGS(StoredNode, can_fence, "can-fence"),
        { 0 },
};

static const JsonField record_fields[] = {
        JSON_UINT(StoredRecord, r.number, "number", JSON_REQUIRED),
        JSON_UINT(StoredRecord, r.order, "order", JSON_REQUIRED),
        JSON_ENUM(StoredRecord, r.state, "state", ha_state_names, JSON_REQUIRED),
        JSON_STRING(StoredRecord, owner, "owner"),
        JSON_STRING(StoredRecord, target, "target"),
        JSON_STRING(StoredRecord, wish, "wish"),
        JSON_STRING(StoredRecord, home, "home"),
        JSON_STRING(StoredRecord, origin, "origin"),
        JSON_STRING(StoredRecord, rescued_from, "rescued-from"),
        JSON_UINT(StoredRecord, r.rescued_fence, "rescued-fence"),
        JSON_UINT(StoredRecord, r.published_s, "published"),
        JSON_UINT(StoredRecord, r.lost_s, "lost"),
        JSON_BOOL(StoredRecord, r.was_stopped_at_loss, "stopped-at-loss"),
        JSON_UINT(StoredRecord, r.boots, "boots"),
        JSON_STRINGS(StoredRecord, tried, "tried"),
        JSON_STRINGS(StoredRecord, lacking, "lacking"),
        JSON_UINT(StoredRecord, r.restarts, "restarts"),
        JSON_UINT(StoredRecord, r.relocations, "relocations"),
        JSON_UINT(StoredRecord, r.failed_moves, "failed-moves"),
        JSON_INT(StoredRecord, r.stop_timeout_s, "stop-timeout", JSON_REQUIRED),
        JSON_BOOL(StoredRecord, r.is_requested_target_live, "wish-live"),
        JSON_BOOL(StoredRecord, r.is_commanded, "commanded"),
        JSON_BOOL(StoredRecord, r.is_evacuating, "evacuating"),
        JSON_BOOL(StoredRecord, r.is_queued, "queued"),
        JSON_BOOL(StoredRecord, r.is_guarded, "guarded"),
        JSON_BOOL(StoredRecord, r.is_released, "released"),
        JSON_BOOL(StoredRecord, r.is_unstoppable, "unstoppable"),
        { 0 },
};

void ha_store_deinit(HaStore *s)
{
        if (s->lock)
                (void) cluster_lock_release(s->lock);
        for (size_t i = 0; s->can_fence && i < s->names.n; i++)
                strlist_deinit(&s->can_fence[i]);
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                free(s->texts[i]);
        free(s->can_fence);
        free(s->nodes);
        free(s->records);
        ha_policy_deinit(&s->policy);
        ha_config_deinit(&s->config);
        strlist_deinit(&s->names);
        VEC_EACH (o, &s->orphans)
                free(o->name);
        VEC_DEINIT(&s->orphans);
        *s = (HaStore) { 0 };
}

/* --- loading HA's configuration and records from the cluster directory */

typedef struct Loading {
        HaStore *store;
        const char *only; /* the one resource that is wanted; or NULL */
        bool is_off;
        const StrList *offline; /* the names of the offline nodes */
} Loading;

/* Reads a record into a struct, which stays zeroed if the record is missing. */
static int load_struct(const Paths *p, const RecordKind *kind, const char *name, const JsonField *fields, void *ret,
                       struct storaged_error *err)
{
        AUTO_JSON *o = NULL;
        int r;

        TRY(record_load(p, kind, name, &o, err));
        if (!o)
                return 0;
        r = json_struct_read(fields, o, ret, NULL);
        if (r == -ENOMEM)
                return error_oom(err);
        return r < 0 ? record_damaged(p, kind, name, err) : 0;
}

/* The texts are edited and compared as strings, so UTF-16 must be converted first. */
static int convert_to_utf8(char **text, size_t len)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;

        TRY(textfile_read(*text, len, 0, &file));
        str_assign(text, file.text);
        return 0;
}

static int load_text(const Paths *p, HaStore *s, enum ha_file file, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/%s", p->cluster, ha_file_names[file]);
        size_t len = 0;
        int r = file_cache_read(path, RECORD_SIZE_MAX, &s->texts[file], &len);

        if (oversize_note(ha_file_names[file], r, RECORD_SIZE_MAX, err) < 0)
                return r;
        if (r >= 0)
                r = ha_config_parse(&s->config, file, s->texts[file], len);
        if (r >= 0 && strlen(s->texts[file]) < len)
                r = convert_to_utf8(&s->texts[file], len);
        if (r >= 0 || r == -ENOENT || r == -ENOTDIR)
                return 0;
        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), ha_file_names[file], fs_strerror(r));
}

static int find_node(const HaStore *s, const char *name)
{
        return name ? ha_policy_find_node(&s->policy, name) : HA_NONE;
}

static int load_record(const Paths *p, const HaStore *s, const char *name, HaRecord *record, struct storaged_error *err)
{
        StoredRecord stored = { 0 };
        int r = load_struct(p, &ha_guest_record_kind, name, record_fields, &stored, err);

        if (r >= 0 && stored.r.state != HA_STATE_NEW) {
                *record = stored.r;
                record->owner = find_node(s, stored.owner);
                record->target = find_node(s, stored.target);
                record->wish = find_node(s, stored.wish);
                record->home = find_node(s, stored.home);
                record->origin = find_node(s, stored.origin);
                record->rescued_from = find_node(s, stored.rescued_from);
                for (size_t i = 0; i < stored.tried.n; i++)
                        record->tried |= ha_node_bit(find_node(s, stored.tried.items[i]));
                for (size_t i = 0; i < stored.lacking.n; i++)
                        record->lacking |= ha_node_bit(find_node(s, stored.lacking.items[i]));
        }
        json_struct_deinit(record_fields, &stored);
        return r;
}

static int add_orphan(const Paths *p, const Loading *l, const char *name, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        HaStore *s = l->store;
        HaOrphan o = { .record = HA_RECORD_INIT };
        HaOrphanFacts f = { .is_domain = str_skip(name, ha_type_names[HA_TYPE_VM]),
                            .has_mistakes = s->config.ignored[HA_FILE_RESOURCES].n > 0 };

        if (load_record(p, s, name, &o.record, &why) < 0 && why.code != -EBADMSG)
                return error_quote(err, why.code, &why, "%s", why.text);
        f.is_owner_lost = o.record.owner != HA_NONE && strlist_has(l->offline, s->names.items[o.record.owner]);
        f.is_defined_here = f.is_owner_lost && !o.record.is_released && ha_is_defined_here(p, name);
        o.fate = ha_judge_orphan(&o.record, &f);
        if (o.fate != HA_ORPHAN_KEEP) {
                VEC_APPEND(&s->orphans, o);
                str_assign(&s->orphans.items[s->orphans.n - 1].name, name);
        }
        return 0;
}

static int find_orphans(const Paths *p, const Loading *l, StrList *used, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;

        TRY(record_list_names(p, &ha_guest_record_kind, &all, err));
        strlist_sort(used);
        for (size_t i = 0; i < all.n; i++)
                if (!sorted_has(used, all.items[i]))
                        TRY(add_orphan(p, l, all.items[i], err));
        return 0;
}

static int load_records(const Paths *p, const Loading *l, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList used = STRLIST_INIT;
        HaStore *s = l->store;
        const char *only = l->only;
        int wanted = only ? ha_store_find(s, only) : HA_NONE;

        for (int i = 0; i < s->policy.n_resources; i++) {
                AUTO(freep) char *name = NULL;
                struct storaged_error why = STORAGED_ERROR_INIT;

                s->records[i] = HA_RECORD_INIT;
                if (only && i != wanted)
                        continue;
                if (record_name(s->policy.resources[i].section->id, &name) < 0)
                        return error_oom(err);
                strlist_append(&used, name);
                if (load_record(p, s, name, &s->records[i], &why) < 0 && (only || why.code != -EBADMSG))
                        return error_quote(err, why.code, &why, "%s", why.text);
        }
        return only ? 0 : find_orphans(p, l, &used, err);
}

int ha_store_read_node(const Paths *p, const char *node, HaNodeRecord *ret, StrList *ret_can_fence,
                       struct storaged_error *err)
{
        StoredNode stored = { 0 };
        int r = load_struct(p, &ha_node_record_kind, node, node_fields, &stored, err);

        *ret = stored.r;
        *ret_can_fence = stored.can_fence;
        return r;
}

static int load_nodes(const Paths *p, HaStore *s, struct storaged_error *err)
{
        StoredMode mode = { 0 };

        TRY(load_struct(p, &ha_mode_record_kind, NULL, mode_fields, &mode, err));
        s->mode = mode.mode;
        for (size_t i = 0; i < s->names.n; i++)
                TRY(ha_store_read_node(p, s->names.items[i], &s->nodes[i], &s->can_fence[i], err));
        return 0;
}

/*
 * Keeps the domain name of a resource whose owner has confirmed the guest, whatever resources.cfg says now. Otherwise a
 * typo in that file would make HA lose track of a running guest.
 */
static int pin_domain(const Paths *p, HaStore *s, HaSection *resource, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *name = NULL, *domain = NULL;
        HaRecord record = HA_RECORD_INIT;
        int r;

        if (resource->type != HA_TYPE_VM)
                return 0;
        r = record_name(resource->id, &name) < 0 ? error_oom(&why) : ha_read_published_name(p, name, &domain, &why);
        if (r >= 0 && domain && !str_eq(domain, ha_resource_get_name(resource)))
                r = load_record(p, s, name, &record, &why);
        if (r < 0 && r != -EBADMSG)
                return error_quote(err, r, &why, "%s", why.text);
        if (!record.is_guarded)
                return 0;
        str_assign(&resource->domain, domain);
        if (ignored_add(
                    &s->policy.ignored[HA_FILE_RESOURCES], resource->line,
                    MSG(DOMAIN_STAYS_CORRECT_SECTION,
                        "the domain of %s stays '%s': correct the section, or remove the resource and add it again"),
                    resource->id, domain) < 0)
                return error_oom(err);
        return 0;
}

/*
 * Calls pin_domain() for all resources. If only one resource is wanted, and it still has the wanted name after
 * pin_domain(), the other resources are skipped.
 */
static int pin_domains(const Paths *p, const Loading *l, struct storaged_error *err)
{
        HaStore *s = l->store;
        HaSections *all = &s->config.files[HA_FILE_RESOURCES];
        int wanted = l->only ? ha_store_find(s, l->only) : HA_NONE;

        if (wanted != HA_NONE) {
                TRY(pin_domain(p, s, &all->items[s->policy.resources[wanted].section - all->items], err));
                if (ha_store_find(s, l->only) == wanted)
                        return 0;
        }
        VEC_EACH (resource, all)
                TRY(pin_domain(p, s, resource, err));
        return 0;
}

static void report_ignored(const HaStore *s, enum ha_file file)
{
        AUTO(ignored_deinit) IgnoredLines all = { 0 };

        VEC_EACH (line, &s->config.ignored[file])
                (void) ignored_add(&all, line->line, "%s", line->text);
        VEC_EACH (line, &s->policy.ignored[file])
                (void) ignored_add(&all, line->line, "%s", line->text);
        ignored_report(ha_file_names[file], &all);
}

static int load(Core *c, void *data, struct storaged_error *err)
{
        const Loading *l = data;
        AUTO(file_scan_end) FileScan scan = l->is_off || l->only ? (FileScan) { 0 } : file_scan_begin();
        HaStore *s = l->store;
        bool is_done;

        if (!l->is_off)
                TRY(load_text(&c->paths, s, HA_FILE_RESOURCES, err));
        is_done = l->is_off || (l->only && s->config.files[HA_FILE_RESOURCES].n == 0);
        if (!is_done) {
                TRY(load_text(&c->paths, s, HA_FILE_GROUPS, err));
                TRY(load_text(&c->paths, s, HA_FILE_RULES, err));
        }
        /*
         * Skip the policy if there are too many nodes but no resources: HA's limit on nodes must not keep a cluster
         * without HA from starting its guests.
         */
        if (s->names.n <= HA_NODES_MAX || s->config.files[HA_FILE_RESOURCES].n > 0)
                TRY(ha_policy_init(&s->policy, &s->config, (const char *const *) s->names.items, s->names.n, err));
        TRY(pin_domains(&c->paths, l, err));
        for (enum ha_file i = 0; !l->only && i < HA_FILE_MAX; i++)
                report_ignored(s, i);
        s->nodes = xcalloc(s->names.n + 1, sizeof(*s->nodes));
        s->can_fence = xcalloc(s->names.n + 1, sizeof(*s->can_fence));
        s->records = calloc((size_t) s->policy.n_resources + 1, sizeof(*s->records));
        if (!s->records)
                return error_oom(err);
        if (is_done)
                return 0;
        TRY(load_nodes(&c->paths, s, err));
        return load_records(&c->paths, l, err);
}

static int load_store(Job *j, HaStore *s, const char *only, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r;

        if (c->is_stopping) /* a file system that hangs must not delay the stop */
                return error_set(err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        MEMBER_EACH (m, c->members) {
                strlist_append(&s->names, m->name);
                if (!m->is_online && !m->is_local)
                        strlist_append(&offline, m->name);
        }
        strlist_sort(&s->names);
        r = job_in_io_thread(j, load, &(Loading) { s, only, schema_is_beside_pve(c->schema), &offline }, err);
        s->self = r < 0 ? HA_NONE : find_node(s, c->node);
        if (r >= 0 && s->self == HA_NONE && s->policy.n_resources > 0)
                return error_set(
                        err, -EAGAIN,
                        MSG(NODE_NOT_AMONG_MEMBERS_CLUSTER, "node '%s' is not among the members of the cluster"),
                        c->node);
        return r;
}

int job_ha_store_load(Job *j, HaStore *ret, struct storaged_error *err)
{
        return load_store(j, ret, NULL, err);
}

int job_ha_store_lock(Job *j, HaStore *ret, struct storaged_error *err)
{
        TRY(job_lock(j, HA_LOCK, false, HA_LOCK_WAIT_USEC, &ret->lock, err));
        return load_store(j, ret, NULL, err);
}

int job_ha_store_load_one(Job *j, const char *name, HaStore *ret, int *ret_resource, struct storaged_error *err)
{
        int i, identity = HA_IDENTITY_UNKNOWN;
        const char *id;

        TRY(load_store(j, ret, name, err));
        i = ha_store_find(ret, name);
        id = i == HA_NONE ? NULL : ret->policy.resources[i].section->id;
        if (id && !str_eq(id, name)) {
                const HaRecord *owned = ret->records[i].owner == ret->self ? &ret->records[i] : NULL;

                identity = TRY(job_ha_identify(j, id, name, owned, err));
        }
        *ret_resource = identity == HA_IDENTITY_NAME_CONFLICT ? HA_NONE : i;
        return 0;
}

/* --- writing and removing the records of nodes and resources */

static int write_struct(Job *j, const HaStore *s, const RecordKind *kind, const char *name, const JsonField *fields,
                        const void *data, struct storaged_error *err)
{
        AUTO_JSON *o = json_struct_new(fields, data);

        assert(s->lock);
        return o ? job_record_write(j, kind, name, o, s->lock, err) : error_oom(err);
}

int job_ha_store_write_node(Job *j, const HaStore *s, int node, const HaNodeRecord *record, struct storaged_error *err)
{
        const StoredNode stored = { *record, s->can_fence[node] };

        return write_struct(j, s, &ha_node_record_kind, s->names.items[node], node_fields, &stored, err);
}

static char *get_node(const HaStore *s, int node)
{
        return node == HA_NONE ? NULL : s->names.items[node];
}

static int write_record(Job *j, const HaStore *s, const char *name, const HaRecord *record, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList tried = STRLIST_INIT, lacking = STRLIST_INIT;
        StoredRecord stored = { .r = *record,
                                .owner = get_node(s, record->owner),
                                .target = get_node(s, record->target),
                                .wish = get_node(s, record->wish),
                                .home = get_node(s, record->home),
                                .origin = get_node(s, record->origin),
                                .rescued_from = record->rescued_fence > 0 ? get_node(s, record->rescued_from) : NULL };

        HA_EACH_NODE (node, record->tried) {
                strlist_append(&tried, s->names.items[node]);
                if (record->lacking & ha_node_bit(node))
                        strlist_append(&lacking, s->names.items[node]);
        }
        stored.tried = tried;
        stored.lacking = lacking;
        return write_struct(j, s, &ha_guest_record_kind, name, record_fields, &stored, err);
}

int job_ha_store_write_record(Job *j, const HaStore *s, int resource, const HaRecord *record,
                              struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;

        if (record_name(s->policy.resources[resource].section->id, &name) < 0)
                return error_oom(err);
        return write_record(j, s, name, record, err);
}

int job_ha_store_write_mode(Job *j, const HaStore *s, enum ha_mode mode, struct storaged_error *err)
{
        return write_struct(j, s, &ha_mode_record_kind, NULL, mode_fields, &(StoredMode) { mode }, err);
}

/*
 * Removes a resource's files. The resource's record is removed last, because the cleanup after a crash finds the other
 * files through it.
 */
static int forget(Job *j, const HaStore *s, const char *name, struct storaged_error *err)
{
        TRY(job_record_remove(j, &ha_definition_record_kind, name, s->lock, err));
        TRY(job_record_remove(j, &ha_link_record_kind, name, s->lock, err));
        TRY(job_record_remove(j, &ha_profile_record_kind, name, s->lock, err));
        return job_record_remove(j, &ha_guest_record_kind, name, s->lock, err);
}

int job_ha_store_forget(Job *j, const HaStore *s, const char *id, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;

        return record_name(id, &name) < 0 ? error_oom(err) : forget(j, s, name, err);
}

int job_ha_store_reconcile_orphans(Job *j, const HaStore *s, struct storaged_error *err)
{
        VEC_EACH (o, &s->orphans) {
                HaRecord released = HA_RECORD_INIT;

                released.number = o->record.number + 1;
                released.order = o->record.order + 1;
                released.owner = o->record.owner;
                released.state = HA_STATE_IGNORED;
                released.is_released = true;
                if (o->fate == HA_ORPHAN_FORGET)
                        TRY(forget(j, s, o->name, err));
                else
                        TRY(write_record(j, s, o->name, &released, err));
        }
        return 0;
}

/* --- looking up resources in a loaded store */

const char *ha_resource_get_name(const HaSection *resource)
{
        return resource->domain ?: strchr(resource->id, ':') + 1;
}

int ha_store_find(const HaStore *s, const char *name)
{
        int found = s->policy.n_resources > 0 ? ha_policy_find_resource(&s->policy, name) : HA_NONE;

        for (int i = 0; found == HA_NONE && i < s->policy.n_resources; i++) {
                const HaSection *resource = s->policy.resources[i].section;

                if (resource->type == HA_TYPE_VM && str_eq(ha_resource_get_name(resource), name))
                        found = i;
        }
        return found;
}

bool ha_store_is_managed(const HaStore *s, int resource)
{
        return s->policy.resources[resource].section->request != HA_REQUEST_IGNORED &&
               !s->records[resource].is_released;
}

void ha_store_list_owned(const HaStore *s, const char *node, StrList *ret)
{
        int index = find_node(s, node);

        for (int i = 0; index != HA_NONE && i < s->policy.n_resources; i++)
                if (ha_store_is_managed(s, i) && (s->records[i].owner == index || s->records[i].target == index))
                        strlist_append(ret, s->policy.resources[i].section->id);
}

int job_ha_store_list_owned(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };

        if (ha_is_used(job_get_core(j)))
                TRY(job_ha_store_load(j, &s, err));
        ha_store_list_owned(&s, node, ret);
        return 0;
}

bool ha_store_has_same_policy(const HaStore *a, const HaStore *b)
{
        bool is_same = a->names.n == b->names.n;

        for (size_t i = 0; is_same && i < a->names.n; i++)
                is_same = str_eq(a->names.items[i], b->names.items[i]);
        for (size_t i = 0; is_same && i < HA_FILE_MAX; i++)
                is_same = str_eq(a->texts[i], b->texts[i]);
        return is_same;
}

/* --- tracking whether the cluster has any HA resources */

bool ha_is_used(const Core *c)
{
        return ha_state_module_state(c)->is_ha_used;
}

static int load_resources(Core *c, void *data, struct storaged_error *err)
{
        return load_text(&c->paths, data, HA_FILE_RESOURCES, err);
}

/*
 * Releases or deletes the stored records of resources that are no longer configured. Every node does this, not just the
 * HA manager: there is no manager once the last resource is gone, and a manager can't see which guests are defined on
 * this node.
 */
static int reconcile_orphans(Job *j, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore seen = { 0 }, s = { 0 };

        TRY(job_ha_store_load(j, &seen, err));
        if (seen.orphans.n == 0)
                return 0;
        TRY(job_ha_store_lock(j, &s, err));
        return job_ha_store_reconcile_orphans(j, &s, err);
}

static int read_use(Job *j, void *data, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        Core *c = job_get_core(j);

        if (!schema_is_beside_pve(c->schema))
                TRY(job_in_io_thread(j, load_resources, &s, err));
        (void) data;
        if (ha_state_module_state(c)->is_ha_used != (s.config.files[HA_FILE_RESOURCES].n > 0)) {
                ha_state_module_state(c)->is_ha_used = !ha_state_module_state(c)->is_ha_used;
                background_tasks_notify(c,
                                        &(BackgroundEvent) { WAKE_ON_FILE, .path = ha_file_names[HA_FILE_RESOURCES] });
        }
        return MODULE_CALL(has_ha_agent, false, c) ||
                               (!ha_state_module_state(c)->is_ha_used && s.texts[HA_FILE_RESOURCES])
                       ? reconcile_orphans(j, err)
                       : 0;
}

const BackgroundTask ha_use_background_task = {
        .name = "ha",
        .id = "use",
        .wake_on = WAKE_ON_READY,
        .files = WATCHED_FILES("ha", "ha/resources.cfg"),
        .run = read_use,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 8 * USEC_PER_SEC,
};
