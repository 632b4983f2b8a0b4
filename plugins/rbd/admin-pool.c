/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pools of a cluster: properties from the OSD map, usage from `df`. Omits parts that a version of Ceph doesn't
 * report.
 */
#include "base/message.h"
#include "rbd/admin.h"

#include <errno.h>

#include "common-ceph/ceph-quota.h"
#include "wire/json-rows.h"

#define POOL_TYPE_ERASURE 3 /* from osd_types.h; replicated is 1 */

void pool_map_deinit(PoolMap *m)
{
        (void) json_object_put(m->osd_map);
        (void) json_object_put(m->usage);
        *m = (PoolMap) { 0 };
}

int pool_map_read(Admin *a, PoolMap *ret, STORAGED_ERR)
{
        PoolMap m = { 0 };
        int r = ceph_mon(&a->cluster, &m.osd_map, err, "osd dump", NULL);

        if (r >= 0)
                r = ceph_mon(&a->cluster, &m.usage, err, "df", NULL);
        if (r >= 0 && (!json_object_is_type(json_get(m.osd_map, "pools"), json_type_array) || !m.usage))
                r = error_set(err, -EPROTO,
                              MSG(MONITORS_ANSWERS_OSD_DUMP_DF,
                                  "the monitors' answers to 'osd dump' and 'df' can't be read"));
        if (r < 0) {
                pool_map_deinit(&m);
                return r;
        }
        *ret = m;
        return 0;
}

json_object *pool_find(const Admin *a, const PoolMap *m, const char *name, STORAGED_ERR)
{
        json_object *pool = ceph_json_find(json_get(m->osd_map, "pools"), "pool_name", name);

        (void) a;
        if (!pool)
                (void) error_set_param(err, -ENOENT, "pool-name",
                                       PUBLIC_MSG(CEPH_NO_POOL, "the Ceph cluster has no pool '%s'", pool), name);
        return pool;
}

json_object *pool_usage(const PoolMap *m, const char *name)
{
        return json_get(ceph_json_find(json_get(m->usage, "pools"), "name", name), "stats");
}

uint64_t pool_count_objects(const PoolMap *m, const char *name)
{
        return json_get_uint(pool_usage(m, name), "objects", 0);
}

size_t pool_applications(json_object *pool, const char **ret_first)
{
        json_object *all = json_get(pool, "application_metadata");
        size_t n = 0;

        if (ret_first)
                *ret_first = NULL;
        if (!json_object_is_type(all, json_type_object))
                return 0;
        json_object_object_foreach (all, key, value) {
                (void) value;
                if (n++ == 0 && ret_first)
                        *ret_first = key;
        }
        return n;
}

bool pool_is_erasure(json_object *pool)
{
        return json_get_uint(pool, "type", 0) == POOL_TYPE_ERASURE;
}

/*
 * --- pools without application
 *
 * Finds the pools that raise POOL_APP_NOT_ENABLED. All versions of Ceph raise it for pools with objects but without
 * application, and since 18.2.1 for empty pools, too. If the count in the check is larger than the number of such pools
 * with objects, empty pools count.
 */

/* Cache tiers never raise the check: their base pool has the application. */
static bool is_tier(json_object *pool)
{
        json_object *of = json_get(pool, "tier_of");

        return of && json_object_get_int64(of) >= 0;
}

bool pool_is_untagged(const PoolMap *m, json_object *pool, bool is_empty_counted)
{
        const char *name = json_get_string(pool, "pool_name");

        return name && pool_applications(pool, NULL) == 0 && !is_tier(pool) &&
               (is_empty_counted || pool_count_objects(m, name) > 0);
}

bool pool_map_counts_empty(const PoolMap *m, json_object *check)
{
        json_object *pools = json_get(m->osd_map, "pools");
        uint64_t n = 0;

        for (size_t i = 0; i < json_object_array_length(pools); i++)
                n += pool_is_untagged(m, json_object_array_get_idx(pools, i), false);
        return json_get_uint(json_get(check, "summary"), "count", 0) > n;
}

