/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the storage types on volume groups: access to one group with liblvm2cmd and device-mapper. */
#include <limits.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#include "base/str.h"
#include "common-lvm/cmd.h"
#include "common-lvm/dm.h"
#include "common-lvm/vg.h"
#include "common/qemu-img.h"
#include "common/stream.h"

#define LVM_SIZE_TAG "storaged-size/" /* + the virtual size in bytes of the qcow2 image in the LV */
/* + a qcow2 volume's name: Proxmox VE uses it to activate the volume with its snapshots */
#define LVM_CHAIN_TAG "pve-"
#define LVM_REPLACED_PREFIX "storaged-old-" /* + a volume's name: one of its layers, on its way out */
#define SCRATCH_PREFIX "zero-"              /* + a volume's name: space for it that is being zeroed */
#define LVM_PVMOVE_PREFIX "pvmove"          /* + a number: the temporary LV of a pvmove */
#define LVM_NAME_MAX 128                    /* of a VG or LV, including the NUL */

/*
 * LVM loads kernel modules with modprobe. While a volume is suspended, it locks its memory and raises its priority.
 * CAP_SYS_PTRACE is needed to see which processes have a volume open.
 */
#define LVM_CAPABILITIES                                                                                          \
        "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_IPC_LOCK CAP_MKNOD CAP_SYS_ADMIN CAP_SYS_MODULE CAP_SYS_NICE " \
        "CAP_SYS_PTRACE"

typedef struct Lvm Lvm;
struct Lvm {
        ImageDir dir; /* /dev/VG */
        const struct storaged_host *host;
        char *storage, *vg, *path;
        char *base;                                  /* STORAGE:WWID of the expected LUN; or NULL */
        char *pool;                                  /* thin pool; NULL: thick volumes */
        bool skips_zeroes;                           /* imports needn't write zeroes */
        uint64_t (*used_by)(Lvm *l, const VgLv *lv); /* NULL: as in LVM's report */
        bool is_tagged_only;                         /* tagged_only: list only volumes with the tag pve-vm-VMID */
        bool has_chain;                              /* snapshot-as-volume-chain */
        bool is_thin;                                /* new qcow2 volumes are thin */
        uint64_t thin_step;                          /* bytes */
        unsigned thin_overcommit;                    /* percent of the group that may be promised; 0: any */
        struct Usage *usage;                         /* lvm/space.c */
        bool zeroes_new_space;                       /* zero-new-space */
        bool is_saferemove;
        bool discards_removed;    /* on-volume-remove has discard=1 */
        bool is_shared;           /* the property `shared`: other nodes use the VG, too */
        uint64_t saferemove_bps;  /* 0: no limit */
        uint64_t saferemove_step; /* bytes */
        uint64_t guarded_report;  /* state.number when the devices file was last completed */
        uint64_t hinted_bytes;    /* the size of the VG when the hints of the host's LVM were last dropped */
        MdaState surveyed;        /* the metadata that all devices were last found to match (stray.c) */
        StrList prepared;         /* the volumes that the last batch has activated, until their own calls come */
        LvmCmd cmd;
        Vg state; /* the VG when it was last read */
};

/* --- lifecycle, store.c */
int lvm_start_common(const struct storaged_host *host, const struct storaged_config *config, Lvm *l, STORAGED_ERR);
void lvm_stop_common(Lvm *l);
/*
 * Checks that the VG exists, records it if that is still to do, and starts its locks on this node. The daemon activates
 * a storage again after a crash of any of its workers, so this also resumes the devices that were left suspended.
 */
int lvm_reach(Lvm *l, STORAGED_ERR);
/* Forgets which group the name stood for, so that the next call reads the record or searches again. */
void lvm_unpin(Lvm *l);
/* For `status`, after a write has failed: sets `reason` while a LUN is write-protected or its array is full. */
void lvm_tell_unwritable(Lvm *l, char *reason, size_t size);
/* For `health`, which always asks. */
int lvm_find_protected(Lvm *l, storaged_finding_fn fn, void *userdata);
/* The VG's UUID. */
int lvm_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret, STORAGED_ERR);

