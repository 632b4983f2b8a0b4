/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A guest and everything that it needs from a storage, with their JSON form (modules/guest/guests.answers). Pure. */
#include <stdint.h>

#include "base/vec.h"
#include "wire/json.h"

#define NVRAM_DIRECTORY "/var/lib/libvirt/qemu/nvram/"
#define NVRAM_EXPORTED "nvram-"        /* begins the name of that file in an export */
#define GUEST_WORD_ENDS " \t:/,;=@'\"" /* what may stand beside the name of a volume in a configuration */
#define GUEST_ATTACHED_TWICE "it is attached twice, and a mirror would switch only one path: stop the guest first"
#define GUEST_MERGE_JOB "storaged-merge" /* QEMU's id of it; a guest has one at a time */
#define GUEST_LINKED "it is a symbolic link: give the guest the file itself"
#define GUEST_IN_BACKUP "a backup is running: wait for its end, or run `virsh domjobabort`"
#define GUEST_SAVED "its saved state refers to the volume: start the guest first"
#define GUEST_LEAVE_SNAPSHOT                                                                                   \
        "stop the guest, and give it the volume itself again; before it starts, roll the volume back to that " \
        "snapshot, which has its newest data"

enum guest_owner {
        GUEST_QEMU,
        GUEST_LIBVIRT,
        GUEST_PVE,
        GUEST_NONE, /* not a guest: another process, a loop device or a mount. Its id says which */
        GUEST_OWNER_MAX,
};

enum disk_ref_role {
        DISK_REF_UNKNOWN, /* a reference that is not understood; `path` has its text */
        DISK_REF_DISK,
        DISK_REF_BACKING,   /* a layer below a disk */
        DISK_REF_DATA_FILE, /* of a qcow2 image */
        DISK_REF_UNUSED,
        DISK_REF_MEMORY, /* saved by a snapshot or by hibernation */
        DISK_REF_EFI,
        DISK_REF_TPM,
        DISK_REF_NVRAM,
        DISK_REF_DIRECTORY, /* shared with the guest */
        DISK_REF_MEDIUM,    /* an ISO image */
        DISK_REF_CLOUDINIT, /* the drive */
        DISK_REF_SNIPPET,   /* of cloud-init */
        DISK_REF_HOOK,
        DISK_REF_ARGUMENT, /* a path on QEMU's command line */
        DISK_REF_SCRATCH,  /* a backup's fleecing image */
        DISK_REF_FILE,     /* any other: a kernel, a device of a container, something that its process has open */
        DISK_REF_ROLE_MAX,
};

/* Texts that are not known are NULL. */
typedef struct DiskRef {
        enum disk_ref_role role;
        char *slot;      /* scsi0, vda, hookscript, or QEMU's device; never NULL */
        char *section;   /* the snapshot, PENDING or special:… that has it; NULL: the current state */
        char *volid;     /* NULL: it is on none of the storages */
        StrList aliases; /* its ids, if several storages contain it */
        char *path, *format;
        char *host_disk;                             /* sdb, dm-3: the disk behind a path in /dev */
        char *device_id;                             /* of such a path; the same on all nodes */
        char *pinned;                                /* why it can't move */
        char *io_status, *device, *qdev, *node_name; /* from QEMU's query-block */
        uint64_t size;
        json_object *mirror; /* libvirt is copying it: helpers/guest/libvirt/domain.h */
        bool is_drive;       /* the guest sees it as a device or mount point of its own */
        bool is_configured;  /* the configuration names it */
        bool is_attached;    /* the running guest has it */
        bool is_written;     /* its process has it open for writing */
        bool is_in_snapshot;
        bool is_readonly, is_cdrom, is_shareable;
        bool can_unmap, has_zero_detection; /* libvirt's copy of the disk keeps holes; it also makes them of zeroes */
        bool is_optional;                   /* the guest starts without it */
        bool never_pauses;                  /* if it is full, the write fails: werror=report or ignore */
        bool has_fixed_chain;               /* libvirt takes its layers from the definition, not from the image */
        bool is_everywhere;                 /* the configuration says that the path exists on all nodes */
        bool is_unresolved;                 /* its storage has not answered, so its id or its layers may be missing */
} DiskRef;

