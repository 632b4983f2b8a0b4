/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes the LUN under test over one path at a time. Errors are those of reservation.h, -ESTALE if a path
 * leads to another LUN, and -ENOKEY if a path lacks the key that the node has on the LUN.
 */
#include <storaged/plugin.h>

#include "lvm/fencing/reservation.h"
#include "wire/lun-test-area.h"

#define DISK_TRANSFER_MAX (128u << 10) /* every adapter takes a command of this size */

typedef struct DiskPath {
        char name[32]; /* such as "sda" */
        int fd;
        int state; /* 0 if the path can be read and written; -ENOLINK if it is down or on standby; -ESTALE */
        char vendor[16], model[48], firmware[16];
        uint64_t size;
        uint32_t sector_size;
} DiskPath;

enum disk_command_type {
        DISK_READ,
        DISK_WRITE,
        DISK_ZERO,
        DISK_ZERO_UNMAP, /* zeroing that lets the array free the space, as Linux sends it for a punched hole */
        DISK_DISCARD,
        DISK_FLUSH,
};

typedef struct DiskCommand {
        enum disk_command_type type;
        uint64_t offset;
        uint32_t len;
        void *data; /* for DISK_READ and DISK_WRITE */
} DiskCommand;

typedef struct DiskProtocol {
        /* Reads vendor, model and firmware. */
        int (*describe)(DiskPath *p);
        /* Returns -ESTALE if the path does not lead to that LUN. */
        int (*check_identity)(const DiskPath *p, const char *wwid);
        /* Reads the sizes of the LUN and of its sectors. */
        int (*measure)(DiskPath *p);
        /* Sends the command once. */
        int (*send)(const DiskPath *p, const DiskCommand *c);
} DiskProtocol;

extern const DiskProtocol disk_scsi, disk_nvme;

typedef struct Disk {
        const char *wwid;
        const DiskProtocol *protocol;
        DiskPath paths[LUN_TEST_PATHS_MAX];
        size_t n_paths;
        Reservation reservation; /* has only the paths that have proven to lead to the LUN, also those on standby */
} Disk;

/* Declares `p`, and runs the next statement for each path. */
#define DISK_EACH_PATH(p, disk) for (const DiskPath *p = (disk)->paths; p < (disk)->paths + (disk)->n_paths; p++)

/*
 * Opens the paths below `devices`, which is a multipath map, or a list of paths with commas. `d` must be zeroed, and
 * borrows `wwid`. A path that is down or leads elsewhere is no failure: see DiskPath.state.
 */
int disk_open(Disk *d, const char *wwid, const char *devices, STORAGED_ERR);
/* Closes the paths, and zeroes `d`. */
void disk_close(Disk *d);
/* Returns a path that can be read and written, or NULL. */
const DiskPath *disk_find_usable(const Disk *d);
/* Returns the paths that answer, as in "sda sdb sdc(standby)". The caller frees the result. */
char *disk_name_paths(const Disk *d);

/* Sends a command. Before each command that changes data, it reads the LUN's identity through the same descriptor. */
int disk_send(const Disk *d, const DiskPath *p, const DiskCommand *c);
/* Returns 1 if the range has only zeroes, 0 if it has data, or an error. */
int disk_is_empty(const Disk *d, const DiskPath *p, uint64_t offset, uint64_t len);
/* Sets the message for the error `r` of a command on that path. Returns `r`. */
int disk_explain(const Disk *d, const DiskPath *p, int r, STORAGED_ERR);
