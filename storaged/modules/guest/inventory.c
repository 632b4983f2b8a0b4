/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the inventory, the list of the cluster's guests and their disks. Every node that can reach the storage is
 * asked, because a guest may use a volume without a lease.
 */
#include "modules/guest/inventory.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/releases.h"
#include "core/nodes/running.h"
#include "modules/guest/configs.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory-index.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

const char *const inventory_depths[] = {
        [INVENTORY_PROCESSES] = "processes", [INVENTORY_VISIBLE] = "visible", [INVENTORY_ALL] = "all", NULL
};

const char *const inventory_parts[] = {
        [INVENTORY_WHOLE] = "all", [INVENTORY_BEFORE_LOCK] = "libvirt", [INVENTORY_UNDER_LOCK] = "others", NULL
};

void inventory_deinit(Inventory *v)
{
        inventory_index_drop(v);
        INVENTORY_EACH (g, v)
                guest_deinit(g);
        VEC_DEINIT(&v->guests);
        for (size_t i = 0; i < v->overlays.n; i++)
                disk_ref_deinit(&v->overlays.items[i]);
        VEC_DEINIT(&v->overlays);
        VEC_EACH (ha, &v->ha_volumes) {
                free(ha->volid);
                free(ha->resource);
                free(ha->name);
                free(ha->owner);
        }
        VEC_DEINIT(&v->ha_volumes);
}

int inventory_add(Inventory *v, Guest *g)
{
        VEC_APPEND(&v->guests, *g);
        *g = (Guest) { 0 };
        return 0;
}

bool inventory_has_guest_with(const Inventory *v, const char *volid)
{
        INVENTORY_EACH_WITH_VOLUME (g, v, volid)
                if (g->owner != GUEST_NONE && guest_find_disk_ref(g, volid))
                        return true;
        return false;
}

int inventory_add_json(Inventory *v, json_object *guests)
{
        for (size_t i = 0; i < json_count_rows(guests); i++) {
                AUTO(guest_deinit) Guest g = { 0 };

                TRY(guest_from_json(json_get_row(guests, i), &g));
                if (!g.id)
                        TRY(guest_set_id(&g));
                TRY(inventory_add(v, &g));
        }
        return 0;
}

bool inventory_has_file(const Core *c, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, name);

        return access(path, F_OK) == 0;
}

const Guest *inventory_find_configured(const Inventory *v, const char *volid, const char *node)
{
        const Guest *found = NULL;

        INVENTORY_EACH_WITH_VOLUME (g, v, volid)
                GUEST_EACH_DISK_REF (n, g) {
                        if (node && !str_eq(g->node, node))
                                continue;
                        if (!n->is_configured || !disk_ref_is_on(n, volid))
                                continue;
                        if (n->is_drive && disk_ref_is_current(n))
                                return g;
                        found = found ?: g;
                }
        return found;
}

const Guest *inventory_find_user(const Inventory *v, const char *volid, const char *node)
{
        INVENTORY_EACH_WITH_VOLUME (g, v, volid) {
                const DiskRef *n = !node || str_eq(g->node, node) ? guest_find_disk_ref(g, volid) : NULL;

                if (n && disk_ref_is_in_use(g, n))
                        return g;
        }
        return NULL;
}

const Guest *inventory_find_named(const Inventory *v, const char *name)
{
        const Guest *by_id = NULL, *by_name = NULL;

        INVENTORY_EACH_WITH_NAME (g, v, name) {
                if (str_eq(g->id, name) && !(by_id && by_id->is_running))
                        by_id = g;
                if (guest_has_name(g, name) && !(by_name && by_name->is_running))
                        by_name = g;
        }
        return by_id ?: by_name;
}

/*
 * Marks a guest whose node was not asked. Its paths get an unknown role, since only its own node can map a path to a
 * volume.
 */
static void mark_unasked(Guest *g)
{
        g->is_unasked = true;
        GUEST_EACH_DISK_REF (n, g)
                if (!n->volid)
                        n->role = DISK_REF_UNKNOWN;
}

int job_inventory_of_configs(Job *j, const char *volid, Inventory *ret, struct storaged_error *err)
{
        size_t first = ret->guests.n;
        int r = job_read_configs_naming(j, NULL, volid, ret, err);

        for (size_t i = first; i < ret->guests.n; i++)
                mark_unasked(&ret->guests.items[i]);
        return r;
}

/* --- asking the other nodes for their guests */

typedef struct Asking {
        const InventoryQuery *query;
        StrList nodes;    /* the nodes that are still to be asked */
        StrList answered; /* the nodes that have answered, including this node */
        StrList unsure; /* nodes whose cluster file system hangs or is down, and that know only their running guests */
        StrList absent; /* members that don't have the storage */
        Inventory running; /* the running guests of online nodes that don't answer, from their records */
        bool is_shared;
} Asking;

static void asking_deinit(Asking *a)
{
        strlist_deinit(&a->nodes);
        strlist_deinit(&a->answered);
        strlist_deinit(&a->absent);
        strlist_deinit(&a->unsure);
        inventory_deinit(&a->running);
}

