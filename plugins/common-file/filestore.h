/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the storages of files share. They have guest images, ISO files, templates and backups. A plugin
 * embeds a FileStore as the FIRST member of its own struct, to which `self` points, and adds FILESTORE_OPERATIONS to
 * its table of operations.
 *
 * A storage has two trees. The control tree lists, creates, renames and removes files. The data tree is a local
 * directory or a mount, where qemu-img, qemu-nbd, tar and the streams work. Usually both are the same tree; for cephfs,
 * and for an NFS export that is not mounted, the control tree speaks to the server itself. Each operation first calls
 * the plugin's `reach` for the trees that it needs.
 */
#include <storaged/plugin.h>

#include "common-tree/tree.h"

typedef struct FileStore FileStore;
typedef struct ImageCache ImageCache;

enum FileStorePlane {
        FILESTORE_CONTROL = 1 << 0,
        FILESTORE_DATA = 1 << 1,
        FILESTORE_CHANGE = 1 << 2,    /* with CONTROL: files are going to be created, renamed or removed there */
        FILESTORE_ROOT_ONLY = 1 << 3, /* with CONTROL: nothing below the root is needed */
};

/* The differences between the types. */
typedef struct FileStoreKind {
        const char *type;            /* "dir", "nfs"; also the first word of the fault points */
        bool is_count_per_extension; /* vm-100-disk-0.raw and vm-100-disk-0.qcow2 may both exist (nfs, cifs) */
        bool has_no_subvol;
        bool loses_open_targets; /* a rename onto an open file fails, and deletes that file when it is closed (cifs) */
        const char *if_denied;   /* follows the error of an access that was denied; or NULL */
        /* Sets fs->control, and fs->data if asked for. Called at the start of each operation, so it must be cheap. */
        int (*reach)(FileStore *fs, unsigned planes, struct storaged_error *err);
        /* Findings that only this type has, called after reach(); or NULL. */
        int (*health)(FileStore *fs, storaged_finding_fn fn, void *userdata, struct storaged_error *err);
        /* Fails if a request for a file lock would hang. Called after reach(), before work that needs one; or NULL. */
        int (*check_locks)(FileStore *fs, struct storaged_error *err);
        /* Fails if a part of the storage is missing, so that listings lack files. Called after reach(); or NULL. */
        int (*check_parts)(FileStore *fs, struct storaged_error *err);
} FileStoreKind;

struct FileStore {
        const FileStoreKind *kind;
        const struct storaged_host *host;
        char *storage;          /* id */
        char *path;             /* local root of the data tree: absolute, no slash at the end */
        Tree *control;          /* owned; NULL until reach() */
        Tree *data;             /* owned unless == control; local; NULL until reach() */
        int mount_id;           /* of the mount below `data`, for types that mount */
        char *dirs[8];          /* content bit number -> directory relative to the root (content-dirs or the default) */
        uint32_t contents;      /* mask, as configured */
        uint32_t preallocation; /* enum FileStorePreallocation */
        bool has_chain;         /* snapshot-as-volume-chain */
        bool is_creating_subdirs, is_creating_base; /* create-subdirs, create-base-path */
        ImageCache *cache;
        char tmp_prefix[160]; /* of our temporaries: node, pid, start time */
        unsigned n_leftovers; /* removed at the last activation */
};

/* Reads the configuration (path, content, content-dirs, preallocation, …); does not touch the storage. */
int filestore_init(FileStore *fs, const FileStoreKind *kind, const struct storaged_host *host,
                   const struct storaged_config *config, STORAGED_ERR);
/* Also frees the trees. Safe on a zeroed or partly initialised struct. */
void filestore_deinit(FileStore *fs);
/*
 * For types that mount: opens the data tree on the mount `id` (of mount_find()) at fs->path. An open tree keeps the
 * mount busy, so release it when it is not needed.
 */
int filestore_take_mount(FileStore *fs, int id, STORAGED_ERR);
void filestore_release_mount(FileStore *fs);
/* The part of check_config that all types share: content-dirs, preallocation, format. */
int filestore_check_config(const struct storaged_config *config, STORAGED_ERR);
/*
 * The part of activate_storage that all types share, called after reach(): checks that the root is a directory and that
 * no two contents use the same directory, creates the directories (create-subdirs), and removes what interrupted
 * operations of this node left.
 */
int filestore_activate(FileStore *fs, STORAGED_ERR);

/* The marks of `identify`, called after reach(); *ret is an enum storaged_mark. */
int filestore_mark(FileStore *fs, const struct storaged_identify_spec *spec, uint32_t *ret, STORAGED_ERR);

