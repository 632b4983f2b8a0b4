/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates, changes and removes pools. If a step of creating a pool fails, the steps before it are undone in reverse
 * order, so a new pool is either ready for use or doesn't exist. Steps are idempotent, and nothing that existed before
 * is ever removed. If the process is killed, the next creation of a pool of that name cleans up first
 * (admin-pool-intent.c).
 */
#include "rbd/admin.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <rbd/librbd.h>
#include <sys/stat.h>

#include "common-ceph/ceph-blocklist.h"
#include "rbd/store.h"
#include "wire/json-rows.h"

#define DATA_SUFFIX "-data"
#define STEP_MS 20000 /* for each step: the PGs of a new pool must become active first */
#define NAME_MAX_BYTES 128u

/* --- commands with numbers */

static json_object *command_new(const char *prefix, const char *pool)
{
        json_object *o = json_object_new_object();

        json_add_string(o, "prefix", prefix);
        json_add_string(o, "pool", pool);
        return o;
}

static void add_number(const Admin *a, json_object *o, const char *key, const char *arg)
{
        const char *v = admin_get(a, arg);

        if (v)
                json_add_int(o, key, strtoll(v, NULL, 10)); /* already checked: only digits */
}

static int set_variable(Admin *a, const char *pool, const char *variable, const char *value, STORAGED_ERR)
{
        AUTO_JSON *o = command_new("osd pool set", pool);

        CEPH_WATCH(&a->cluster.watch, STEP_MS, ACTION_MSG(TO_SET_POOL, "set %s of pool '%s'"), variable, pool);
        json_add_string(o, "var", variable);
        json_add_string(o, "val", value);
        if (strcmp(variable, "size") == 0 && strcmp(value, "1") == 0)
                json_add_new(o, "yes_i_really_mean_it", json_object_new_boolean(true));
        return ceph_mon_object(&a->cluster, o, NULL, err);
}

int pool_delete(Admin *a, const char *pool, STORAGED_ERR)
{
        AUTO_JSON *o = command_new("osd pool delete", pool);

        CEPH_WATCH(&a->cluster.watch, STEP_MS, ACTION_MSG(TO_REMOVE_POOL, "remove pool '%s'"), pool);
        json_add_string(o, "pool2", pool);
        json_add_new(o, "yes_i_really_really_mean_it", json_object_new_boolean(true));
        return ceph_mon_object(&a->cluster, o, NULL, err);
}

int pool_enable_application(Admin *a, const char *pool, bool is_erasure, const char *application, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        int r;

        CEPH_WATCH(&a->cluster.watch, STEP_MS,
                   ACTION_MSG(TO_ENABLE_APPLICATION_POOL, "enable application '%s' on pool '%s'"), application, pool);
        r = ceph_mon(&a->cluster, NULL, err, "osd pool application enable", "pool", pool, "app", application, NULL);
        if (r < 0 || strcmp(application, "rbd") != 0 || is_erasure)
                return r;
        r = ceph_cluster_open_pool(&a->cluster, pool, NULL, &io, err);
        if (r < 0)
                return r;
        r = rbd_pool_init(io, false);
        return r < 0 ? ceph_fail(&a->cluster, r, err,
                                 ACTION_MSG(TO_PREPARE_POOL_IMAGES, "prepare pool '%s' for images"), pool)
                     : 0;
}

/* --- creating a pool */

typedef struct NewPool {
        char name[NAME_MAX_BYTES + 1], data[NAME_MAX_BYTES + 1]; /* data: "" if there is none */
        char profile[NAME_MAX_BYTES + 16];
        const char *application, *client, *keyring;
        bool has_pool, has_data, has_profile, has_client,
                has_keyring; /* what we have created, and must undo after an error */
} NewPool;

