/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A guest and its disk references, with their JSON form (modules/guest/guests.answers). Pure. */
#include <stdint.h>

#include "base/message.h"
#include "base/vec.h"
#include "wire/json.h"

#define NVRAM_DIRECTORY "/var/lib/libvirt/qemu/nvram/"
#define NVRAM_EXPORTED "nvram-" /* the prefix of the NVRAM file's name in an export */
/* the characters that may delimit a volume's name in a guest's configuration */
#define GUEST_WORD_ENDS " \t:/,;=@'\""
#define GUEST_ATTACHED_TWICE "it is attached twice, and a mirror would switch only one path: stop the guest first"
#define GUEST_MERGE_JOB "storaged-merge" /* QEMU's id of a merge job; a guest has one at a time */
#define GUEST_LINKED "it is a symbolic link: give the guest the file itself"
#define GUEST_IN_BACKUP \
        MSG(BACKUP_RUNNING_WAIT_END_RUN_VIRSH, "a backup is running: wait for its end, or run `virsh domjobabort`")
#define GUEST_SAVED "its saved state refers to the volume: start the guest first"
#define GUEST_LEAVE_SNAPSHOT                                                                                   \
        "stop the guest, and give it the volume itself again; before it starts, roll the volume back to that " \
        "snapshot, which has its newest data"

enum guest_owner {
        GUEST_QEMU,
        GUEST_LIBVIRT,
        GUEST_PVE,
        /* Not a guest, but another process, a loop device or a mount. Guest.id says which of these it is. */
        GUEST_NONE,
        GUEST_OWNER_MAX,
};

enum disk_ref_role {
        DISK_REF_UNKNOWN, /* a reference that is not understood; `path` has its text */
        DISK_REF_DISK,
        DISK_REF_BACKING,   /* a layer below a disk */
        DISK_REF_DATA_FILE, /* the external data file of a qcow2 image */
        DISK_REF_UNUSED,
        DISK_REF_MEMORY, /* the guest's memory, saved by a snapshot or by hibernation */
        DISK_REF_EFI,
        DISK_REF_TPM,
        DISK_REF_NVRAM,
        DISK_REF_DIRECTORY, /* a directory that is shared with the guest */
        DISK_REF_MEDIUM,    /* an ISO image */
        DISK_REF_CLOUDINIT, /* the cloud-init drive */
        DISK_REF_SNIPPET,   /* a cloud-init snippet */
        DISK_REF_HOOK,
        DISK_REF_ARGUMENT, /* a path on QEMU's command line */
        DISK_REF_SCRATCH,  /* a backup's fleecing image */
        /* Any other file, such as a kernel, a container's device, or a file that the guest's process has open. */
        DISK_REF_FILE,
        DISK_REF_ROLE_MAX,
};

/* A guest's reference to a volume or a file. Strings that are not known are NULL. */
typedef struct DiskRef {
        enum disk_ref_role role;
        char *slot;      /* scsi0, vda, hookscript, or QEMU's device; never NULL */
        char *section;   /* the snapshot, PENDING or special:… section with the reference; NULL for the current state */
        char *volid;     /* NULL if the file is on none of the storages */
        StrList aliases; /* the volume's ids, if several storages contain it */
        char *path, *format;
        char *serial;                                /* the serial number that the guest sees */
        char *host_disk;                             /* sdb, dm-3: the disk behind a path in /dev */
        char *device_id;                             /* identifies a device in /dev on all nodes */
        char *pinned;                                /* why the disk can't be moved */
        char *io_status, *device, *qdev, *node_name; /* from QEMU's query-block */
        uint64_t size;
        json_object *mirror; /* libvirt's running copy of the disk; see helpers/guest/libvirt/domain.h */
        bool is_drive;       /* the guest sees the disk as a device or mount point of its own */
        bool is_configured;  /* the guest's configuration names the disk */
        bool is_attached;    /* the running guest has the disk */
        bool is_written;     /* the guest's process has the disk open for writing */
        bool is_in_snapshot;
        bool is_readonly, is_cdrom, is_shareable;
        /* whether libvirt's copy of the disk keeps holes, and whether it turns zeroes into holes */
        bool can_unmap, has_zero_detection;
        bool is_optional;     /* the guest can start without the disk */
        bool never_pauses;    /* a write to a full disk fails: werror=report or ignore */
        bool has_fixed_chain; /* libvirt takes the layers from the definition, not from the image */
        bool is_everywhere;   /* the configuration says that the path exists on all nodes */
        bool is_unresolved;   /* the storage has not answered, so the id or the layers may be missing */
} DiskRef;

