/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The connection for probes. libnfs keeps a TCP connection and the export's root handle. Here we add timeouts
 * for connecting, for every request and for giving up (nfs-wait.c). A failed context is destroyed and never reused, and
 * libnfs's own endless reconnecting is off.
 *
 * The NFS version is that of the mount options, else that of the kernel's mount, else we try 3, then 4, beginning with
 * the version that worked last. If the portmapper doesn't answer, for example because of a firewall, version 4 may
 * still work. In libnfs 4.0.0 version 4 is only reliable for reading, which is all we do here: changes go through the
 * mount. We always find out the ports ourselves (options, portmapper, 2049), so that libnfs doesn't ask the portmapper.
 *
 * Invariant: libnfs only runs callbacks during wait_reply() and nfs_destroy_context(), and both end before the struct
 * of the call leaves the stack.
 */
#include "nfs/nfs-link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#include <nfsc/libnfs-raw.h>
#include <nfsc/libnfs-raw-mount.h>
#include <nfsc/libnfs-raw-nfs.h>
#include <storaged/cleanup.h>

#include "nfs/nfs-server.h"
#include "nfs/nfs-wait.h"

#define SLOW_FOR_MS 120000u
#define REPEAT_PAUSE_USEC 50000

typedef struct Call {
        bool is_done;
        int status;
        LinkTake take;
        void *out;
} Call;

/* Returns -EAGAIN for the server's "try later", which libnfs calls an I/O error. `data` is then the error's text. */
static int get_status(int status, const void *data)
{
        if (status < 0 && data && (strstr(data, "NFS4ERR_DELAY") || strstr(data, "NFS3ERR_JUKEBOX")))
                return -EAGAIN;
        return status;
}

/* Pauses if the request should be sent again. A server asks for that while it recalls another node's delegation. */
static bool pause_to_repeat(int status, uint64_t deadline_ms)
{
        if (status != -EAGAIN || wait_left_ms(deadline_ms) == 0)
                return false;
        (void) usleep(REPEAT_PAUSE_USEC);
        return true;
}

static void on_reply(int status, struct nfs_context *nfs, void *data, void *userdata)
{
        Call *c = userdata;

        if (c->is_done)
                return;
        c->status = get_status(status, data);
        if (status >= 0 && c->take)
                c->status = c->take(nfs, status, data, c->out);
        c->is_done = true;
}

void link_drop(Link *l)
{
        if (!l->nfs)
                return;
        nfs_destroy_context(l->nfs);
        l->nfs = NULL;
}

void link_prefer(Link *l, uint32_t version)
{
        if (l->server->version || l->preferred == version)
                return;
        l->preferred = version;
        if (l->version != version)
                link_drop(l);
}

void link_deinit(Link *l)
{
        link_drop(l);
        *l = (Link) { 0 };
}

/* The ports from the options, else from the portmapper; for NFS itself the default is 2049. */
static int find_ports(Link *l, uint32_t version, uint64_t deadline_ms, uint16_t *ret_nfs, uint16_t *ret_mount,
                      STORAGED_ERR)
{
        uint16_t port = l->server->port, mount_port = l->server->mount_port;
        int r;

        if (version == 3 && !mount_port) {
                r = portmap_lookup(l->server, MOUNT_PROGRAM, MOUNT_V3, deadline_ms, &mount_port, err);
                if (r < 0)
                        return r;
                if (r == PORTMAP_E_ABSENT)
                        return error_set_param(err, -EPROTONOSUPPORT, "server",
                                               MSG(NFS_SERVER_NO_MOUNT_SERVICE_NFSV3,
                                                   "NFS server '%s' has no MOUNT service, which NFSv3 needs: start "
                                                   "rpc.mountd there, or add vers=4 to the options"),
                                               l->server->remote.name);
        }
        if (version == 3 && !port) {
                r = portmap_lookup(l->server, NFS_PROGRAM, NFS_V3, deadline_ms, &port, err);
                if (r < 0)
                        return r;
        }
        *ret_nfs = port ? port : SERVER_PORT_NFS;
        *ret_mount = mount_port;
        return 0;
}

/* LeakSanitizer is told about the leak in set_client_name(), which only libnfs could avoid. */
static struct nfs_context *init_context(void)
{
#ifdef __SANITIZE_ADDRESS__
        struct nfs_context *nfs;

        __lsan_disable();
        nfs = nfs_init_context();
        __lsan_enable();
        return nfs;
#else
        return nfs_init_context();
#endif
}

