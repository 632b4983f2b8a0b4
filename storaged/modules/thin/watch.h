/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the parts of the watcher share. Nothing is stored: after a restart, the kernel, LVM and QEMU tell it all again.
 *
 *   watch.c   reads the kernel's I/O counters, and starts the others when they have work
 *   serve.c   for each storage: lists its active thin disks, and extends them
 *   poll.c    finds their guests, asks how far they have written, sets thresholds, and resumes them
 *   listen.c  hears the events of those thresholds
 *   temp-extension.c    reduces a volume that has too much room
 *
 * Disks and guests may go away during a wait. Storages stay until storaged ends.
 */
#include "base/macro.h"
#include "modules/guest/agent.h"
#include "modules/thin/rules.h"
#include "modules/thin/thin.h"
#include "wire/volname.h"

#define THIN_NAME_MAX 132
#define THIN_LANES 8 /* guests that are asked at once */

typedef struct ThinStorage {
        char id[STORAGE_ID_MAX];
        Worker *worker;
        ThinPace pace;
        uint64_t list_usec; /* when to list its disks again; UINT64_MAX: after an event */
        uint64_t full_until_usec;
        uint64_t rest_until_usec; /* until then, only urgent growth is wanted */
        bool has_locks, is_worker_outdated;
        bool wipes;    /* saferemove: only `reclaim` may return room that once had data */
        char *failure; /* of the last listing; or NULL */
} ThinStorage;

typedef struct ThinGuest {
        Guest process;                  /* without its needs */
        char *events;                   /* the socket of a monitor that is ours alone; or NULL */
        uint64_t due_usec;              /* when to ask it; 0: not at all */
        uint64_t asked_usec;            /* when that last began */
        uint64_t answer_usec;           /* when it last answered */
        uint64_t written, counted_usec; /* by its process, when that last made us ask; when it was last read */
        bool has_disks, is_being_asked, is_heard;
        bool is_arriving;
        bool is_admitted; /* it was running before we could have refused it, or we have refused it once */
        bool has_grown;   /* one of its disks, since it was asked */
        char *failure;    /* why it did not answer; or NULL */
        bool is_stalled;  /* paused by an I/O error, although its drives have room */
} ThinGuest;

typedef struct ThinDisk {
        uint64_t device;
        ThinStorage *storage;
        ThinGuest *guest; /* that has it open; or NULL */
        char volname[THIN_NAME_MAX], uuid[THIN_NAME_MAX];
        char alert[THIN_NAME_MAX]; /* what its threshold's event calls it; "": none is set */
        ThinFill fill;
        uint64_t listed_limit, measured_limit; /* its full size by LVM's record, and by the header of its image */
        uint64_t n_reads, n_writes, n_sectors; /* the kernel's counters when they were last read */
        uint64_t n_pages;                      /* that its guest had written then, if it is cached */
        uint64_t wanted_usec;                  /* since when it has had to grow; or 0 */
        uint64_t retry_usec;
        uint64_t measured_usec; /* when its image was last read */
        uint64_t measured_end;  /* where it ended then; unlike fill.end, this falls after a trim */
        uint64_t judged_pid;    /* the last guest under which it was checked for surplus room */
        bool has_shrunk;        /* its image, since that check */
        bool has_changed;       /* it was written to since */
        bool is_counted, is_measured, is_listed;
        bool is_traced;                     /* the kernel was told to note where this guest writes */
        bool is_written;                    /* by its guest, or it may be at any time */
        bool is_drive;                      /* its guest has reported it as one, unlike the target of a mirror */
        bool is_cached;                     /* its guest writes through the page cache */
        bool is_raw;                        /* its guest has the image itself as a disk, header and all */
        bool is_policy_known, never_pauses; /* see Need */
        bool is_behind;                     /* the device is suspended, or shorter than its volume */
        char *failure;                      /* why it could not grow; or NULL */
} ThinDisk;

/* A job with a process of its own. */
typedef struct ThinLane {
        enum guest_agent agent;
        QmpHold hold;
        bool is_busy;
} ThinLane;

typedef struct ThinWatch {
        VEC(ThinStorage *) storages;
        VEC(ThinGuest *) guests;
        VEC(ThinDisk) disks; /* sorted by device */
        ThinLane lanes[AGENT_MAX][THIN_LANES], listeners[AGENT_MAX];
        uint64_t counted_usec, busy_usec, searched_usec;
        unsigned n_changes; /* that workers are making */
} ThinWatch;

/* --- watch.c */
ThinDisk *thin_find_disk(const ThinWatch *w, uint64_t device);
/* After a change of what fill.limit is made from. */
void thin_update_limit(ThinDisk *d);
/* Its guest would see errors if it grew too late. */
static inline bool thin_disk_is_unsafe(const ThinDisk *d)
{
        return d->never_pauses && d->fill.size < d->fill.limit;
}
/* Replaces a `failure`; `err` NULL clears it. True: it is a new one. */
bool thin_note_failure(char **failure, const struct storaged_error *err);
/* Something has changed: start whatever is due. */
void thin_plan(Core *c);

/* --- serve.c */
void thin_serve(Core *c, ThinStorage *s);
/* Whether a guest would wait for its growth, which may then take the reserve. */
bool thin_disk_is_for_guest(const ThinDisk *d);

/* --- poll.c */
enum guest_agent thin_guest_get_agent(const ThinGuest *g);
void thin_guest_free(ThinGuest *g);
/* Asks it at that time, unless it is due earlier. */
void thin_poll_guest(ThinGuest *g, uint64_t usec);
void thin_poll(Core *c);
/* Finds out which guests have the disks open. */
void thin_search_guests(Core *c);

/* --- listen.c */
void thin_listen(Core *c);
