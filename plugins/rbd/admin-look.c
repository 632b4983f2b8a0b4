/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The read-only views of Proxmox VE's API for a Ceph cluster. Each view runs a few commands on the monitors and
 * converts the answers to Proxmox VE's format. We only ask the cluster, so information about a daemon's systemd unit or
 * process is omitted, as are parts that a version of Ceph doesn't report.
 */
#include "rbd/admin-look.h"

#include <errno.h>
#include <fcntl.h>

#include "base/message.h"
#include "wire/json-rows.h"

#define CONF_MAX (256u << 10)
#define LOG_MAX 10000u /* number of lines that monitors keep */

/* Adds the metadata of the daemon of this name. */
static void add_metadata(json_object *row, json_object *all, const char *name)
{
        static const char *const keys[][2] = { { "host", "hostname" },
                                               { "ceph_version", "ceph_version" },
                                               { "ceph_version_short", "ceph_version_short" },
                                               { NULL, NULL } };

        look_copy(row, ceph_json_find(all, "name", name), keys);
}

/* --- daemons */

static bool has_rank(json_object *quorum, uint64_t rank)
{
        for (size_t i = 0; i < json_count_rows(quorum); i++)
                if (json_object_get_uint64(look_element(quorum, i)) == rank)
                        return true;
        return false;
}

static int look_mon(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const char *const keys[][2] = {
                { "name", "name" }, { "addr", "addr" }, { "rank", "rank" }, { NULL, NULL }
        };
        AUTO_JSON *status = NULL;
        AUTO_JSON *metadata = NULL;
        json_object *mons, *rows;
        int r = ceph_mon(&a->cluster, &status, err, "quorum_status", NULL);

        if (r >= 0)
                r = ceph_mon(&a->cluster, &metadata, err, "mon metadata", NULL);
        if (r < 0)
                return r;
        mons = json_get(json_get(status, "monmap"), "mons");
        rows = json_object_new_array();
        for (size_t i = 0; i < json_count_rows(mons); i++) {
                json_object *mon = look_element(mons, i), *row = json_object_new_object();
                bool is_in = has_rank(json_get(status, "quorum"), json_get_uint(mon, "rank", 0));
                const char *name = json_get_string(mon, "name");

                look_copy(row, mon, keys);
                json_add_uint(row, "quorum", is_in);
                json_add_string(row, "state", is_in ? "running" : "unknown");
                add_metadata(row, metadata, name ? name : "");
                json_push(rows, row);
        }
        *ret = rows;
        return 0;
}

static json_object *mgr_row(json_object *metadata, const char *name, const char *state)
{
        static const char *const keys[][2] = { { "addr", "addr" }, { NULL, NULL } };
        json_object *row = json_object_new_object();

        json_add_string(row, "name", name);
        json_add_string(row, "state", state);
        look_copy(row, ceph_json_find(metadata, "name", name), keys);
        add_metadata(row, metadata, name);
        return row;
}

static int look_mgr(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *map = NULL;
        AUTO_JSON *metadata = NULL;
        json_object *standbys, *rows;
        const char *active;
        int r = ceph_mon(&a->cluster, &map, err, "mgr dump", NULL);

        if (r >= 0)
                r = ceph_mon(&a->cluster, &metadata, err, "mgr metadata", NULL);
        if (r < 0)
                return r;
        rows = json_object_new_array();
        active = json_get_string(map, "active_name");
        if (active && *active)
                json_push(rows, mgr_row(metadata, active, "active"));
        standbys = json_get(map, "standbys");
        for (size_t i = 0; i < json_count_rows(standbys); i++) {
                const char *name = json_get_string(look_element(standbys, i), "name");

                if (name)
                        json_push(rows, mgr_row(metadata, name, "standby"));
        }
        *ret = rows;
        return 0;
}

static json_object *mds_row(json_object *info, json_object *metadata, const char *file_system)
{
        static const char *const keys[][2] = {
                { "name", "name" }, { "addr", "addr" }, { "state", "state" }, { "rank", "rank" }, { NULL, NULL }
        };
        json_object *row = json_object_new_object();
        const char *name = json_get_string(info, "name"), *state = json_get_string(info, "state");

        look_copy(row, info, keys);
        json_add_new(row, "standby_replay", json_object_new_boolean(state && strcmp(state, "up:standby-replay") == 0));
        json_add_string(row, "fs_name", file_system);
        add_metadata(row, metadata, name ? name : "");
        return row;
}

