/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The routes for the cluster-wide information that Proxmox VE's clients request first, such as resources, tasks and
 * options.
 */
#include <errno.h>

#include "access/access.h"
#include "api/option-changes.h"
#include "api/request.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/guest-files.h"
#include "core/config/options.h"
#include "core/nodes/nodes.h"
#include "core/storage/resources.h"
#include "modules/guest/domain/definitions.h"
#include "modules/ha/status.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/volname.h"

#define VMID_LOWER 100
#define VMID_UPPER 1000000 /* the default upper bound, exclusive, for the VMIDs of new guests */

/* Everybody may see a node, but its figures are removed for those who may not audit it. */
static bool filter_resource(const Request *r, json_object *row)
{
        static const char *const figures[] = { "cpu", "maxcpu", "mem", "maxmem", "disk", "maxdisk", "uptime" };

        if (json_get(row, "storage"))
                return access_may(r->core, r->user, PRIV_SEE_STORAGE, "/storage", json_get_string(row, "storage"));
        if (!access_may(r->core, r->user, PRIV_SYS_AUDIT, "/nodes", json_get_string(row, "node")))
                for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++)
                        json_object_object_del(row, figures[i]);
        return true;
}

/* Returns a new array of the rows that pass the filter, or NULL if memory is short. */
static json_object *filter_rows(const Request *r, json_object *rows, bool (*filter)(const Request *r, json_object *row))
{
        AUTO_JSON *visible = json_array();

        for (size_t i = 0; i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (filter(r, row))
                        json_array_append(visible, json_object_get(row));
        }
        return TAKE(visible);
}

static int add_pools(const Request *r, json_object *rows)
{
        const UserConfig *users = access_get_users(r->core);

        for (size_t i = 0; users && i < users->pools.n; i++) {
                const Record *pool = users->pools.items[i];
                AUTO_JSON *row = json_empty_object();
                AUTO(freep) char *id = NULL;

                if (!access_may(r->core, r->user, PRIV_POOL_AUDIT, "/pool", pool->id))
                        continue;
                id = xasprintf("/pool/%s", pool->id);
                JSON_SET(row, J_STRING("id", id), J_STRING("type", "pool"), J_STRING("pool", pool->id));
                json_array_append(rows, TAKE(row));
        }
        return 0;
}

static void on_resources(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        const char *type = request_get(r, "type");
        AUTO_JSON *rows = err ? NULL : filter_rows(r, reply->data, filter_resource);

        const bool wants_pools = !type || str_eq(type, "pool");

        if (!rows || (wants_pools && add_pools(r, rows) < 0))
                request_fail(r, -ENOMEM, err);
        else
                request_reply(r, rows);
}

static int run_with_ha(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        JobCall *call = job_call_new(j, err, "asking the nodes");

        (void) ret;
        if (!call)
                return err->code;
        resources_query(r->core, request_get(r, "type"), job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, &rows, err));
        TRY(job_ha_add_node_states(j, rows, err));
        on_resources(r, &(Reply) { .data = rows }, NULL);
        return 0;
}

static void list_resources(Request *r)
{
        if (ha_is_used(r->core))
                request_begin_job(r);
        else
                resources_query(r->core, request_get(r, "type"), on_resources, r);
}

/* --- listing the cluster's tasks */

static bool filter_task(const Request *r, json_object *row)
{
        const char *user = json_get_string(row, "user"), *token = json_get_string(row, "tokenid");

        if (!user)
                return false;
        AUTO(freep) char *owner = xasprintf("%s%s%s", user, token ? "!" : "", token ? token : "");
        return access_may_see_task(r->core, r->user, json_get_string(row, "node"), owner);
}

static int running_then_newest(const void *a, const void *b)
{
        json_object *x = *(json_object *const *) a, *y = *(json_object *const *) b;
        int64_t order = !json_get(y, "endtime") - !json_get(x, "endtime");

        if (order == 0)
                order = json_get_int(y, "starttime", 0) - json_get_int(x, "starttime", 0);
        if (order == 0)
                order = json_get_int(y, "pstart", 0) - json_get_int(x, "pstart", 0);
        return order < 0 ? -1 : order > 0;
}

