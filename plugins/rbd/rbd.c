/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type rbd: images in a pool of a Ceph cluster, by librados and librbd, without Ceph's programs.
 *
 * All state is in the pool: a volume is an image of the same name. The status gets the free space from the monitors and
 * reads an object from an OSD, both with a timeout. All calls that can hang run under a watch
 * (common-ceph/ceph-watch.h).
 */
#include <ctype.h>
#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>

#include "base/message.h"
#include "common-ceph/ceph-degraded.h"
#include "common-ceph/ceph-fence.h"
#include "common-ceph/ceph-login.h"
#include "common-ceph/ceph-mon.h"
#include "common-ceph/ceph-monitors.h"
#include "common-ceph/ceph-quota.h"
#include "rbd/admin.h"
#include "rbd/krbd.h"
#include "rbd/store.h"

#define PROBES_MAX 32
#define PROBE_PAUSE_MS 50

/* --- lifecycle */

/* Refuses characters that would end a name for Ceph or in QEMU's URI. */
static int check_name(const char *key, const char *value, STORAGED_ERR)
{
        if (value && (!*value || strlen(value) > 128 || strpbrk(value, "/@%")))
                return error_set_param(
                        err, -EINVAL, key,
                        MSG(INVALID_USE_CHARACTERS, "invalid %s '%s': use 1 to 128 characters, but not / @ or %%"), key,
                        value);
        return 0;
}

static int rbdstore_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        static const char *const names[] = { "pool", "data-pool", "namespace", "username" };
        const char *monhost = storaged_config_get(config, "monhost");
        CephMonitors monitors;
        int r = 0;

        (void) host;
        for (size_t i = 0; r >= 0 && i < sizeof(names) / sizeof(names[0]); i++)
                r = check_name(names[i], storaged_config_get(config, names[i]), err);
        if (r < 0 || !monhost)
                return r;
        ceph_monitors_parse(monhost, &monitors);
        return monitors.n + monitors.n_names > 0
                       ? 0
                       : error_set_param(err, -EINVAL, "monhost",
                                         MSG(MONHOST_CONTAINS_NO_MONITOR, "monhost '%s' contains no monitor"), monhost);
}

static void rbdstore_stop(void *self)
{
        RbdStore *s = self;

        if (s->io)
                rados_ioctx_destroy(s->io);
        ceph_cluster_deinit(&s->cluster);
        free(s->pool);
        free(s->namespace);
        free(s->data_pool);
        free(s);
}

static int rbdstore_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                          STORAGED_ERR)
{
        const char *pool = storaged_config_get(config, "pool"), *namespace = storaged_config_get(config, "namespace");
        const char *data_pool = storaged_config_get(config, "data-pool");
        AUTO(freep) RbdStore *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = ceph_cluster_init(&s->cluster, host, config, err);
        if (r < 0)
                return r;
        s->pool = strdup(pool ? pool : "rbd");
        s->namespace = namespace && *namespace ? strdup(namespace) : NULL;
        s->data_pool = data_pool && *data_pool ? strdup(data_pool) : NULL;
        s->is_krbd = storaged_config_get_bool(config, "krbd");
        if (!s->pool || (namespace && *namespace && !s->namespace) || (data_pool && *data_pool && !s->data_pool)) {
                rbdstore_stop(TAKE(s));
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        ceph_cluster_set_pools(&s->cluster, (const char *const[]) { s->pool, s->data_pool, NULL });
        *ret_self = TAKE(s);
        return 0;
}

/* --- the storage */

typedef struct Probes {
        rados_completion_t items[PROBES_MAX];
        size_t n;
        sem_t ended;
} Probes;

static void on_probe_ended(rados_completion_t probe, void *ended)
{
        (void) probe;
        (void) sem_post(ended);
}

static int probes_add(Probes *p, rados_ioctx_t io)
{
        char object[48] = "rbd_directory";
        int r = rados_aio_create_completion2(&p->ended, on_probe_ended, &p->items[p->n]);

        if (r < 0)
                return r;
        if (p->n > 0)
                (void) snprintf(object, sizeof(object), "rbd_directory.%zu", p->n);
        r = rados_aio_stat(io, object, p->items[p->n], NULL, NULL);
        if (r < 0)
                rados_aio_release(p->items[p->n]);
        else
                p->n++;
        return r;
}

/* Whether one has ended, by an answer or by its timeout. */
static bool probes_wait(Probes *p)
{
        const uint64_t ms = ceph_now_ms() + PROBE_PAUSE_MS;
        const struct timespec until = { (time_t) (ms / 1000), (long) (ms % 1000) * 1000000 };

        return sem_clockwait(&p->ended, CLOCK_MONOTONIC, &until) == 0;
}

/* Checks that any OSD answers, by asking for more and more objects, which need not exist. Guests may not need the
 * others. */
static int ask_osd(RbdStore *s, STORAGED_ERR)
{
        Probes p = { 0 };
        int r;

        (void) sem_init(&p.ended, 0, 0);
        do
                r = p.n < PROBES_MAX ? probes_add(&p, s->io) : 0;
        while (r >= 0 && !probes_wait(&p));
        for (size_t i = 0; i < p.n; i++) {
                if (rados_aio_is_complete(p.items[i]))
                        r = rados_aio_get_return_value(p.items[i]);
                else
                        (void) rados_aio_cancel(s->io, p.items[i]);
                (void) rados_aio_wait_for_complete_and_cb(p.items[i]);
                rados_aio_release(p.items[i]);
        }
        (void) sem_destroy(&p.ended);
        return r < 0 && r != -ENOENT
                       ? ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_READ_POOL, "read pool '%s'"), s->pool)
                       : 0;
}

