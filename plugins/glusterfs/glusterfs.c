/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the storage type glusterfs: a Gluster volume that all nodes mount with the FUSE client. The two configured
 * servers only tell the client where the volume's bricks (its data directories) are. The client then talks to the
 * bricks itself, so a mount can work while both configured servers are down.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common-file/fuse-client.h"
#include "common-file/netstore.h"
#include "glusterfs/texts.h"

#define KIND "GlusterFS"
#define GLUSTERD_PORT 24007
#define LOG_DIR "/var/log/glusterfs"
#define LOG_READ_MAX (256u << 10)
#define STATE_READ_MAX (1u << 20)
#define STATE_TRIES 10

typedef struct Gluster {
        NetStore store; /* must be first */
        Remote servers[2];
        size_t n_servers, answering; /* `answering` is the index of the server that has answered last */
        char *volume;
} Gluster;

typedef struct GlusterPlan {
        MountPlan plan;
        const Gluster *gluster;
} GlusterPlan;

/* --- checking that a configured server answers */

static int ping_glusterd(Remote *server, uint64_t deadline_ms, STORAGED_ERR)
{
        enum { RPC_VERSION = 2, DUMP_PROGRAM = 123451501, DUMP_VERSION = 1, DUMP_PING = 2 };
        /* One RPC record of 40 bytes: an ID, the type "call", the procedure, and no credentials. */
        const uint32_t call[11] = {
                htonl(0x80000000u | 40), htonl(1),        0, htonl(RPC_VERSION), htonl(DUMP_PROGRAM),
                htonl(DUMP_VERSION),     htonl(DUMP_PING)
        };

        return remote_ping(server, &(RemotePing) { GLUSTERD_PORT, "glusterd", call, sizeof(call) }, deadline_ms, err);
}

static int gluster_ping(NetStore *n, uint64_t deadline_ms, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Gluster *g = (Gluster *) n;
        size_t other = 1 - g->answering;
        int r;

        if (g->n_servers == 1)
                return ping_glusterd(&g->servers[0], deadline_ms, err);
        r = ping_glusterd(&g->servers[g->answering], (wait_now_ms() + deadline_ms) / 2, &why);
        if (r >= 0)
                return 0;
        if (ping_glusterd(&g->servers[other], deadline_ms, NULL) < 0)
                return error_set_param(err, r, "server", MSG(CANNOT_REACHED_EITHER, "%s; '%s' can't be reached either"),
                                       why.text, g->servers[other].name);
        g->answering = other;
        return 0;
}

/* --- mounting the volume and checking its mount */

/*
 * Explains a failed mount from the client's log, the only place that has the cause. `log` is positioned where this
 * attempt's messages begin.
 */
static int explain_mount(int log, const char *log_path, const char *said, STORAGED_ERR)
{
        AUTO(freep) char *text = calloc(1, LOG_READ_MAX + 1);

        if (text && read(log, text, LOG_READ_MAX) > 0)
                TRY(gluster_explain_log(text, err));
        return error_set(err, -EIO, "%s; see %s", said, log_path);
}

static int start_client(const Gluster *g, const char *path, const char *log_path, STORAGED_ERR)
{
        const FileStore *fs = &g->store.files;
        const char *argv[16] = {
                "glusterfs", "--process-name=fuse", "--log-file", log_path, "--volfile-id", g->volume
        };
        size_t n = 6;

        /* Name the answering server first, because the client would wait for a first server that hangs. */
        for (size_t i = 0; i < g->n_servers; i++) {
                argv[n++] = "--volfile-server";
                argv[n++] = g->servers[(g->answering + i) % g->n_servers].name;
        }
        argv[n] = path;
        return fuse_client_start(fs->host, &(FuseClient) { "glusterfs", fs->storage, "glusterfs-client", argv, path },
                                 err);
}

