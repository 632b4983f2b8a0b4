/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The connection is made when it is first needed and lasts as long as the worker. If the cluster has fenced this
 * client, the next call connects again, as a new client with a new address. Timeouts are set here where librados has an
 * option for them; the watch limits the other calls (ceph-watch.c).
 *
 * For an external cluster this node's Ceph configuration is ignored, because /etc/ceph may describe another cluster.
 */
#include "common-ceph/ceph-cluster.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>

#include "base/message.h"
#include "common-ceph/ceph-login.h"
#include "common-ceph/ceph-mon.h"
#include "common-ceph/ceph-monitors.h"
#include "wire/json-rows.h"

#define GREETING_MS 400 /* one round trip, plus some time for a busy monitor */

/* --- configuration */

static int dup_string(char **to, const char *s)
{
        *to = s ? strdup(s) : NULL;
        return s && !*to ? -ENOMEM : 0;
}

static int find_conf(CephCluster *c)
{
        static const char *const places[] = { "/etc/pve/ceph.conf", "/etc/ceph/ceph.conf" };
        char path[512];

        if (c->monhost) {
                (void) snprintf(path, sizeof(path), "%s/etc/pve/priv/ceph/%s.conf", c->host->root, c->storage);
                return access(path, R_OK) == 0 ? dup_string(&c->conf, path) : 0;
        }
        for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
                (void) snprintf(path, sizeof(path), "%s%s", c->host->root, places[i]);
                if (access(path, F_OK) == 0)
                        break;
        }
        return dup_string(&c->conf, path);
}

/* storage.cfg allows spaces, commas and semicolons; librados and QEMU both accept commas. */
static int set_monhost(CephCluster *c, const char *monhost)
{
        size_t n = 0;

        if (!monhost || !*monhost)
                return 0;
        c->monhost = strdup(monhost);
        if (!c->monhost)
                return -ENOMEM;
        for (const char *s = monhost; *s; s++) {
                bool is_separator = isspace((unsigned char) *s) || *s == ';' || *s == ',';

                if (!is_separator)
                        c->monhost[n++] = *s;
                else if (n > 0 && c->monhost[n - 1] != ',')
                        c->monhost[n++] = ',';
        }
        if (n > 0 && c->monhost[n - 1] == ',')
                n--;
        c->monhost[n] = '\0';
        return 0;
}

/* Whether the file contains only a key, like the secret file of mount.ceph, and no keyring with sections. */
static bool is_key_alone(const char *path)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        char text[4096] = "";
        ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text));
        bool is_alone = n > 0 && !memchr(text, '[', (size_t) n);

        explicit_bzero(text, sizeof(text));
        return is_alone;
}

void ceph_cluster_find_key(CephCluster *c)
{
        c->keyring = c->secret && access(c->secret, F_OK) == 0 ? c->secret : NULL;
        c->is_key_alone = c->keyring && is_key_alone(c->keyring);
}

static void reason_of_silence(void *userdata, char *ret, size_t size)
{
        ceph_reason(userdata, -ETIMEDOUT, ret, size);
}

int ceph_cluster_init(CephCluster *c, const struct storaged_host *host, const struct storaged_config *config,
                      STORAGED_ERR)
{
        const char *keyring = storaged_config_get(config, "keyring"), *user = storaged_config_get(config, "username");
        int r;

        *c = (CephCluster) { .host = host };
        r = dup_string(&c->storage,
                       config->storage && *config->storage ? config->storage : "ceph"); /* a scan has no storage */
        if (r >= 0)
                r = set_monhost(c, storaged_config_get(config, "monhost"));
        if (r >= 0)
                r = dup_string(&c->user, user ? user : "admin");
        if (r >= 0)
                r = dup_string(&c->secret, keyring);
        ceph_cluster_find_key(c);
        if (r >= 0)
                r = find_conf(c);
        (void) ceph_watch_init(&c->watch, host, c->storage ? c->storage : "", reason_of_silence, c);
        if (r < 0) {
                ceph_cluster_deinit(c);
                return error_set(err, r, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), config->storage);
        }
        return 0;
}

void ceph_cluster_deinit(CephCluster *c)
{
        ceph_cluster_disconnect(c);
        ceph_watch_deinit(&c->watch);
        free(c->storage);
        free(c->conf);
        free(c->monhost);
        free(c->user);
        free(c->secret);
        strlist_deinit(&c->pools);
        *c = (CephCluster) { 0 };
}

