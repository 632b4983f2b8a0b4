/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of a disk and of its partitions. A partition itself is not a user, because it is removed with its
 * disk. Two kinds of partitions are handled: the kernel's (sda1, a sysfs directory below its disk), and those that
 * kpartx maps on a LUN (UUID "part1-mpath-WWID"), which multipath removes itself.
 */
#include "common/use.h"

#include <ctype.h>
#include <libdevmapper.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "wire/json-literal.h"
#include "wire/json.h"
#include "common/mapped-list.h"
#include "common/sysfs.h"

/* Beyond this many holders of a device, listing all mapped devices is cheaper than reading each holder in sysfs. */
#define FEW_HOLDERS 32

typedef struct Level {
        Use *use;
        const char *place; /* the device's directory, relative to /sys */
        const char *disk;  /* the disk whose partitions to check, or NULL */
        size_t n_holders;
        MappedList mapped;
} Level;

static void add_device(Use *u, const char *place, const char *disk);

static void add_once(json_object *list, const char *text)
{
        for (size_t i = 0; i < json_object_array_length(list); i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(list, i)), text) == 0)
                        return;
        json_array_append(list, json_string(text));
}

const char *use_parse_partition_map(const char *uuid)
{
        size_t n = strncmp(uuid, "part", 4) == 0 ? strspn(uuid + 4, "0123456789") : 0;

        return n > 0 && strncmp(uuid + 4 + n, "-mpath-", 7) == 0 ? uuid + 4 + n + 7 : NULL;
}

/* Returns the attribute of a device-mapper device, or "". */
static const char *read_holder(const Level *l, const char *name, const char *attribute, char text[static 512])
{
        char path[64];

        (void) snprintf(path, sizeof(path), "block/%.31s/dm/%s", name, attribute);
        (void) sysfs_text(l->use->sys, path, text, 512);
        return text;
}

static int on_holder(void *userdata, int dir, const char *name, uint64_t inode)
{
        Level *l = userdata;
        const MappedDevice *listed;
        char path[128], text[512];
        const char *uuid;

        (void) dir;
        (void) inode;
        if (l->n_holders++ == FEW_HOLDERS)
                mapped_list_read(&l->mapped, l->use->sys);
        listed = mapped_list_find(&l->mapped, name);
        uuid = listed ? listed->uuid : read_holder(l, name, "uuid", text);
        if (strncmp(uuid, "mpath-", 6) == 0)
                return 0; /* a path's own multipath map is not a user */
        if (use_parse_partition_map(uuid)) {
                l->use->n_open--; /* the partition's map itself holds the LUN open */
                (void) snprintf(path, sizeof(path), "block/%.31s", name);
                add_device(l->use, path, NULL);
                return 0;
        }
        const char *map = listed ? listed->name : read_holder(l, name, "name", text);

        add_once(l->use->holders, map[0] ? map : name);
        return 0;
}

static int on_partition(void *userdata, int dir, const char *name, uint64_t inode)
{
        const Level *l = userdata;
        size_t n = strlen(l->disk);
        char path[128];

        (void) dir;
        (void) inode;
        if (strncmp(name, l->disk, n) != 0 || !isalnum((unsigned char) name[n]))
                return 0;
        (void) snprintf(path, sizeof(path), "%.60s/%.60s", l->place, name);
        add_device(l->use, path, NULL);
        return 0;
}

/* Adds the device's mount points from mountinfo, whose lines are "id parent MAJ:MIN root MOUNTPOINT …". */
static void add_mounts(Use *u, const char *place)
{
        char path[160], number[32], line_number[32], where[512];

        (void) snprintf(path, sizeof(path), "%s/dev", place);
        if (sysfs_text(u->sys, path, number, sizeof(number)) <= 0)
                return;
        for (const char *at = u->mountinfo; at && *at; at = strchr(at, '\n') ? strchr(at, '\n') + 1 : NULL)
                if (sscanf(at, "%*d %*d %31s %*s %511s", line_number, where) == 2 && strcmp(number, line_number) == 0)
                        add_once(u->mounts, where);
}

static void add_open_count(Use *u, const char *place)
{
        struct dm_info info = { 0 };
        struct dm_task *task;
        char path[160], name[256];
        bool has_info;

        (void) snprintf(path, sizeof(path), "%s/dm/name", place);
        if (sysfs_text(u->sys, path, name, sizeof(name)) <= 0)
                return;
        task = dm_task_create(DM_DEVICE_INFO);
        if (!task)
                return;
        has_info = dm_task_set_name(task, name) && dm_task_run(task) && dm_task_get_info(task, &info);
        if (has_info && info.exists)
                u->n_open += info.open_count;
        dm_task_destroy(task);
}

static void add_device(Use *u, const char *place, const char *disk)
{
        Level l = { .use = u, .place = place, .disk = disk };
        char path[160];

        add_mounts(u, place);
        add_open_count(u, place);
        (void) snprintf(path, sizeof(path), "%s/holders", place);
        (void) sysfs_each(u->sys, path, on_holder, &l);
        mapped_list_deinit(&l.mapped);
        if (disk)
                (void) sysfs_each(u->sys, place, on_partition, &l);
}

void use_add(Use *u, const char *name)
{
        char place[64];

        (void) snprintf(place, sizeof(place), "block/%.31s", name);
        add_device(u, place,
                   strncmp(name, "dm-", 3) == 0 ? NULL : name); /* the kernel doesn't look for partitions on a map */
}