static int run_mount(const MountPlan *plan, const char *path, STORAGED_ERR)
{
        const Gluster *g = ((const GlusterPlan *) plan)->gluster;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(closep) int log = -EBADF;
        char log_path[TREE_PATH_MAX];
        struct statvfs unused;
        int r;

        (void) snprintf(log_path, sizeof(log_path), LOG_DIR "/storaged-%s.log", g->store.files.storage);
        (void) mkdir(LOG_DIR, 0755); /* open() reports a failure */
        log = open(log_path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (log < 0 || lseek(log, 0, SEEK_END) < 0)
                return error_set(err, -EIO, MSG(CANNOT_OPEN, "can't open %s: %s"), log_path, strerror(errno));
        r = start_client(g, path, log_path, &why);
        /* Test the mount, because the client reports success before it has reached a brick. */
        if (r >= 0 && statvfs(path, &unused) < 0)
                r = error_set(&why, -errno, "%s", strerror(errno));
        if (r >= 0) {
                AUTO(mount_info_deinit) MountInfo m = { 0 };

                if (mount_find(MOUNT_TABLE, path, &m, NULL) == 1)
                        return 0;
                (void) error_set(&why, -EIO, MSG(CLIENT_HAS_ENDED, "the client has ended"));
        }
        (void) mount_detach(path, NULL); /* the mount has never worked, so nothing uses it */
        return explain_mount(log, log_path, why.text, err);
}

static int gluster_mount(FileStore *fs, const char *path, STORAGED_ERR)
{
        const Gluster *g = (Gluster *) fs;
        const GlusterPlan p = { { .source = g->store.source, .mount = run_mount }, g };

        return mount_make(path, &p.plan, fs->is_creating_base, err);
}

/*
 * Returns whether the mount belongs to this storage. Only the Gluster volume's name is compared, because the mount may
 * name any server of the pool, and the property `server` can be changed. `health` reports a mount from an unknown
 * server.
 */
static bool gluster_is_ours(NetStore *n, const MountInfo *m)
{
        char server[GLUSTER_HOST_MAX];

        return str_eq(m->type, "fuse.glusterfs") && gluster_parse_source(m->source, ((Gluster *) n)->volume, server);
}

/*
 * Returns true if the FUSE client has died. A client that has only lost its connections to the bricks gives the same
 * error, but recovers. To tell the two apart, we ask for the attribute security.selinux, which a live client answers
 * without any brick.
 */
static bool gluster_is_stale(NetStore *n, int code)
{
        return code == -ENOTCONN && getxattr(n->files.path, "security.selinux", NULL, 0) < 0 && errno == ENOTCONN;
}

static int gluster_health(FileStore *fs, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const struct storaged_finding down = { sizeof(down), "GLUSTER_SERVER_DOWN", "warning", why.text,
                                               "start it, then check `gluster volume heal VOLUME info`" };
        const struct storaged_finding other = { sizeof(other), "GLUSTER_OTHER_SERVER", "warning", why.text,
                                                "check with `gluster pool list` that it is in the same pool" };
        Gluster *g = (Gluster *) fs;
        char mounted[GLUSTER_HOST_MAX] = "";
        bool is_known = false;
        int r = 0;

        (void) err;
        (void) gluster_parse_source(g->store.mount.source, g->volume, mounted);
        for (size_t i = 0; r == 0 && i < g->n_servers; i++) {
                is_known = is_known || remote_is_called(&g->servers[i], mounted);
                if (ping_glusterd(&g->servers[i], wait_now_ms() + WAIT_SILENCE_MS, &why) < 0)
                        r = TRY(fn(userdata, &down));
        }
        if (r != 0 || is_known)
                return r;
        (void) snprintf(why.text, sizeof(why.text), "it was mounted from '%s', which is neither server nor server2",
                        mounted);
        return fn(userdata, &other);
}

/* --- asking the client whether it reaches all parts of the volume */

/*
 * Reads the state of one of the client's translators, such as VOLUME-dht. The client itself serves the directory .meta,
 * so no brick is asked. Returns -ENOENT if the volume has no such translator.
 */
static int read_state(const Gluster *g, const char *translator, char **ret)
{
        AUTO(freep) char *path = xasprintf("%s/.meta/graphs/active/%s/private", g->store.files.path, translator);
        AUTO(freep) char *text = xcalloc(1, STATE_READ_MAX + 1);

        /* The file is empty for a moment while the translator is busy. */
        for (unsigned i = 0; i < STATE_TRIES && !text[0]; i++) {
                AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
                size_t length = 0;
                ssize_t n;

                if (fd < 0)
                        return -errno;
                while ((n = read(fd, text + length, STATE_READ_MAX - length)) > 0)
                        length += (size_t) n;
                if (n < 0)
                        return -errno;
        }
        *ret = TAKE(text);
        return 0;
}

/* Returns 1 if a part of the volume is a set of replicas without quorum. Such a set counts as up, but refuses lookups.
 */
static int lacks_quorum(const Gluster *g, long part)
{
        AUTO(freep) char *translator = xasprintf("%s-replicate-%ld", g->volume, part), *state = NULL;
        int r = read_state(g, translator, &state);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return gluster_parse_state(state, "up") == 0;
}

/* Returns how many parts are missing. A part is a brick, or a set of bricks, over which the files are distributed. */
static int count_missing_parts(const Gluster *g, long *ret_n_parts)
{
        AUTO(freep) char *translator = xasprintf("%s-dht", g->volume), *state = NULL;
        int n_missing = 0;

        TRY(read_state(g, translator, &state));
        *ret_n_parts = gluster_parse_state(state, "subvol_cnt");
        if (*ret_n_parts <= 0)
                return -EBADMSG;
        for (long part = 0; part < *ret_n_parts; part++) {
                char key[48];

                (void) snprintf(key, sizeof(key), "subvolume_status[%ld]", part);
                if (gluster_parse_state(state, key) != 1 || TRY(lacks_quorum(g, part)) > 0)
                        n_missing++;
        }
        return n_missing;
}

/* A distributed volume lists the files of the parts that are up, and reports no error for the others. */
static int gluster_check_parts(FileStore *fs, STORAGED_ERR)
{
        const Gluster *g = (Gluster *) fs;
        long n_parts = 0;
        int n_missing = count_missing_parts(g, &n_parts);

        if (n_missing < 0)
                return error_set(
                        err, n_missing,
                        MSG(CANNOT_READ_STATE_BRICKS_META, "can't read the state of the bricks in %s/.meta: %s"),
                        fs->path, strerror(-n_missing));
        if (n_missing > 0)
                return error_set(err, -ENOTCONN,
                                 MSG(PARTS_GLUSTERFS_VOLUME,
                                     "%d of %ld parts of the GlusterFS volume can't be reached, so "
                                     "their files are not listed: check `gluster volume status`"),
                                 n_missing, n_parts);
        return 0;
}

static const NetStoreKind gluster_kind = {
        .files.type = "glusterfs",
        .files.is_count_per_extension = true,
        .files.has_no_subvol = true,
        .files.if_denied = "; check server.root-squash of the volume",
        .files.reach = netstore_reach,
        .files.health = gluster_health,
        .files.check_parts = gluster_check_parts,
        .identity = "gluster-volume",
        .ping = gluster_ping,
        .is_ours = gluster_is_ours,
        .is_stale = gluster_is_stale,
        .if_failing = "check its bricks with `gluster volume status`",
        .mount = gluster_mount,
};

/* --- starting and stopping the plugin for a storage */

static void gluster_stop(void *self)
{
        Gluster *g = self;

        netstore_deinit(&g->store);
        remote_deinit(&g->servers[0]);
        remote_deinit(&g->servers[1]);
        free(g->volume);
        free(g);
}
DEFINE_CLEANUP(Gluster *, gluster_stop)

static int gluster_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        const char *volume = storaged_config_get(config, "volume") ?: "";

        (void) host;
        if (!gluster_is_volume_name(volume))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(INVALID_VOLUME_USE_NAME_SCAN,
                                           "invalid volume '%.200s': use a name that `pvesm scan glusterfs` lists"),
                                       volume);
        if (storaged_config_get(config, "server2") && !storaged_config_get(config, "server"))
                return error_set_param(err, -EINVAL, "server", "'server2' needs 'server'");
        return filestore_check_config(config, err);
}