/* --- the connection */

static int set_options(CephCluster *c, const CephLogin *login, rados_t rados)
{
        char connect_s[16], mon_s[16], osd_s[16];
        const char *const options[][2] = {
                { "mon_host", login->monhost },
                { login->key_option, login->key_file },
                { "auth_client_required", login->auth },
                { "client_mount_timeout", connect_s },
                { "rados_mon_op_timeout", mon_s },
                { "rados_osd_op_timeout", osd_s },
                { "mon_client_hunt_parallel", "0" }, /* all at once: there is no time for a second round */
                { "mon_client_ping_interval", "1" }, /* leave a hanging monitor before the watch expires */
                { "mon_client_ping_timeout", "2" },
                { "client_fs", c->file_system },
                { "log_file", "" },
                { "log_to_stderr", "false" },
                { "log_to_syslog", "false" },
                { "admin_socket", "" },
                { "rbd_cache", "false" }, /* other clients must see writes at once */
        };

        (void) snprintf(connect_s, sizeof(connect_s), "%d", CEPH_CONNECT_S);
        (void) snprintf(mon_s, sizeof(mon_s), "%d", CEPH_MON_OP_S);
        (void) snprintf(osd_s, sizeof(osd_s), "%d", c->is_streaming ? CEPH_OSD_STREAM_S : CEPH_OSD_OP_S);
        for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
                int r = options[i][1] ? rados_conf_set(rados, options[i][0], options[i][1]) : 0;

                if (r < 0)
                        return r;
        }
        /* Our buffers don't change while they are written. It is only for speed, so librbd may lack the option. */
        (void) rados_conf_set(rados, "rbd_disable_zero_copy_writes", "false");
        return 0;
}

static void shutdownp(rados_t *rados)
{
        if (*rados)
                rados_shutdown(*rados);
}

/* QEMU and Proxmox VE read the same file, so it would not help to convert it only for our own connection. */
static int refuse_keyring(CephCluster *c, const char *why, STORAGED_ERR)
{
        c->refused = "keyring";
        /* A key that is only being tried is in an anonymous file, and has been converted already. */
        if (str_skip(c->keyring, "/proc/"))
                return error_set(err, -EBADMSG,
                                 "storage '%s': " MSG(CEPH_KEY_MALFORMED,
                                                      "Ceph refuses this key, because it is incomplete or damaged: "
                                                      "copy it again from `ceph auth get client.%s`"),
                                 c->storage, c->user);
        return error_set(err, -EBADMSG,
                         "storage '%s': " MSG(CEPH_CANNOT_READ_KEYRING,
                                              "Ceph can't read the keyring %s: %s; pass this file to `pvesm set` or "
                                              "`pvesm add` with --keyring, which converts it"),
                         c->storage, c->keyring, why);
}

/* A keyring that was copied into place by hand is as its editor saved it. */
static int check_keyring(CephCluster *c, STORAGED_ERR)
{
        AUTO(closep) int fd = c->keyring ? open(c->keyring, O_RDONLY | O_CLOEXEC) : -EBADF;
        char text[8192];
        ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text));
        const char *flaw = n > 0 ? ceph_keyring_find_flaw(text, (size_t) n) : NULL;

        explicit_bzero(text, sizeof(text));
        return flaw ? refuse_keyring(c, flaw, err) : 0;
}

static int make_handle(CephCluster *c, const CephLogin *login, rados_t *ret, STORAGED_ERR)
{
        AUTO(shutdownp) rados_t rados = NULL;
        char name[256];
        int r;

        r = check_keyring(c, err);
        if (r < 0)
                return r;
        (void) snprintf(name, sizeof(name), "client.%s", login->user);
        r = rados_create2(&rados, "ceph", name, 0);
        if (r < 0)
                return error_set(err, r, "storage '%s': " MSG(INVALID_CEPH_USER, "invalid Ceph user '%s': %s"),
                                 c->storage, name, strerror(-r));
        if (login->conf) {
                r = rados_conf_read_file(rados, login->conf);
                if (r < 0)
                        return error_set(
                                err, r,
                                "storage '%s': " PUBLIC_MSG(CANNOT_READ_CONFIG_LOCAL_CEPH,
                                                            "can't read '%s', the configuration of the local Ceph "
                                                            "cluster: %s; for an external cluster set monhost",
                                                            path, text),
                                c->storage, login->conf, strerror(-r));
        }
        r = set_options(c, login, rados);
        if (r < 0)
                return error_set(
                        err, r, "storage '%s': " MSG(LIBRADOS_REJECTS_CONFIG, "librados rejects the configuration: %s"),
                        c->storage, strerror(-r));
        *ret = TAKE(rados);
        return 0;
}

