/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One connection to a Ceph cluster with the storage's own user, key and monitors, and its error messages. */
#include <rados/librados.h>

#include "base/str.h"
#include "common-ceph/ceph-monitors.h"
#include "common-ceph/ceph-watch.h"

/* Timeouts, in seconds (_S) or milliseconds (_MS), so that a user gets an error within 5 s, whatever has failed. */
#define CEPH_CONNECT_S 2     /* rados_connect() */
#define CEPH_MON_OP_S 2      /* a command to the monitors */
#define CEPH_MON_COMMIT_S 20 /* a change that they must agree on, perhaps after an election */
#define CEPH_OSD_OP_S 4      /* an operation on an object in a short call */
#define CEPH_OSD_STREAM_S 60 /* the same while data is transferred: an OSD may restart meanwhile */
#define CEPH_SHORT_MS 4200   /* watch for calls that an administrator waits for */
#define CEPH_STATUS_MS 3000  /* for `status`: the daemon waits 3.5 s */
#define CEPH_NOTIFY_MS 30000 /* a change of an image waits for its watchers several times, 5 s each if one has died */
#define CEPH_LONG_MS 90000   /* for each step of a stream */

typedef struct CephLogin CephLogin;
typedef struct CephCluster CephCluster;
struct CephCluster {
        const struct storaged_host *host;
        char *storage;
        char *conf;          /* a ceph.conf, or NULL */
        char *monhost;       /* monitors of an external cluster, separated by commas; or NULL */
        char *user;          /* without "client." */
        char *secret;        /* file for the storage's own key, which may not exist */
        const char *keyring; /* `secret` if it exists; NULL: as ceph.conf says, else no authentication */
        bool is_key_alone;   /* the file contains only the key, as for mount.ceph */
        rados_t rados;       /* NULL: not connected */
        bool is_stale;       /* fenced: the next call reconnects as a new client */
        bool is_streaming;
        const char *refused; /* the property that is to blame for a refusal, "keyring" or "username"; or NULL */
        CephWatch watch;
        CephMonitors map; /* the cluster's monitors when it last connected; or none */
        StrList pools;    /* of the storage, as far as they are known; for error messages */
        /* For error messages of cephfs; NULL: rbd. */
        const char *caps;        /* caps that the user's key needs */
        const char *file_system; /* borrowed */
        void (*look)(CephCluster *c, char *ret,
                     size_t size); /* finds out why there is no answer if monitors and OSDs are fine */
};

/*
 * Reads monhost, username and keyring (a file's name) from the configuration; doesn't connect. Without monhost it uses
 * the cluster in <root>/etc/pve/ceph.conf, else in <root>/etc/ceph/ceph.conf.
 */
int ceph_cluster_init(CephCluster *c, const struct storaged_host *host, const struct storaged_config *config,
                      STORAGED_ERR);
void ceph_cluster_deinit(CephCluster *c);

/* Looks for the key again, because it can be set while the storage is in use. Each new connection does this. */
void ceph_cluster_find_key(CephCluster *c);

/* Connects unless connected. A watch must be set (CEPH_WATCH(&c->watch, …)). */
int ceph_cluster_connect(CephCluster *c, STORAGED_ERR);
void ceph_cluster_disconnect(CephCluster *c);
/* Tries another consumer's login, on a connection of its own. A watch must be set. */
int ceph_cluster_try_login(CephCluster *c, const CephLogin *login, STORAGED_ERR);
/* For the present connection. */
void ceph_cluster_set_timeout(CephCluster *c, const char *option, int seconds);
/* From now on the timeout for objects is CEPH_OSD_STREAM_S instead of CEPH_OSD_OP_S. */
void ceph_cluster_set_streaming(CephCluster *c);

/* `pools` ends with NULL. */
void ceph_cluster_set_pools(CephCluster *c, const char *const *pools);
/* A finding if monhost has addresses that are not monitors of the cluster. Must be connected, with a watch. */
int ceph_cluster_check_monhost(CephCluster *c, storaged_finding_fn fn, void *userdata);

/* Opens a pool; `space`: namespace or NULL. Free *ret with rados_ioctx_destroy(). -ENOENT: no such pool. */
int ceph_cluster_open_pool(CephCluster *c, const char *pool, const char *namespace, rados_ioctx_t *ret, STORAGED_ERR);
static inline __attribute__((unused)) void ceph_ioctxp(rados_ioctx_t *io)
{
        if (*io)
                rados_ioctx_destroy(*io);
}

/*
 * Makes the error "storage 'x': <what was tried>: <why>" of a library's negative errno, and returns the code for the
 * daemon: -ETIMEDOUT if there was no answer. In that case it first finds out why, which takes up to a second. Users may
 * match the beginning of the reason, so it must not change: `mon unreachable`, `no quorum`, `osd down`, `osd full`,
 * `blocklisted`, `permission denied`.
 */
int ceph_fail(CephCluster *c, int code, STORAGED_ERR, const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Only the reason; "" if strerror() says enough. */
void ceph_reason(CephCluster *c, int code, char *ret, size_t size);

/*
 * For calls that test the user's input: reports a refused login as an error of its property, and drops the name of the
 * storage, which does not exist yet. Returns `r`, or -EINVAL in its place.
 */
int ceph_blame_input(const CephCluster *c, int r, STORAGED_ERR);
/* Drops "storage 'x': " from the error, for a connection that belongs to no storage. */
void ceph_drop_storage_name(const CephCluster *c, STORAGED_ERR);

/* The parameters of a scan: what ceph_cluster_init() needs. */
extern const struct storaged_property ceph_scan_params[];
