/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether the published definition of a lost node's guest still names its newest data. */
#include "core/job/job.h"
#include "wire/guest.h"

/* What is known of a guest that last ran on another node. Times are seconds since 1970. */
typedef struct KnownLayers {
        uint64_t time_s;         /* when the definition was last current */
        const StrList *scratch;  /* the scratch files of a running backup */
        const StrList *detached; /* the images of other disks, which the guest has lost since */
        const StrList *slots;    /* the slots that have had a disk ever since the loss; NULL stands for all */
        const StrList *mirrors;  /* pairs of a disk and the target of its block job */
        bool are_bases_idle;     /* no block job was writing to the disks' backing files */
        uint64_t published_s; /* Until when the guest's node published every change of the definition; 0 if unknown. */
        uint64_t lost_s;      /* when the guest's node was lost; with 0, there is no search for unknown copies */
        const char *override; /* for messages: how an administrator can confirm that the definition is right */
        bool was_taking_snapshot;
        /*
         * storaged-guard has broadcast the guest's last list of disks, so `mirrors` also covers the last seconds before
         * the node was lost.
         */
        bool has_guards_note;
        /* The definition was confirmed as correct. Only an overlay or a newer backing file can still disprove that. */
        bool is_vouched_for;
} KnownLayers;

/*
 * Fails unless the disk, or found["overlay"], has the guest's newest data. `found` is a search result of
 * helpers/guest/layers.h. Returns -ENOTUNIQ if only an administrator can tell.
 *
 * The search must have found nothing newer. It must also have been complete, unless the guest's node kept publishing
 * its changes or writing the disk until it was lost. If the guest was taking a snapshot, only a complete search is
 * accepted.
 */
int newest_judge(const DiskRef *disk, const KnownLayers *known, json_object *found, const char *node,
                 struct storaged_error *err);
/*
 * Searches for newer images of each disk, and checks the results with newest_judge(). `tops` gets {SLOT: overlay} for
 * each disk whose newest data is in an overlay.
 */
int job_newest_find(Job *j, const Guest *g, const KnownLayers *known, json_object *tops, struct storaged_error *err);
/* Like job_newest_find(), for a caller that does not change the definition. Any newer overlay gives -ENOTUNIQ. */
int job_newest_check(Job *j, const Guest *g, const KnownLayers *known, struct storaged_error *err);
/*
 * Checks for newer images of a guest that last ran on this node. Returns -ENOTUNIQ if a related file was written after
 * one of its disks, and since `time_s`. Related files are overlays with libvirt's default name and, with
 * `are_bases_idle`, the backing files. Only the disk's own directory is searched.
 */
int job_newest_check_beside(Job *j, const Guest *g, uint64_t time_s, bool are_bases_idle, struct storaged_error *err);