/* monhost may have fewer monitors than the cluster, or former ones. */
static void read_monitor_map(CephCluster *c)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO_JSON *map = NULL;
        json_object *mon, *address;

        if (ceph_mon(c, &map, NULL, "mon dump", NULL) < 0)
                return;
        for (size_t i = 0; (mon = json_get_row(json_get(map, "mons"), i)); i++) {
                for (size_t k = 0; (address = json_get_row(json_get(json_get(mon, "public_addrs"), "addrvec"), k)); k++)
                        strbuf_addf(&text, "%s%s:%s", k ? "," : "[", json_get_string(address, "type") ?: "v2",
                                    json_get_string(address, "addr") ?: "");
                strbuf_adds(&text, "] ");
        }
        if (text.data && strbuf_error(&text) == 0)
                ceph_monitors_parse(text.data, &c->map);
}

int ceph_cluster_check_monhost(CephCluster *c, storaged_finding_fn fn, void *userdata)
{
        char unknown[384], summary[512];
        CephMonitors wanted = { 0 };

        if (!c->monhost)
                return 0;
        read_monitor_map(c);
        ceph_monitors_parse(c->monhost, &wanted);
        if (c->map.n == 0 || ceph_monitors_format_missing(&wanted, &c->map, unknown, sizeof(unknown)) == 0)
                return 0;
        (void) snprintf(
                summary, sizeof(summary),
                MSG(MONHOST_ADDRESSES_NOT_MONITORS, "monhost has addresses that are not monitors of the cluster: %s"),
                unknown);
        return fn(userdata, &(struct storaged_finding) {
                                    .size = sizeof(struct storaged_finding),
                                    .code = "MONHOST_UNKNOWN",
                                    .severity = "warning",
                                    .summary = summary,
                                    .action = PUBLIC_MSG(DO_SET_MONITORS,
                                                         "set monhost to the addresses that `ceph mon dump` shows"),
                            });
}

void ceph_cluster_set_pools(CephCluster *c, const char *const *pools)
{
        strlist_deinit(&c->pools);
        for (; *pools; pools++)
                (void) strlist_adds(&c->pools, *pools);
}

/* Asks librados about the syntax of a keyring, for which it uses the parser of its configuration files. */
static bool has_syntax_error(const CephLogin *login)
{
        AUTO(shutdownp) rados_t rados = NULL;

        return str_eq(login->key_option, "keyring") && rados_create(&rados, login->user) >= 0 &&
               rados_conf_read_file(rados, login->key_file) == -EINVAL;
}

static int refuse_login(CephCluster *c, const CephLogin *login, int code, STORAGED_ERR)
{
        const char *short_name = str_skip(login->user, "client.");

        c->refused = short_name ? "username" : "keyring";
        if (short_name)
                return error_set(err, code,
                                 "storage '%s': " MSG(CEPH_USER_HAS_PREFIX,
                                                      "permission denied: give the user without 'client.', as '%s'"),
                                 c->storage, short_name);
        return error_set(err, code,
                         "storage '%s': " MSG(CEPH_REFUSES_KEY,
                                              "permission denied: Ceph refuses this key for client.%s: give that "
                                              "user's key, or the user that the key belongs to"),
                         c->storage, login->user);
}

/*
 * Reports why rados_connect() has failed with `code`. If librados can't load the key, Ceph 16 and 18 return -EIO or
 * -EINVAL. Ceph 20 goes on without the key, and is refused or times out; if cephx is required, it returns -ENOENT.
 */
