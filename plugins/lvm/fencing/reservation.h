/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Persistent reservations on one SCSI LUN or NVMe namespace. Errors: -EBADE: reservation conflict; -EOPNOTSUPP: the LUN
 * lacks the command; -ENOLINK: no path answers; -EXDEV: the paths don't share their reservations; -ENOSPC: the array
 * has no room for another key.
 */
#include <stdint.h>

#include "base/str.h"

#define RESERVATION_TYPE 7u /* write exclusive, all registrants */
#define RESERVATION_KEYS_MAX 4095u

typedef struct Reservation Reservation;
struct Change;

typedef struct ReservationProtocol {
        /* the names of the protocol and of its test write, for the report that a node is fenced */
        const char *method, *trial;
        int (*read)(int fd, Reservation *r);
        int (*change)(int fd, const struct Change *c);
        int (*try_write)(int fd, bool is_reserved);
} ReservationProtocol;

struct Reservation {
        const ReservationProtocol *protocol;
        StrList paths; /* the paths that are up and that multipath uses, such as "sda" */
        char map[128]; /* the name of the multipath map, or "" */
        unsigned type; /* 0: the LUN is not reserved */
        /* whether the array can keep, and does keep, keys and reservation across a power loss */
        bool can_last, is_lasting;
        bool lacks_type;     /* the LUN says that it does not offer RESERVATION_TYPE */
        uint32_t generation; /* a counter of the registrations */
        size_t n_keys;
        uint64_t keys[RESERVATION_KEYS_MAX]; /* one for each registered path of each host */
};

/* Adds the paths below a block device, without sending a command. -ENOTBLK: it is not on exactly one LUN. */
int reservation_add_paths(Reservation *r, const char *device);
/* Finds the paths below a block device and reads the state. -ENOTBLK: it is not on exactly one LUN. */
int reservation_init(Reservation *r, const char *device);
void reservation_deinit(Reservation *r);
/* Reads the state over the first path that answers. */
int reservation_read(Reservation *r);
/* Checks that every path shows the state in `r`, which may be read again. -EXDEV: reservation or keys differ. */
int reservation_compare_paths(Reservation *r);
/*
 * Tests whether a change on one path reaches the others, without reserving the LUN. `key` must be registered already.
 * -EXDEV: it does not.
 */
int reservation_check_shared(Reservation *r, uint64_t key);
bool reservation_has_key(const Reservation *r, uint64_t key);
/* Whether a key has the form that LVM and storaged use. */
bool reservation_is_lvm_key(uint64_t key);

/* Registers `key` on every path. A different key that a path has is replaced only if it has LVM's form. */
int reservation_register(const Reservation *r, uint64_t key);
int reservation_unregister(const Reservation *r, uint64_t key);
/* Replaces `key` by itself on one path, which changes nothing. -EBADE: that path is not registered with `key`. */
int reservation_check_registered(const Reservation *r, const char *disk, uint64_t key);

int reservation_reserve(const Reservation *r, uint64_t key);
/* Releases a reservation of RESERVATION_TYPE on each path that shows one. -EBUSY: a path still shows it. */
int reservation_release(const Reservation *r, uint64_t key);
/* Removes the reservation and all keys. */
int reservation_clear(const Reservation *r, uint64_t key);

enum { RESERVATION_E_NOT_ABORTED = 1 };

/*
 * Removes another host's key from all its paths, and aborts its commands. Returns RESERVATION_E_NOT_ABORTED if the LUN
 * supports only the former.
 */
int reservation_preempt(const Reservation *r, uint64_t key, uint64_t victim);
/* Sends an empty write over every path. Returns how many accepted it. */
int reservation_try_write(const Reservation *r, unsigned *ret_refused);
const char *reservation_strerror(int r);
/*
 * Returns the array's own code for the last command that has failed, as in " (sense 5/24/00)", if that command has
 * caused the error `r`. Otherwise returns "".
 */
const char *reservation_get_status(int r);
