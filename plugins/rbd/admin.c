/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of actions. Each connects with the key that the caller names, or with this node's administrator key, and
 * returns one JSON document.
 */
#include "rbd/admin.h"
#include "base/message.h"
#include "common-ceph/ceph-fence.h"
#include "rbd/fencing.h"
#include "rbd/store.h"

#include <errno.h>
#include <stdarg.h>

#define TEXT(name_, text_) \
        { .name = (name_), .type = STORAGED_PROPERTY_STRING, .max_length = 255, .description = (text_) }
#define NUMBER(name_, min_, max_, text_) \
        { .name = (name_), .type = STORAGED_PROPERTY_INTEGER, .min = (min_), .max = (max_), .description = (text_) }
#define FLAG(name_, text_) { .name = (name_), .type = STORAGED_PROPERTY_BOOLEAN, .description = (text_) }
#define POOL(text_)                            \
        { .name = "pool-name",                 \
          .type = STORAGED_PROPERTY_STRING,    \
          .flags = STORAGED_PROPERTY_REQUIRED, \
          .max_length = 128,                   \
          .description = (text_) }
/* The cluster and the user. */
#define CONNECTION                                                                                          \
        TEXT("monhost", "Monitors of an external cluster. Default: the cluster in this node's ceph.conf."), \
                TEXT("username", "Ceph user, without client.; default admin."),                             \
                { .name = "keyring",                                                                        \
                  .type = STORAGED_PROPERTY_STRING,                                                         \
                  .max_length = 4096,                                                                       \
                  .description = "File with the user's key. Default: as in ceph.conf." }

static const struct storaged_property no_params[] = { { 0 } };
static const struct storaged_property connection_params[] = { CONNECTION, { 0 } };

static const char *const applications[] = { "rbd", "cephfs", "rgw", NULL };
static const char *const pool_types[] = { "replicated", "erasure", NULL };

static const struct storaged_property health_params[] = {
        CONNECTION,
        TEXT("storages", "Storages of this cluster as ID=POOL pairs, separated by spaces."),
        { 0 },
};

static const struct storaged_property repair_params[] = {
        CONNECTION,
        TEXT("pool-name", "Repair only this pool."),
        TEXT("check", "Repair only this check."),
        FLAG("dry-run", "Only show what would be done."),
        { .name = "application",
          .type = STORAGED_PROPERTY_ENUM,
          .values = applications,
          .description = "Application of the pool, if its content doesn't tell." },
        { .name = "storages",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 65536,
          .description = "Storages of this cluster as ID=POOL pairs, separated by spaces." },
        { 0 },
};

static const struct storaged_property create_params[] = {
        CONNECTION,
        POOL("Name of the new pool."),
        { .name = "application",
          .type = STORAGED_PROPERTY_ENUM,
          .values = applications,
          .description = "Application of the pool; default rbd." },
        { .name = "pool-type",
          .type = STORAGED_PROPERTY_ENUM,
          .values = pool_types,
          .description = "How data is stored. erasure: in a second pool, NAME-data; the first one is replicated." },
        NUMBER("size", 1, 10, "Copies of each object."),
        NUMBER("min-size", 1, 10, "Copies that must be available for writes."),
        NUMBER("pg-num", 1, 65536, "Placement groups."),
        NUMBER("ec-k", 2, 32, "Erasure coding: data chunks."),
        NUMBER("ec-m", 1, 32, "Erasure coding: coding chunks."),
        TEXT("failure-domain", "Erasure coding: level at which chunks are spread; default host."),
        TEXT("client", "Create a user of this name (without client.) that can only use the images of this pool."),
        { .name = "client-keyring",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 4096,
          .description = "File below the cluster's priv/ for the user's key." },
        FLAG("keep-note", "Keep the note about the new pool (priv/ceph/POOL.creating); the caller removes it later."),
        { 0 },
};

static const struct storaged_property set_params[] = {
        CONNECTION,
        POOL("Name of the pool."),
        NUMBER("size", 1, 10, "Copies of each object."),
        NUMBER("min-size", 1, 10, "Copies that must be available for writes."),
        NUMBER("pg-num", 1, 65536, "Placement groups."),
        NUMBER("quota-bytes", 0, INT64_MAX, "Maximum number of bytes; 0: no limit."),
        NUMBER("quota-objects", 0, INT64_MAX, "Maximum number of objects; 0: no limit."),
        { .name = "application",
          .type = STORAGED_PROPERTY_ENUM,
          .values = applications,
          .description = "Application, for a pool that has none yet." },
        { 0 },
};