static int name_check(const char *name, STORAGED_ERR)
{
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
        size_t n = strlen(name);

        if (n == 0 || n + strlen(DATA_SUFFIX) > NAME_MAX_BYTES || strspn(name, allowed) != n || name[0] == '-' ||
            name[0] == '.')
                return error_set_param(err, -EINVAL, "pool-name",
                                       MSG(INVALID_POOL_NAME_USE, "invalid pool name '%.140s': use up to %u letters, "
                                                                  "digits, _ . and -, with a letter, digit or _ first"),
                                       name, NAME_MAX_BYTES - (unsigned) strlen(DATA_SUFFIX));
        return 0;
}

static int make_pool(Admin *a, const char *name, const char *profile, STORAGED_ERR)
{
        AUTO_JSON *o = command_new("osd pool create", name);

        CEPH_WATCH(&a->cluster.watch, STEP_MS, ACTION_MSG(TO_CREATE_POOL, "create pool '%s'"), name);
        json_add_string(o, "pool_type", profile ? "erasure" : "replicated");
        add_number(a, o, "pg_num", "pg-num");
        if (profile)
                json_add_string(o, "erasure_code_profile", profile);
        else
                add_number(a, o, "size", "size");
        return ceph_mon_object(&a->cluster, o, NULL, err);
}

static int make_profile(Admin *a, NewPool *p, STORAGED_ERR)
{
        AUTO_JSON *o = json_object_new_object();
        const char *k = admin_get(a, "ec-k"), *m = admin_get(a, "ec-m"), *domain = admin_get(a, "failure-domain");
        json_object *values = json_object_new_array();
        int r;

        json_add_string(o, "prefix", "osd erasure-code-profile set");
        json_add_string(o, "name", p->profile);
        json_append(values, "k=%s", k ? k : "2");
        json_append(values, "m=%s", m ? m : "1");
        json_append(values, "crush-failure-domain=%s", domain ? domain : "host");
        json_add_new(o, "profile", values);
        r = ceph_mon_object(&a->cluster, o, NULL, err);
        p->has_profile = r >= 0;
        return r;
}

/*
 * Creates the pool for the data of images. Their names and headers stay in the replicated pool, because erasure coded
 * pools don't support omap.
 */
static int make_data_pool(Admin *a, NewPool *p, STORAGED_ERR)
{
        int r = make_profile(a, p, err);

        if (r >= 0)
                r = make_pool(a, p->data, p->profile, err);
        if (r < 0)
                return r;
        p->has_data = true;
        r = set_variable(a, p->data, "allow_ec_overwrites", "true", err);
        if (r >= 0)
                r = pool_enable_application(a, p->data, true, p->application, err);
        if (r >= 0)
                admin_log(a, "created the erasure coded pool %s", p->data);
        return r;
}

/* `existing` is the answer of `auth get`, or NULL. A user that an earlier release has made keeps its narrower caps. */
static json_object *client_caps(const NewPool *p, json_object *existing)
{
        const char *mon = json_get_string(json_get(json_get_row(existing, 0), "caps"), "mon");
        json_object *caps = json_object_new_array();

        json_append(caps, "mon");
        json_append(caps, "%s", str_eq(mon, "profile rbd") ? mon : "profile rbd, " BLOCKLIST_REMOVAL_CAP);
        json_append(caps, "osd");
        if (p->data[0])
                json_append(caps, "profile rbd pool=%s, profile rbd pool=%s", p->name, p->data);
        else
                json_append(caps, "profile rbd pool=%s", p->name);
        return caps;
}