/*
 * libnfs names an NFSv4 client by its process id and the time in seconds. Nodes that boot alike and connect together
 * get the same name, and the server takes each for a restart of the other. libnfs leaks the name that this replaces.
 */
static void set_client_name(struct nfs_context *nfs)
{
        char name[64];

        (void) snprintf(name, sizeof(name), "storaged %08x%08x%08x", arc4random(), arc4random(), arc4random());
        nfs4_set_client_name(nfs, name);
}

static struct nfs_context *new_context(uint32_t version, uint16_t port, uint16_t mount_port)
{
        struct nfs_context *nfs = init_context();
        struct nfs_url *url;
        char text[128];

        if (!nfs)
                return NULL;
        /* libnfs can only set the ports by a URL; server and path are passed to the mount call. */
        (void) snprintf(text, sizeof(text), "nfs://?version=%u&nfsport=%u&mountport=%u&auto-traverse-mounts=0", version,
                        port, mount_port);
        url = nfs_parse_url_incomplete(nfs, text);
        if (!url) {
                nfs_destroy_context(nfs);
                return NULL;
        }
        nfs_destroy_url(url);
        if (version == 4)
                set_client_name(nfs);
        nfs_set_autoreconnect(nfs, 0);
        nfs_set_dircache(nfs, 0);
        return nfs;
}

static int mount_error(const Link *l, int r, uint32_t version, uint16_t port, const char *said, STORAGED_ERR)
{
        const char *name = l->server->remote.name, *e = l->export_path;

        if (r == -ENOENT)
                return error_set_param(
                        err, r, "export",
                        PUBLIC_MSG(NFS_NO_EXPORT,
                                   "NFS server '%s' has no export '%s' (NFSv%u): `pvesm scan nfs %s` lists its exports",
                                   server, path, version, server),
                        name, e, version, name);
        if (r == -EACCES || r == -EPERM)
                return error_set_param(err, r, "export",
                                       PUBLIC_MSG(NFS_DENIED,
                                                  "NFS server '%s' denies this node access to the export '%s' "
                                                  "(NFSv%u): check the client list of that export",
                                                  server, path, version),
                                       name, e, version);
        if (r == -ETIMEDOUT)
                return error_set_param(
                        err, r, "server",
                        PUBLIC_MSG(NFS_HANGS,
                                   "NFS server '%s' (%s, port %u) accepts connections, but does not answer for export "
                                   "'%s' within %.1f s: it hangs or is overloaded; check the server",
                                   server, address, port, path, seconds),
                        name, l->addr, port, e, WAIT_SILENCE_MS / 1000.0);
        return error_set_param(err, r, "server",
                               MSG(NFS_SERVER_PORT_NOT_SERVE_EXPORT,
                                   "NFS server '%s' (%s, port %u) does not serve export '%s' over NFSv%u: %s"),
                               name, l->addr, port, e, version, said && said[0] ? said : strerror(-r));
}

/* Stops with 1 at the requested export or a parent of it. */
static int is_wanted_export(void *userdata, const char *path, const char *clients)
{
        const char *wanted = userdata;
        size_t n = strlen(path);

        (void) clients;
        while (n > 0 && path[n - 1] == '/')
                n--;
        return strncmp(wanted, path, n) == 0 && (wanted[n] == '\0' || wanted[n] == '/');
}

/* Servers also answer "denied" if the path isn't exported at all. The list of exports tells which it is. */
static bool is_unknown_export(Link *l, uint16_t mount_port, uint64_t deadline_ms)
{
        Server *s = l->server;
        uint16_t saved = s->mount_port;
        int r;

        s->mount_port = mount_port;
        r = exports_list(s, deadline_ms, is_wanted_export, (void *) (uintptr_t) l->export_path, NULL);
        s->mount_port = saved;
        return r == 0;
}