typedef struct Guest {
        char *id; /* the VMID, or else the name, or else pid-N */
        char *name, *uuid, *node;
        uint64_t vmid; /* 0 if the guest has no <vmid>.conf */
        enum guest_owner owner;
        bool is_container;
        bool is_template;          /* from <vmid>.conf; not in JSON */
        bool is_running;           /* also true while the guest is paused */
        bool is_unasked;           /* only the configuration was read, so the guest may be running */
        bool is_paused_for_outage; /* storaged has paused it, because a LUN has no path; not in JSON */
        bool is_persistent;        /* libvirt has the guest's definition */
        bool has_hook;             /* libvirt on the guest's node is known to have storaged's hook */
        char *state;               /* QEMU's run state */
        uint64_t pid;
        char *started, *qmp; /* the process's start time, and the socket of its monitor */
        char *problem;       /* why the guest can't be controlled */
        char *pinned;        /* why the guest's disks can't be moved */
        char *lock;          /* the value of the `lock:` line in <vmid>.conf */
        char *state_storage; /* vmstatestorage from <vmid>.conf */
        uint64_t order;
        bool has_order;
        /* the guest, or one of its snapshots, has a machine version below 10.0 */
        bool has_old_machine, has_old_snapshot;
        VEC(DiskRef) disk_refs;
        StrList comments; /* the comments in the guest's configuration */
} Guest;

#define GUEST_EACH_DISK_REF(disk_ref, g)                                                                               \
        for (DiskRef *disk_ref = (g)->disk_refs.items; disk_ref && disk_ref < (g)->disk_refs.items + (g)->disk_refs.n; \
             disk_ref++)

typedef struct GuestOwner {
        const char *name;
        /* the formats (enum storaged_format) that a VM accepts in each role; 0 if the format must not change */
        uint32_t formats[DISK_REF_ROLE_MAX];
        uint32_t container_formats[DISK_REF_ROLE_MAX]; /* like `formats`, for containers */
} GuestOwner;

extern const GuestOwner guest_owners[GUEST_OWNER_MAX];

void disk_ref_deinit(DiskRef *n);
void guest_deinit(Guest *g);
/* Sets the id of a guest that has no <vmid>.conf to its name, or else to pid-N. */
int guest_set_id(Guest *g);
/* Adds a disk reference. Takes over what `n` owns, also on failure, and zeroes `n`. Returns 0 or -ENOMEM. */
int guest_add_disk_ref(Guest *g, DiskRef *n);