static const struct storaged_property destroy_params[] = {
        CONNECTION,
        POOL("Name of the pool."),
        TEXT("client", "Also remove this user."),
        TEXT("storages", "Storages that use the pool; if there are any, it is not removed."),
        FLAG("dry-run", "Only check whether it can be removed."),
        { 0 },
};

static const struct storaged_property look_params[] = {
        CONNECTION,
        { .name = "view",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .max_length = 64,
          .description = "What to show: a path of Proxmox VE's API below ceph/." },
        TEXT("name", "Name of the pool, OSD, flag or daemon."),
        TEXT("scope", "metadata: versions or all."),
        TEXT("service", "cmd-safety: osd, mon, mds."),
        TEXT("action", "cmd-safety: stop, destroy."),
        NUMBER("start", 0, INT32_MAX, "log: first line, from 0."),
        NUMBER("limit", 0, INT32_MAX, "log: number of lines."),
        { 0 },
};

static const struct storaged_property volume_params[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "Name of the volume, without the storage." },
        { 0 },
};

const struct storaged_action rbd_actions[] = {
        { "ceph-status", "Status of the Ceph cluster", STORAGED_ACTION_READ, connection_params },
        { "ceph-login", "Id of the Ceph cluster, and whether the key is an administrator's", STORAGED_ACTION_READ,
          connection_params },
        { "ceph-health", "Health checks of the Ceph cluster, with explanations", STORAGED_ACTION_READ, health_params },
        { "ceph-look", "A view of the Ceph cluster, as in Proxmox VE", STORAGED_ACTION_READ, look_params },
        { "ceph-repair", "Repair the causes of health checks, if that is safe", STORAGED_ACTION_TASK, repair_params },
        { "ceph-pools", "Pools of the Ceph cluster", STORAGED_ACTION_READ, connection_params },
        { "ceph-pool-create", "Create a pool that is ready for use", STORAGED_ACTION_TASK, create_params },
        { "ceph-pool-set", "Change a pool", 0, set_params },
        { "ceph-pool-destroy", "Remove an unused pool", STORAGED_ACTION_TASK, destroy_params },
        { "flatten", "Copy all data into a linked clone, so that it no longer needs its template",
          STORAGED_ACTION_STORAGE | STORAGED_ACTION_TASK, volume_params },
        { "volume-settings", "List the settings of an image that a copy would lack",
          STORAGED_ACTION_STORAGE | STORAGED_ACTION_READ, volume_params },
        { "inode", "Show a number that identifies an image under any name",
          STORAGED_ACTION_STORAGE | STORAGED_ACTION_READ, volume_params },
        { "purge", "Delete the data of this volume and of others that this node has removed",
          STORAGED_ACTION_STORAGE | STORAGED_ACTION_TASK, volume_params },
        { "finish-rollback", "Finish an interrupted rollback, unless the image was written since",
          STORAGED_ACTION_STORAGE | STORAGED_ACTION_TASK, volume_params },
        { "try-logins", "Log in to Ceph as the guests would", STORAGED_ACTION_STORAGE | STORAGED_ACTION_READ,
          no_params },
        CEPH_FENCING_ACTIONS,
        { 0 },
};

/* Only an administrator may read keys. Without authentication, the user has none. */
static int act_login(Admin *a, json_object **ret, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char fsid[64] = "", entity[300];

        (void) snprintf(entity, sizeof(entity), "client.%s", a->cluster.user);
        const int r = ceph_mon(&a->cluster, NULL, &why, "auth get", "entity", entity, NULL);
        const bool is_admin = r >= 0 || r == -ENOENT;
        if (!is_admin && r != -EACCES && r != -EPERM)
                return error_set(err, r, "%s", why.text);
        (void) rados_cluster_fsid(a->cluster.rados, fsid, sizeof(fsid));
        *ret = json_object_new_object();
        json_add_string(*ret, "fsid", fsid);
        json_add_uint(*ret, "admin", is_admin);
        return 0;
}

