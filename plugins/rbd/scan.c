/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the pools of a Ceph cluster, with their applications and free space. */
#include "base/message.h"
#include "base/try.h"
#include "common-ceph/ceph-mon.h"
#include "rbd/store.h"

static int give_row(json_object *pool, json_object *df, storaged_scan_fn fn, void *userdata)
{
        const char *name = json_get_string(pool, "pool_name");
        json_object *applications = json_get(pool, "application_metadata"), *stats;
        AUTO(strbuf_deinit) StrBuf words = STRBUF_INIT;
        char avail[24];

        if (!name || !json_object_is_type(applications, json_type_object))
                return 0;
        json_object_object_foreach (applications, application, unused) {
                (void) unused;
                strbuf_addf(&words, "%s%s", words.len ? "," : "", application);
        }
        stats = json_get(ceph_json_find(json_get(df, "pools"), "name", name), "stats");
        (void) snprintf(avail, sizeof(avail), "%llu", (unsigned long long) json_get_uint(stats, "max_avail", 0));
        return fn(userdata,
                  (const struct storaged_pair[]) {
                          { "pool", name }, { "applications", words.data ? words.data : "" }, { "avail", avail } },
                  3);
}

static int list_pools(CephCluster *c, storaged_scan_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO_JSON *map = NULL;
        AUTO_JSON *df = NULL;
        json_object *pools;
        int r = 0;

        CEPH_WATCH(&c->watch, CEPH_SHORT_MS, ACTION_MSG(TO_LIST_POOLS, "list pools"));
        TRY(ceph_cluster_connect(c, err));
        TRY(ceph_mon(c, &map, err, "osd dump", NULL));
        TRY(ceph_mon(c, &df, err, "df", NULL));
        pools = json_get(map, "pools");
        for (size_t i = 0; r >= 0 && json_object_is_type(pools, json_type_array) && i < json_object_array_length(pools);
             i++)
                r = give_row(json_object_array_get_idx(pools, i), df, fn, userdata);
        return r;
}

int rbdstore_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                  void *userdata, STORAGED_ERR)
{
        CephCluster c;
        int r;

        TRY(ceph_cluster_init(&c, host, args, err));
        r = ceph_blame_input(&c, list_pools(&c, fn, userdata, err), err);
        ceph_cluster_deinit(&c);
        return r;
}

static const char *const columns[] = { "pool", "applications", "avail", NULL };

const struct storaged_scan rbdstore_scan_schema = { .params = ceph_scan_params, .columns = columns, .key_padding = 1 };