static int gluster_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                         STORAGED_ERR)
{
        const char *const names[] = { storaged_config_get(config, "server") ?: "localhost",
                                      storaged_config_get(config, "server2") };
        AUTO(gluster_stopp) Gluster *g = xcalloc(1, sizeof(*g));

        g->n_servers = names[1] ? 2 : 1;
        TRY(gluster_check_config(host, config, err));
        TRY(filestore_init(&g->store.files, &gluster_kind.files, host, config, err));
        for (size_t i = 0; i < g->n_servers; i++)
                TRY(remote_init(&g->servers[i], host, KIND, names[i], err));
        g->volume = xstrdup(storaged_config_get(config, "volume") ?: "");
        g->store.source = xasprintf("%s:%s", names[0], g->volume);
        *ret_self = TAKE(g);
        return 0;
}

static int gluster_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                        void *userdata, STORAGED_ERR)
{
        char option[GLUSTER_HOST_MAX + 16];
        const char *const argv[] = {
                "gluster", "--mode=script", "--log-file=/dev/null", option, "volume", "list", NULL
        };
        struct storaged_proc_result result = { 0 };
        AUTO(remote_deinit) Remote server = { 0 };
        AUTO(freep) char *out = NULL;
        int r;

        TRY(remote_init(&server, host, KIND, storaged_config_get(args, "server") ?: "", err));
        TRY(ping_glusterd(&server, wait_now_ms() + WAIT_SILENCE_MS, err));
        (void) snprintf(option, sizeof(option), "--remote-host=%s", server.name);
        r = netstore_run_scan(&server, argv, -1, "glusterfs-cli", &result, err);
        out = result.out;
        if (r < 0)
                return r;
        if (result.status == 0)
                return gluster_parse_list(out, fn, userdata);
        return error_set(err, -EIO,
                         MSG(GLUSTERFS_SERVER_NOT_LIST_VOLUMES,
                             "GlusterFS server '%s' does not list its volumes (%s): run `gluster volume list` there"),
                         server.name,
                         result.last_error[0] ? result.last_error : MSG(NO_REASON_GIVEN, "no reason given"));
}