static int find_space(RbdStore *s, struct storaged_status *ret, STORAGED_ERR)
{
        const char *pool = s->data_pool ? s->data_pool : s->pool;
        AUTO_JSON *df = NULL;
        AUTO_JSON *pools = NULL;
        json_object *found;
        int r = ceph_mon(&s->cluster, &df, err, "df", "detail", "detail", NULL);

        if (r < 0)
                return r;
        found = ceph_json_find(json_get(df, "pools"), "name", pool);
        if (!found) /* the manager reports new pools with a delay */
                r = ceph_mon(&s->cluster, &pools, err, "osd lspools", NULL);
        if (!found && r >= 0 && !ceph_json_find(pools, "poolname", pool))
                return error_set_param(
                        err, -ENOENT, s->data_pool ? "data-pool" : "pool",
                        "storage '%s': " PUBLIC_MSG(CEPH_NO_POOL, "the Ceph cluster has no pool '%s'", pool),
                        s->cluster.storage, pool);
        if (r < 0)
                return r;
        ret->used_bytes = json_get_uint(json_get(found, "stats"), "stored", 0);
        ret->avail_bytes = json_get_uint(json_get(found, "stats"), "max_avail", 0);
        ret->total_bytes = ret->used_bytes + ret->avail_bytes;
        ceph_quota_limit(json_get(found, "stats"), ret);
        return 0;
}

/*
 * Checks the quorum. A monitor without quorum still answers connected clients with its last data, but new clients get
 * no answer. Without this check the same cluster could look healthy from one node and dead from another.
 */
static int ask_quorum(RbdStore *s, STORAGED_ERR)
{
        AUTO_JSON *status = NULL;
        json_object *names;
        int r = ceph_mon(&s->cluster, &status, err, "quorum_status", NULL);

        names = json_get(status, "quorum_names");
        if (r < 0 || !json_object_is_type(names, json_type_array) || json_object_array_length(names) > 0)
                return r;
        return error_set(err, -ETIMEDOUT,
                         "storage '%s': " MSG(CANNOT_READ_POOL,
                                              "can't read pool '%s': no quorum: a monitor answers, but too few are up"),
                         s->cluster.storage, s->pool);
}

static int look(RbdStore *s, struct storaged_status *ret, STORAGED_ERR)
{
        int r = store_open(s, err);

        if (r >= 0)
                r = ask_quorum(s, err);
        if (r >= 0)
                r = find_space(s, ret, err);
        return r < 0 ? r : ask_osd(s, err);
}

/* After being fenced: reconnects as a new client. If the whole node was fenced, this works only after a reboot. */
static int come_back(RbdStore *s, STORAGED_ERR)
{
        struct storaged_error unused = STORAGED_ERROR_INIT;

        s->cluster.is_stale = true;
        return store_open(s, &unused) < 0 ? 0 : ceph_unfence_self(&s->cluster, err);
}

/*
 * If a monitor stops answering, an existing connection takes seconds to switch to another one, but a new connection
 * finds it at once. So after a timeout we try again with a new connection if there is time. We also do that after
 * "permission denied", as the storage may have a new key.
 */
