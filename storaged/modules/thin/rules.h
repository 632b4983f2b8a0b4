/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides when a thin disk grows or shrinks, by how much, and when its guest must be asked how far it has written. Does
 * no I/O.
 *
 * A volume's size is bounded by 1.5 times its data plus two growth steps. Only a disk that grows fast gets more: a
 * lead, which follows from its measured speed. The disk returns its lead when it has slowed down. A disk also gets more
 * while a writer that can't wait has it open: a loan, which follows from what that writer has added to the image.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/clock.h"

#define THIN_POLL_USEC (200 * USEC_PER_MSEC)
#define THIN_POLL_IDLE_USEC (750 * USEC_PER_MSEC)
#define THIN_LEAD_STEPS 16
/* The period over which a ThinTrend is measured, and after which a disk's lead is reviewed. */
#define THIN_TREND_USEC (60 * USEC_PER_SEC)

/* How a storage's thin disks grow on this node. */
typedef struct ThinPace {
        uint64_t step; /* the property thin-step, in bytes */
        /* The time from when a disk needs space until its device is extended, including the wait for other disks. */
        uint64_t delay_usec;
        uint64_t extent;         /* the unit of a volume's size */
        uint64_t extension_usec; /* the time that one extension takes, without the wait for other disks */
        unsigned n_busy;         /* the number of disks for which thin_is_busy() holds */
        uint64_t free_bytes;     /* of the volume group; 0 if that is unknown */
        bool wipes;              /* the property saferemove: space is zeroed when it is returned */
} ThinPace;

/* How fast an image really grows. Unlike the peak rate, this counts neither bursts nor overwrites. */
typedef struct ThinTrend {
        uint64_t rate;      /* bytes a second */
        uint64_t usec, end; /* when the present period began, and the image's end at that time */
} ThinTrend;

/* How full a thin disk is. All sizes are in bytes. */
typedef struct ThinFill {
        uint64_t size, limit;       /* the device's size now, and at most */
        uint64_t end;               /* the offset up to which the image at least extends, or QEMU has tried to write */
        uint64_t cluster;           /* the size of the image's clusters; 0 until the image has been measured */
        uint64_t highest;           /* how far QEMU says that it has written */
        uint64_t above;             /* the data in a backup's overlays, which will be merged into the image */
        uint64_t rate;              /* the recent peak of the writes, in bytes a second */
        uint64_t written, n_writes; /* the bytes and writes since QEMU or the kernel's trace was last asked */
        ThinTrend trend;            /* the growth over the last period of at least a minute */
        ThinTrend speed;            /* the growth over the last seconds */
        /* `end` is the image's real end: QEMU has written there, so no earlier run of a guest has written beyond it. */
        bool is_exact;
        bool is_blind;       /* QEMU does not answer, or does not report this device */
        bool is_space_short; /* the group has no space for growth that is not urgent */
        bool may_lead;       /* the volume can be reduced under its guest, and the group may have space for a lead */
        /* Its writer, such as qemu-img or a block job, fails at the end of the device instead of being paused. */
        bool cannot_wait;
        uint64_t begin;      /* with cannot_wait: the image's end when it was first measured under this writer */
        uint64_t short_room; /* with cannot_wait: the free space after a loan that the group has cut short; or 0 */
} ThinFill;

/*
 * Returns the margin: the disk is extended when less than this is free. The margin covers ten minutes at the guest's
 * write rate, as far as the upper bound on the device's size allows.
 */
uint64_t thin_get_margin(const ThinFill *f, const ThinPace *p);
/*
 * Returns the write offset that triggers an extension, after which only thin_get_margin() bytes are free. Returns 0 if
 * the device has its full size.
 */
uint64_t thin_get_threshold(const ThinFill *f, const ThinPace *p);
/* Whether the guest may be paused unless the disk grows now. */
bool thin_is_urgent(const ThinFill *f, const ThinPace *p);
/* Returns the size to extend the device to now, or 0 if it has enough free space. */
uint64_t thin_get_wanted(const ThinFill *f, const ThinPace *p);
/* Whether the image grows by at least a step in a minute, so that the disk competes with others for extensions. */
bool thin_is_busy(const ThinFill *f, const ThinPace *p);
/*
 * Returns the size that the device should get now because its image grows fast, or 0 if thin_get_wanted() is enough.
 * The size is above the usual bound, by at most THIN_LEAD_STEPS steps.
 */