/* --- the listing: Proxmox VE's names (GET /nodes/{node}/ceph/pool) */

static json_object *rule_name(json_object *rules, uint64_t id)
{
        size_t n = json_count_rows(rules);

        for (size_t i = 0; i < n; i++) {
                json_object *rule = json_object_array_get_idx(rules, i);

                if (json_get_uint(rule, "rule_id", 0) == id)
                        return json_object_get(json_get(rule, "rule_name"));
        }
        return NULL;
}

/* Adds what is left of the pool's quota, as its storages report it. */
static void add_room(json_object *row, json_object *pool, json_object *usage)
{
        AUTO_JSON *stats = json_object_new_object();
        AUTO(strlist_deinit) StrList flags = STRLIST_INIT;
        struct storaged_status status = { .avail_bytes = json_get_uint(usage, "max_avail", 0) };

        json_add_uint(stats, "quota_bytes", json_get_uint(pool, "quota_max_bytes", 0));
        json_add_uint(stats, "quota_objects", json_get_uint(pool, "quota_max_objects", 0));
        json_add_uint(stats, "stored", json_get_uint(usage, "stored", 0));
        json_add_uint(stats, "objects", json_get_uint(usage, "objects", 0));
        ceph_quota_limit(stats, &status);
        (void) strlist_split(&flags, json_get_string(pool, "flags_names") ?: "", ",");
        json_add_uint(row, "stored", json_get_uint(usage, "stored", 0));
        json_add_uint(row, "avail", status.avail_bytes);
        json_add_uint(row, "full", strlist_has(&flags, "full") || strlist_has(&flags, "full_quota"));
}

static json_object *pool_row(const PoolMap *m, json_object *pool, json_object *rules)
{
        static const char *const copied[][2] = {
                { "pool", "pool" },
                { "pool_name", "pool_name" },
                { "size", "size" },
                { "min_size", "min_size" },
                { "pg_num", "pg_num" },
                { "crush_rule", "crush_rule" },
                { "quota_max_bytes", "quota_max_bytes" },
                { "quota_max_objects", "quota_max_objects" },
                { "pg_autoscale_mode", "pg_autoscale_mode" },
                { "application_metadata", "application_metadata" },
        };
        json_object *row = json_object_new_object(), *usage = pool_usage(m, json_get_string(pool, "pool_name"));

        for (size_t i = 0; i < sizeof(copied) / sizeof(copied[0]); i++)
                json_add_new(row, copied[i][0], json_object_get(json_get(pool, copied[i][1])));
        json_add_string(row, "type", pool_is_erasure(pool) ? "erasure" : "replicated");
        json_add_new(row, "crush_rule_name", rule_name(rules, json_get_uint(pool, "crush_rule", 0)));
        json_add_uint(row, "bytes_used", json_get_uint(usage, "bytes_used", 0));
        json_add_uint(row, "max_avail", json_get_uint(usage, "max_avail", 0));
        json_add_uint(row, "objects", json_get_uint(usage, "objects", 0));
        json_add_new(row, "percent_used", json_object_get(json_get(usage, "percent_used")));
        add_room(row, pool, usage);
        return row;
}

int act_pools(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        AUTO_JSON *rules = NULL;
        json_object *pools, *rows;
        int r = pool_map_read(a, &m, err);

        if (r >= 0)
                r = ceph_mon(&a->cluster, &rules, err, "osd crush rule dump", NULL);
        if (r < 0)
                return r;
        pools = json_get(m.osd_map, "pools");
        rows = json_object_new_array();
        for (size_t i = 0; i < json_object_array_length(pools); i++)
                (void) json_object_array_add(rows, pool_row(&m, json_object_array_get_idx(pools, i), rules));
        *ret = rows;
        return 0;
}