static int try_version(Link *l, uint32_t version, uint64_t deadline_ms, STORAGED_ERR)
{
        const RemoteAddr *addr = NULL;
        uint16_t port = 0, mount_port = 0;
        uint64_t asked_ms, heard_ms = 0;
        Call c = { 0 };
        int r;

        r = find_ports(l, version, deadline_ms, &port, &mount_port, err);
        if (r < 0)
                return r;
        if (version == 3) {
                r = remote_connect(&l->server->remote, mount_port, "MOUNT", deadline_ms, &addr, err);
                if (r < 0)
                        return r;
        }
        r = remote_connect(&l->server->remote, port, "NFS", deadline_ms, &addr, err);
        if (r < 0)
                return r;
        (void) snprintf(l->addr, sizeof(l->addr), "%s", addr->text);
        l->nfs = new_context(version, port, mount_port);
        if (!l->nfs)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (l->uid != 0) {
                nfs_set_uid(l->nfs, (int) l->uid);
                nfs_set_gid(l->nfs, (int) l->gid);
        }
        r = nfs_mount_async(l->nfs, addr->text, l->export_path, on_reply, &c) == 0 ? 0 : -EIO;
        asked_ms = wait_now_ms();
        if (r == 0)
                r = wait_reply(nfs_get_rpc_context(l->nfs), &c.is_done, deadline_ms, &heard_ms);
        if (r == -ETIMEDOUT && heard_ms > asked_ms + (deadline_ms - asked_ms) / 2)
                l->slow_until_ms = heard_ms + SLOW_FOR_MS;
        if (r == 0 && c.status < 0)
                r = c.status == -EFAULT || c.status == -EINTR ? -EPROTO : c.status;
        if (r == -EACCES && version == 3 && is_unknown_export(l, mount_port, deadline_ms))
                r = -ENOENT;
        if (r < 0) {
                l->lacks_v4_0 |= strstr(nfs_get_error(l->nfs) ?: "", "MINOR_VERS_MISMATCH") != NULL;
                l->is_v4_rejected |= version == 4 && r == -EPROTO;
                r = mount_error(l, r, version, port, nfs_get_error(l->nfs), err);
                link_drop(l);
                return r;
        }
        l->version = version;
        return 0;
}

static uint32_t first_version(const Link *l)
{
        return l->server->version ? l->server->version : l->preferred ? l->preferred : l->version ? l->version : 3;
}

int link_open(Link *l, STORAGED_ERR)
{
        struct storaged_error second = STORAGED_ERROR_INIT;
        uint64_t deadline_ms = wait_now_ms() + WAIT_SILENCE_MS;
        uint32_t first = first_version(l);
        int r, k;

        if (l->nfs)
                return 0;
        l->lacks_v4_0 = l->is_v4_rejected = false;
        if (first == 3 && !l->server->version && !l->server->mount_port && portmap_is_silent(l->server))
                return try_version(l, 4, deadline_ms, err);
        r = try_version(l, first, deadline_ms, err);
        if (r == 0 || l->server->version || r == -ETIMEDOUT || r == -ENXIO || r == -ENOMEM)
                return r;
        k = try_version(l, first == 3 ? 4 : 3, deadline_ms, &second);
        if (k == 0)
                return 0;
        /* If the server supports this version, its error is the real reason. */
        if (k == -ENOENT || k == -EACCES || k == -ETIMEDOUT)
                return error_set_param(err, k, second.param, "%s", second.text);
        return r;
}

/* Whether this is the server's answer, so a new connection wouldn't help. */
static bool is_answer(int r)
{
        static const int answers[] = { 0,       -ENOENT,       -EACCES, -EPERM,     -ENOTDIR, -EISDIR,
                                       -EEXIST, -ENAMETOOLONG, -ELOOP,  -ENOTEMPTY, -EROFS,   -ENOSPC,
                                       -EDQUOT, -EFBIG,        -EXDEV,  -ENODEV,    -EMLINK,  -EINVAL,
                                       -ENOMEM, -ENOTSUP,      -EAGAIN };

        for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++)
                if (r == answers[i])
                        return true;
        return r > 0;
}

static int call_once(Link *l, LinkBegin begin, const LinkArgs *args, LinkTake take, void *out)
{
        Call c = { .take = take, .out = out };
        int r;

        r = link_open(l, NULL);
        if (r < 0)
                return r;
        r = begin(l->nfs, args, on_reply, &c) == 0 ? 0 : -ECONNRESET;
        if (r == 0)
                r = wait_reply(nfs_get_rpc_context(l->nfs), &c.is_done, wait_now_ms() + WAIT_TOTAL_MS, NULL);
        if (r == 0)
                r = c.status;
        if (!is_answer(r)) {
                c.is_done = true; /* from here on, ignore callbacks */
                link_drop(l);
        }
        return r;
}