uint64_t thin_get_lead(const ThinFill *f, const ThinPace *p);
/* Whether the device is larger than the usual bound allows. */
bool thin_has_lead(const ThinFill *f, const ThinPace *p);
/* Whether the device is back within the usual bound in ten minutes, if its image grows by `rate` bytes a second. */
bool thin_uses_lead(const ThinFill *f, const ThinPace *p, uint64_t rate);
/*
 * Returns the offset at which to shrink a volume, which keeps only two growth steps after that offset. Returns 0 if the
 * volume should not shrink. Only a volume larger than 1.5 times its image plus two steps is shrunk. The offset is never
 * below f->highest, which a trim does not lower.
 */
uint64_t thin_get_cut(const ThinFill *f, const ThinPace *p, uint64_t image_end);
/* Estimates the time until the guest would be paused. */
uint64_t thin_get_usec_left(const ThinFill *f);
/* Returns the space that even the smallest write may allocate: a qcow2 cluster and a table. */
uint64_t thin_get_write_cost(const ThinFill *f);
/* Returns true if the guest's writes since its last poll may have passed the offset at which the disk has to grow. */
bool thin_needs_poll(const ThinFill *f, const ThinPace *p);
/* Whether the next write may pass the end of a device that has its full size, as after clusters have leaked. */
bool thin_may_overflow(const ThinFill *f);

/* Notes that the image reaches to `end` at that time. */
void thin_note_trend(ThinTrend *t, uint64_t end, uint64_t usec);
/* The same for ThinFill.speed. A higher speed takes effect at once, and a lower one within some ten seconds. */
void thin_note_speed(ThinTrend *t, uint64_t end, uint64_t usec);
/*
 * These functions update the peak write rate and the time that an extension takes. A higher value takes effect at once,
 * and then decays slowly.
 */
uint64_t thin_fade_rate(uint64_t rate, uint64_t usec);
uint64_t thin_raise_rate(uint64_t rate, uint64_t bytes, uint64_t usec);
uint64_t thin_note_delay(uint64_t delay_usec, uint64_t measured_usec);
/* The same for ThinPace.extension_usec, but a single slow extension, as during an outage, only doubles the value. */
uint64_t thin_note_extension(uint64_t extension_usec, uint64_t measured_usec);

#define THIN_TUNING_TRIES 3 /* after this many refusals by QEMU, a disk is left alone until its layers change */

/* When a disk's L2 cache is checked. A zeroed struct means that the check is due. */
typedef struct ThinTuning {
        uint64_t fingerprint;     /* see helpers/guest/tuning.h */
        uint64_t next_usec;       /* the earliest time of the next check */
        uint64_t pause_usec;      /* the time between the last check and the next */
        uint64_t checked_usec;    /* when the last check ended */
        uint64_t limit;           /* the device's maximum size as LVM records it; a resize changes it */
        uint64_t resize_end_usec; /* until then, the disk counts as being resized */
        unsigned n_failures;
        bool has_io; /* the device has completed a request since the last check */
        bool is_running;
} ThinTuning;

/* A postponed check is repeated for about a minute. After that, only a disk with I/O is checked, once a minute. */
bool thin_tuning_is_due(const ThinTuning *t, uint64_t now);
void thin_tuning_note_limit(ThinTuning *t, uint64_t limit, uint64_t now);
/*
 * Whether the disk is checked at once, because it may have outgrown its cache. That is unsafe if a write then fails
 * (decision 0076). So a disk is checked each second while storaged resizes it, and while it is near the end of its
 * device, because other programs resize it without notice.
 */
bool thin_tuning_is_urgent(const ThinTuning *t, const ThinFill *f, const ThinPace *p, uint64_t now);
void thin_tuning_postpone(ThinTuning *t, uint64_t now);
void thin_tuning_finish(ThinTuning *t, uint64_t fingerprint, uint64_t now);