/* --- the properties and operations that the plugin declares */

#define FIXED STORAGED_PROPERTY_FIXED
#define MOUNT STORAGED_PROPERTY_MOUNT
#define REQUIRED STORAGED_PROPERTY_REQUIRED
#define STRING STORAGED_PROPERTY_STRING

static const char *const transports[] = { "tcp", "rdma", "unix", NULL };

static const struct storaged_property properties[] = {
        { .name = "path", .flags = FIXED | REQUIRED },
        { .name = "server", .flags = MOUNT },
        { "server2", STRING, MOUNT, "storage-server", .description = "Server to ask if the first one is down." },
        { "volume", STRING, FIXED | REQUIRED, .description = "Name of the GlusterFS volume." },
        { "transport", STORAGED_PROPERTY_ENUM, .values = transports,
          .description = "How QEMU connects on Proxmox VE 8. The mount does not use it." },
        NETSTORE_PROPERTIES,
        { 0 },
};

static const struct storaged_property scan_params[] = {
        { "server", STRING, REQUIRED, "storage-server", .description = "Name or address of a GlusterFS server." },
        { 0 },
};

static const char *const scan_columns[] = { "volname", NULL };

static const struct storaged_scan scan_schema = { .params = scan_params, .columns = scan_columns };

static const struct storaged_field form[] = {
        { .property = "server" },
        { .property = "server2" },
        { .property = "volume", .scan = "glusterfs", .column = "volname", .params = "server=server" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_MOUNTED |
                 STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_VOLUME_LOCKS,
        .location = "{path}",
        .qemu_location = "gluster:{volume}",
        .qemu_protocol = "gluster",
        .source = "volume server",
        .revoke_remedy = "add all addresses of that node to auth.reject of the volume",
};

static struct storaged_plugin glusterfs_plugin = {
        .name = "glusterfs",
        .version = "1.0",
        .summary = "A GlusterFS volume",
        .contents = STORAGED_CONTENT_ANY & ~STORAGED_CONTENT_ROOTDIR,
        .properties = properties,
        .form = form,
        .traits = &traits,
        .scan_schema = &scan_schema,

        .check_config = gluster_check_config,
        .scan = gluster_scan,
        .start = gluster_start,
        .stop = gluster_stop,
        .try_storage = netstore_try,
        NETSTORE_MEMBERS,
        /* The client must be able to bind a port below 1024, because servers may require that. */
        .capabilities =
                "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_NET_BIND_SERVICE CAP_SYS_ADMIN" FILESTORE_CAPABILITIES,
};

STORAGED_REGISTER(glusterfs_plugin)
