/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the parts of the lvm plugin, in addition to common-lvm. */
#include "common-lvm/store.h"
#include "wire/image/image.h"

/* --- plugin.c: finishes or undoes interrupted operations; l->state must be current, and is current afterwards */
int lvm_clean_up(Lvm *l, STORAGED_ERR);

/* --- base.c: -EINVAL if the group is not on the LUN that `base` names; l->state must be current */
int lvm_check_base(Lvm *l, const char *base, STORAGED_ERR);
/* The WWID in a base; NULL: none. */
const char *base_wwid(const char *base);

/* --- volume.c */
int lvm_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
int lvm_alloc(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
              STORAGED_ERR);
int lvm_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
int lvm_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name, char ret_volname[static STORAGED_VOLNAME_MAX],
               STORAGED_ERR);
/* The virtual size of a qcow2 image on an active LV. All its data must be in the image and its chain. */
int lvm_qcow2_size(Lvm *l, const char *name, uint64_t *ret, STORAGED_ERR);
/* Reads the whole header of that image. */
int lvm_qcow2_header(Lvm *l, const char *name, ImageInfo *ret, STORAGED_ERR);
/* Makes the LV at least that large. */
int lvm_extend(Lvm *l, const VgLv *lv, uint64_t bytes, STORAGED_ERR);
/* The same, but also into the reserve of the thin disks. */
int lvm_extend_freely(Lvm *l, const VgLv *lv, uint64_t bytes, STORAGED_ERR);
/* Records the size of a qcow2 volume. Only a thin one can fail. */
int lvm_note_size(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);

/* --- remove.c */
int lvm_free(void *self, STORAGED_VOL, STORAGED_ERR);
/* Finishes those that dead processes of this node have begun; l->state must be current, and is afterwards. */
int lvm_finish_frees(Lvm *l, STORAGED_ERR);
/* Whether removed volumes are zeroed or discarded before their space is freed. */
bool lvm_wipes_removed(const Lvm *l);
/* Removes an LV with a guest's data; if it is to be wiped, this only takes its name, and leaves the rest to lvm_wipe().
 */
int lvm_discard(Lvm *l, const char *name, STORAGED_ERR);
/* For the end of an active LV that is about to be freed: discards it, or with saferemove zeroes it. */
int lvm_clear_from(Lvm *l, const char *name, uint64_t offset, STORAGED_ERR);
/* The same for the part of any device from `offset` to `end`. */
int lvm_clear_range(Lvm *l, const char *path, uint64_t offset, uint64_t end, STORAGED_ERR);

/* Zeroes or discards what this node removed; *ret: the names, separated by commas. Needs no lock of the storage. */
int lvm_wipe(Lvm *l, json_object **ret, STORAGED_ERR);
/* Then frees their space. */
int lvm_reap(Lvm *l, const char *volumes, STORAGED_ERR);

/* --- onoff.c */
int lvm_prepare_activations(void *self, const struct storaged_volname *const *vols, size_t n, STORAGED_ERR);
int lvm_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int lvm_deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);

/* --- chain.c: snapshots of qcow2 volumes */
int lvm_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int lvm_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int lvm_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int lvm_check_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int lvm_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
/* snap_<volume>_<snapshot>.qcow2 */
int lvm_snapshot_name(STORAGED_VOL, const char *snap, char ret[static LVM_NAME_MAX], STORAGED_ERR);
/* Calls fn for the LV of each snapshot of the volume. */
typedef int (*LvmChainFn)(void *userdata, const VgLv *lv, const char *snap);
int lvm_each_snapshot(Lvm *l, STORAGED_VOL, LvmChainFn fn, void *userdata);

/* --- merge.c */
int lvm_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int lvm_prepare_merge(void *self, STORAGED_VOL, const char *snap, bool commits, STORAGED_ERR);

/* --- reclaim.c */
int lvm_reclaim(void *self, STORAGED_VOL, uint64_t *ret_bytes, STORAGED_ERR);

/* --- chain-live.c: under a running guest */
int lvm_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
int lvm_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, STORAGED_ERR);

/* --- stream.c */
int lvm_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                      int fd, STORAGED_ERR);
int lvm_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                      char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);

/* --- scan.c */
int lvm_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn, void *userdata,
             STORAGED_ERR);
extern const struct storaged_scan lvm_scan_schema;