/* Returns the last part of a volume id, such as vm-100-disk-0.raw. The result is borrowed. */
const char *volid_get_file_name(const char *volid);
/* Whether the volume, which may be NULL, is on that storage. */
bool volid_is_on(const char *volid, const char *storage);
/* Returns whether `name` is a snapshot file of the volume: snap-NAME-vm-1-disk-0.qcow2, snap_vm-1-disk-0_NAME.qcow2. */
bool file_is_snapshot_of(const char *name, const char *volume_name);
/* Returns whether a file is named like a template, base-VMID-NAME. A cloud image may well be called base-debian. */
bool file_is_template(const char *name);
const char *disk_ref_role_to_string(enum disk_ref_role role);
/* Returns the formats in which the guest's manager, such as Proxmox VE or libvirt, accepts the disk. */
uint32_t disk_ref_get_formats(const Guest *g, const DiskRef *n);
/* Returns whether the guest could not start if the disk were qcow2 on a storage with chains, such as a thin one. */
bool disk_ref_rules_out_chains(const Guest *g, const DiskRef *n);
/* Returns whether `volid` is the reference's volume id, or one of its aliases. */
bool disk_ref_has_id(const DiskRef *n, const char *volid);
/* Returns whether the reference is to this volume. An unknown reference counts if it contains the volume's name. */
bool disk_ref_is_on(const DiskRef *n, const char *volid);
/* Returns whether the reference has an id on the storage, or is not understood and mentions such an id. */
bool disk_ref_names_storage(const DiskRef *n, const char *storage);
/* Returns whether the reference is to one of the snapshot files that are deleted with the volume. */
bool disk_ref_is_on_snapshot_of(const DiskRef *n, const char *volid);
/* Whether the guest has a snapshot's file in place of a volume, as after `virsh blockcommit` without --shallow. */
bool disk_ref_is_snapshot_as_drive(const DiskRef *n);
/* Returns whether the guest would use the disk if it ran. Unused disks, and disks only in snapshots, don't count. */
bool disk_ref_is_current(const DiskRef *n);
/* Returns whether the guest uses the disk now, or may do so because its <vmid>.conf is on a node that was not asked. */
bool disk_ref_is_in_use(const Guest *g, const DiskRef *n);
/* Returns whether the reference is a drive of the current configuration: one of "disks" in JSON. */
bool disk_ref_is_drive(const DiskRef *n);
/* Returns whether the disk is the guest's own ("volumes" in JSON), and not its template or a shared file. */
bool disk_ref_is_own(const DiskRef *n);
/* Whether the drive is writable, and not meant for several guests. */
bool disk_ref_is_unshared(const DiskRef *n);
/* Returns whether only this guest may use the disk, which therefore needs a lease. */
bool disk_ref_is_exclusive(const DiskRef *n);

/* What a guest's disk reference requires of its volume's lease. Each value also implies the values before it. */
enum disk_ref_lease {
        DISK_REF_LEASE_NONE,
        DISK_REF_LEASE_KEEP, /* guests may share the volume, but an existing lease moves and ends with this guest */
        DISK_REF_LEASE_READ, /* the volume is activated read-only */
        DISK_REF_LEASE_TAKE,
};

enum disk_ref_lease disk_ref_get_lease(const Guest *g, const DiskRef *n);
/*
 * Returns whether the id names a file that is not a regular volume, because it is outside the storage's naming scheme,
 * or lacks the extension of an image.
 */
bool volid_is_overlay(const char *volid);
/* Returns whether the disk is writable and not a volume, like the overlay of an external snapshot. */
bool disk_ref_may_be_overlay(const DiskRef *n);
/* Returns whether libvirt would name an overlay of `base` like `overlay`. Takes paths or ids, which may be NULL. */
bool file_has_same_stem(const char *overlay, const char *base);
/* Returns whether the guest writes to an overlay named after the disk. The disk's lease then covers the overlay. */
bool disk_ref_is_below_overlay(const Guest *g, const DiskRef *n);
/*
 * Returns the id of the volume that a snapshot file belongs to, or a copy of any other id. The caller frees the result,
 * which is NULL if memory is short.
 */
char *volid_without_snapshot(const char *volid);
/* Returns the id of a snapshot file of a qcow2 volume. The caller frees the result. */
char *volid_of_snapshot(const char *volid, const char *snapshot);
/*
 * Returns the drive to which the disk reference `n` belongs: `n` itself, or the drive that has `n` as a backing layer.
 * The result is borrowed, or NULL.
 */
const DiskRef *guest_find_slot(const Guest *g, const DiskRef *n);
/*
 * Returns the guest's most important reference to the volume: a reference in use, else a current one, else any, else
 * one to a snapshot file of the volume. The result is borrowed, or NULL.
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
/* Returns whether an I/O error has paused the guest, even if Proxmox VE has saved its memory since. */
bool guest_is_stalled(const Guest *g);
/* Returns whether `name` is the guest's id, name or UUID. A number is always an id, as it is in ACLs. */
bool guest_has_name(const Guest *g, const char *name);

/* Reads a guest, also from a node of 0.2.0, which sends no "needs". Returns 0 or -ENOMEM; deinit *ret in both cases. */
int guest_from_json(json_object *o, Guest *ret);
int disk_ref_from_json(json_object *o, DiskRef *ret);
/* These two functions return a new reference, or NULL if memory is short. */
json_object *guest_to_json(const Guest *g);
json_object *disk_ref_to_json(const Guest *g, const DiskRef *n);