static int look_mds(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *map = NULL;
        AUTO_JSON *metadata = NULL;
        json_object *systems, *standbys, *rows;
        int r = ceph_mon(&a->cluster, &map, err, "fs dump", NULL);

        if (r >= 0)
                r = ceph_mon(&a->cluster, &metadata, err, "mds metadata", NULL);
        if (r < 0)
                return r;
        rows = json_object_new_array();
        systems = json_get(map, "filesystems");
        for (size_t i = 0; i < json_count_rows(systems); i++) {
                json_object *infos = json_get(json_get(look_element(systems, i), "mdsmap"), "info");

                if (!json_object_is_type(infos, json_type_object))
                        continue;
                json_object_object_foreach (infos, gid, info) {
                        (void) gid;
                        json_push(rows,
                                  mds_row(info, metadata,
                                          json_get_string(json_get(look_element(systems, i), "mdsmap"), "fs_name")));
                }
        }
        standbys = json_get(map, "standbys");
        for (size_t i = 0; i < json_count_rows(standbys); i++)
                json_push(rows, mds_row(look_element(standbys, i), metadata, NULL));
        *ret = rows;
        return 0;
}

/* Adds the metadata of all daemons of a kind as NAME@HOST; OSDs are an array. */
static int add_versions(Admin *a, json_object *to, const char *kind, bool is_all, STORAGED_ERR)
{
        static const char *const few[][2] = { { "ceph_release", "ceph_release" },
                                              { "ceph_version", "ceph_version" },
                                              { "ceph_version_short", "ceph_version_short" },
                                              { "hostname", "hostname" },
                                              { "name", "name" },
                                              { "id", "id" },
                                              { NULL, NULL } };
        AUTO_JSON *all = NULL;
        bool is_osd = strcmp(kind, "osd") == 0;
        json_object *rows;
        char prefix[32], key[256];
        int r;

        (void) snprintf(prefix, sizeof(prefix), "%s metadata", kind);
        r = ceph_mon(&a->cluster, &all, err, prefix, NULL);
        if (r < 0)
                return r;
        rows = is_osd ? json_object_new_array() : json_object_new_object();
        for (size_t i = 0; i < json_count_rows(all); i++) {
                json_object *one = look_element(all, i),
                            *row = is_all ? json_object_get(one) : json_object_new_object();
                const char *name = json_get_string(one, "name"), *host = json_get_string(one, "hostname");

                if (!is_all)
                        look_copy(row, one, few);
                (void) snprintf(key, sizeof(key), "%s@%s", name ? name : "?", host ? host : "?");
                if (is_osd)
                        json_push(rows, row);
                else
                        json_add_new(rows, key, row);
        }
        json_add_new(to, kind, rows);
        return 0;
}

static int look_metadata(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const char *const kinds[] = { "mon", "mgr", "mds", "osd" };
        AUTO_JSON *o = json_object_new_object();
        const char *scope = admin_get(a, "scope");
        int r = 0;

        for (size_t i = 0; r >= 0 && i < sizeof(kinds) / sizeof(kinds[0]); i++)
                r = add_versions(a, o, kinds[i], !scope || strcmp(scope, "versions") != 0, err);
        json_add_new(o, "node", json_object_new_object()); /* the cluster doesn't know the packages on nodes */
        if (r >= 0)
                *ret = TAKE(o);
        return r;
}

/* {KIND: {HOST: [ID, …]}}. Unlike the metadata of all kinds, the caps of a storage's user allow this. */
static int look_hosts(Admin *a, json_object **ret, STORAGED_ERR)
{
        return ceph_mon(&a->cluster, ret, err, "node ls", NULL);
}

/* --- pools, file systems, rules */

