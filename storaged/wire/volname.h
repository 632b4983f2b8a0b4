/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Storage ids, volume ids, and the names of volumes on each kind of storage. Pure; fuzzed. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>
#include <storaged/types.h>

#include "base/message.h"

#define STORAGE_ID_MAX 256 /* including the NUL */
#define DISK_NUMBER_MAX 1023u

#define STORAGE_ID_RULE                                                                                              \
        PUBLIC_MSG(STORAGE_ID_RULE, "use at least two characters: letters, digits, '-', '_' and '.', with a letter " \
                                    "first and a letter or digit last")
/* True if the id follows STORAGE_ID_RULE, which is meant for error messages. */
bool storage_id_is_valid(const char *id, size_t len);

/*
 * Splits STORAGE:VOLNAME at the first colon. `ret_id` must have room for STORAGE_ID_MAX bytes; *ret_volname points into
 * `volid`. -EINVAL with `err` (param "volume") if the storage id is invalid or the name is missing.
 */
int volid_split(const char *volid, char *ret_id, const char **ret_volname, struct storaged_error *err);

/*
 * A linked clone has two names: with its template in front (BASE/NAME; for files BASEVMID/BASE/VMID/NAME) and without.
 * The canonical one is that without. Returns a pointer into `volname`; any other name is its own canonical name.
 */
const char *volname_canonical(const char *volname);
/* The same for STORAGE:VOLNAME; the caller frees *ret. -EINVAL: there is no colon. */
int volid_canonical(const char *volid, char **ret);
/* Whether both are ids of one volume. False if one is NULL or not an id. */
bool volid_is_same(const char *a, const char *b);

/* A loose file lies on a storage but outside its layout, as the disks of a pool of libvirt do. Its path follows. */
#define VOLNAME_LOOSE "file/"
/* `volid` may be NULL. */
bool volid_is_loose(const char *volid);

enum { VOLNAME_E_LEASE_ONLY = 1 };
/*
 * As volname_parse(), for leases. It also accepts a loose file, one in a guest's directory whose extension is no
 * format, as in libvirt's overlays, and an LV or RBD image that was named by hand: VOLNAME_E_LEASE_ONLY. Such a disk
 * can have a lease, but is no volume otherwise.
 */
int volname_parse_leased(enum storaged_naming naming, const char *volname, struct storaged_volname *ret,
                         struct storaged_error *err);
/* Parses a volume name by the rules of a naming scheme. -EINVAL with the reason in `err`. */
int volname_parse(enum storaged_naming naming, const char *volname, struct storaged_volname *ret,
                  struct storaged_error *err);

/*
 * Tells whether a block device has a name that the naming scheme of volume groups gives to a guest's disk. Any other
 * name may have been chosen by hand.
 */
bool volname_is_standard_device(const char *name);
/* Tells whether the logical volume `device` holds a snapshot of the volume. */
bool volname_is_snapshot_device(const char *device, const char *volname);

/*
 * Finds the lowest free disk name of a guest: PREFIX-<vmid>-disk-<n>, with n from 0 to DISK_NUMBER_MAX, and `suffix`
 * ("" or ".raw") at the end. A number is taken if `used` has a name of this guest with it that begins with vm-, base-,
 * subvol- or basevol-, with or without a path and an extension. -ENOSPC: all are taken.
 */
int volname_next_disk(uint32_t vmid, const char *prefix, const char *suffix, const char *const *used, size_t n_used,
                      char *ret, size_t ret_size, struct storaged_error *err);

/* 2 to 40 letters, digits, - and _, with a letter first. `current` is refused: it means the live volume. */
bool snapshot_name_is_valid(const char *name);

/* images, rootdir, iso, …; NULL or 0 if unknown. */
const char *content_to_string(uint32_t content);
uint32_t content_from_string(const char *s);
const char *format_to_string(uint32_t format);
uint32_t format_from_string(const char *s);
const char *naming_to_string(uint32_t naming);
uint32_t naming_from_string(const char *s);
