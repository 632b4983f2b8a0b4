/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * How the disks of a running guest are copied and switched: one driver for each owner of guests. The engine keeps the
 * journal, the volumes and their leases. A driver keeps no state but the notes of each disk, which move_save() writes:
 * it asks the guest, so it works after a crash, too.
 */
#include "modules/move/journal.h"

typedef struct MirrorProgress {
        uint64_t done, total; /* of all disks */
        bool is_ready;        /* `complete` may be called */
} MirrorProgress;

typedef struct MirrorDriver {
        /* The owner creates the target and switches by itself. The driver puts its volume id into notes.to. */
        bool allocates;
        /* Or NULL. 1 if the mirror would have to write out each zero of this raw file, 0 if not. */
        int (*fills_holes)(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
        /* With `fills_holes`: continues the mirror of a disk that skips its first pass. */
        int (*resume)(Job *j, Move *m, const MoveDisk *d, uint64_t speed, struct storaged_error *err);
        /* Begins to copy. `speed`: bytes a second for each disk, 0: unlimited. */
        int (*start)(Job *j, Move *m, uint64_t speed, struct storaged_error *err);
        /* Fails if the copy has failed; -ESRCH: the guest no longer runs. */
        int (*poll)(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err);
        int (*set_speed)(Job *j, Move *m, uint64_t speed, struct storaged_error *err); /* or NULL */
        /* Switches the guest and its configuration to the targets. */
        int (*complete)(Job *j, Move *m, struct storaged_error *err);
        /*
         * Always called last: after success, failure, a stop or a crash, once `start` may have been. Cancels or
         * finishes what is left, lets the guest run, has it close the other volume, and makes its configuration name
         * the live one. ret[i] says which that is for disk i. An error: it can't be told; both volumes are kept, and it
         * is called again later.
         */
        int (*settle)(Job *j, Move *m, enum move_side *ret, struct storaged_error *err);
} MirrorDriver;

/* How many bytes the mirror of one disk may have in flight. */
uint64_t mirror_get_buffer(const Move *m, bool is_guest_idle);
/* NULL if the disks of such guests can't be mirrored. */
const MirrorDriver *mirror_find_driver(enum guest_owner owner);

extern const MirrorDriver mirror_qmp, mirror_libvirt, mirror_pve;
