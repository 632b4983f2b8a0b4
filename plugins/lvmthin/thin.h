/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the parts of the lvmthin plugin, in addition to common-lvm. */
#include "common-lvm/store.h"

/* --- pool.c: the kernel's state of the pool */
typedef struct PoolState {
        bool is_active;             /* on this node */
        bool is_failed;             /* all I/O fails, or the metadata is read-only or needs a check */
        bool is_out_of_space;       /* writes to new blocks hang or fail */
        bool is_zeroing;            /* new blocks are zeroed */
        uint64_t bytes, used_bytes; /* data */
        uint64_t metadata_bytes, metadata_used_bytes;
} PoolState;

int pool_look(const char *vg, const char *pool, PoolState *ret, STORAGED_ERR);
/* Makes the active pool zero new blocks, unless zero-new-space is 0. Call it before a volume gets space. */
int pool_ensure_zeroing(Lvm *l, STORAGED_ERR);
/* Bytes that the volume uses in the pool; STORAGED_SIZE_UNKNOWN while it is inactive. */
uint64_t pool_used_by(Lvm *l, const VgLv *lv);
/* Whether an LV with that layout in LVM's report is a thin pool. */
bool pool_is(const char *layout);

/* --- volume.c */
int thin_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
int thin_alloc(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
               STORAGED_ERR);
int thin_free(void *self, STORAGED_VOL, STORAGED_ERR);
int thin_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
int thin_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name,
                char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int thin_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int thin_deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);

/* --- template.c */
int thin_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, char ret_volname[static STORAGED_VOLNAME_MAX],
               STORAGED_ERR);
#define THIN_TEMPLATE_TAG "storaged-template" /* renamed, but not read-only yet */
/* The last step of creating a template: makes it read-only. */
int thin_protect(Lvm *l, const char *name, STORAGED_ERR);
int thin_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
/* -EBUSY if the volume is a template with clones; `err` names one. */
int thin_refuse_clones(Lvm *l, STORAGED_VOL, STORAGED_ERR);

/* --- snapshot.c */
int thin_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int thin_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int thin_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int thin_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int thin_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
/* snap_<volume>_<snapshot> */
int thin_snapshot_name(STORAGED_VOL, const char *snap, char ret[static LVM_NAME_MAX], STORAGED_ERR);
/* The LV of the snapshot, or of the volume if `snap` is NULL; -ENOENT. */
int thin_find(Lvm *l, STORAGED_VOL, const char *snap, const VgLv **ret, STORAGED_ERR);
/* Any snapshot of the volume, or NULL; *ret_snap: its name. */
const VgLv *thin_first_snapshot(Lvm *l, const char *volume, char ret_snap[static LVM_NAME_MAX]);
int thin_remove_snapshots(Lvm *l, const char *volume, STORAGED_ERR);
/* Finishes or undoes operations of dead processes of this node; l->state must be current. */
int thin_repair(Lvm *l, STORAGED_ERR);

/* --- stream.c */
int thin_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                       int fd, STORAGED_ERR);
int thin_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                       char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);

/* --- scan.c */
int thin_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn, void *userdata,
              STORAGED_ERR);
int thin_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
             storaged_json_fn fn, void *userdata, STORAGED_ERR);
extern const struct storaged_scan thin_scan_schema;
extern const struct storaged_action thin_actions[];