/* --- volume.c */
/* The fault point TYPE.point. */
int lvm_fault(Lvm *l, const char *point, STORAGED_ERR);
/*
 * Call it before LVM commits: the fault point, and a check that this node still holds the cluster lock. Shared groups
 * are also protected by LVM's own lock.
 */
int lvm_before(Lvm *l, const char *point, STORAGED_ERR);
/*
 * Takes the storage's cluster lock for the steps of an import that change the group, as an import doesn't hold it all
 * the time. In a group without LVM's own locks, nothing else prevents two nodes from writing the metadata at the same
 * time.
 */
int lvm_lock(Lvm *l, STORAGED_ERR);
void lvm_unlock(Lvm *l);
/* Whether the LV may belong to this storage: thick, or thin in its pool. All others are ignored. */
bool lvm_is_ours(const Lvm *l, const VgLv *lv);
/* Whether the LV is a volume or one of its layers, and not one that was named by hand. */
bool lvm_is_for_guests(const Lvm *l, const VgLv *lv);
/* Finds the LV of a volume, or -ENOENT. */
int lvm_find(Lvm *l, const char *name, const VgLv **ret, STORAGED_ERR);
/* The name of the volume's LV, which is another between the two renames of a snapshot or a merge. */
const char *lvm_get_present_name(const Lvm *l, const char *volume);
int lvm_list_stamp(void *self, uint64_t *ret, STORAGED_ERR);
int lvm_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
             STORAGED_ERR);
int lvm_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
/* Checks the requested name, or picks the next free vm-<vmid>-disk-<n>. */
int lvm_new_name(Lvm *l, uint32_t vmid, uint32_t format, const char *wanted, char ret[static LVM_NAME_MAX],
                 STORAGED_ERR);

typedef struct NewLv {
        const char *name;
        uint32_t vmid;
        uint64_t bytes;
        const char *options; /* for lvcreate */
        const char *volume;  /* the name for messages; NULL: `name` */
        const char *device;  /* the physical volume that it should be on, if that has the space; or NULL or "" */
        bool is_used_next;   /* a thick LV is left active */
        bool is_skipped;     /* it gets the activation-skip flag, whatever the storage's other disks have */
} NewLv;

/* The general form of the next two functions. */
int lvm_create_lv(Lvm *l, const NewLv *lv, STORAGED_ERR);
/* Creates an inactive LV of at least that size. A thick one has no old signatures, and a thin one is empty. */
int lvm_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, STORAGED_ERR);
/* The same with additional options for lvcreate, but a thick LV is exclusively active on this node afterwards. */
int lvm_create(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, STORAGED_ERR, const char *fmt, ...)
        __attribute__((format(printf, 6, 7)));
/*
 * The size of an LV that can hold a full qcow2 image of that virtual size. It suffices for each layout that such an
 * image can get, and all releases agree on it, because they recognize a full-size volume by it.
 */
uint64_t lvm_qcow2_image_bytes(uint64_t bytes);
/* The same with room for dirty bitmaps, which the LVs of 0.3.0 and of Proxmox VE lack. */
uint64_t lvm_qcow2_bytes(uint64_t bytes);
/* Whether the daemon has asked for the activation-skip flag on this storage's new disks (vg-protect.c). */
bool lvm_wants_skip_flag(const Lvm *l, const char *name);
int lvm_remove(Lvm *l, const char *name, STORAGED_ERR);
/* Renames an LV, and waits until its device has the new path. `action` is for the error message. */
int lvm_rename_lv(Lvm *l, const char *action, const char *from, const char *to, STORAGED_ERR);
/* Renames the volume and changes the tag of its guest. Adds the new tag first, so that there always is one. */
int lvm_move(Lvm *l, STORAGED_VOL, uint32_t vmid, const char *to, STORAGED_ERR);

