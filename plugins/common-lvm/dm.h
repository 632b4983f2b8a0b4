/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's devices of logical volumes, which tell for certain what is active on this node. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <storaged/plugin.h>

#define DM_UUID_MAX 129

/* LVM's internal volume with sanlock's leases; never cut off. */
#define LVMLOCK "lvmlock"

typedef struct DmDevice {
        bool exists;
        bool is_suspended, is_read_only;
        bool is_error;         /* its table makes all I/O fail: the storage was lost */
        unsigned major, minor; /* /dev/dm-<minor> */
        unsigned n_open;
        uint64_t bytes;
        char uuid[DM_UUID_MAX]; /* LVM-<VG><LV> */
} DmDevice;

/* Suppresses messages of libdevmapper; our errors contain the reason. */
void dm_be_silent(void);
/* False: the kernel has no device-mapper, or its module is not loaded. */
bool dm_is_present(void);
/* Returns the path of VG/LV in /dev/mapper, which the caller frees; or NULL. */
char *dm_make_path(const char *vg, const char *lv);
/* Looks up the device of VG/LV. If there is none, returns 0 and `exists` is false. */
int dm_lookup(const char *vg, const char *lv, DmDevice *ret, STORAGED_ERR);
/* Whether the device is of that VG; *ret_lv: the LV's UUID, within d->uuid. The VG's UUID may have dashes;
 * "": of any VG. */
bool dm_is_of_vg(const DmDevice *d, const char *vg_uuid, const char **ret_lv);
/* Removes a device that is not open, and waits for udev. */
int dm_remove(const char *vg, const char *lv, STORAGED_ERR);
/* Calls fn for every device of the VG on this node. */
typedef int (*DmFn)(void *userdata, const char *lv, const DmDevice *d);
int dm_each(const char *vg, const char *vg_uuid, DmFn fn, void *userdata, STORAGED_ERR);
/* A linear target of a device's table. The numbers are sectors. */
typedef struct DmLinear {
        uint64_t start, length;
        dev_t device;
        uint64_t offset;
} DmLinear;
/* Calls fn for each linear target of the table that is in effect, until it returns something other than 0. */
int dm_each_linear(const char *vg, const char *lv, int (*fn)(void *userdata, const DmLinear *target), void *userdata);
/* Calls fn for each device that the table in effect maps to, until it returns something other than 0. */
int dm_each_device_below(const char *vg, const char *lv, int (*fn)(void *userdata, dev_t device), void *userdata,
                         STORAGED_ERR);
/* Makes all I/O to the device fail, even if it is open, so that this node can't write to the storage any more. */
int dm_make_error(const char *vg, const char *lv, STORAGED_ERR);
/* Drops the table that was loaded for the LV's device, and is not in effect yet. The UUIDs may have dashes. */
int dm_drop_loaded_table(const char *vg_uuid, const char *lv_uuid);
/* Ends its table at `bytes`, until LVM loads it again. Only for linear volumes. */
int dm_shorten(const char *vg, const char *lv, uint64_t bytes, STORAGED_ERR);

/* Has the kernel note where the device is written to from now on, also after it has grown to a few times `bytes`. */
int dm_trace_writes(const char *vg, const char *lv, uint64_t bytes);
/* An offset that no such write has passed; at most 2% of the device too high. -ENODATA: not all `bytes` are traced. */
int dm_get_write_end(const char *vg, const char *lv, uint64_t bytes, uint64_t *ret);

/* Processes and devices that have /dev/dm-<minor> open: "process 12 (qemu-system-x86)", "device dm-7". */
typedef int (*DmOpenerFn)(void *userdata, const char *what);
int dm_each_opener(unsigned minor, DmOpenerFn fn, void *userdata);