/* Writes the key only to a file that only root can read. */
static int write_keyring(Admin *a, NewPool *p, const char *key, STORAGED_ERR)
{
        char priv[512], temporary[600];
        AUTO(closep) int fd = -EBADF;
        int n;

        (void) snprintf(priv, sizeof(priv), "%s/etc/pve/priv/", a->cluster.host->root);
        if (strncmp(p->keyring, priv, strlen(priv)) != 0 || strstr(p->keyring, "/../"))
                return error_set_param(
                        err, -EINVAL, "client-keyring",
                        MSG(MUST_BELOW_WHERE_KEYS_STORED, "'%s' must be below %s, where keys are stored"), p->keyring,
                        priv);
        n = snprintf(temporary, sizeof(temporary), "%s.new", p->keyring);
        if (n < 0 || (size_t) n >= sizeof(temporary))
                return error_set_param(err, -ENAMETOOLONG, "client-keyring",
                                       MSG(NAME_TOO_LONG, "the name is too long"));
        (void) unlink(temporary);
        fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0 || dprintf(fd, "[client.%s]\n\tkey = %s\n", p->client, key) < 0 || fsync(fd) < 0 ||
            rename(temporary, p->keyring) < 0) {
                int r = -errno;

                (void) unlink(temporary);
                return error_set(err, r, MSG(CANNOT_WRITE_KEY_CLIENT, "can't write the key of client.%s to %s: %s"),
                                 p->client, p->keyring, strerror(-r));
        }
        p->has_keyring = true;
        return 0;
}

static int make_client(Admin *a, NewPool *p, STORAGED_ERR)
{
        AUTO_JSON *o = json_object_new_object();
        AUTO_JSON *answer = NULL;
        AUTO_JSON *there = NULL;
        char entity[NAME_MAX_BYTES + 16];
        const char *key;
        int r;

        CEPH_WATCH(&a->cluster.watch, STEP_MS, ACTION_MSG(TO_CREATE_USER_CLIENT, "create user client.%s"), p->client);
        (void) snprintf(entity, sizeof(entity), "client.%s", p->client);
        p->has_client = ceph_mon(&a->cluster, &there, NULL, "auth get", "entity", entity, NULL) == -ENOENT;
        json_add_string(o, "prefix", "auth get-or-create");
        json_add_string(o, "entity", entity);
        json_add_new(o, "caps", client_caps(p, there));
        r = ceph_mon_object(&a->cluster, o, &answer, err);
        if (r < 0) {
                p->has_client = false;
                return r;
        }
        key = json_object_is_type(answer, json_type_array)
                      ? json_get_string(json_object_array_get_idx(answer, 0), "key")
                      : NULL;
        if (!key)
                return error_set(err, -EPROTO, MSG(MONITORS_RETURNED_NO_KEY, "the monitors returned no key for %s"),
                                 entity);
        admin_log(a, "user %s can now use the images of pool %s", entity, p->name);
        return p->keyring ? write_keyring(a, p, key, err) : 0;
}

static void take_back(Admin *a, const NewPool *p)
{
        char entity[NAME_MAX_BYTES + 16];

        (void) snprintf(entity, sizeof(entity), "client.%s", p->client ? p->client : "");
        if (p->has_keyring)
                (void) unlink(p->keyring);
        if (p->has_client && ceph_mon(&a->cluster, NULL, NULL, "auth del", "entity", entity, NULL) >= 0)
                admin_log(a, "undone: removed user %s", entity);
        if (p->has_pool && pool_delete(a, p->name, NULL) >= 0)
                admin_log(a, "undone: removed pool %s", p->name);
        else if (p->has_pool)
                admin_log(a, "could not remove the new pool %s (is mon_allow_pool_delete off?): remove it yourself",
                          p->name);
        if (p->has_data && pool_delete(a, p->data, NULL) >= 0)
                admin_log(a, "undone: removed pool %s", p->data);
        if (p->has_profile)
                (void) ceph_mon(&a->cluster, NULL, NULL, "osd erasure-code-profile rm", "name", p->profile, NULL);
}

