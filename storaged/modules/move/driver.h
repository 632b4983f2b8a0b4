/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A mirror driver copies the disks of a running guest, and switches the guest to the copies. Plain QEMU, libvirt and
 * Proxmox VE have one driver each. The rest of the module manages the journal, the volumes and their leases. A driver's
 * only state is the DriverNotes of each disk, which move_save() writes. A driver asks the guest for everything else, so
 * it also works after a crash.
 */
#include "modules/move/journal.h"

typedef struct MirrorProgress {
        uint64_t done, total; /* bytes, summed over all disks */
        bool is_ready;        /* the driver's `complete` may be called */
} MirrorProgress;

typedef struct MirrorDriver {
        /*
         * The guest's manager creates the target, and each disk is switched as soon as it is copied. The driver puts
         * the target's id into notes.to, and announces each switch itself.
         */
        bool allocates;
        /* Optional. Returns 1 if the mirror would write out every zero of the raw target file, and 0 if not. */
        int (*fills_holes)(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
        /*
         * Resumes the mirror of a disk that has `skips_first_pass`. Such a mirror is paused while storaged copies the
         * data itself. A driver that has `fills_holes` must have this callback too.
         */
        int (*resume)(Job *j, Move *m, const MoveDisk *d, uint64_t speed, struct storaged_error *err);
        /* Starts the copy. `speed` is the limit for each disk in bytes per second, or 0 for no limit. */
        int (*start)(Job *j, Move *m, uint64_t speed, struct storaged_error *err);
        /* Reads the progress. Fails if the copy has failed, and returns -ESRCH if the guest no longer runs. */
        int (*poll)(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err);
        int (*set_speed)(Job *j, Move *m, uint64_t speed, struct storaged_error *err); /* optional */
        /* Switches the guest and its configuration to the targets. */
        int (*complete)(Job *j, Move *m, struct storaged_error *err);
        /*
         * Cleans up after the mirror. Cancels or finishes what is left of it, resumes the guest, makes the guest close
         * the unused volume, and makes the guest's configuration name the live volume, which is the one with the
         * current data. ret[i] says whether the source or the target of disk i is live.
         *
         * This is always the last call if `start` may have run: after success, a failure, a stop or a crash. An error
         * means that it is unknown which volume is live. Both volumes are then kept, and the call is repeated later.
         */
        int (*reconcile)(Job *j, Move *m, enum move_side *ret, struct storaged_error *err);
} MirrorDriver;

/* Returns how many bytes the mirror of one disk may have in flight. */
uint64_t mirror_get_buffer(const Move *m, bool is_guest_idle);
/*
 * Returns the mirror driver for guests that `owner` manages (such as libvirt), or NULL if their disks can't be
 * mirrored.
 */
const MirrorDriver *mirror_find_driver(enum guest_owner owner);

extern const MirrorDriver mirror_qmp, mirror_libvirt, mirror_pve;