/*
 * For try_storage of types that mount: `mount` mounts the storage on `path`, a temporary place. Only the data tree
 * keeps that mount alive, so it ends with this process at the latest.
 */
int filestore_mount_for_trial(FileStore *fs, int (*mount)(FileStore *fs, const char *path, STORAGED_ERR), STORAGED_ERR);
/* The same without a tree, so root need not be able to read the mount. Returns an O_PATH descriptor of its root. */
int filestore_open_trial_mount(FileStore *fs, int (*mount)(FileStore *fs, const char *path, STORAGED_ERR),
                               STORAGED_ERR);
bool filestore_is_trial_path(const struct storaged_host *host, const char *path);
/* The user of libvirt's QEMU on this node, until the next getpwnam(); NULL: there is no libvirt. */
const struct passwd *filestore_find_guest_user(const char *root);
/* The rest of try_storage. It needs the control tree and, except for MARK_LOOK, the data tree. */
int filestore_try(FileStore *fs, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                  uint32_t *ret_mark, STORAGED_ERR);

/* Operations, for the plugin's table. */
/* Where guests write their disks; NULL: it has none, so it may be read-only. */
const char *filestore_get_disk_dir(const FileStore *fs);
#define FILESTORE_READ_ONLY "READ_ONLY: its file system is mounted read-only"
int filestore_status(void *self, struct storaged_status *ret, STORAGED_ERR);
int filestore_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
int filestore_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
int filestore_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                   STORAGED_ERR);
int filestore_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
int filestore_alloc(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
                    STORAGED_ERR);
int filestore_free(void *self, STORAGED_VOL, STORAGED_ERR);
int filestore_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
int filestore_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
/* There is no deactivation, so the lease of a file can end while its mount hangs. */
int filestore_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int filestore_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, STORAGED_ERR);
int filestore_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int filestore_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int filestore_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int filestore_check_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int filestore_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int filestore_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
int filestore_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
int filestore_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, STORAGED_ERR);
int filestore_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid,
                    char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int filestore_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int filestore_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name,
                     char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int filestore_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                            int fd, STORAGED_ERR);
int filestore_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                            char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int filestore_upload(void *self, const struct storaged_upload_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
                     STORAGED_ERR);
int filestore_partial(void *self, const struct storaged_partial_spec *spec, int *ret_fd,
                      char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int filestore_reserve_partial(void *self, const struct storaged_partial_spec *spec, const char *user, uint64_t bytes,
                              uint64_t *ret_room, STORAGED_ERR);
int filestore_list_partials(void *self, storaged_partial_fn fn, void *userdata, STORAGED_ERR);
int filestore_remove_partial(void *self, const char *key, STORAGED_ERR);
int filestore_open_appliance(void *self, STORAGED_VOL, int *ret_fd, STORAGED_ERR);
int filestore_set_notes(void *self, STORAGED_VOL, const char *notes, STORAGED_ERR);
int filestore_set_protected(void *self, STORAGED_VOL, bool is_protected, STORAGED_ERR);

#define FILESTORE_OPERATIONS                                                                                        \
        .health = filestore_health, .repair = filestore_repair, .list = filestore_list, .stat = filestore_stat,     \
        .alloc = filestore_alloc, .free = filestore_free, .resize = filestore_resize, .path = filestore_path,       \
        .activate_volume = filestore_activate_volume, .holders = filestore_holders, .snapshot = filestore_snapshot, \
        .rollback = filestore_rollback, .check_rollback = filestore_check_rollback,                                 \
        .check_delete_snapshot = filestore_check_delete_snapshot, .delete_snapshot = filestore_delete_snapshot,     \
        .list_snapshots = filestore_list_snapshots, .clone = filestore_clone, .template = filestore_template,       \
        .rename = filestore_rename, .export_stream = filestore_export_stream,                                       \
        .import_stream = filestore_import_stream, .upload = filestore_upload, .partial = filestore_partial,         \
        .set_notes = filestore_set_notes, .set_protected = filestore_set_protected,                                 \
        .list_chain = filestore_list_chain, .step_chain = filestore_step_chain,                                     \
        .reserve_partial = filestore_reserve_partial, .list_partials = filestore_list_partials,                     \
        .remove_partial = filestore_remove_partial, .open_appliance = filestore_open_appliance

/* To see which images QEMU has open; to run programs as another user (untrusted.h), and to end them. */
#define FILESTORE_CAPABILITIES " CAP_SYS_PTRACE CAP_SETUID CAP_SETGID CAP_KILL"

/* The feature tables; nfs has no subvol. */
extern const struct storaged_feature_row filestore_features[];
extern const struct storaged_feature_row filestore_features_no_subvol[];
