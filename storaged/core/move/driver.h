/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * How the disks of a running guest are copied and switched: one driver for each owner of guests. The engine keeps the
 * journal, the volumes and their leases. A driver keeps no state: it asks the guest, so it works after a crash, too.
 */
#include "core/job/job.h"

#define MOVE_DISKS_MAX 32

typedef struct MirrorDisk {
        const char *id;                  /* at most 16 letters and digits, unique: for names of jobs and nodes */
        json_object *use;                /* how the guest uses the disk, as it was found before the move */
        const char *from, *to;           /* volume ids; `to` is NULL until a driver that allocates has named it */
        const char *from_path, *to_path; /* as `pvesm path` prints them */
        const char *storage, *format;    /* of the target */
        const char *from_format;
        uint64_t size, to_size; /* virtual; the target may have been rounded up */
        bool with_snapshots;    /* they are on the target already */
        bool skips_first_pass;  /* the engine copies the data between `start` and `resume`; the mirror only what changes
                                 */
        json_object *notes;     /* an object for the driver; Mirror.save writes it to the journal */
} MirrorDisk;

/* The disks of one guest that move together. */
typedef struct Mirror {
        MirrorDisk *disks;
        size_t n_disks;
        bool is_switching; /* the intent is in the journal: `complete` may have begun */
        int (*save)(Job *j, struct Mirror *m, struct storaged_error *err);
        void *engine;
} Mirror;

typedef struct MirrorProgress {
        uint64_t done, total;        /* of all disks */
        bool is_ready;               /* `complete` may be called */
        uint64_t n_writes, write_ns; /* the guest's writes since its start, and their time; 0: unknown */
} MirrorProgress;

enum mirror_side {
        MIRROR_SOURCE,
        MIRROR_TARGET,
};

typedef struct MirrorDriver {
        /* The owner creates the target and switches by itself. The driver puts its volume id into notes["to"]. */
        bool allocates;
        /* Or NULL. 1 if the mirror would have to write out each zero of this raw file, 0 if not. */
        int (*fills_holes)(Job *j, Mirror *m, const MirrorDisk *d, struct storaged_error *err);
        /* With `fills_holes`: continues the mirror of a disk that skips its first pass. */
        int (*resume)(Job *j, Mirror *m, const MirrorDisk *d, uint64_t speed, struct storaged_error *err);
        /* Begins to copy. `speed`: bytes a second for each disk, 0: unlimited. */
        int (*start)(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err);
        /* Fails if the copy has failed; -ESRCH: the guest no longer runs. */
        int (*poll)(Job *j, Mirror *m, MirrorProgress *ret, struct storaged_error *err);
        int (*set_speed)(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err); /* or NULL */
        /* Switches the guest and its configuration to the targets. */
        int (*complete)(Job *j, Mirror *m, struct storaged_error *err);
        /*
         * Always called last: after success, failure, a stop or a crash, once `start` may have been. Cancels or
         * finishes what is left, lets the guest run, has it close the other volume, and makes its configuration name
         * the live one. ret[i] says which that is for disk i. An error: it can't be told; both volumes are kept, and it
         * is called again later.
         */
        int (*settle)(Job *j, Mirror *m, enum mirror_side *ret, struct storaged_error *err);
} MirrorDriver;

extern const MirrorDriver mirror_qmp, mirror_libvirt, mirror_pve;
