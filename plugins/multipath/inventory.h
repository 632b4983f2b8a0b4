/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The LUNs of this node by WWID, combined from disks (path.h), maps (kmaps.h, maps.h), their users (use.h) and their
 * content (content.h). What doesn't change is cached between two calls. A call causes I/O to disks only if content is
 * requested.
 */
#include <json-c/json.h>

#include "multipath/content.h"
#include "multipath/kmaps.h"
#include "multipath/maps.h"
#include "multipath/path.h"

typedef struct KnownContent {
        char dev[32]; /* kernel name: dm-0, sda */
        char wwid[WWID_MAX];
        uint64_t bytes;
        bool is_seen, is_stale;
        Content content;
} KnownContent;

typedef struct Inventory {
        DiskPathList paths;
        KernelMapList maps;
        KnownContent *known;
        size_t n_known, size_known;
} Inventory;

typedef struct InventoryRound {
        int sys; /* descriptor of /sys */
        const MapList *maps;
        const char *maps_error; /* why there is no answer from multipathd, or NULL */
        bool has_no_daemon;     /* multipathd is not running, so nobody creates or changes maps */
        const char *mountinfo;  /* text of /proc/self/mountinfo, or NULL */
        const char *changed;    /* kernel names of devices that may have changed, separated by spaces; "all"; or NULL */
        bool without_content;
} InventoryRound;

void inventory_deinit(Inventory *inv);
/* {"luns": […], "ports": […], "multipathd": {…}}; new reference. */
int inventory_collect(Inventory *inv, const InventoryRound *round, json_object **ret);
/* Whether multipathd is responsible for this row of "luns". */
bool inventory_needs_daemon(json_object *lun);
/* inventory-ports.c: FC hosts and remote ports, iSCSI sessions; new reference. */
json_object *inventory_ports(int sys);