static int look_twice(RbdStore *s, struct storaged_status *ret, STORAGED_ERR)
{
        bool was_connected = s->cluster.rados != NULL;
        uint64_t begin = ceph_now_ms();
        int r = look(s, ret, err);

        if (r == -ESHUTDOWN && come_back(s, err) < 0)
                return -ESHUTDOWN;
        if (r == -ESHUTDOWN || ((r == -ETIMEDOUT || r == -EACCES || r == -EPERM) && was_connected &&
                                ceph_now_ms() - begin < CEPH_STATUS_MS / 2)) {
                s->cluster.is_stale = true;
                r = look(s, ret, err);
        }
        return r;
}

static int rbdstore_activate_storage(void *self, STORAGED_ERR)
{
        RbdStore *s = self;
        struct storaged_status unused = { .size = sizeof(unused) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_REACH_POOL, "reach pool '%s'"), s->pool);
        r = look_twice(s, &unused, err);
        if (r < 0)
                return r;
        ceph_watch_extend(&s->cluster.watch, 3 * CEPH_SHORT_MS);
        r = removal_clean(s, &why);
        ceph_watch_again(&s->cluster.watch);
        if (r >= 0)
                r = import_clean(s, &why);
        if (r != -ETIMEDOUT)
                return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : r;
        /* Guests don't need that space, and each image is checked for an interrupted change before it is used. */
        s->cluster.host->log(s->cluster.host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        return 0;
}

/* Problems of the cluster that concern this storage; and its pool may have no application. */
static void add_health(RbdStore *s, struct storaged_status *status)
{
        const char *const pools[] = { s->pool, s->data_pool, NULL };
        AUTO_JSON *health = NULL;
        AUTO_JSON *map = NULL;
        json_object *pool;

        ceph_add_degraded(&s->cluster, pools, false, status, &health);
        s->is_full = strstr(status->reason, "OSD_FULL") || strstr(status->reason, "POOL_FULL");
        if (!ceph_check_raised(health, "POOL_APP_NOT_ENABLED") ||
            ceph_mon(&s->cluster, &map, NULL, "osd dump", NULL) < 0)
                return;
        pool = ceph_json_find(json_get(map, "pools"), "pool_name", s->pool);
        if (!pool || pool_applications(pool, NULL) != 0)
                return;
        (void) snprintf(status->repairs, sizeof(status->repairs), "POOL_APP_NOT_ENABLED");
        ceph_add_reason(status, "POOL_APP_NOT_ENABLED",
                        MSG(POOL_NO_APPLICATION_SET, "the pool has no application set; `pvesm ceph repair` sets it"));
}

static int rbdstore_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        RbdStore *s = self;
        struct storaged_status found = { .size = ret->size };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        CEPH_WATCH(&s->cluster.watch, CEPH_STATUS_MS, ACTION_MSG(TO_READ_POOL, "read pool '%s'"), s->pool);
        r = look_twice(s, &found, err);
        if (r < 0)
                return r;
        found.is_active = true;
        add_health(s, &found);
        /* It stays active, as its volumes can still be listed and moved. */
        if (s->is_krbd && krbd_check(s, &why) < 0)
                ceph_add_reason(&found, "krbd", why.text);
        *ret = found;
        return 0;
}

/* Uses the ids of the cluster and the pool, because names and monitors may differ between nodes. */
static int rbdstore_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                             STORAGED_ERR)
{
        RbdStore *s = self;
        struct storaged_identity id = { .size = ret->size, .kind = "ceph-pool" };
        char fsid[40] = "", hosts[128] = "";
        int r;

        (void) spec;
        STORE_WATCH(s, ACTION_MSG(TO_IDENTIFY_POOL, "identify pool '%s'"), s->pool);
        r = store_open(s, err);
        if (r < 0)
                return r;
        r = rados_cluster_fsid(s->cluster.rados, fsid, sizeof(fsid));
        if (r < 0)
                return ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_GET_ID_CLUSTER, "get the id of the cluster"));
        (void) rados_conf_get(s->cluster.rados, "mon_host", hosts, sizeof(hosts)); /* for people; may be truncated */
        (void) snprintf(id.id, sizeof(id.id), "%s/%lld%s%s", fsid, (long long) rados_ioctx_get_id(s->io),
                        s->namespace ? "/" : "", s->namespace ? s->namespace : "");
        (void) snprintf(id.detail, sizeof(id.detail), "pool '%.100s', monitors %.120s", s->pool, hosts);
        *ret = id;
        return 0;
}

