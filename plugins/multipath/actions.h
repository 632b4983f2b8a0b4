/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Actions on the LUNs of this node, of the type `multipath`. */
#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#include "multipath/inventory.h"
#include "multipath/scsi.h"
#include "wire/json.h"

#define ACT_AT_ONCE 32u /* maximum number of child processes */

extern const struct storaged_action multipath_actions[];
int multipath_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                  storaged_json_fn fn, void *userdata, STORAGED_ERR);

/* Input and output of an action. */
typedef struct Act {
        const struct storaged_host *host;
        const struct storaged_config *args;
        json_object *reply; /* an object to fill; an array for `doctor` */
        struct storaged_error *err;
} Act;

/* A text in the inventory; "" if absent. */
static inline const char *act_text(json_object *o, const char *key)
{
        const char *s = json_get_string(o, key);

        return s ? s : "";
}

/* The paths of a LUN, borrowed, and their number. */
static inline size_t act_paths(json_object *lun, json_object **ret)
{
        *ret = json_get(lun, "paths");
        return *ret ? json_object_array_length(*ret) : 0;
}

/* --- act-inventory.c */
/* Updates this worker's inventory, which is cached between calls. */
int act_collect(Act *a, const char *changed, bool with_content, json_object **ret);
/*
 * Finds the LUN of the argument `wwid` in a new inventory without content; *ret_lun is borrowed from *ret_inventory.
 * -ENOENT.
 */
int act_find_lun(Act *a, json_object **ret_inventory, json_object **ret_lun);
/*
 * -EAGAIN if multipathd doesn't answer. If multipathd isn't running and the LUN has no map, that is fine: nobody will
 * create one.
 */
int act_need_daemon(Act *a, json_object *inventory, json_object *lun);
/* The descriptor of /sys, or of the recorded tree of a test (DIR/sys below --root); the caller closes. */
int act_open_sys(const struct storaged_host *host);
bool act_is_recorded(const struct storaged_host *host);
/* Returns the argument `wwid` after checking it; -EINVAL. */
int act_wwid(Act *a, const char **ret);
int act_inventory(Act *a);

/* --- act-disks.c */
int act_disks(Act *a);

/* --- act-check.c */
/* Asks every path of the LUN for its identity; free *ret. */
int act_ask_paths(json_object *lun, LiveDisk **ret, size_t *ret_n);
int act_check(Act *a);
int act_rescan(Act *a);
int act_resize_map(Act *a);

/* --- parked.c */
/* Takes a path that is down out of its map, until act_restore_paths() finds that it works again. */
int act_park_path(Act *a, const char *dev);
int act_restore_paths(Act *a);

/* --- act-scan.c */
typedef struct ScanWrite {
        char path[96], text[48];
} ScanWrite;
/* Writes to sysfs, each in a child process with a timeout; failed writes are listed in the reply. */
int act_scan_write(Act *a, ScanWrite *writes, size_t n);
/* Scans the hosts that see the argument `target`, or all SAN hosts if it is not given; "scans" counts them. */
int act_scan_hosts(Act *a);
/* Waits until udev and multipathd are idle, with a timeout; if it expires, the reply says so. */
int act_settle(Act *a);
int act_scan(Act *a);
/* True for a SCSI host, such as "host0", that must not be scanned as a whole. */
bool act_is_spared_host(int sys, const char *host);

/* --- act-remove.c */
int act_block(Act *a);
int act_unblock(Act *a);
int act_flush(Act *a);
int act_delete(Act *a);
int act_prove(Act *a);
/* True while the LUN is being removed, so this node must not use it. */
bool act_is_held(const Act *a, const char *wwid);

/* --- act-apply.c */
int act_apply(Act *a);
int act_enable_recheck(Act *a);
int act_enable_keys(Act *a);
int act_check_config(Act *a);
int act_choose_retry(Act *a);

/* --- act-hand-over.c */
int act_hand_over(Act *a);

/* --- act-doctor.c */
int act_doctor(Act *a);