static int make_all(Admin *a, NewPool *p, STORAGED_ERR)
{
        const char *min_size = admin_get(a, "min-size");
        int r = p->data[0] ? make_data_pool(a, p, err) : 0;

        if (r >= 0)
                r = make_pool(a, p->name, NULL, err);
        if (r < 0)
                return r;
        p->has_pool = true;
        r = a->cluster.host->fault(a->cluster.host->handle, "rbd.pool-create.bare");
        if (r < 0)
                return r;
        if (min_size)
                r = set_variable(a, p->name, "min_size", min_size, err);
        if (r >= 0)
                r = pool_enable_application(a, p->name, false, p->application, err);
        if (r < 0)
                return r;
        admin_log(a, "pool %s has the application '%s'%s", p->name, p->application,
                  strcmp(p->application, "rbd") == 0 ? " and is ready for images" : "");
        r = a->cluster.host->fault(a->cluster.host->handle, "rbd.pool-create.made");
        if (r >= 0 && p->client)
                r = make_client(a, p, err);
        return r < 0 ? r : a->cluster.host->fault(a->cluster.host->handle, "rbd.pool-create.all");
}

static int new_pool_init(Admin *a, NewPool *p, STORAGED_ERR)
{
        const char *name = admin_get(a, "pool-name"), *type = admin_get(a, "pool-type");
        int r = name_check(name ? name : "", err);

        if (r < 0)
                return r;
        p->application = admin_get(a, "application") ? admin_get(a, "application") : "rbd";
        p->client = admin_get(a, "client");
        p->keyring = admin_get(a, "client-keyring");
        (void) snprintf(p->name, sizeof(p->name), "%s", name);
        if (type && strcmp(type, "erasure") == 0) {
                if (strcmp(p->application, "rbd") != 0)
                        return error_set_param(err, -EINVAL, "pool-type",
                                               MSG(ERASURE_CODING_ONLY_SUPPORTED_RBD,
                                                   "erasure coding is only supported for rbd pools"));
                (void) snprintf(p->data, sizeof(p->data), "%s" DATA_SUFFIX, name);
                (void) snprintf(p->profile, sizeof(p->profile), "storaged_%s", name);
        }
        if (p->client &&
            (strlen(p->client) > NAME_MAX_BYTES || strspn(p->client, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRST"
                                                                     "UVWXYZ0123456789_.-") != strlen(p->client)))
                return error_set_param(err, -EINVAL, "client",
                                       MSG(INVALID_NAME_CEPH_USER, "invalid name of a Ceph user '%.140s'"), p->client);
        return 0;
}

/* `osd pool create` also succeeds if the pool exists, but that pool belongs to someone else. */
static int must_be_new(Admin *a, const NewPool *p, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        const char *names[] = { p->name, p->data };
        int r = pool_map_read(a, &m, err);

        for (size_t i = 0; r >= 0 && i < 2; i++)
                if (names[i][0] && pool_find(a, &m, names[i], NULL))
                        return error_set_param(
                                err, -EEXIST, "pool-name",
                                MSG(CEPH_CLUSTER_ALREADY_POOL, "the Ceph cluster already has a pool '%s'"), names[i]);
        return r;
}

int act_pool_create(Admin *a, json_object **ret, STORAGED_ERR)
{
        NewPool p = { 0 };
        json_object *answer;
        int r = new_pool_init(a, &p, err);

        if (r >= 0)
                r = pool_intent_undo(a, p.name, err);
        if (r >= 0)
                r = must_be_new(a, &p, err);
        if (r >= 0)
                r = pool_intent_begin(a, &(PoolIntent) { p.name, p.data, p.profile, p.client, p.keyring }, err);
        if (r < 0)
                return r;
        r = make_all(a, &p, err);
        if (r < 0)
                take_back(a, &p);
        if (r < 0 || !storaged_config_get_bool(a->args, "keep-note"))
                pool_intent_end(a, p.name);
        if (r < 0)
                return r;
        answer = json_object_new_object();
        json_add_string(answer, "pool", p.name);
        json_add_text(answer, "data-pool", p.data);
        json_add_string(answer, "client", p.client);
        *ret = answer;
        return 0;
}

/* --- changing a pool */

