/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the parts of the watcher share. Nothing is stored: after a restart, the kernel, LVM and QEMU tell it all again.
 *
 *   watch.c   reads the kernel's I/O counters, and starts the others when they have work
 *   serve.c   for each storage: lists its active thin disks, and extends them
 *   poll.c    finds their guests, asks how far they have written, sets thresholds, and resumes them
 *   listen.c  hears the events of those thresholds
 *   writers.c follows the other programs that write to them, such as qemu-img
 *   tune.c    has their guests cache the tables of large disks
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
        uint64_t n_batches;       /* how many batches of extensions have begun */
        bool has_locks, is_worker_outdated;
        /* The storage has the property saferemove, so only the command `reclaim` may free space that once held data. */
        char *failure; /* why the last listing has failed; or NULL */
} ThinStorage;

typedef struct ThinGuest {
        Guest process;        /* the guest's process, without its disk references */
        char *events;         /* the socket of a monitor that is ours alone; or NULL */
        uint64_t due_usec;    /* when to poll the guest; 0 if no poll is due */
        uint64_t asked_usec;  /* when the last poll of the guest began */
        uint64_t answer_usec; /* when the guest last answered */
        /* The bytes that the guest's process had written at the last poll, and when that counter was last read. */
        uint64_t written, counted_usec;
        bool has_disks, is_being_asked, is_heard;
        bool is_arriving;
        /*
         * storaged does not pause this guest for having thin disks that could give it write errors. Either the guest
         * already ran before storaged could check it, or it was already paused once for that reason.
         */
        bool is_admitted;
        bool has_grown;  /* one of the guest's disks has grown since the last poll */
        char *failure;   /* why the guest did not answer; or NULL */
        bool is_stalled; /* paused by an I/O error, although its drives have free space */
} ThinGuest;

/* A process that has a thin disk open for writing, and is neither a guest nor a part of storaged. */
typedef struct ThinWriter {
        pid_t pid;     /* 0 if there is none */
        char name[48]; /* "process 12 (qemu-img)" */
} ThinWriter;

/* A writer for which the volume group had no more space. */
typedef struct ThinShortage {
        ThinStorage *storage;
        char volname[THIN_NAME_MAX];
        ThinWriter writer;
        uint64_t end_usec; /* it is reported until then, because the writer fails and ends at once */
} ThinShortage;

typedef struct ThinDisk {
        uint64_t device;
        ThinStorage *storage;
        ThinGuest *guest;           /* the guest that has the disk open; or NULL */
        ThinWriter writer;          /* only while there is no guest */
        int inotify_watch;          /* reports that the device is opened or closed; 0 if there is none */
        bool was_closed;            /* a writer has closed the device since its last temporary extension began */
        unsigned n_closes;          /* how often a writer has closed it since it last had a guest */
        bool is_short;              /* the group has refused the writer's last loan */
        uint64_t writer_until_usec; /* until then, the disk counts as having a writer, although that has closed it */
        char volname[THIN_NAME_MAX], uuid[THIN_NAME_MAX];
        char alert[THIN_NAME_MAX]; /* the disk's name in threshold events; "" if no threshold is set */
        ThinFill fill;
        ThinTuning tuning;
        /* The device's maximum size as recorded in LVM, and as derived from the image's header. */
        uint64_t listed_limit, measured_limit;
        uint64_t n_reads, n_writes, n_sectors; /* the kernel's counters when they were last read */
        uint64_t n_pages;     /* the pages that the guest had written at that time, if the disk is cached */
        uint64_t wanted_usec; /* since when the disk has had to grow; or 0 */
        uint64_t retry_usec;
        uint64_t batch;         /* the number of the last batch that has tried to extend the disk */
        ThinTrend lead;         /* the growth since the disk got a lead; zeroed if no review of a lead is due */
        bool goes_alone;        /* its last turn has failed together with other disks, so the next is not deferred */
        bool is_lead_refused;   /* the disk gets no lead until the storage's disks are listed again */
        uint64_t measured_usec; /* when its image was last read */
        uint64_t measured_end;  /* where the image ended then; unlike fill.end, this falls after a trim */
        uint64_t judged_pid;    /* The pid that the guest had when the disk was last checked for surplus space. */
        bool has_shrunk;        /* the image has shrunk since the check for surplus space */
        bool has_changed;       /* the disk was written to since it was measured */
        bool is_counted, is_measured, is_listed;
        bool is_traced;  /* the kernel was told to note where this guest writes */
        bool is_written; /* the guest writes to the disk, or may do so at any time */
        bool is_drive;   /* the guest has reported the disk as a drive, unlike the target of a mirror */
        bool is_cached;  /* its guest writes through the page cache */
        bool is_raw;     /* the guest uses the image as a raw disk, including the qcow2 header */
        bool is_policy_known, never_pauses; /* see DiskRef.never_pauses */
        bool is_behind;                     /* the device is suspended, or shorter than its volume */
        char *failure;                      /* why the disk could not grow; or NULL */
} ThinDisk;