static int look_pool(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const char *const keys[][2] = { { "size", "size" },
                                               { "min_size", "min_size" },
                                               { "pg_num", "pg_num" },
                                               { "pgp_num", "pgp_num" },
                                               { "crush_rule", "crush_rule" },
                                               { "pg_autoscale_mode", "pg_autoscale_mode" },
                                               { "pg_num_min", "pg_num_min" },
                                               { "target_size", "target_size_bytes" },
                                               { "target_size_ratio", "target_size_ratio" },
                                               { "fast_read", "fast_read" },
                                               { "hashpspool", "hashpspool" },
                                               { "nodelete", "nodelete" },
                                               { "nopgchange", "nopgchange" },
                                               { "nosizechange", "nosizechange" },
                                               { "noscrub", "noscrub" },
                                               { "nodeep-scrub", "nodeep-scrub" },
                                               { "use_gmt_hitset", "use_gmt_hitset" },
                                               { "write_fadvise_dontneed", "write_fadvise_dontneed" },
                                               { NULL, NULL } };
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        AUTO_JSON *all = NULL;
        const char *name = admin_get(a, "name"), *first = NULL;
        json_object *pool, *applications, *o;
        int r = pool_map_read(a, &m, err);

        if (r < 0)
                return r;
        pool = pool_find(a, &m, name ? name : "", err);
        if (!pool)
                return -ENOENT;
        r = ceph_mon(&a->cluster, &all, err, "osd pool get", "pool", name, "var", "all", NULL);
        if (r < 0)
                return r;
        o = json_object_new_object();
        json_add_new(o, "id", json_object_get(json_get(pool, "pool")));
        json_add_string(o, "name", name);
        look_copy(o, all, keys);
        (void) pool_applications(pool, &first);
        json_add_string(o, "application", first);
        applications = json_object_new_array();
        if (first) {
                json_object_object_foreach (json_get(pool, "application_metadata"), key, value) {
                        (void) value;
                        json_push(applications, json_object_new_string(key));
                }
        }
        json_add_new(o, "application_list", applications);
        json_add_new(o, "statistics",
                     json_object_get(json_get(ceph_json_find(json_get(m.usage, "pools"), "name", name), "stats")));
        *ret = o;
        return 0;
}

static int look_fs(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *all = NULL;
        int r = ceph_mon(&a->cluster, &all, err, "fs ls", NULL);

        if (r < 0)
                return r;
        for (size_t i = 0; i < json_count_rows(all); i++) {
                json_object *pools = json_get(look_element(all, i), "data_pools");

                if (json_count_rows(pools) > 0)
                        json_add_new(look_element(all, i), "data_pool", json_object_get(look_element(pools, 0)));
        }
        *ret = all ? TAKE(all) : json_object_new_array();
        return 0;
}

static int look_rules(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *names = NULL;
        int r = ceph_mon(&a->cluster, &names, err, "osd crush rule ls", NULL);

        if (r < 0)
                return r;
        *ret = json_object_new_array();
        for (size_t i = 0; i < json_count_rows(names); i++) {
                json_object *row = json_object_new_object();

                json_add_new(row, "name", json_object_get(look_element(names, i)));
                json_push(*ret, row);
        }
        return 0;
}

/* --- configuration, log, safety */

static int look_config(Admin *a, json_object **ret, STORAGED_ERR)
{
        return ceph_mon(&a->cluster, ret, err, "config dump", NULL);
}

/* This node's ceph.conf; an external cluster has none here. */
static int look_conf(Admin *a, json_object **ret, STORAGED_ERR)
{
        const char *path = a->cluster.conf;
        AUTO(closep) int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        AUTO(freep) char *buf = malloc(CONF_MAX);
        size_t n = 0;
        ssize_t k = 0;

        if (!path || fd < 0)
                return error_set(err, -ENOENT,
                                 MSG(NODE_NO_CEPH_CONF_CLUSTER, "this node has no ceph.conf for this cluster%s%s"),
                                 path ? ": " : "", path ? path : "");
        while (buf && n < CONF_MAX && (k = read(fd, buf + n, CONF_MAX - n)) > 0)
                n += (size_t) k;
        if (!buf || k < 0 || n == CONF_MAX)
                return error_set(err, buf && k >= 0 ? -EFBIG : -EIO, "can't read %s", path);
        *ret = json_object_new_string_len(buf, (int) n);
        return 0;
}

static json_object *log_line(json_object *entry, uint64_t n)
{
        const char *stamp = json_get_string(entry, "stamp"), *name = json_get_string(entry, "name");
        const char *level = json_get_string(entry, "priority"), *message = json_get_string(entry, "message");
        json_object *row = json_object_new_object();
        char line[2048];

        (void) snprintf(line, sizeof(line), "%s %s %s %s", stamp ? stamp : "", name ? name : "", level ? level : "",
                        message ? message : "");
        json_add_uint(row, "n", n);
        json_add_string(row, "t", line);
        return row;
}