static int set_quota(Admin *a, const char *pool, const char *field, const char *value, STORAGED_ERR)
{
        return ceph_mon(&a->cluster, NULL, err, "osd pool set-quota", "pool", pool, "field", field, "val", value, NULL);
}

static uint64_t get_number(const Admin *a, const char *arg)
{
        return strtoull(admin_get(a, arg) ?: "0", NULL, 10);
}

/* 0 is no limit. Raising a quota never does harm, even if the pool stays full. */
static int check_quota(const Admin *a, const char *arg, uint64_t present, uint64_t used, STORAGED_ERR)
{
        uint64_t wanted = get_number(a, arg);

        if (wanted == 0 || wanted > used || (present > 0 && wanted >= present))
                return 0;
        return error_set_param(err, -EINVAL, arg,
                               MSG(POOL_FULL_GUESTS_HANG,
                                   "pool '%s' would be full, and its guests would hang: set %s to more than %llu"),
                               admin_get(a, "pool-name"), arg, (unsigned long long) used);
}

/* Ceph resets min_size to this when the size is set. */
static uint64_t get_default_min_size(const Admin *a, uint64_t size)
{
        char text[24] = "";
        uint64_t n;

        (void) rados_conf_get(a->cluster.rados, "osd_pool_default_min_size", text, sizeof(text));
        n = strtoull(text, NULL, 10) ?: size - size / 2;
        return n < size ? n : size;
}

/* A placement group with fewer than min_size copies serves nobody. */
static int check_copies(Admin *a, json_object *pool, STORAGED_ERR)
{
        uint64_t wanted = get_number(a, "min-size") ?: get_default_min_size(a, get_number(a, "size"));

        if (wanted <= json_get_uint(pool, "min_size", 0))
                return 0;
        for (unsigned pg = 0; pg < json_get_uint(pool, "pg_num", 0); pg++) {
                AUTO_JSON *map = NULL;
                unsigned n_copies = 0;
                char id[32];
                int r;

                (void) snprintf(id, sizeof(id), "%u.%x", (unsigned) json_get_uint(pool, "pool", 0), pg);
                ceph_watch_again(&a->cluster.watch);
                r = ceph_mon(&a->cluster, &map, err, "pg map", "pgid", id, NULL);
                if (r < 0)
                        return r;
                JSON_EACH (osd, json_get(map, "acting"))
                        n_copies += json_object_get_int(osd) != INT32_MAX; /* a missing shard */
                if (n_copies < wanted)
                        return error_set(
                                err, -EBUSY,
                                MSG(GUESTS_POOL_HANG_BECAUSE_SOME_DATA,
                                    "the guests of pool '%s' would hang, because some data has only %u of the %u "
                                    "copies that min_size would require: use --min_size %u until Ceph has made more"),
                                admin_get(a, "pool-name"), n_copies, (unsigned) wanted,
                                (unsigned) json_get_uint(pool, "min_size", 0));
        }
        return 0;
}

static int check_stays_usable(Admin *a, const PoolMap *m, json_object *pool, STORAGED_ERR)
{
        json_object *usage = pool_usage(m, admin_get(a, "pool-name"));
        int r = check_quota(a, "quota-bytes", json_get_uint(pool, "quota_max_bytes", 0),
                            json_get_uint(usage, "stored", 0), err);

        if (r >= 0)
                r = check_quota(a, "quota-objects", json_get_uint(pool, "quota_max_objects", 0),
                                json_get_uint(usage, "objects", 0), err);
        return r < 0 ? r : check_copies(a, pool, err);
}

