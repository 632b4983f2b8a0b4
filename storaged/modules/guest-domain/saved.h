/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The record of a libvirt guest whose memory was saved on this node. The saved memory has caches of the disks, so the
 * disks stay on this node while the memory can be restored. A restore is refused once anything else may have written to
 * a disk.
 */
#include "core/volume/records.h"

typedef struct Saved {
        json_object *leases;      /* {VOLUME: when its lease began} */
        json_object *generations; /* {VOLUME: the generation of its lease}; release 0.3.0 did not record these */
        StrList snapshots;        /* the snapshots (VOLUME@NAME) taken while their volume matched the saved memory */
        /* The time of the save, if the guest's leases are unknown. The record then applies to every volume. */
        uint64_t time, time_usec;
        bool has_run;       /* the guest has run since the save */
        bool is_restored;   /* the guest's last start restored the memory, and was not a boot */
        bool is_superseded; /* the managed save is older than the last save, which went to a file */
        StrList old_save;   /* the fingerprint of the managed save that existed at the last start */
        char *managed_name; /* the guest's name, if the last save was a managed save */
        char *boot;         /* `boot` and `clock` are the boot id and the time of the last recorded event */
        uint64_t clock;
        bool exists; /* the record has a file */
} Saved;

void saved_deinit(Saved *s);
int saved_from_json(json_object *note, Saved *ret);
/* Load the record into a zeroed struct, and store it. Both block, but only on the node's own disk. */
int saved_load(const Core *c, const char *uuid, Saved *ret, struct storaged_error *err);
int saved_store(const Core *c, const char *uuid, Saved *s, struct storaged_error *err);
/*
 * Fails with -EBUSY if a guest's saved memory may need the volume. `with_files` includes the files of `virsh save`,
 * which may also be restored on another node.
 */
int saved_check_none(const Core *c, const VolumeRecords *v, bool with_files, struct storaged_error *err);
/*
 * Marks the saved memory of all guests but `except` (or NULL) as outdated, because the volume may now be written to
 * under the same lease.
 */
int saved_note_change(const Core *c, const char *volid, const char *except, struct storaged_error *err);
/*
 * Updates the records of guests' saved memory after a snapshot of the volume was taken on this node, or after a
 * rollback to one.
 */
int saved_note_snapshot(const Core *c, const char *volid, const char *snapshot, bool is_rollback,
                        struct storaged_error *err);

/*
 * --- updating and evaluating a loaded record, without I/O. `fingerprint` has the time and hash of libvirt's managed
 * save, or is empty if there is no such save.
 */

/*
 * Records that the guest's memory was saved. `time_usec` is 0 if the caller then calls saved_add_lease() for each
 * volume.
 */
void saved_note_save(Saved *s, const char *name, const StrList *fingerprint, uint64_t time_usec);
void saved_add_lease(Saved *s, const VolumeRecords *v, const char *node);
int saved_note_start(Saved *s, const StrList *fingerprint, bool was_booted);
/*
 * Returns whether the node keeps the volume's lease after the guest has ended, because the guest's saved memory needs
 * it.
 */
bool saved_keeps(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node);

enum saved_verdict {
        SAVED_VALID,
        SAVED_ELSEWHERE, /* another node holds the volume's lease, so `virsh save` ran there */
        SAVED_STARTED,   /* the guest was started since its managed save */
        SAVED_HAS_RUN,   /* the guest has run since it was saved to a file */
        SAVED_RELEASED,
};

/* Decides whether the saved memory still matches the volume. */
enum saved_verdict saved_judge(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node);
/* Decides whether memory that `node` saved to a file still matches the volume, whichever node holds the volume. */
enum saved_verdict saved_judge_file(const Saved *s, const VolumeRecords *v, const char *node);
