/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The note about a libvirt guest whose memory was saved on this node. That memory has caches of the disks, so they stay
 * here while it can be restored, and it is refused once anything else may have written to them.
 */
#include "core/volume/records.h"

typedef struct Saved {
        json_object *leases;      /* {VOLUME: when its lease began} */
        json_object *generations; /* {VOLUME: that of its lease}; 0.3.0 did not note them */
        StrList snapshots;        /* VOLUME@NAME: taken while the volume matched this memory */
        uint64_t time, time_usec; /* of the save, while its leases are not known; then any volume counts */
        bool has_run;             /* since the save */
        bool is_restored;         /* if not, a guest that has run was booted instead */
        bool is_superseded;       /* the managed save is older than the last save, which went to a file */
        StrList old_save;         /* the fingerprint of the managed save that existed at the last start */
        char *managed_name;       /* the guest's, if the last save is a managed one */
        char *boot;               /* these two: of the last event that was noted */
        uint64_t clock;
        bool exists; /* in a file */
} Saved;

void saved_deinit(Saved *s);
int saved_from_json(json_object *note, Saved *ret);
/* Fills a zeroed note. These block, but only on the node's own disk. */
int saved_load(const Core *c, const char *uuid, Saved *ret, struct storaged_error *err);
int saved_store(const Core *c, const char *uuid, Saved *s, struct storaged_error *err);
/* -EBUSY if any guest's memory may need the volume. A file from `virsh save` may also be restored on another node. */
int saved_check_none(const Core *c, const VolumeRecords *v, bool with_files, struct storaged_error *err);
/* The volume may be written to while its lease stays, so the memory of any guest but `except` (or NULL) is outdated. */
int saved_note_change(const Core *c, const char *volid, const char *except, struct storaged_error *err);
/* After a snapshot of the volume was taken here, or after a rollback to it. */
int saved_note_snapshot(const Core *c, const char *volid, const char *snapshot, bool is_rollback,
                        struct storaged_error *err);

/* --- pure; an int is 0 or -ENOMEM. `fingerprint`: the time and hash of libvirt's managed save; empty without one. */

/* `time_usec`: 0 if saved_add_lease() follows for each volume. */
int saved_note_save(Saved *s, const char *name, const StrList *fingerprint, uint64_t time_usec);
int saved_add_lease(Saved *s, const VolumeRecords *v, const char *node);
int saved_note_start(Saved *s, const StrList *fingerprint, bool was_booted);
/* Whether the volume stays on the node when the guest has ended. */
bool saved_keeps(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node);

enum saved_verdict {
        SAVED_VALID,
        SAVED_ELSEWHERE, /* `virsh save` ran on the volume's holder */
        SAVED_STARTED,   /* the guest was started since its managed save */
        SAVED_BOOTED,    /* it was booted since it was saved to a file */
        SAVED_RELEASED,
};

/* Whether the memory still matches that volume. */
enum saved_verdict saved_judge(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node);
/* The same for a file, by the note of `node`, whichever node holds the volume. */
enum saved_verdict saved_judge_file(const Saved *s, const VolumeRecords *v, const char *node);