int act_pool_set(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const char *const variables[][2] = { { "size", "size" },
                                                    { "min-size", "min_size" },
                                                    { "pg-num", "pg_num" } };
        static const char *const quotas[][2] = { { "quota-bytes", "max_bytes" }, { "quota-objects", "max_objects" } };
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        const char *name = admin_get(a, "pool-name"), *application = admin_get(a, "application"), *has = NULL;
        int r = pool_map_read(a, &m, err);
        json_object *pool;

        (void) ret;
        if (r < 0)
                return r;
        pool = pool_find(a, &m, name ? name : "", err);
        if (!pool)
                return -ENOENT;
        if (application && pool_applications(pool, &has) > 0 && strcmp(has, application) != 0)
                return error_set_param(err, -EEXIST, "application",
                                       MSG(POOL_ALREADY_HAS_APPLICATION,
                                           "pool '%s' already has the application '%s', which is never changed"),
                                       name, has);
        r = check_stays_usable(a, &m, pool, err);
        for (size_t i = 0; i < 3 && r >= 0; i++)
                if (admin_get(a, variables[i][0]))
                        r = set_variable(a, name, variables[i][1], admin_get(a, variables[i][0]), err);
        for (size_t i = 0; i < 2 && r >= 0; i++)
                if (admin_get(a, quotas[i][0]))
                        r = set_quota(a, name, quotas[i][1], admin_get(a, quotas[i][0]), err);
        if (r >= 0 && application && !has)
                r = pool_enable_application(a, name, pool_is_erasure(pool), application, err);
        return r;
}

/* --- removing a pool */

static int refuse_images(const char *pool, const char *where, size_t n, const char *example, STORAGED_ERR)
{
        return error_set_param(
                err, -EBUSY, "pool-name",
                MSG(POOL_CONTAINS_IMAGE, "pool '%s' contains %zu image%s%s, such as '%s': free them first"), pool, n,
                n == 1 ? "" : "s", where, example);
}

/* The search for images that need a pool. */
typedef struct Search {
        Admin *admin;
        const char *wanted; /* that pool */
        int64_t wanted_id;
        const char *pool, *namespace; /* where the search is now */
        rados_ioctx_t io;
} Search;

static int fail_listing(const Search *s, int code, STORAGED_ERR)
{
        return ceph_fail(&s->admin->cluster, code, err, ACTION_MSG(TO_LIST_IMAGES_POOL, "list the images of pool '%s'"),
                         s->pool);
}

/* `where` and `n` describe the list that the image is in. Opening each image would take ten requests instead of one. */
static int check_image(const Search *s, const char *id, const char *name, const char *where, size_t n, STORAGED_ERR)
{
        char header[NAME_MAX_BYTES];
        uint64_t data_pool = 0;
        int r;

        if (strcmp(s->pool, s->wanted) == 0)
                return refuse_images(s->pool, where, n, name, err);
        ceph_watch_again(&s->admin->cluster.watch);
        (void) snprintf(header, sizeof(header), "rbd_header.%s", id);
        r = rados_exec(s->io, header, "rbd", "get_data_pool", "", 0, (char *) &data_pool, sizeof(data_pool));
        if (r < 0) /* without a header it was just removed, or has format 1, which knows no data pools */
                return r == -ENOENT ? 0 : fail_listing(s, r, err);
        if ((int64_t) le64toh(data_pool) != s->wanted_id)
                return 0;
        return error_set_param(
                err, -EBUSY, "pool-name",
                MSG(POOL_HOLDS_DATA_IMAGES,
                    "pool '%s' holds the data of images, such as '%s/%s%s%s': remove them first, also from the trash"),
                s->wanted, s->pool, s->namespace, *s->namespace ? "/" : "", name);
}

static int check_images(const Search *s, STORAGED_ERR)
{
        AUTO(freep) rbd_image_spec_t *images = NULL;
        size_t n = 0;
        int r = image_list_all(s->io, &images, &n);

        if (r < 0)
                return fail_listing(s, r, err);
        for (size_t i = 0; r >= 0 && i < n; i++)
                r = check_image(s, images[i].id, images[i].name,
                                *s->namespace ? MSG(IN_A_NAMESPACE, " in a namespace") : "", n, err);
        rbd_image_spec_list_cleanup(images, n);
        return r;
}

