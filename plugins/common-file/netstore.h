/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A storage of files on a server that is only reached through its mount: cifs and glusterfs. A plugin embeds a NetStore
 * as the FIRST member of its own struct, and adds NETSTORE_MEMBERS to its table.
 */
#include "common-file/mount-probe.h"
#include "common-file/remote.h"
#include "common-file/store-mount.h"

typedef struct NetStore NetStore;

typedef struct NetStoreKind {
        FileStoreKind files;  /* must be first; its `reach` is netstore_reach */
        const char *identity; /* the value for storaged_identity.kind */
        /* Checks that a server answers, without using the mount. */
        int (*ping)(NetStore *n, uint64_t deadline_ms, STORAGED_ERR);
        /* Returns true if the mount belongs to this storage. Must not access the mount. */
        bool (*is_ours)(NetStore *n, const MountInfo *m);
        /* Returns true if a new mount may help, after the mount has failed with `code` although a server answers. */
        bool (*is_stale)(NetStore *n, int code);
        const char *if_failing; /* advice for a mount that fails without being stale */
        /*
         * Mounts the storage, after `ping` has succeeded. Returns -EACCES or -ENOENT if the server refuses. When a node
         * is separated from the cluster, these two errors count as proof that access was revoked.
         */
        int (*mount)(FileStore *fs, const char *path, STORAGED_ERR);
        /* Returns true if the storage logs in with a password, which only a new mount checks. May be NULL. */
        bool (*has_password)(NetStore *n);
} NetStoreKind;

struct NetStore {
        FileStore files; /* must be first */
        char *source;    /* what is mounted; owned, set by the plugin */
        MountInfo mount; /* the last mount that was recognised as this storage's */
        MountProbe *probe;
        TreeSpace space;        /* the space that the last probe has reported */
        unsigned n_slow;        /* probes in a row that were answered late */
        char missing_part[240]; /* what the last status has found to be missing, or "" */
};

void netstore_deinit(NetStore *n);
int netstore_reach(FileStore *fs, unsigned planes, STORAGED_ERR);
/* Returns true if the mount keeps answering, but too late for a status request to wait. */
bool netstore_is_slow(const NetStore *n);
/* Finds out over several calls whether the mount is merely slow. Use it if a direct query of the server has failed. */
void netstore_measure(NetStore *n);
/* Returns true if the mount answers right now. Use it if a direct query of the server has failed. */
bool netstore_answers(NetStore *n);

int netstore_activate(void *self, STORAGED_ERR);
int netstore_deactivate(void *self, STORAGED_ERR);
int netstore_status(void *self, struct storaged_status *ret, STORAGED_ERR);
int netstore_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                      STORAGED_ERR);
int netstore_try(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                 struct storaged_identity *ret_identity, STORAGED_ERR);

/*
 * Runs a program that lists what the server offers. `package` is the Debian package that provides it. Returns 0 if the
 * program ends in time. The caller frees ret->out.
 */
int netstore_run_scan(const Remote *server, const char *const *argv, int stdin_fd, const char *package,
                      struct storaged_proc_result *ret, STORAGED_ERR);

#define NETSTORE_PROPERTIES                                                                                            \
        { .name = "bwlimit" }, { .name = "content" }, { .name = "create-base-path" }, { .name = "create-subdirs" },    \
                { .name = "disable" }, { .name = "format" }, { .name = "max-protected-backups" }, { .name = "mkdir" }, \
                { .name = "nodes" }, { .name = "preallocation" }, { .name = "prune-backups" }

#define NETSTORE_MEMBERS                                                                                             \
        .flags = STORAGED_PLUGIN_PROBED | STORAGED_PLUGIN_STREAMS_UPLOAD, .naming = STORAGED_NAMING_FILE,            \
        .sharing = STORAGED_SHARED_ALWAYS, .default_contents = STORAGED_CONTENT_IMAGES,                              \
        .formats = STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK,                               \
        .default_format = STORAGED_FORMAT_RAW, .features = filestore_features_no_subvol,                             \
        .activate_storage = netstore_activate, .deactivate_storage = netstore_deactivate, .status = netstore_status, \
        .identify = netstore_identify, FILESTORE_OPERATIONS