/* The log of the cluster, oldest line first, numbered from 1. */
static int look_log(Admin *a, json_object **ret, STORAGED_ERR)
{
        const char *start_text = admin_get(a, "start"), *limit_text = admin_get(a, "limit");
        uint64_t start = start_text ? strtoull(start_text, NULL, 10) : 0;
        uint64_t limit = limit_text ? strtoull(limit_text, NULL, 10) : 50;
        AUTO_JSON *command = json_object_new_object();
        AUTO_JSON *lines = NULL;
        int r;

        json_add_string(command, "prefix", "log last");
        json_add_uint(command, "num", LOG_MAX);
        json_add_string(command, "level", "debug");
        json_add_string(command, "channel", "cluster");
        r = ceph_mon_object(&a->cluster, command, &lines, err);
        if (r < 0)
                return r;
        *ret = json_object_new_array();
        for (size_t i = start; i < json_count_rows(lines) && i - start < limit; i++)
                json_push(*ret, log_line(look_element(lines, i), i + 1));
        return 0;
}

static int look_safety(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const struct {
                const char *service, *action, *prefix, *key;
                bool is_list;
        } questions[] = {
                { "osd", "stop", "osd ok-to-stop", "ids", true },
                { "osd", "destroy", "osd safe-to-destroy", "ids", true },
                { "mon", "stop", "mon ok-to-stop", "ids", true },
                { "mon", "destroy", "mon ok-to-rm", "id", false },
                { "mds", "stop", "mds ok-to-stop", "ids", true },
        };
        const char *service = admin_get(a, "service"), *action = admin_get(a, "action"), *id = admin_get(a, "name");
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *command = NULL;
        json_object *ids;
        size_t i = 0, n = sizeof(questions) / sizeof(questions[0]);
        int r;

        while (i < n && (!service || !action || strcmp(questions[i].service, service) != 0 ||
                         strcmp(questions[i].action, action) != 0))
                i++;
        if (i == n || !id)
                return error_set_param(err, -EINVAL, "action",
                                       MSG(CEPH_CANNOT_TELL_WHETHER_ACTION,
                                           "Ceph can't tell whether the action '%s' is safe for a %s"),
                                       action ? action : "", service ? service : "daemon");
        command = json_object_new_object();
        json_add_string(command, "prefix", questions[i].prefix);
        if (questions[i].is_list) {
                ids = json_object_new_array();
                json_push(ids, json_object_new_string(id));
                json_add_new(command, questions[i].key, ids);
        } else {
                json_add_string(command, questions[i].key, id);
        }
        r = ceph_mon_object(&a->cluster, command, NULL, &why);
        if (r < 0 && r != -EBUSY && r != -EAGAIN)
                return error_set_param(err, r, why.param, "%s", why.text);
        *ret = json_object_new_object();
        json_add_uint(*ret, "safe", r >= 0);
        json_add_string(*ret, "status", r >= 0 ? "" : why.text);
        return 0;
}

/* --- the table */

static const struct {
        const char *name;
        int (*look)(Admin *a, json_object **ret, STORAGED_ERR);
} views[] = {
        { "cfg/db", look_config },
        { "cfg/raw", look_conf },
        { "cmd-safety", look_safety },
        { "flags", look_flags },
        { "fs", look_fs },
        { "hosts", look_hosts },
        { "log", look_log },
        { "mds", look_mds },
        { "metadata", look_metadata },
        { "mgr", look_mgr },
        { "mon", look_mon },
        { "osd", look_osd },
        { "osd/metadata", look_osd_metadata },
        { "pool/status", look_pool },
        { "rules", look_rules },
};

int act_look(Admin *a, json_object **ret, STORAGED_ERR)
{
        const char *name = admin_get(a, "view");

        for (size_t i = 0; name && i < sizeof(views) / sizeof(views[0]); i++)
                if (strcmp(views[i].name, name) == 0)
                        return views[i].look(a, ret, err);
        return error_set_param(err, -EINVAL, "view", MSG(NO_VIEW, "there is no view '%s'"), name ? name : "");
}