/* 1: the pool is for rbd. 0: it has no application. */
static int check_application(RbdStore *s, STORAGED_ERR)
{
        char names[1024] = "";
        size_t len = sizeof(names);
        int r = rados_application_list(s->io, names, &len);

        if (r < 0)
                return ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_READ_POOL, "read pool '%s'"), s->pool);
        for (const char *name = names; name < names + len && *name; name += strlen(name) + 1)
                if (strcmp(name, "rbd") == 0)
                        return 1;
        return names[0] ? error_set_param(err, -EINVAL, "pool",
                                          PUBLIC_MSG(CEPH_POOL_OF_OTHERS, "pool '%s' is for %s, not for rbd", pool,
                                                     application),
                                          s->pool, names)
                        : 0;
}

static int try_image(RbdStore *s, const char *suffix, STORAGED_ERR)
{
        char name[64];
        int r;

        CEPH_WATCH(&s->cluster.watch, 3 * CEPH_SHORT_MS,
                   ACTION_MSG(TO_CREATE_REMOVE_IMAGE_POOL, "create and remove an image in pool '%s'"), s->pool);
        (void) snprintf(name, sizeof(name), "storaged-trial-%s", suffix);
        r = volume_create(s, name, UINT64_C(1) << 20, err);
        if (r < 0)
                return r;
        r = rbd_remove(s->io, name);
        return r < 0 ? image_fail(s, r, "remove", name, err) : 0;
}

static int try_pool(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                    struct storaged_identity *ret_identity, STORAGED_ERR)
{
        struct storaged_status status = { .size = sizeof(status) };
        int r = rbdstore_identify(self, spec, ret_identity, err);

        if (r < 0 || spec->mark != STORAGED_MARK_NONE)
                return r;
        r = check_application(self, err);
        /* A removed image leaves rbd_directory and rbd_info, which a repair would take as proof of the pool's use. */
        ret->has_written = r > 0;
        if (r >= 0)
                r = rbdstore_status(self, &status, err);
        if (r >= 0 && ret->has_written)
                r = try_image(self, spec->name, err);
        if (r < 0)
                return r;
        ret->total_bytes = status.total_bytes;
        ret->avail_bytes = status.avail_bytes;
        (void) snprintf(ret->warning, sizeof(ret->warning), "%s", status.reason);
        return 0;
}

static int rbdstore_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                                struct storaged_identity *ret_identity, STORAGED_ERR)
{
        const RbdStore *s = self;

        return ceph_blame_input(&s->cluster, try_pool(self, spec, ret, ret_identity, err), err);
}

/* --- paths */

/* In QEMU's URI, ':' ends a word and '\' escapes the next character. */
static size_t add_escaped(char *to, size_t at, size_t size, const char *s)
{
        for (; *s; s++) {
                if (strchr(":@\\", *s) && at + 1 < size)
                        to[at++] = '\\';
                if (at + 1 < size)
                        to[at++] = *s;
        }
        to[at < size ? at : size - 1] = '\0';
        return at;
}

static size_t add_pair(char *to, size_t at, size_t size, const char *key, const char *value)
{
        for (; *key && at + 1 < size; key++)
                to[at++] = *key;
        return add_escaped(to, at, size, value);
}

/* Only computes the URI. Entries of mon_host are separated by ';', because a comma would end the option of QEMU. */
static int uri(RbdStore *s, const char *name, const char *snap, char *ret, size_t size, STORAGED_ERR)
{
        const CephLogin login = ceph_login_get(&s->cluster, CEPH_FOR_QEMU);
        size_t n = add_pair(ret, 0, size, "rbd:", s->pool);
        char hosts[1024];

        if (s->namespace)
                n = add_pair(ret, n, size, "/", s->namespace);
        n = add_pair(ret, n, size, "/", name);
        if (snap)
                n = add_pair(ret, n, size, "@", snap);
        if (login.conf)
                n = add_pair(ret, n, size, ":conf=", login.conf);
        if (login.monhost) {
                (void) snprintf(hosts, sizeof(hosts), "%s", login.monhost);
                for (char *p = hosts; *p; p++)
                        *p = *p == ',' ? ';' : *p;
                n = add_pair(ret, n, size, ":mon_host=", hosts);
                n = add_pair(ret, n, size, ":auth_client_required=", login.auth);
        }
        n = add_pair(ret, n, size, ":id=", login.user);
        if (login.key_file)
                n = add_pair(ret, n, size,
                             str_eq(login.key_option, "keyfile") ? ":keyfile=" : ":keyring=", login.key_file);
        return n + 1 < size ? 0
                            : error_set(err, -ENAMETOOLONG,
                                        MSG(PATH_VOLUME_TOO_LONG, "the path of volume %s is too long"), name);
}