typedef struct Guest {
        char *id; /* its VMID, else its name, else pid-N */
        char *name, *uuid, *node;
        uint64_t vmid; /* 0: it has no <vmid>.conf */
        enum guest_owner owner;
        bool is_container;
        bool is_template;   /* from <vmid>.conf; not in JSON */
        bool is_running;    /* also while it is paused */
        bool is_unasked;    /* only its configuration was read, so it may be running */
        bool is_persistent; /* libvirt has its definition */
        bool has_hook;      /* libvirt on its node is known to have ours */
        char *state;        /* QEMU's run state */
        uint64_t pid;
        char *started, *qmp; /* identifies the process; its monitor's socket */
        char *problem;       /* why it can't be controlled */
        char *pinned;        /* why its disks can't move */
        char *lock;          /* from <vmid>.conf */
        char *state_storage; /* likewise: vmstatestorage */
        uint64_t order;
        bool has_order;
        bool has_old_machine, has_old_snapshot; /* it, or one of its snapshots, has a machine version below 10.0 */
        VEC(DiskRef) disk_refs;
        StrList comments; /* of its configuration */
} Guest;

#define GUEST_EACH_DISK_REF(disk_ref, g)                                                                               \
        for (DiskRef *disk_ref = (g)->disk_refs.items; disk_ref && disk_ref < (g)->disk_refs.items + (g)->disk_refs.n; \
             disk_ref++)

typedef struct GuestOwner {
        const char *name;
        uint32_t formats[DISK_REF_ROLE_MAX];           /* enum storaged_format; 0: it must stay as it is */
        uint32_t container_formats[DISK_REF_ROLE_MAX]; /* the same for its containers */
} GuestOwner;

extern const GuestOwner guest_owners[GUEST_OWNER_MAX];

void disk_ref_deinit(DiskRef *n);
void guest_deinit(Guest *g);
/* Gives a guest without a <vmid>.conf its id. */
int guest_set_id(Guest *g);
/* Takes over what `n` owns, also on failure, and zeroes it. 0 or -ENOMEM. */
int guest_add_disk_ref(Guest *g, DiskRef *n);

/* The last part of its name: vm-100-disk-0.raw. Borrowed. */
const char *volid_get_file_name(const char *volid);
/* Whether the volume, which may be NULL, is on that storage. */
bool volid_is_on(const char *volid, const char *storage);
/* Whether that is the name of a snapshot of the other: snap-NAME-vm-1-disk-0.qcow2, snap_vm-1-disk-0_NAME.qcow2. */
bool file_is_snapshot_of(const char *name, const char *volume_name);
const char *disk_ref_role_to_string(enum disk_ref_role role);
/* The formats in which the guest's owner accepts it. */
uint32_t disk_ref_get_formats(const Guest *g, const DiskRef *n);
/* Whether the guest could not start if that were a qcow2 image on a storage with chains, such as a thin one. */
bool disk_ref_rules_out_chains(const Guest *g, const DiskRef *n);
/* Whether that is its volume id, or one of its aliases. */
bool disk_ref_has_id(const DiskRef *n, const char *volid);
/* Whether it is that volume. A reference that is not understood counts if it has the volume's name. */
bool disk_ref_is_on(const DiskRef *n, const char *volid);
/* Whether it has an id on that storage, or is not understood and mentions one. */
bool disk_ref_names_storage(const DiskRef *n, const char *storage);
/* Whether it is one of the snapshot files that are deleted with the volume. */
bool disk_ref_is_on_snapshot_of(const DiskRef *n, const char *volid);
/* Whether the guest has a snapshot's file in place of a volume, as after `virsh blockcommit` without --shallow. */
bool disk_ref_is_snapshot_as_drive(const DiskRef *n);
/* Whether the guest would use it if it ran: unlike an unused disk, or one that only a snapshot has. */
bool disk_ref_is_current(const DiskRef *n);
/* Whether the guest uses it now, or may do so because it has a <vmid>.conf on a node that was not asked. */
bool disk_ref_is_in_use(const Guest *g, const DiskRef *n);
/* Whether it is a drive of the current configuration: one of "disks" in JSON. */
bool disk_ref_is_drive(const DiskRef *n);
/* Whether it is one of "volumes" in JSON: not a template of the guest, nor a file that it shares with others. */
bool disk_ref_is_own(const DiskRef *n);
/* Whether the drive is writable, and not meant for several guests. */
bool disk_ref_is_unshared(const DiskRef *n);
/* Whether it is a disk that only this guest may use, so that it needs a lease. */
bool disk_ref_is_exclusive(const DiskRef *n);