static void choose_nodes(const Core *c, Asking *a)
{
        const InventoryQuery *q = a->query;
        char id[STORAGE_ID_MAX] = "";
        const char *volname;
        const StorageConfig *s;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        strlist_append(&a->answered, c->node);

        if (q->volid)
                (void) volid_split(q->volid, id, &volname, NULL);
        s = config_find(c->config, q->storage ?: id);
        a->is_shared = !s || s->is_shared || q->node;
        for (const Member *m = members; a->is_shared && m < members + n; m++) {
                if (m->is_local || (q->node && !str_eq(m->name, q->node)))
                        continue;
                const bool lacks_storage = s && s->nodes.n > 0 && !strlist_has(&s->nodes, m->name);
                if (!q->node && lacks_storage)
                        strlist_append(&a->absent, m->name);
                else if (m->is_online)
                        strlist_append(&a->nodes, m->name);
        }
}

/*
 * Also asks the nodes without the storage whose configurations name the volume. A guest goes on running when its node
 * is taken out of the storage's `nodes`.
 */
static int recall_absent_nodes(Job *j, Asking *a, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList absent = a->absent;
        int r = 0;

        a->absent = STRLIST_INIT;
        for (size_t i = 0; i < absent.n; i++) {
                AUTO(inventory_deinit) Inventory confs = { 0 };
                const char *node = absent.items[i];

                r = TRY(a->query->volid ? job_read_configs(j, node, &confs, err) : 0);
                strlist_append(confs.guests.n > 0 && inventory_find_configured(&confs, a->query->volid, NULL)
                                       ? &a->nodes
                                       : &a->absent,
                               node);
        }
        return r;
}

/* Adds the node's record of running guests in place of its answer. Returns 1, or 0 if there is no usable record. */
static int add_running(Job *j, Asking *a, const char *node, int error)
{
        AUTO_JSON *rows = job_running_stand_in(j, node, error);
        size_t first = a->running.guests.n;

        TRY(inventory_add_json(&a->running, rows));
        for (size_t i = first; i < a->running.guests.n; i++)
                str_assign(&a->running.guests.items[i].node, node);
        return rows != NULL;
}

static int skip_late_nodes(Job *j, Asking *a, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList all = a->nodes;

        a->nodes = STRLIST_INIT;
        VEC_EACH (node, &all) {
                int r = running_is_late(job_get_core(j), *node) ? add_running(j, a, *node, -ETIMEDOUT) : 0;

                if (r < 0)
                        return error_oom(err);
                if (r == 0)
                        strlist_append(&a->nodes, *node);
        }
        return 0;
}

/*
 * Returns 1 if the lists of guests that the node has published can replace its missing answer. For an online node, the
 * guests' configuration files alone are not enough, because it may run guests without such a file.
 */
static int do_records_count(Job *j, Asking *a, const char *node, int error)
{
        const Member *m = membership_find(job_get_core(j)->members, node);

        if (!m || !m->is_online)
                return 1;
        return add_running(j, a, node, error) ?: a->query->trusts_configs;
}

static int fail_to_list(Job *j, const NodeAnswer *answer, struct storaged_error *err)
{
        TRY(release_check(job_get_core(j), answer->node, err));
        return error_quote(err, answer->err.code, &answer->err,
                           MSG(CANNOT_LIST_GUESTS_NODE, "can't list the guests of node %s: %s"), answer->node,
                           answer->err.text);
}

/* Whether the node has answered that its cluster file system hangs, or does not run. */
static bool lacks_cluster_fs(const Core *c, const NodeAnswer *answer)
{
        if (answer->own_code != 0)
                return answer->own_code == -ETIMEDOUT || answer->own_code == -ENOTCONN;
        /* A node of 0.6.0 sends only the text. */
        return release_is_before(c, answer->node, "0.7.0") &&
               (strstr(answer->err.text, fs_strerror(-ETIMEDOUT)) || strstr(answer->err.text, fs_strerror(-ENOTCONN)));
}

