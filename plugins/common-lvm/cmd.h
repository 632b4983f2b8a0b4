/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs LVM commands through its library, one at a time, with text or JSON output. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#include <storaged/error.h>

#include "common-lvm/pin.h"

#define LVM_MAPPER "/dev/mapper/"
#define LVM_PRIORITY (-18) /* the nice value that LVM itself takes while a device is suspended */

/* Settings for all commands on one volume group. LVM's own state is discarded after each command (see cmd.c). */
typedef struct LvmCmd {
        char *filter;       /* for `devices/filter`, quoted and separated by commas; NULL: the host's configuration */
        bool is_mapped;     /* `filter` contains only device-mapper devices, so LVM needn't search all of /dev */
        unsigned host_id;   /* for sanlock; 0: the host's configuration */
        bool is_hosts;      /* use only the host's configuration: to find out or change what the host's own LVM does */
        bool uses_dlm;      /* the group is known to be shared by DLM */
        bool uses_sanlock;  /* or by sanlock */
        bool skips_global;  /* when it starts sanlock's locks: asking for the global lock would give it to DLM */
        bool is_unlocked;   /* don't use lvmlockd: the last sanlock group is gone, and with it the global lock */
        bool skips_locks;   /* for reports only: take no lock, not even the local ones */
        bool asks_for_lock; /* the call may lack the storage's lock, which each change of the metadata needs */
        bool takes_partial; /* a report counts even if LVM has failed on some objects */
        bool is_removing;   /* the changes are steps of a removal, so LVM archives the metadata */
        bool keeps_data;    /* LVM must not discard the extents that it frees */
        bool lacks_device;  /* in the last report on the group */
        bool is_protected;  /* the last result of lvm_cmd_find_protected() was a LUN */
        VgPin pin;          /* which group its name stands for */
        const char *vg; /* borrowed: if a command finds that the locks of this group are not started, start them; NULL:
                           fail */
        const char *group;      /* borrowed: the name of the group that its commands change; or NULL */
        const char *new_device; /* borrowed: LVM may use it besides the group's own devices; or NULL */
        struct VgWriter *held;  /* owned: the writer lock, between lvm_cmd_hold() and lvm_cmd_release(); or NULL */
        const char *what;       /* borrowed, for error messages: the storage's id, or another description */
} LvmCmd;

void lvm_cmd_deinit(LvmCmd *c);
/* Whether the call has the storage's lock, as far as it needs it to change the metadata. */
int lvm_cmd_check_lock(const LvmCmd *c, struct storaged_error *err);
/* Limits LVM to these devices; n == 0: the host's configuration. */
int lvm_cmd_limit(LvmCmd *c, const char *const *devices, size_t n);

/*
 * Runs one LVM command. Returns 0 or an error with LVM's message. `action`, such as "create volume x", is for that
 * message. -EBUSY (locked or being changed by another host, or in use), -ENOENT, -EEXIST, -ENOSPC, -EAGAIN (the VG's
 * locks are not started), -ENODEV (it would change a group that lacks a device), -EDQUOT (the array has no space), -EIO
 * for all others.
 */
int lvm_cmd(LvmCmd *c, const char *action, struct storaged_error *err, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
/* The same for a report; free *ret with json_object_put(). */
int lvm_cmd_report(LvmCmd *c, const char *action, json_object **ret, struct storaged_error *err, const char *fmt, ...)
        __attribute__((format(printf, 5, 6)));
/*
 * Takes the group's writer lock, if it needs one, for a series of changes. Other nodes wait only 10 s for that lock, so
 * the caller must release it well before, and must not wait for anything but its commands meanwhile.
 */
int lvm_cmd_hold(LvmCmd *c, const char *action, struct storaged_error *err);
/* Ends that. Further changes take the lock for themselves. */
void lvm_cmd_release(LvmCmd *c);
/* The checks of lvm_cmd() for missing devices and a majority, for callers that change something else first. */
int lvm_cmd_check_change(const LvmCmd *c, const char *action, struct storaged_error *err);
/* Records that a LUN has refused a write for lack of space. Returns -EDQUOT, as -ENOSPC means the group's space. */
int lvm_cmd_blame_array(LvmCmd *c, const char *action, struct storaged_error *err);
/* Asks the LUNs of the group. The first that is write-protected, borrowed; or NULL. */
const char *lvm_cmd_find_protected(LvmCmd *c);
/*
 * Starts the locks of a volume group unless they are started, and waits until they are ready. -ETIMEDOUT: sanlock needs
 * more than `wait_s`, and goes on in the background.
 */
int lvm_cmd_start_locks(LvmCmd *c, const char *vg, unsigned wait_s, struct storaged_error *err);