static int fail_login(CephCluster *c, const CephLogin *login, rados_t rados, int code, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const int type = ceph_login_get_key_type(login, rados);
        const bool is_key_rejected = code == -EIO || code == -EINVAL || (code == -ENOENT && type > CEPH_KEY_AES256K);

        if (is_key_rejected && ceph_login_check_key_type(login, rados, "librados", &why) < 0)
                return error_set(err, why.code, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), c->storage,
                                 why.text);
        if (login->key_file && (code == -EIO || type == -EBADMSG || has_syntax_error(login)))
                return refuse_keyring(c,
                                      MSG(LACKS_FINAL_NEWLINE_NOT_UTF,
                                          "it lacks the final newline, is not UTF-8, or has an invalid key"),
                                      err);
        if (login->key_file && (code == -EACCES || code == -EPERM))
                return refuse_login(c, login, code, err);
        return ceph_fail(c, code, err,
                         ACTION_MSG(TO_CONNECT_CEPH_CLUSTER_CLIENT, "connect to the Ceph cluster as client.%s"),
                         login->user);
}

static int log_in(CephCluster *c, const CephLogin *login, rados_t *ret, STORAGED_ERR)
{
        AUTO(shutdownp) rados_t rados = NULL;
        int r = make_handle(c, login, &rados, err);

        if (r < 0)
                return r;
        r = rados_connect(rados);
        if (r < 0)
                return fail_login(c, login, rados, r, err);
        *ret = TAKE(rados);
        return 0;
}

int ceph_cluster_try_login(CephCluster *c, const CephLogin *login, STORAGED_ERR)
{
        AUTO(shutdownp) rados_t rados = NULL;

        return log_in(c, login, &rados, err);
}

int ceph_cluster_connect(CephCluster *c, STORAGED_ERR)
{
        CephLogin login;
        int r;

        assert(c->watch.due_ms > 0); /* rados_connect() may hang */
        if (c->rados && !c->is_stale)
                return 0;
        ceph_cluster_disconnect(c);
        ceph_cluster_find_key(c);
        login = ceph_login_get(c, CEPH_FOR_STORAGED);
        r = log_in(c, &login, &c->rados, err);
        if (r < 0)
                return r;
        read_monitor_map(c);
        return 0;
}

void ceph_cluster_disconnect(CephCluster *c)
{
        c->is_stale = false;
        if (c->rados)
                rados_shutdown(TAKE(c->rados));
}

void ceph_cluster_set_timeout(CephCluster *c, const char *option, int seconds)
{
        char text[16];

        (void) snprintf(text, sizeof(text), "%d", seconds);
        if (c->rados)
                (void) rados_conf_set(c->rados, option, text); /* can't fail: the option exists */
}

void ceph_cluster_set_streaming(CephCluster *c)
{
        c->is_streaming = true;
        ceph_cluster_set_timeout(c, "rados_osd_op_timeout", CEPH_OSD_STREAM_S);
}

/*
 * If the client's map lacks the pool, rados_ioctx_create() waits forever for a newer map. So we first ask the monitors,
 * which has a timeout.
 */
int ceph_cluster_open_pool(CephCluster *c, const char *pool, const char *namespace, rados_ioctx_t *ret, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        AUTO_JSON *pools = NULL;
        int r;

        r = ceph_mon(c, &pools, err, "osd lspools", NULL);
        if (r < 0)
                return r;
        if (!ceph_json_find(pools, "poolname", pool))
                return error_set(err, -ENOENT,
                                 "storage '%s': " PUBLIC_MSG(CEPH_NO_POOL, "the Ceph cluster has no pool '%s'", pool),
                                 c->storage, pool);
        r = rados_ioctx_create(c->rados, pool, &io);
        if (r < 0)
                return ceph_fail(c, r, err, ACTION_MSG(TO_OPEN_POOL, "open pool '%s'"), pool);
        if (namespace && *namespace)
                rados_ioctx_set_namespace(io, namespace);
        *ret = TAKE(io);
        return 0;
}

/* --- error messages */

static bool is_silence(int code)
{
        return code == -ETIMEDOUT || code == -ETIME || code == -EHOSTUNREACH || code == -ECONNREFUSED ||
               code == -ENETUNREACH || code == -ENOTCONN;
}

static bool has_word(json_object *words, const char *word)
{
        size_t n = json_count_rows(words);

        for (size_t i = 0; i < n; i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(words, i)), word) == 0)
                        return true;
        return false;
}

