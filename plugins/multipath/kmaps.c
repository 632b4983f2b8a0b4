/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the multipath maps, which are the device-mapper devices with a UUID of the form "mpath-WWID".
 *
 * A node may also have a thousand logical volumes, so each device's UUID is read only once; it never changes. A known
 * device is recognized by its sysfs inode, because device numbers and names are reused.
 */
#include "multipath/kmaps.h"

#include <errno.h>
#include <libdevmapper.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/sysfs.h"

#define UUID_PREFIX "mpath-"

void kernel_maps_deinit(KernelMapList *l)
{
        for (size_t i = 0; i < l->n; i++)
                free(l->items[i].wwid);
        free(l->items);
        *l = (KernelMapList) { 0 };
}

const KernelMap *kernel_maps_find(const KernelMapList *l, const char *dm)
{
        for (size_t i = 0; i < l->n; i++)
                if (strcmp(l->items[i].dm, dm) == 0)
                        return &l->items[i];
        return NULL;
}

static KernelMap *map_at(KernelMapList *l, const char *dm)
{
        KernelMap *m = (KernelMap *) kernel_maps_find(l, dm);

        if (m)
                return m;
        if (l->n == l->size) {
                size_t size = l->size ? l->size * 2 : 32;

                m = reallocarray(l->items, size, sizeof(*m));
                if (!m)
                        return NULL;
                l->items = m;
                l->size = size;
        }
        m = &l->items[l->n++];
        *m = (KernelMap) { 0 };
        (void) snprintf(m->dm, sizeof(m->dm), "%.31s", dm);
        return m;
}

static int read_map(KernelMap *m, int sys, uint64_t inode)
{
        char path[64], uuid[512];

        if (m->inode != inode || inode == 0) {
                free(m->wwid);
                m->wwid = NULL;
                m->inode = 0;
                (void) snprintf(path, sizeof(path), "block/%.31s/dm/uuid", m->dm);
                if (sysfs_text(sys, path, uuid, sizeof(uuid)) > 0)
                        /*
                         * Remember the device only if it has a UUID. Otherwise it is being created or is gone, and must
                         * be read again next time.
                         */
                        m->inode = inode;
                if (strncmp(uuid, UUID_PREFIX, strlen(UUID_PREFIX)) == 0) {
                        m->wwid = xstrdup(uuid + strlen(UUID_PREFIX));
                }
        }
        if (m->wwid) {
                (void) snprintf(path, sizeof(path), "block/%.31s/dm/name", m->dm);
                (void) sysfs_text(sys, path, m->name, sizeof(m->name));
        }
        return 0;
}

typedef struct MapsRound {
        KernelMapList *list;
        int sys;
        char *holder; /* receives the map above a single disk; or NULL */
} MapsRound;

static int on_dm(void *userdata, int dir, const char *name, uint64_t inode)
{
        MapsRound *round = userdata;
        KernelMap *m;

        (void) dir;
        if (strncmp(name, "dm-", 3) != 0)
                return 0;
        m = map_at(round->list, name);
        if (!m)
                return -ENOMEM;
        m->is_seen = true;
        return read_map(m, round->sys, inode);
}

int kernel_maps_refresh(KernelMapList *l, int sys)
{
        MapsRound round = { .list = l, .sys = sys };
        size_t kept = 0;
        int r;

        for (size_t i = 0; i < l->n; i++)
                l->items[i].is_seen = false;
        r = sysfs_each(sys, "block", on_dm, &round);
        for (size_t i = 0; i < l->n; i++)
                if (l->items[i].is_seen)
                        l->items[kept++] = l->items[i];
                else
                        free(l->items[i].wwid);
        l->n = kept;
        return r;
}

static int on_dm_holder(void *userdata, int dir, const char *name, uint64_t inode)
{
        MapsRound *round = userdata;
        const KernelMap *known;

        (void) dir;
        (void) inode;
        if (strncmp(name, "dm-", 3) != 0)
                return 0;
        known = kernel_maps_find(round->list, name);
        if (!known) {
                KernelMap *m = map_at(round->list, name);

                if (!m)
                        return -ENOMEM;
                TRY(read_map(m, round->sys, 0));
                known = m;
        }
        if (known->wwid)
                (void) snprintf(round->holder, 32, "%s", known->dm);
        return 0;
}

int kernel_maps_find_holder(KernelMapList *l, int sys, const char *dev, char ret[static 32])
{
        MapsRound round = { .list = l, .sys = sys, .holder = ret };
        char path[64];
        int r;

        ret[0] = '\0';
        (void) snprintf(path, sizeof(path), "block/%.31s/holders", dev);
        r = sysfs_each(sys, path, on_dm_holder, &round);
        return r == -ENOENT ? 0 : r; /* the disk has just been removed */
}

void kernel_map_stop_queueing(const char *name)
{
        struct dm_task *task = dm_task_create(DM_DEVICE_TARGET_MSG);

        if (!task)
                return;
        if (dm_task_set_name(task, name) && dm_task_set_sector(task, 0) && dm_task_set_message(task, "fail_if_no_path"))
                (void) dm_task_run(task);
        dm_task_destroy(task);
}