static void on_tasks(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (err) {
                request_fail(userdata, -EIO, err);
                return;
        }
        json_object_array_sort(reply->data, running_then_newest);
        request_reply_take(userdata, filter_rows(userdata, reply->data, filter_task));
}

static void list_tasks(Request *r)
{
        resources_query_tasks(r->core, on_tasks, r);
}

/* --- reading and changing datacenter.cfg, and finding the next free VMID */

static int run_options(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_read_options(j, ret, err));
        json_object_object_foreach (*ret, key, value) {
                bool has_password = str_eq(key, "http_proxy") && strchr(json_object_get_string(value), '@');
                bool is_public = str_eq(key, "console") || str_eq(key, "tag-style");

                if (!is_public &&
                    !access_may(r->core, r->user, has_password ? PRIV_SYS_MODIFY : PRIV_SYS_AUDIT, "/", NULL))
                        json_object_object_del(*ret, key);
        }
        return 0;
}

/* The options of datacenter.cfg that storaged uses. */
static const ParamSpec option_params[] = {
        { .name = "ha",
          .complete = "shutdown_policy=conditional shutdown_policy=freeze shutdown_policy=failover "
                      "shutdown_policy=migrate",
          .description = "What happens to the HA guests of a node that shuts down: "
                         "shutdown_policy= with conditional, freeze, failover or migrate; then overcommit=1 to start "
                         "guests without enough memory." },
        { .name = "migration", .description = "How guests migrate: secure or insecure, and optionally ,network=CIDR." },
        { .name = "backup-scratch",
          .description = "The directory on each node for the old data of blocks that guests overwrite during a backup; "
                         "default: /var/lib/libvirt/images." },
        { .name = "bwlimit", .description = "Limits in KiB/s, as default=204800,migration=102400." },
        { "max_workers", PARAM_INTEGER, 0, 1, 1024, .description = "Guests that migrate-all moves at a time." },
        { .name = "http_proxy", .description = "The proxy for downloads and webhooks, as http://HOST:PORT." },
        { .name = "next-id", .description = "The range of the ids for new guests, as lower=100,upper=1000000." },
        { .name = "delete", .flags = PARAM_LIST | PARAM_EMPTY, .description = "Options to delete." },
        { 0 },
};

static int run_set_options(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        struct storaged_pair pairs[ELEMENTSOF(option_params)];
        const int n = TRY(option_changes_read(r, pairs, err));

        (void) ret;
        TRY(node_check_quorum(r->core, NULL, err));
        return job_change_options(j, pairs, (size_t) n, err);
}

/* Lists the VMIDs that have a configuration, as the keys of `numbers`. */
static int list_configured_ids(Core *c, void *numbers, struct storaged_error *err)
{
        AUTO(freep) uint32_t *used = NULL;
        size_t n = 0;
        int r = guests_all_vmids(&c->paths, &used, &n);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_GUESTS_EXIST, "can't read which guests exist: %s"),
                                 fs_strerror(r));
        for (size_t i = 0; i < n; i++) {
                char text[16];

                (void) snprintf(text, sizeof(text), "%u", used[i]);
                JSON_SET(numbers, J_BOOL01(text, true));
        }
        return 0;
}

/* Lists the VMIDs in the names of libvirt's guests and of their disks, as the keys of `numbers`. */
static int list_libvirt_ids(Job *j, json_object *numbers, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = job_add_recorded_domains(j, &guests, err);

        INVENTORY_EACH (g, &guests) {
                JSON_SET(numbers, J_BOOL01(g->id, true));
                GUEST_EACH_DISK_REF (n, g) {
                        char storage[STORAGE_ID_MAX], text[16];
                        uint32_t content, vmid;
                        const char *volname;

                        if (!n->volid || volid_split(n->volid, storage, &volname, NULL) < 0)
                                continue;
                        volume_classify(job_get_core(j), storage, volname, &content, &vmid);
                        (void) snprintf(text, sizeof(text), "%u", vmid);
                        JSON_SET(numbers, J_BOOL01(text, true));
                }
        }
        return r;
}