/* The first pool of the storage that has this flag in the OSD map, or NULL. */
static json_object *find_flagged_pool(const CephCluster *c, json_object *map, const char *flag)
{
        for (size_t i = 0; i < c->pools.n; i++) {
                json_object *pool = ceph_json_find(json_get(map, "pools"), "pool_name", c->pools.items[i]);
                AUTO(strlist_deinit) StrList flags = STRLIST_INIT;

                if (strlist_split(&flags, json_get_string(pool, "flags_names") ?: "", ",") >= 0 &&
                    strlist_has(&flags, flag))
                        return pool;
        }
        return NULL;
}

static bool tell_quota(const CephCluster *c, json_object *map, char *ret, size_t size)
{
        json_object *pool = find_flagged_pool(c, map, "full_quota");
        const char *name = json_get_string(pool, "pool_name");

        if (pool)
                (void) snprintf(ret, size,
                                MSG(OSD_FULL_POOL_REACHED_QUOTA, "osd full: pool '%s' has reached its quota; raise it "
                                                                 "with `pvesm ceph pool set %s --quota-%s N`"),
                                name, name, json_get_uint(pool, "quota_max_bytes", 0) ? "bytes" : "objects");
        return pool != NULL;
}

/* A full OSD stops all writes to its pools; the monitors mark it and these pools. */
static bool is_full(const CephCluster *c, json_object *map)
{
        json_object *osd;

        for (size_t i = 0; c->pools.n == 0 && (osd = json_get_row(json_get(map, "osds"), i)); i++)
                if (has_word(json_get(osd, "state"), "full"))
                        return true;
        return find_flagged_pool(c, map, "full") || has_word(json_get(map, "flags_set"), "full");
}

/* The monitors answer, so the OSDs are the problem: read their map. */
static void reason_of_osds(CephCluster *c, char *ret, size_t size)
{
        AUTO_JSON *map = NULL;
        json_object *osds;
        size_t n, n_up = 0;

        if (!c->rados || ceph_mon(c, &map, NULL, "osd dump", NULL) < 0) {
                (void) snprintf(
                        ret, size,
                        MSG(NO_QUORUM_MONITORS_ANSWER, "no quorum: monitors answer, but they don't serve clients"));
                return;
        }
        osds = json_get(map, "osds");
        n = json_count_rows(osds);
        for (size_t i = 0; i < n; i++)
                n_up += json_get_uint(json_object_array_get_idx(osds, i), "up", 0);
        if (tell_quota(c, map, ret, size))
                return;
        if (is_full(c, map))
                (void) snprintf(
                        ret, size,
                        PUBLIC_MSG(CEPH_FULL,
                                   "osd full: the cluster accepts no more data, and may refuse removals; add OSDs"));
        else if (has_word(json_get(map, "flags_set"), "pausewr") || has_word(json_get(map, "flags_set"), "pauserd"))
                (void) snprintf(ret, size,
                                MSG(ADMINISTRATOR_HAS_PAUSED_CLUSTER,
                                    "an administrator has paused the cluster; `ceph osd unpause` resumes it"));
        else if (n_up < n)
                (void) snprintf(ret, size, PUBLIC_MSG(CEPH_OSD_DOWN, "osd down: %zu of %zu OSDs are up", count, total),
                                n_up, n);
        else if (c->look)
                c->look(c, ret, size);
        else
                (void) snprintf(ret, size,
                                MSG(OSD_SILENT_NO_ANSWER_ALTHOUGH,
                                    "osd silent: no answer, although all %zu OSDs are reported as up (or a client that "
                                    "died still holds the image's lock, for up to 30 s; or client.%s has no osd caps: "
                                    "see `ceph auth get client.%s`)"),
                                n, c->user, c->user);
}

static void reason_of_timeout(CephCluster *c, char *ret, size_t size)
{
        CephMonitors monitors = { 0 };
        char hosts[1024] = "";
        size_t n;

        if (c->monhost)
                (void) snprintf(hosts, sizeof(hosts), "%s", c->monhost);
        else if (c->rados)
                (void) rados_conf_get(c->rados, "mon_host", hosts, sizeof(hosts));
        ceph_monitors_parse(hosts, &monitors);
        if (c->rados && c->map.n > 0)
                monitors = c->map;
        n = ceph_monitors_count_answering(&monitors, GREETING_MS);
        if (n == 0)
                (void) snprintf(ret, size,
                                PUBLIC_MSG(CEPH_NO_MONITOR, "mon unreachable: no monitor answers%s%.400s", text),
                                *hosts ? " of " : "", hosts);
        else if (!c->rados || 2 * n <= monitors.n)
                (void) snprintf(ret, size,
                                PUBLIC_MSG(CEPH_NO_QUORUM,
                                           "no quorum: %zu of %zu monitors answer, but they don't serve clients", count,
                                           total),
                                n, monitors.n);
        else
                reason_of_osds(c, ret, size);
}