static int rbdstore_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        RbdStore *s = self;
        int r;

        ceph_cluster_find_key(&s->cluster);
        if (!s->is_krbd)
                return uri(s, vol->name, snap, ret, ret_size, err);
        STORE_WATCH(s, ACTION_MSG(TO_GET_ID_CLUSTER, "get the id of the cluster"));
        r = ceph_cluster_connect(&s->cluster, err);
        return r < 0 ? r : krbd_path(s, vol->name, snap, ret, ret_size, err);
}

/* --- what it is */

static const struct storaged_property properties[] = {
        { .name = "auto-repair",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .dflt = "0",
          .description = "Automatically repair causes of Ceph's health checks if that is safe (POOL_APP_NOT_ENABLED); "
                         "the Ceph user needs the permissions for it." },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "data-pool", .flags = STORAGED_PROPERTY_FIXED },
        { .name = "disable" },
        { .name = "keyring", .flags = STORAGED_PROPERTY_SECRET },
        { .name = "krbd" },
        { .name = "monhost" },
        { .name = "namespace" },
        { .name = "nodes" },
        { .name = "pool" },
        { .name = "username" },
        { 0 },
};

static const struct storaged_feature_row features[] = {
        { .format = "raw",
          .current = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_COPY |
                     STORAGED_FEATURE_SPARSEINIT | STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE,
          .snap = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .exports_with_snapshots = "rbd+size",
          .snapshot_method = "qemu" },
        { .format = "raw",
          .is_base = true,
          .current = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY | STORAGED_FEATURE_SPARSEINIT,
          .snap = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .exports_with_snapshots = "rbd+size",
          .snapshot_method = "qemu" },
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "monhost" },
        { .property = "username" },
        { .property = "keyring" },
        { .property = "pool",
          .scan = "rbd",
          .column = "pool",
          .params = "monhost=monhost username=username keyring=keyring" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_TRIAL_WRITE | STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_VOLUME_LOCKS |
                 STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_EXPORT_SNAPSHOTS,
        .location = "rbd:{pool=rbd}/{namespace=}",
        .servers = "{monhost=/ceph.conf}",
        .qemu_protocol = "rbd",
        .source = "pool namespace monhost",
        .revoke_remedy = "limit the storage's Ceph user to the other side's addresses, with 'network' in its osd caps",
        .health_remedy = "run `pvesm ceph health` for details",
        .cluster_id_length = 36,
};

static struct storaged_plugin rbd_plugin = {
        .name = "rbd",
        .version = "1.0",
        .summary = "Images of a Ceph pool",
        .flags = STORAGED_PLUGIN_PROBED,
        .naming = STORAGED_NAMING_RBD,
        .sharing = STORAGED_SHARED_ALWAYS,
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .default_contents = STORAGED_CONTENT_IMAGES,
        .formats = STORAGED_FORMAT_RAW,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .form = form,
        .features = features,
        .traits = &traits,
        .scan_schema = &rbdstore_scan_schema,

        .check_config = rbdstore_check_config,
        .scan = rbdstore_scan,
        .start = rbdstore_start,
        .stop = rbdstore_stop,
        .try_storage = rbdstore_try_storage,
        .activate_storage = rbdstore_activate_storage,
        .status = rbdstore_status,
        .health = rbdstore_health,
        .repair = rbdstore_repair,
        .list = rbdstore_list,
        .stat = rbdstore_stat,
        .alloc = rbdstore_alloc,
        .free = rbdstore_free,
        .resize = rbdstore_resize,
        .path = rbdstore_path,
        .activate_volume = rbdstore_activate_volume,
        .deactivate_volume = rbdstore_deactivate_volume,
        .holders = rbdstore_holders,
        .get_client = rbdstore_get_client,
        .fence = rbdstore_fence,
        .export_difference = rbdstore_export_difference,
        .use_disk = rbdstore_use_disk,
        .identify = rbdstore_identify,
        .snapshot = rbdstore_snapshot,
        .rollback = rbdstore_rollback,
        .check_rollback = rbdstore_check_rollback,
        .delete_snapshot = rbdstore_delete_snapshot,
        .list_snapshots = rbdstore_list_snapshots,
        .clone = rbdstore_clone,
        .template = rbdstore_template,
        .rename = rbdstore_rename,
        .actions = rbd_actions,
        .act = rbd_act,
        .export_stream = rbdstore_export_stream,
        .import_stream = rbdstore_import_stream,
        /* Keyrings may belong to another user; the kernel requires CAP_SYS_ADMIN to map an image, and its module. */
        .capabilities = "CAP_DAC_OVERRIDE CAP_SYS_ADMIN CAP_SYS_MODULE",
};

STORAGED_REGISTER(rbd_plugin)