/* /dev/VG/LV, active or not. */
int lvm_device_path(const Lvm *l, const char *lv, char *ret, size_t ret_size, STORAGED_ERR);

/* --- activate.c */
enum LvmHold { LVM_NOT_HELD = 0, LVM_HELD_BEFORE, LVM_HELD_NOW };

int lvm_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, STORAGED_ERR);
int lvm_activate(Lvm *l, const char *name, uint32_t mode, STORAGED_ERR);
/* Whether lvm_activate() would only have to run LVM: the LV has no device, is not being moved, and takes no lock. */
bool lvm_is_plain_to_activate(const Lvm *l, const VgLv *lv);
/* Activates such LVs with one scan of the group. After a failure, some of them may be active. */
int lvm_activate_together(Lvm *l, const StrList *names, STORAGED_ERR);
/* Gives the device of an active LV the table that the metadata describes, and resumes it if it is suspended. */
int lvm_refresh(Lvm *l, const char *name, STORAGED_ERR);
/* What lvm_refresh() does before `lvchange --refresh`, for a caller that refreshes several LVs in one command. */
int lvm_prepare_refresh(Lvm *l, const char *name, STORAGED_ERR);
/* The same as lvm_refresh(), except for a stray device (stray.h): a new table would take data away from its guest. */
int lvm_refresh_unless_stray(Lvm *l, const char *name, const DmDevice *d, STORAGED_ERR);
int lvm_deactivate(Lvm *l, const char *name, STORAGED_ERR);
/*
 * Removes the device of a volume that was cut off from its storage, without LVM. -EBUSY: it is open; `err` says by
 * whom.
 */
int lvm_remove_lost(Lvm *l, const char *name, const DmDevice *d, STORAGED_ERR);
/* Activates the LV on this node for an operation. *ret tells lvm_let_go whether to deactivate it again. */
int lvm_hold(Lvm *l, const char *name, uint32_t mode, enum LvmHold *ret, STORAGED_ERR);
void lvm_let_go(Lvm *l, const char *name, enum LvmHold hold);
/* Removes a stale device on this node that has the name of the LV. -EBUSY: it is open. */
int lvm_forget(Lvm *l, const char *name, STORAGED_ERR);
/* Whether the device is open, other than for a moment by udev or a worker. */
bool lvm_is_in_use(Lvm *l, const char *name);
/* -EBUSY if a process on this node keeps the volume open. */
int lvm_refuse_open(Lvm *l, const char *name, STORAGED_ERR);
/*
 * -EEXIST if the path of the volume's device is a regular file, which an activation would replace. A program such as dd
 * creates it after `lvchange -ay` has skipped the volume without an error.
 */
int lvm_refuse_missed_copy(const Lvm *l, const char *name, STORAGED_ERR);

/* --- stream.c: exports and imports; the LV is active on this node meanwhile */
/* The beginning of every import: checks the volume's name, opens the stream and reads its size (s->bytes). */
int lvm_import_begin(Lvm *l, const struct storaged_import_spec *spec, STORAGED_VOL, uint32_t format, int fd,
                     struct storaged_stream *s, char ret_name[static LVM_NAME_MAX], STORAGED_ERR);
/* Chooses the name for an import in the current group. */
int lvm_import_name(Lvm *l, const struct storaged_import_spec *spec, STORAGED_VOL, uint32_t format,
                    char ret[static LVM_NAME_MAX], STORAGED_ERR);
/* Sends what a guest sees of an active LV, whose format is "raw" or "qcow2". */
int lvm_export_data(Lvm *l, const char *name, const char *format, int fd, STORAGED_ERR);
/* Fills a new, active LV with raw data. */
int lvm_import_data(Lvm *l, const char *name, struct storaged_stream *s, STORAGED_ERR);