/* CephFS has quotas of directories, too. */
static void reason_of_quota(CephCluster *c, char *ret, size_t size)
{
        AUTO_JSON *map = NULL;

        if (c->rados && ceph_mon(c, &map, NULL, "osd dump", NULL) >= 0 && tell_quota(c, map, ret, size))
                return;
        (void) snprintf(
                ret, size, MSG(OSD_FULL, "osd full: %s"),
                c->caps ? MSG(DIRECTORY_QUOTA_USED_UP, "the directory's quota is used up; raise its attribute "
                                                       "ceph.quota.max_bytes or ceph.quota.max_files, or remove files")
                        : MSG(POOL_QUOTA_USED_UP, "the pool's quota is used up; raise it with `pvesm ceph pool set`"));
}

void ceph_reason(CephCluster *c, int code, char *ret, size_t size)
{
        ret[0] = '\0';
        if (is_silence(code))
                reason_of_timeout(c, ret, size);
        else if (code == -EACCES || code == -EPERM)
                (void) snprintf(ret, size,
                                PUBLIC_MSG(CEPH_DENIED,
                                           "permission denied: needs %s: client.%s must have a key that the cluster "
                                           "knows and the caps %s",
                                           text, user, value),
                                c->caps ? MSG(CAPS_FS, "caps for the file system") : "profile rbd", c->user,
                                c->caps ? c->caps : "mon 'profile rbd', osd 'profile rbd pool=…'");
        else if (code == -ESHUTDOWN)
                (void) snprintf(
                        ret, size,
                        MSG(BLOCKLISTED_CLUSTER_FENCED_CLIENT, "blocklisted: the cluster has fenced this client"));
        else if (code == -EDQUOT)
                reason_of_quota(c, ret, size);
        else if (code == -ENOSPC)
                (void) snprintf(ret, size, MSG(OSD_FULL, "osd full: %s"), strerror(-code));
}

int ceph_fail(CephCluster *c, int code, STORAGED_ERR, const char *fmt, ...)
{
        char what[384], reason[512];
        va_list ap;

        if (code == -ESHUTDOWN)
                c->is_stale = true;
        if (err && (code == -EACCES || code == -EPERM))
                c->refused = "keyring";
        if (!err)
                return is_silence(code) ? -ETIMEDOUT : code;
        va_start(ap, fmt);
        (void) vsnprintf(what, sizeof(what), fmt, ap);
        va_end(ap);
        ceph_reason(c, code, reason, sizeof(reason));
        if (is_silence(code))
                code = -ETIMEDOUT;
        return error_set(err, code, "storage '%s': can't %s: %s", c->storage, what,
                         reason[0] ? reason : strerror(-code));
}

void ceph_drop_storage_name(const CephCluster *c, STORAGED_ERR)
{
        char prefix[300];

        (void) snprintf(prefix, sizeof(prefix), "storage '%s': ", c->storage);
        const char *rest = str_skip(err->text, prefix);
        if (rest)
                memmove(err->text, rest, strlen(rest) + 1);
}

int ceph_blame_input(const CephCluster *c, int r, STORAGED_ERR)
{
        if (r >= 0 || !err)
                return r;
        ceph_drop_storage_name(c, err);
        if (!c->refused)
                return r;
        (void) snprintf(err->param, sizeof(err->param), "%s", c->refused);
        err->code = -EINVAL;
        return -EINVAL;
}

const struct storaged_property ceph_scan_params[] = {
        { .name = "monhost",
          .type = STORAGED_PROPERTY_STRING,
          .description = "Monitors; default: those in this node's ceph.conf." },
        { .name = "username",
          .type = STORAGED_PROPERTY_STRING,
          .description = "User, without \"client.\"; default admin." },
        { .name = "keyring",
          .type = STORAGED_PROPERTY_STRING,
          .description = "File with that user's key, on the node." },
        { 0 },
};
