/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the parts of the plugin: the storage, its pool, and functions for images. */
#include <rbd/librbd.h>

#include "common-ceph/ceph-cluster.h"

#define TEMPLATE_SNAPSHOT "__base__"
#define TEMPORARY "storaged-import~" /* followed by NODE~PID~NUMBER */

typedef struct RbdStore {
        CephCluster cluster;
        char *pool, *namespace, *data_pool; /* namespace and data_pool may be NULL */
        bool is_krbd, is_namespace_found;
        bool is_full;     /* at the last status: writes hang until an administrator acts */
        bool is_patient;  /* store_open_patiently() has raised the timeout */
        rados_ioctx_t io; /* NULL: not open */
} RbdStore;

#define TRIAL_OBJECT "storaged-trial-write" /* it never exists, so removing it only tries the right to write */
#define STORE_WATCH(s, ...) CEPH_WATCH(&(s)->cluster.watch, CEPH_SHORT_MS, __VA_ARGS__)

/* Connects and opens the pool unless that is done. A watch must be set. */
int store_open(RbdStore *s, STORAGED_ERR);
/*
 * The same for a change of names, which has several steps and can't be repeated. Until the next store_open(), requests
 * wait as long as Ceph takes to replace a hung OSD.
 */
int store_open_patiently(RbdStore *s, STORAGED_ERR);
/*
 * Between these calls, requests don't wait while the pool is full: those that need no space succeed, and the others
 * fail with -EDQUOT or -ENOSPC. The pool must be open. STORE_FREEING() lasts to the end of its scope.
 */
RbdStore *store_begin_freeing(RbdStore *s);
void store_end_freeing(RbdStore *s);
DEFINE_CLEANUP(RbdStore *, store_end_freeing)
#define STORE_FREEING(s) AUTO(store_end_freeingp) __attribute__((unused)) RbdStore *freeing = store_begin_freeing(s)
/* A finding if the user may not write to that pool. Must be connected, with a watch. */
int store_report_read_only(RbdStore *s, const char *pool, storaged_finding_fn fn, void *userdata);
int store_fault(RbdStore *s, const char *name, STORAGED_ERR);
/* "rbd/kube" or "rbd/kube/namespace": for error messages. */
const char *store_place(const RbdStore *s, char *buf, size_t size);

/* --- images (image.c) */

enum image_mode {
        IMAGE_READ,
        IMAGE_WRITE,
        IMAGE_START, /* reading, for a guest's start: a whole image opens even if the pool's notes can't be read */
};

/* Opens an image; close it with image_closep. If it is opened for reading, it has no watcher and blocks nobody. */
int image_open(RbdStore *s, const char *name, const char *snap, enum image_mode mode, rbd_image_t *ret, STORAGED_ERR);
/* The same, but first undoes an interrupted import. -EUCLEAN: a rollback is unfinished, and `snap` is NULL. */
int image_open_whole(RbdStore *s, const char *name, const char *snap, enum image_mode mode, rbd_image_t *ret,
                     STORAGED_ERR);
static inline __attribute__((unused)) void image_closep(rbd_image_t *image)
{
        if (*image)
                (void) rbd_close(*image);
}
/* The images of a namespace, or of its trash. Pass *ret to librbd's cleanup function, then free it. */
int image_list_all(rados_ioctx_t io, rbd_image_spec_t **ret, size_t *ret_n);
int image_list_trash(rados_ioctx_t io, rbd_trash_image_info_t **ret, size_t *ret_n);
/* 1: the image exists; 0: it doesn't. One request. */
int image_exists(RbdStore *s, const char *name, STORAGED_ERR);
/* Whether work on all of its objects takes too long for the worker that starts wait for. */
bool image_is_large(RbdStore *s, const char *id);
/* rbd_diff_iterate2() of the whole image and its parents. `fn` runs while the watch is paused. */
int image_scan(RbdStore *s, rbd_image_t image, const char *since, uint64_t bytes, bool by_object,
               int (*fn)(uint64_t offset, size_t n, int exists, void *userdata), void *userdata);
/* -EBUSY if a client has it open; `err` contains its address. */
int image_check_unused(RbdStore *s, rbd_image_t image, const char *name, const char *action, STORAGED_ERR);
/* -EBUSY if any of its snapshots has clones; `err` names one. */
/* Refuses to free an image with linked clones. An image that goes to the trash may have clones there. */
int image_check_childless(RbdStore *s, rbd_image_t image, const char *name, bool goes_to_trash, STORAGED_ERR);
/* -EBUSY if it belongs to an RBD group or to a snapshot of one; `err` names the group. */
int image_check_groupless(RbdStore *s, rbd_image_t image, const char *name, const char *action, STORAGED_ERR);
/* Makes the error for a failed call about this image: "can't <action> '<name>': …"; returns the code. */
int image_fail(RbdStore *s, int code, const char *action, const char *name, STORAGED_ERR);

