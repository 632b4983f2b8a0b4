/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the users of a block device on this node: devices on top of it, and mounts. */
#include <json-c/json.h>

typedef struct Use {
        int sys;               /* descriptor of /sys */
        const char *mountinfo; /* text of /proc/self/mountinfo, or NULL */
        json_object *holders;  /* the names of the devices on top, each once */
        json_object *mounts;   /* the device's mount points */
        int64_t n_open;        /* open count without its partitions; only for device-mapper devices */
} Use;

/* Returns the WWID in the UUID of a partition's map, "part1-mpath-3600…", or NULL for any other UUID. */
const char *use_parse_partition_map(const char *uuid);
/* Adds the users of the device `name` ("dm-0", "sda") and of its partitions. */
void use_add(Use *u, const char *name);