static const struct {
        const char *name;
        int (*run)(Admin *a, json_object **ret, STORAGED_ERR);
        unsigned limit_ms; /* 0: none, as each step has its own timeout */
} runs[] = {
        { "ceph-status", act_status, CEPH_SHORT_MS },
        { "ceph-login", act_login, CEPH_SHORT_MS },
        { "ceph-health", act_health, 20000 },
        { "ceph-look", act_look, 20000 },
        { "ceph-repair", act_repair, 0 },
        { "ceph-pools", act_pools, CEPH_SHORT_MS },
        { "ceph-pool-create", act_pool_create, 0 },
        { "ceph-pool-set", act_pool_set, 20000 },
        { "ceph-pool-destroy", act_pool_destroy, 0 },
};

/* --- shared by the files */

const char *admin_get(const Admin *a, const char *key)
{
        const char *v = storaged_config_get(a->args, key);

        return v && *v ? v : NULL;
}

void json_append(json_object *array, const char *fmt, ...)
{
        char text[1024];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        (void) json_object_array_add(array, json_object_new_string(text));
}

/* --- one action */

static void admin_deinit(Admin *a)
{
        ceph_cluster_deinit(&a->cluster);
}

/* Actions need an administrator's key: the error for a storage's user would be misleading. */
static int denied(const Admin *a, STORAGED_ERR)
{
        return error_set(err, -EACCES,
                         MSG(PERMISSION_DENIED_CLIENT_ADMINISTRATOR,
                             "permission denied: client.%s is not an administrator of this Ceph cluster: use one with "
                             "--username and --keyring (caps mon 'allow *', osd 'allow *', mgr 'allow *')"),
                         a->cluster.user);
}

static int run(Admin *a, size_t i, json_object **ret, STORAGED_ERR)
{
        int r;

        {
                CEPH_WATCH(&a->cluster.watch, CEPH_SHORT_MS,
                           ACTION_MSG(TO_CONNECT_CEPH_CLUSTER, "connect to the Ceph cluster"));
                r = ceph_cluster_connect(&a->cluster, err);
        }
        if (r < 0)
                return r;
        if (runs[i].limit_ms > 0) {
                CEPH_WATCH(&a->cluster.watch, runs[i].limit_ms, "%s", runs[i].name);
                r = runs[i].run(a, ret, err);
        } else {
                r = runs[i].run(a, ret, err);
        }
        /* A file of this node may be refused with the same code. */
        return a->cluster.refused && (r == -EACCES || r == -EPERM) ? denied(a, err) : r;
}

int rbd_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
            storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        const struct storaged_config config = {
                .size = sizeof(config), .storage = "ceph", .n_pairs = args->n_pairs, .pairs = args->pairs
        };
        AUTO(admin_deinit) Admin a = { .args = args };
        AUTO_JSON *answer = NULL;
        size_t length = 0, i = 0;
        const char *text;
        int r;

        if (fencing_is_action(action))
                return rbdstore_fencing_act(self, &(FencingCall) { host, action, args, fn, userdata }, err);
        if (self && strcmp(action, "volume-settings") == 0)
                return rbdstore_settings(self, args, fn, userdata, err);
        if (self && strcmp(action, "inode") == 0)
                return rbdstore_inode(self, args, fn, userdata, err);
        if (self && strcmp(action, "flatten") == 0)
                return rbdstore_flatten(self, args, fn, userdata, err);
        if (self && strcmp(action, "try-logins") == 0)
                return rbdstore_try_logins(self, err);
        if (self && strcmp(action, "purge") == 0)
                return rbdstore_purge(self, args, err);
        if (self && strcmp(action, "finish-rollback") == 0)
                return rbdstore_finish_rollback(self, args, err);
        while (i < sizeof(runs) / sizeof(runs[0]) && strcmp(runs[i].name, action) != 0)
                i++;
        if (i == sizeof(runs) / sizeof(runs[0]))
                return error_set(err, -EOPNOTSUPP, MSG(TYPE_RBD_NO_ACTION, "type rbd has no action '%s'"), action);
        r = ceph_cluster_init(&a.cluster, host, &config, err);
        if (r < 0)
                return r;
        r = run(&a, i, &answer, err);
        if (r < 0)
                ceph_drop_storage_name(&a.cluster, err);
        if (r < 0 || !answer)
                return r;
        text = json_object_to_json_string_length(answer, JSON_C_TO_STRING_PLAIN, &length);
        return text ? fn(userdata, text, length)
                    : error_set(err, -ENOMEM, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), action);
}