static int check_trash(const Search *s, STORAGED_ERR)
{
        AUTO(freep) rbd_trash_image_info_t *images = NULL;
        size_t n = 0;
        int r = image_list_trash(s->io, &images, &n);

        if (r < 0)
                return fail_listing(s, r, err);
        for (size_t i = 0; r >= 0 && i < n; i++)
                r = check_image(s, images[i].id, images[i].name, MSG(IN_ITS_TRASH, " in its trash"), n, err);
        rbd_trash_list_cleanup(images, n);
        return r;
}

static int check_namespace(Search *s, const char *namespace, STORAGED_ERR)
{
        int r;

        s->namespace = namespace;
        rados_ioctx_set_namespace(s->io, namespace);
        r = check_images(s, err);
        return r < 0 ? r : check_trash(s, err);
}

static int check_namespaces(Search *s, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        char names[16384] = "";
        size_t size = sizeof(names);
        int r = ceph_cluster_open_pool(&s->admin->cluster, s->pool, NULL, &io, err);

        if (r < 0)
                return r;
        r = rbd_namespace_list(io, names, &size);
        if (r < 0 && r != -ENOENT)
                return ceph_fail(&s->admin->cluster, r, err,
                                 ACTION_MSG(TO_LIST_NAMESPACES_POOL, "list the namespaces of pool '%s'"), s->pool);
        s->io = io;
        r = check_namespace(s, "", err);
        for (const char *name = names; r >= 0 && name < names + size && *name; name += strlen(name) + 1)
                r = check_namespace(s, name, err);
        return r;
}

static bool may_have_images(json_object *pool)
{
        return pool_applications(pool, NULL) == 0 || json_get(json_get(pool, "application_metadata"), "rbd");
}

/* Searches other pools, too: a data pool lists no object of an image that is still empty, or has data only in
 * snapshots. */
static int check_pools(Admin *a, const PoolMap *m, json_object *pool, STORAGED_ERR)
{
        Search s = { a, json_get_string(pool, "pool_name"), json_get_int(pool, "pool", 0) };
        json_object *pools = json_get(m->osd_map, "pools");
        int r = 0;

        CEPH_WATCH(&a->cluster.watch, 60000,
                   ACTION_MSG(TO_CHECK_WHETHER_POOL_IN_USE, "check whether pool '%s' is in use"), s.wanted);
        for (size_t i = 0; r >= 0 && i < json_count_rows(pools); i++) {
                json_object *row = json_object_array_get_idx(pools, i);

                s.pool = json_get_string(row, "pool_name");
                if (!pool_is_erasure(row) && (row == pool || may_have_images(row)))
                        r = check_namespaces(&s, err);
        }
        return r;
}

int pool_check_empty(Admin *a, const PoolMap *m, json_object *pool, STORAGED_ERR)
{
        const char *name = json_get_string(pool, "pool_name");
        PoolEvidence e;
        int r = pool_evidence(a, name, pool_count_objects(m, name), NULL, &e, err);

        if (r < 0)
                return r;
        if (e.file_system[0])
                return error_set_param(err, -EBUSY, "pool-name",
                                       MSG(POOL_BELONGS_FS, "pool '%s' belongs to the file system '%s'"), name,
                                       e.file_system);
        if (e.n_seen > e.n_rbd)
                return error_set_param(
                        err, -EBUSY, "pool-name",
                        MSG(POOL_CONTAINS_OBJECTS_NOT_BELONG,
                            "pool '%s' contains objects that don't belong to images: %llu of %llu that were checked"),
                        name, (unsigned long long) (e.n_seen - e.n_rbd), (unsigned long long) e.n_seen);
        r = check_pools(a, m, pool, err);
        if (r >= 0 && (e.n_image_data > 0 || e.is_sampled))
                return error_set_param(
                        err, -EBUSY, "pool-name",
                        MSG(POOL_CONTAINS_DATA_IMAGES,
                            "pool '%s' contains data of images: %llu objects; find their owner with `rados ls --all`"),
                        name, (unsigned long long) (e.is_sampled ? e.n_objects : e.n_image_data));
        return r;
}

