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
        const char *identity; /* storaged_identity.kind */
        /* Whether a server answers, without the mount. */
        int (*ping)(NetStore *n, uint64_t deadline_ms, STORAGED_ERR);
        /* Must not access the mount. */
        bool (*is_ours)(NetStore *n, const MountInfo *m);
        /* The mount has just failed with `code`, although a server answers. True if a new mount may help. */
        bool (*is_stale)(NetStore *n, int code);
        const char *if_failing; /* what to do in the other cases */
        /* Called after `ping`. -EACCES, -ENOENT: the server has refused, which a separation takes as proof. */
        int (*mount)(FileStore *fs, const char *path, STORAGED_ERR);
        /* Whether it logs in with a password, which only a new mount checks. May be NULL. */
        bool (*has_password)(NetStore *n);
} NetStoreKind;

struct NetStore {
        FileStore files; /* must be first */
        char *source;    /* what is mounted; owned, set by the plugin */
        MountInfo mount; /* the last one that was recognised as ours */
        MountProbe *probe;
        TreeSpace space; /* from the last probe */
        unsigned n_slow; /* probes in a row that were answered late */
};

void netstore_deinit(NetStore *n);
int netstore_reach(FileStore *fs, unsigned planes, STORAGED_ERR);
/* Whether the mount keeps answering, but too late to wait for it in a status. */
bool netstore_is_slow(const NetStore *n);
/* For a type that has asked its server in another way, in vain: finds out over several calls if it is only slow. */
void netstore_measure(NetStore *n);
/* Likewise: whether the mount answers right now. */
bool netstore_answers(NetStore *n);

int netstore_activate(void *self, STORAGED_ERR);
int netstore_deactivate(void *self, STORAGED_ERR);
int netstore_status(void *self, struct storaged_status *ret, STORAGED_ERR);
int netstore_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                      STORAGED_ERR);
int netstore_try(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                 struct storaged_identity *ret_identity, STORAGED_ERR);

/* Runs a scan's program, which is in the Debian package `package`. 0 if it has ended in time; free ret->out. */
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