/* What a need means for the lease of its volume. A later one includes the earlier ones. */
enum disk_ref_lease {
        DISK_REF_LEASE_NONE,
        DISK_REF_LEASE_KEEP, /* other guests may share it. But a lease that it has moves and ends with the guest */
        DISK_REF_LEASE_READ, /* it is activated read-only */
        DISK_REF_LEASE_TAKE,
};

enum disk_ref_lease disk_ref_get_lease(const Guest *g, const DiskRef *n);
/* Whether it names a file that is no volume: a loose one, or one whose extension is no image format. */
bool volid_is_overlay(const char *volid);
/* Whether it is writable and no volume, as the overlay of an external snapshot is. */
bool disk_ref_may_be_overlay(const DiskRef *n);
/* Whether libvirt would give an overlay of the one file the other's name. For paths or ids, which may be NULL. */
bool file_has_same_stem(const char *overlay, const char *base);
/* Whether the guest writes to an overlay that is named after it. Its lease then stands for that overlay. */
bool disk_ref_is_below_overlay(const Guest *g, const DiskRef *n);
/* The volume that a snapshot's file belongs to; any other id as it is. The caller frees it; NULL: out of memory. */
char *volid_without_snapshot(const char *volid);
/* The reverse, for a qcow2 volume. */
char *volid_of_snapshot(const char *volid, const char *snapshot);
/* The drive that it is, or is a layer of. Borrowed, or NULL. */
const DiskRef *guest_find_slot(const Guest *g, const DiskRef *n);
/*
 * The guest's most pressing need of the volume: one in use, else a current one, else any, else one of its snapshot
 * files. Borrowed, or NULL.
 */
const DiskRef *guest_find_disk_ref(const Guest *g, const char *volid);
/* The file with the UEFI variables of a libvirt guest. Borrowed, or NULL. */
const DiskRef *guest_find_nvram(const Guest *g);
/* The drive with this volume id or path. Borrowed, or NULL. Both arguments may be NULL. */
const DiskRef *guest_find_drive(const Guest *g, const char *volid);
/* The first disk for which QEMU reports an I/O error. Borrowed, or NULL. */
const DiskRef *guest_find_failed_disk(const Guest *g);
/* Whether QEMU has this run state once it has saved or sent a paused guest's memory. */
bool guest_state_is_after_save(const char *state);
/* Whether an I/O error has paused it, also if Proxmox VE has saved its memory since. */
bool guest_is_stalled(const Guest *g);
/* Whether that is its id, name or UUID. A number is always an id, because ACLs take it for one. */
bool guest_has_name(const Guest *g, const char *name);

/* Also reads what a node of 0.2.0 sends, which has no "needs". 0 or -ENOMEM; deinit *ret in both cases. */
int guest_from_json(json_object *o, Guest *ret);
int disk_ref_from_json(json_object *o, DiskRef *ret);
/* New references; NULL: out of memory. */
json_object *guest_to_json(const Guest *g);
json_object *disk_ref_to_json(const Guest *g, const DiskRef *n);