int link_call(Link *l, LinkBegin begin, const LinkArgs *args, LinkTake take, void *out)
{
        const uint64_t deadline_ms = wait_now_ms() + WAIT_SILENCE_MS;
        bool was_connected = l->nfs != NULL;
        int r = call_once(l, begin, args, take, out);

        /* The server may have closed an idle connection: try again with a new one. */
        if (!is_answer(r) && r != -ETIMEDOUT && was_connected)
                r = call_once(l, begin, args, take, out);
        while (pause_to_repeat(r, deadline_ms))
                r = call_once(l, begin, args, take, out);
        if (!is_answer(r) && r != -ETIMEDOUT && r != -ECONNREFUSED && r != -EHOSTUNREACH)
                return -EIO;
        return r;
}

/* --- many requests in parallel */

#define BATCH_MAX 128u /* maximum number of pending requests */

typedef struct Batch {
        bool is_done;
        size_t n_left;
        bool is_over; /* ignore further callbacks */
} Batch;

typedef struct BatchCall {
        Batch *batch;
        LinkStat *stat;
} BatchCall;

static void on_batch_stat(int status, struct nfs_context *nfs, void *data, void *userdata)
{
        const BatchCall *c = userdata;

        (void) nfs;
        if (c->batch->is_over)
                return;
        c->stat->status = status < 0 ? get_status(status, data) : 0;
        if (status >= 0)
                memcpy(&c->stat->st, data, sizeof(c->stat->st));
        c->batch->is_done = --c->batch->n_left == 0;
}

static int batch_once(Link *l, LinkStat *stats, size_t n)
{
        BatchCall calls[BATCH_MAX];
        Batch b = { .n_left = n, .is_done = n == 0 };
        int r = link_open(l, NULL);

        if (r < 0)
                return r;
        for (size_t i = 0; r == 0 && i < n; i++) {
                calls[i] = (BatchCall) { .batch = &b, .stat = &stats[i] };
                if (nfs_lstat64_async(l->nfs, stats[i].path, on_batch_stat, &calls[i]) != 0)
                        r = -ECONNRESET;
        }
        if (r == 0)
                r = wait_reply(nfs_get_rpc_context(l->nfs), &b.is_done, wait_now_ms() + WAIT_TOTAL_MS, NULL);
        for (size_t i = 0; r == 0 && i < n; i++)
                if (!is_answer(stats[i].status) || stats[i].status == -EAGAIN)
                        r = stats[i].status;
        if (!is_answer(r)) {
                b.is_over = true;
                link_drop(l);
        }
        return r;
}

int link_stat_many(Link *l, LinkStat *stats, size_t n)
{
        for (size_t i = 0; i < n; i += BATCH_MAX) {
                const uint64_t deadline_ms = wait_now_ms() + WAIT_SILENCE_MS;
                size_t k = n - i < BATCH_MAX ? n - i : BATCH_MAX;
                int r = batch_once(l, stats + i, k);

                if (!is_answer(r) && r != -ETIMEDOUT)
                        r = batch_once(l, stats + i, k);
                while (pause_to_repeat(r, deadline_ms))
                        r = batch_once(l, stats + i, k);
                if (r < 0)
                        return is_answer(r) || r == -ETIMEDOUT || r == -ECONNREFUSED ? r : -EIO;
        }
        return 0;
}

/* --- single requests */

static int begin_stat(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_lstat64_async(nfs, args->path, cb, userdata);
}

int link_check(Link *l, STORAGED_ERR)
{
        const LinkArgs root = { .path = "/" };
        int r;

        r = link_open(l, err);
        if (r < 0)
                return r;
        r = link_call(l, begin_stat, &root, NULL, NULL);
        if (r == -ETIMEDOUT)
                return error_set_param(err, r, "server",
                                       PUBLIC_MSG(NFS_SILENT,
                                                  "NFS server '%s' (%s) does not answer for export '%s' within %.1f s: "
                                                  "it is down or hangs, or the network is broken; check the server",
                                                  server, address, path, seconds),
                                       l->server->remote.name, l->addr, l->export_path, WAIT_SILENCE_MS / 1000.0);
        if (r < 0 && !l->nfs)
                return link_open(l, err) < 0 ? (err ? err->code : r) : 0;
        if (r < 0)
                return error_set_param(err, r, "export",
                                       MSG(NFS_SERVER_DENIES_ACCESS_ROOT,
                                           "NFS server '%s' (%s) denies access to the root of export '%s': %s"),
                                       l->server->remote.name, l->addr, l->export_path, strerror(-r));
        return 0;
}