/* A job that asks or listens to guests through a helper process of its own. */
typedef struct ThinLane {
        enum guest_agent agent;
        QmpHold hold;
        bool is_busy;
} ThinLane;

typedef struct ThinWatch {
        VEC(ThinStorage *) storages;
        VEC(ThinGuest *) guests;
        VEC(ThinDisk) disks; /* sorted by device */
        VEC(ThinShortage) shortages;
        sd_event_source *opens; /* reads the disks' inotify watches; or NULL */
        ThinLane lanes[AGENT_MAX][THIN_LANES], listeners[AGENT_MAX];
        uint64_t counted_usec, busy_usec, searched_usec;
        unsigned n_changes; /* the number of LVM changes that workers are making */
} ThinWatch;

/* --- watch.c: tracking the disks and scheduling work */
ThinDisk *thin_find_disk(const ThinWatch *w, uint64_t device);
/* Computes fill.limit again, after a change of the limits or of the image's end. */
void thin_update_limit(ThinDisk *d);
/* Whether the guest would see write errors if the disk grew too late. */
static inline bool thin_disk_is_unsafe(const ThinDisk *d)
{
        return d->never_pauses && d->fill.size < d->fill.limit;
}
/* Notes how far the disk's image has grown by now, in order to measure its speed. */
void thin_sample_speed(ThinDisk *d, uint64_t now);
/* Replaces *failure with the error's text, or clears it if `err` is NULL. Returns whether the failure is new. */
bool thin_note_failure(char **failure, const struct storaged_error *err);
/* Starts all work that is due. Call this after the watcher's state has changed. */
void thin_plan(Core *c);

/* --- serve.c: listing and extending the thin disks of a storage */
void thin_serve(Core *c, ThinStorage *s);
/*
 * Returns true if a guest would have to wait unless the disk grows. The extension may then use the free space that the
 * volume group reserves for running guests.
 */
bool thin_disk_is_for_guest(const ThinDisk *d);

/* --- poll.c: finding guests, and asking how far they have written */
enum guest_agent thin_guest_get_agent(const ThinGuest *g);
void thin_guest_free(ThinGuest *g);
/* Schedules a poll of the guest for the time `usec`, unless a poll is due earlier. */
void thin_poll_guest(ThinGuest *g, uint64_t usec);
void thin_poll(Core *c);
/* Finds out which guests and other writers have the disks open. */
void thin_search_guests(Core *c);
/* The same with a shorter pause after the last search, for a device that has just been opened or closed. */
void thin_search_soon(Core *c);
/* Forgets what was measured under the disk's last user. */
void thin_reset_disk(ThinDisk *d);

/* --- writers.c: following the writers that are not guests */
/* Has the kernel report when the disks are opened or closed. */
void thin_watch_opens(Core *c);
/* Sets the disk's writer to the one in `row`, which is {"pid", "name"} or NULL. */
void thin_assign_writer(Core *c, ThinDisk *d, json_object *row);
/* Decides whether the disk grows by loans. */
void thin_plan_loan(Core *c, ThinDisk *d);

/* --- listen.c: receiving the guests' write threshold events */
void thin_listen(Core *c);

/* --- tune.c: sizing the guests' L2 caches */
void thin_tune(Core *c);