static int run_next_id(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *options = NULL, *used = json_empty_object();

        TRY(job_read_options(j, &options, err));

        int64_t lower = json_get_int(json_get(options, "next-id"), "lower", VMID_LOWER);
        int64_t upper = json_get_int(json_get(options, "next-id"), "upper", VMID_UPPER);
        int64_t wanted = params_get_int(&r->params, "vmid", 0);
        int64_t first = lower > VMID_LOWER ? lower : VMID_LOWER;
        int64_t vmid = wanted ?: first;
        char text[24];

        TRY(job_in_io_thread(j, list_configured_ids, used, err));
        TRY(list_libvirt_ids(j, used, err));
        while (snprintf(text, sizeof(text), "%lld", (long long) vmid) > 0 && json_get(used, text))
                vmid++;
        if (wanted && vmid != wanted)
                return error_set_param(err, -EEXIST, "vmid", MSG(VM_ALREADY_EXISTS, "VM %lld already exists"),
                                       (long long) wanted);
        if (!wanted && vmid >= upper)
                return error_set(
                        err, -EBUSY,
                        MSG(NO_FREE_GUEST_ID_BELOW, "no guest id below %lld is free: run `pvesm option set --next-id`"),
                        (long long) upper);
        *ret = json_object_new_string(text); /* reply with a string, because the client go-proxmox fails on a number */
        return *ret ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

/* --- empty replies for the features that storaged does not manage */

static void reply_empty(Request *r)
{
        request_reply_take(r, r->route->op == json_type_array ? json_array() : json_empty_object());
}

static const char *const resource_types[] = { "node", "storage", "pool", "vm", "sdn", NULL };

static const ParamSpec resource_params[] = {
        { .name = "type", .type = PARAM_ENUM, .values = resource_types, .description = "Only resources of this type." },
        { 0 },
};
static const ParamSpec next_id_params[] = {
        { .name = "vmid", .type = PARAM_VMID, .description = "Only check that this id is free." },
        { 0 },
};

#define EMPTY(path, type, what)                                              \
        { "GET",                                                             \
          path,                                                              \
          .flags = ROUTE_ANY_PROPERTY,                                       \
          .op = type,                                                        \
          .permission = PERMIT_USER,                                         \
          .description = "Always empty: storaged does not manage " what ".", \
          .handler = reply_empty }

const Route resource_routes[] = {
        { "GET", "/cluster/resources", resource_params, .permission = PERMIT_FILTERED,
          .description = "Nodes, their storages, and pools.", .handler = list_resources,
          .job = { "resources", "", run_with_ha } },
        { "GET", "/cluster/tasks", .permission = PERMIT_FILTERED,
          .description = "The running tasks of all nodes, then the latest 50 of each.", .handler = list_tasks },
        { "GET", "/cluster/options", .permission = PERMIT_FILTERED, .description = "The options in datacenter.cfg.",
          .job = { "options", "", run_options } },
        { "PUT", "/cluster/options", option_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Sets the options of migration and high availability.",
          .job = { "options", "", run_set_options } },
        { "GET", "/cluster/nextid", next_id_params, .permission = PERMIT_USER,
          .description = "The lowest id that no guest's configuration has. It is not reserved.",
          .job = { "nextid", "", run_next_id } },
        EMPTY("/cluster/log", json_type_array, "the cluster log"),
        EMPTY("/nodes/{node}/qemu", json_type_array, "virtual machines"),
        EMPTY("/nodes/{node}/lxc", json_type_array, "containers"),
        EMPTY("/nodes/{node}/network", json_type_array, "networks"),
        EMPTY("/nodes/{node}/replication", json_type_array, "replication jobs"),
        EMPTY("/nodes/{node}/subscription", json_type_object, "subscriptions"),
        { 0 },
};
