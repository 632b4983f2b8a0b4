/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether the published definition of a lost node's guest still names its newest data. */
#include "core/job/job.h"
#include "wire/guest.h"

/* What is known of a guest that last ran on another node. Times are seconds since 1970. */
typedef struct KnownLayers {
        uint64_t time_s;        /* when the definition was last current */
        const StrList *scratch; /* of a backup */
        const StrList *mirrors; /* HaLastRun.mirrors */
        bool are_bases_idle;    /* no block job was writing to them */
        uint64_t published_s;   /* until when its node was publishing every change; 0: not known */
        uint64_t lost_s;        /* when that node was lost; 0: it was not, so unknown copies are not looked for */
        const char *override;   /* how an administrator says that the definition is right */
        bool was_taking_snapshot;
        bool has_guards_note; /* so `mirrors` also covers the last seconds of its node */
        bool is_vouched_for;  /* only an overlay or a newer base still speaks against the definition */
} KnownLayers;

/*
 * Pure. Fails unless the disk, or found["overlay"], has the newest data. `found`: see helpers/guest/layers.h. Nothing
 * newer may have been found. And the guest's node was publishing until it was lost, or the disk was being written until
 * then, or the search was complete; during a snapshot, only the last will do. -ENOTUNIQ: only an administrator can
 * tell.
 */
int newest_judge(const DiskRef *disk, const KnownLayers *known, json_object *found, const char *node,
                 struct storaged_error *err);
/* Searches, and judges each disk. `tops` gets {SLOT: the overlay on which it has to continue}. */
int job_newest_find(Job *j, const Guest *g, const KnownLayers *known, json_object *tops, struct storaged_error *err);
/* The same for a caller that does not change the definition: any newer overlay is -ENOTUNIQ. */
int job_newest_check(Job *j, const Guest *g, const KnownLayers *known, struct storaged_error *err);
/*
 * For a guest that has last run on this node. -ENOTUNIQ if an overlay with libvirt's default name, or an idle base,
 * was written after one of its disks and since `time_s`. Only the disk's own directory is searched.
 */
int job_newest_check_beside(Job *j, const Guest *g, uint64_t time_s, bool are_bases_idle, struct storaged_error *err);