typedef struct SnapList {
        rbd_snap_info_t *items;
        int n;
} SnapList;

/* Only the user's snapshots, not those of groups and mirroring. */
int image_snapshots(RbdStore *s, rbd_image_t image, const char *name, SnapList *ret, STORAGED_ERR);
void snap_list_deinit(SnapList *l);
bool snap_list_has(const SnapList *l, const char *name);
/* Whether storaged has taken that snapshot for itself, for a template or an export. */
bool snapshot_is_internal(const char *name);
/* If this is interrupted, image_open_whole() refuses the image until a rollback has finished. */
int image_roll_back(RbdStore *s, rbd_image_t image, const char *name, const char *snap, STORAGED_ERR);
/* Calls rbd_snap_create() or rbd_snap_remove(), with time for the monitors to agree on a new map. */
int image_change_snapshot(RbdStore *s, int (*change)(rbd_image_t, const char *), rbd_image_t image, const char *snap);
/* Unprotects and removes a snapshot, if it exists. */
int image_remove_snapshot(RbdStore *s, rbd_image_t image, const char *name, const char *snap, STORAGED_ERR);

/* --- the operations of struct storaged_plugin, by file */

/* flatten.c: the action `flatten`; its answer is the volume's new id, without the template */
int rbdstore_flatten(RbdStore *s, const struct storaged_config *args, storaged_json_fn fn, void *userdata,
                     STORAGED_ERR);
/* settings.c: the action `volume-settings` */
int rbdstore_settings(RbdStore *s, const struct storaged_config *args, storaged_json_fn fn, void *userdata,
                      STORAGED_ERR);
/* logins.c: a finding if guests can't log in, which needs a connection and a watch; the action `try-logins` */
int logins_report(RbdStore *s, storaged_finding_fn fn, void *userdata);
int rbdstore_try_logins(RbdStore *s, STORAGED_ERR);
/* list.c */
int rbdstore_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                  STORAGED_ERR);
int rbdstore_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
/* The action `inode`: the image's id as a number, or 0 if there is no such image. */
int rbdstore_inode(RbdStore *s, const struct storaged_config *args, storaged_json_fn fn, void *userdata, STORAGED_ERR);
/* volume.c */
int rbdstore_alloc(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
                   STORAGED_ERR);
int rbdstore_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
int rbdstore_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name,
                    char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int rbdstore_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int rbdstore_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid,
                   char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
/*
 * The lowest free vm-<vmid>-disk-<n>. `ret` must be "", or the result of the last call if that name turned out to be
 * taken.
 */
int volume_pick_name(RbdStore *s, uint32_t vmid, char *ret, size_t size, STORAGED_ERR);
int volume_create(RbdStore *s, const char *name, uint64_t bytes, STORAGED_ERR);
/* removal.c */
int rbdstore_free(void *self, STORAGED_VOL, STORAGED_ERR);
int rbdstore_purge(RbdStore *s, const struct storaged_config *args, STORAGED_ERR);
int removal_begin(RbdStore *s, const char *name, STORAGED_ERR);
int removal_clean(RbdStore *s, STORAGED_ERR); /* finishes interrupted removals */
int rbdstore_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
int rbdstore_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
/* snapshot.c */
int rbdstore_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int rbdstore_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int rbdstore_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int rbdstore_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int rbdstore_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
/* exclusive.c */
int rbdstore_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int rbdstore_deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int rbdstore_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, STORAGED_ERR);
int rbdstore_get_client(void *self, STORAGED_VOL, char *ret, size_t ret_size, STORAGED_ERR);
int rbdstore_fence(void *self, STORAGED_VOL, const char *node, const char *client, STORAGED_ERR);
/* export.c, import.c */
int rbdstore_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                           int fd, STORAGED_ERR);
int rbdstore_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                           char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int rbdstore_use_disk(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata, STORAGED_ERR);
int rbdstore_export_difference(void *self, STORAGED_VOL, const struct storaged_difference_spec *spec, int fd,
                               STORAGED_ERR);
int import_clean(RbdStore *s, STORAGED_ERR);  /* removes leftovers of interrupted imports of this node */
int receive_clean(RbdStore *s, STORAGED_ERR); /* undoes interrupted imports of differences (receive.c) of any node */
int receive_report(RbdStore *s, storaged_finding_fn fn, void *userdata, STORAGED_ERR); /* unfinished rollbacks */
/* The action `finish-rollback`. It does nothing if the image may have been written since. */
int rbdstore_finish_rollback(RbdStore *s, const struct storaged_config *args, STORAGED_ERR);

/* scan.c */
int rbdstore_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                  void *userdata, STORAGED_ERR);
extern const struct storaged_scan rbdstore_scan_schema;