static int ask_nodes(Job *j, Asking *a, const char *path, Inventory *v, struct storaged_error *err)
{
        EverywhereCall ask = { .nodes = (const char *const *) a->nodes.items, .method = "GET", .path = path };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = a->nodes.n > 0 ? job_ask(j, &ask, &answers, err) : 0;

        if (answers.n == 0)
                return r;
        for (const NodeAnswer *answer = answers.items; answer < answers.items + answers.n; answer++) {
                int code = answer->err.code;

                if (code >= 0) {
                        strlist_append(&a->answered, answer->node);
                        r = inventory_add_json(v, answer->data);
                } else if (lacks_cluster_fs(job_get_core(j), answer)) {
                        strlist_append(&a->unsure, answer->node);
                        r = 0;
                } else if ((r = do_records_count(j, a, answer->node, code)) == 0) {
                        return fail_to_list(j, answer, err);
                }
                if (r < 0)
                        return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        return 0;
}

/*
 * Asks the nodes without a working cluster file system for their running guests. They can't report their stopped
 * guests, so for those they are treated like nodes that don't answer.
 */
static int ask_unsure_nodes(Job *j, Asking *a, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        EverywhereCall ask = { .nodes = (const char *const *) a->unsure.items, .method = "GET" };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        if (a->unsure.n == 0)
                return 0;
        strbuf_addf(&path, "/guests?depth=processes%s", a->query->with_others ? "&others=1" : "");
        if (a->query->volid)
                everywhere_add_param(&path, "volume", a->query->volid);
        ask.path = path.data;
        r = strbuf_error(&path) < 0 ? error_oom(err) : job_ask(j, &ask, &answers, err);
        VEC_EACH (answer, &answers) {
                if (answer->err.code < 0)
                        return fail_to_list(j, answer, err);
                if (inventory_add_json(&a->running, answer->data) < 0)
                        return error_oom(err);
        }
        return r;
}

static int list_nodes(Core *c, void *names, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/nodes", c->paths.cluster);
        int r = fs_list_dir(path, names);

        return r >= 0 || r == -ENOENT || r == -ENOTDIR
                       ? 0
                       : error_set(err, r, "can't list %s/nodes: %s", c->paths.cluster, fs_strerror(r));
}

static bool is_silent(const Asking *a, const char *node)
{
        return !strlist_has(&a->answered, node) && !strlist_has(&a->absent, node) &&
               (!a->query->node || str_eq(a->query->node, node));
}

/*
 * Adds the published libvirt guests of members that don't answer. Former members are left out because, unlike a
 * <vmid>.conf, a libvirt definition leaves the cluster with its node.
 */
static int add_silent_domains(Job *j, const Asking *a, Inventory *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList silent = STRLIST_INIT;

        MEMBER_EACH (m, job_get_core(j)->members)
                if (is_silent(a, m->name))
                        strlist_append(&silent, m->name);
        return job_add_published_guests(j, &silent, v, err);
}

static int add_silent_nodes(Job *j, Asking *a, Inventory *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        size_t first = v->guests.n;
        int r = a->query->part == INVENTORY_BEFORE_LOCK ? 0 : job_in_io_thread(j, list_nodes, &nodes, err);

        for (size_t i = 0; r >= 0 && i < nodes.n; i++)
                if (is_silent(a, nodes.items[i]))
                        r = job_read_configs(j, nodes.items[i], v, err);
        if (r >= 0 && a->query->depth != INVENTORY_PROCESSES)
                r = add_silent_domains(j, a, v, err);
        INVENTORY_EACH (g, &a->running)
                if (r >= 0 && inventory_add(v, g) < 0)
                        r = error_oom(err);
        for (size_t i = first; i < v->guests.n; i++)
                mark_unasked(&v->guests.items[i]);
        return r;
}

/* A node of 0.6.0 would refuse the parameter. */
static bool do_all_know_only_named(const Core *c)
{
        MEMBER_EACH (m, c->members)
                if (m->is_online && !m->is_local && release_is_before(c, m->name, "0.7.0"))
                        return false;
        return true;
}

int job_inventory(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err)
{
        AUTO(asking_deinit) Asking a = { .query = q };
        AUTO(inventory_deinit) Inventory others = { 0 };
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        const Core *c = job_get_core(j);

        strbuf_addf(&path, "/guests?depth=%s&part=%s&layers=%d", inventory_depths[q->depth], inventory_parts[q->part],
                    q->with_layers);
        if (q->with_others)
                strbuf_adds(&path, "&others=1");
        if (q->volid)
                everywhere_add_param(&path, "volume", q->volid);
        if (q->name)
                everywhere_add_param(&path, "name", q->name);
        if (q->is_one_domain && do_all_know_only_named(c))
                strbuf_adds(&path, "&only-named=1");
        if (strbuf_error(&path) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        choose_nodes(c, &a);
        TRY(job_add_ha_volumes(j, q, ret, err));
        if (!q->node || str_eq(q->node, c->node))
                TRY(job_inventory_here(j, q, ret, err));
        if (!a.is_shared || str_eq(q->node, c->node))
                return 0;
        TRY(recall_absent_nodes(j, &a, err));
        TRY(skip_late_nodes(j, &a, err));
        TRY(ask_nodes(j, &a, path.data, ret, err));
        TRY(ask_unsure_nodes(j, &a, err));
        TRY(add_silent_nodes(j, &a, &others, err));
        /* Read the backing files of these guests' disks here, because their nodes have not answered. */
        if (others.guests.n > 0)
                TRY(job_add_foreign_layers(j, q, &others, err));
        if (q->volid)
                alloc_check(inventory_add_alias_ids(job_get_core(j), q->volid, &others) >= 0);
        INVENTORY_EACH (g, &others)
                alloc_check(inventory_add(ret, g) >= 0);
        return 0;
}

int job_inventory_of_online_nodes(Job *j, const char *name, Inventory *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory all = { 0 };

        TRY(job_inventory(j, &(InventoryQuery) { INVENTORY_ALL, .name = name, .is_one_domain = true }, &all, err));
        INVENTORY_EACH (g, &all)
                if (!g->is_unasked && inventory_add(ret, g) < 0)
                        return error_oom(err);
        return 0;
}
