/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guests that were paused by an I/O error when resume.c last looked, for the list of problems. */
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"
#include "wire/volname.h"

typedef struct Pause {
        char *guest;
        char *why;                    /* why the guest stays paused; or NULL */
        char storage[STORAGE_ID_MAX]; /* the storage that has failed, or "" if that is unknown */
        uint64_t first_usec, since;   /* when the pause was first seen: monotonic, and in seconds of the wall clock */
        bool lasts;

        /* The failed disk and its counter while the guest was paused. The pause ends when that counter changes. */
        char *slot; /* NULL if no counter is known */
        uint64_t pid, n_completed;
        bool counts_reads; /* the request that has failed may be a read */

        bool was_resumed;
        bool has_failed_again; /* after a resume, and without completing a write */
        bool is_array_full;
} Pause;

/* What a guest has completed on one disk since its start, and its state afterwards. */
typedef struct DiskProgress {
        uint64_t n_writes; /* including flushes */
        uint64_t n_reads;
        bool is_stalled;
} DiskProgress;

typedef struct Pauses {
        VEC(Pause) all;
        StrList lost_locks;    /* the guests that have lost NFS file locks, whether paused or not */
        json_object *readings; /* the helper's last results of the test reads for lost NFS locks; or NULL */
} Pauses;

/* Adds the paused guests, and forgets those that are gone or in another state. Call this after each inventory. Returns
 * 0 or -ENOMEM. */
int pauses_keep(Core *c, const Inventory *guests);
/* Records why the guest stays paused; `why` is NULL if it may be resumed. Call pauses_keep() first. */
void pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed);
/* Returns the disk whose progress tells about the guest's pause, or NULL. The result is borrowed from `g`. */
const DiskRef *pauses_get_watched_disk(const Core *c, const Guest *g);
/* Begins, continues or ends the guest's pause. A resume does not end it, because the same write may fail again. */
void pauses_note_progress(Core *c, const Guest *g, const DiskRef *disk, const DiskProgress *progress);
/* Records that the disk has lacked space although it is on LUNs, and its device is large enough. */
void pauses_suspect_array(Core *c, const Guest *g, const DiskRef *disk);
/* Whether a guest of this node is paused because the array beneath the storage has no space. */
bool pauses_show_full_array(const Core *c, const char *storage);
bool pauses_exist(const Core *c);
/* Forgets a guest that has continued, so that its next pause counts as a new one. */
void pauses_forget(Core *c, const Guest *g);
bool pauses_has_lost_lock(const Core *c, const char *guest);
/* Adds problems for the guests that have lost NFS file locks, and for those that are paused for more than a moment. */
void pauses_report(Problems *list);
void pauses_end(Core *c);