static int check_unused(Admin *a, const PoolMap *m, json_object *pool, STORAGED_ERR)
{
        const char *name = json_get_string(pool, "pool_name"), *application = NULL,
                   *storages = admin_get(a, "storages");
        int r;

        if (storages)
                return error_set_param(
                        err, -EBUSY, "pool-name",
                        MSG(POOL_USED_STORAGE_REMOVE, "pool '%s' is used by storage %s: remove the storage first"),
                        name, storages);
        r = pool_check_empty(a, m, pool, err);
        if (r < 0)
                return r;
        /* The images and the file systems have been checked. Nothing tells whether another application needs it. */
        const size_t n_applications = pool_applications(pool, &application);
        const bool is_checked = str_eq(application, "rbd") || str_eq(application, "cephfs");
        if (n_applications > 1 || (application && !is_checked))
                return error_set_param(err, -EBUSY, "pool-name",
                                       MSG(POOL_USED_APPLICATION, "pool '%s' is used by the application '%s'"), name,
                                       application);
        return 0;
}

/* Whether a grant of OSD caps is limited to that pool, to its data pool, or to one that no longer exists. */
static bool is_grant_obsolete(const PoolMap *m, const char *grant, const char *pool)
{
        const char *limit = strstr(grant, " pool"), *rest;
        char name[256];

        if (!limit || sscanf(limit, " pool%*[= \"']%255[^ \"']", name) != 1)
                return false;
        rest = str_skip(name, pool);
        return str_eq(rest, "") || str_eq(rest, "-data") ||
               !ceph_json_find(json_get(m->osd_map, "pools"), "pool_name", name);
}

/* Only its caps show who else may need a user: storage.cfg does not know the cluster's other clients. */
static int check_client_unused(Admin *a, const PoolMap *m, const char *entity, const char *pool, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList grants = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *found = NULL;
        int r = ceph_mon(&a->cluster, &found, &why, "auth get", "entity", entity, NULL);
        json_object *caps = json_get(ceph_json_find(found, "entity", entity), "caps");
        bool is_unused;

        if (r < 0)
                return r == -ENOENT ? 0 : error_set(err, r, "%s", why.text);
        if (strlist_split(&grants, json_get_string(caps, "osd") ?: "", ",;") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        is_unused = grants.n > 0 && !json_get(caps, "mds");
        for (size_t i = 0; i < grants.n; i++)
                is_unused &= is_grant_obsolete(m, grants.items[i], pool);
        return is_unused ? 0
                         : error_set_param(
                                   err, -EBUSY, "client",
                                   MSG(NOT_ONLY_POOL_CAPS,
                                       "%s is not only for pool '%s', as its caps are %.400s: leave --client out"),
                                   entity, pool, json_object_get_string(caps) ?: "empty");
}

int act_pool_destroy(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        const char *name = admin_get(a, "pool-name"), *client = admin_get(a, "client");
        char entity[NAME_MAX_BYTES + 16];
        json_object *pool;
        int r = pool_map_read(a, &m, err);

        (void) ret;
        if (r < 0)
                return r;
        pool = pool_find(a, &m, name ? name : "", err);
        if (!pool)
                return -ENOENT;
        (void) snprintf(entity, sizeof(entity), "client.%.128s", client ?: "");
        r = check_unused(a, &m, pool, err);
        if (r >= 0 && client)
                r = check_client_unused(a, &m, entity, name, err);
        if (r < 0 || storaged_config_get_bool(a->args, "dry-run"))
                return r;
        r = pool_delete(a, name, err);
        if (r < 0)
                return r;
        admin_log(a, "removed pool %s", name);
        if (!client)
                return 0;
        return ceph_mon(&a->cluster, NULL, err, "auth del", "entity", entity, NULL);
}
