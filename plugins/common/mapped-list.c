/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/mapped-list.h"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/magic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

#include <storaged/cleanup.h>

#define FIRST_SIZE (128 << 10)
#define MAX_SIZE (32 << 20)

static struct dm_ioctl *ask_kernel(void)
{
        AUTO(closep) int control = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);

        for (uint32_t size = FIRST_SIZE; control >= 0 && size <= MAX_SIZE; size *= 4) {
                struct dm_ioctl *io = malloc(size);
                bool has_failed;

                if (!io)
                        break;
                *io = (struct dm_ioctl) { .version = { DM_VERSION_MAJOR },
                                          .data_size = size,
                                          .data_start = sizeof(*io),
                                          .flags = DM_UUID_FLAG };
                has_failed = ioctl(control, DM_LIST_DEVICES, io) < 0;
                if (!has_failed && !(io->flags & DM_BUFFER_FULL_FLAG))
                        return io;
                free(io);
                if (has_failed)
                        break;
        }
        return NULL;
}

static const struct dm_name_list *get_next(const struct dm_name_list *entry)
{
        return entry->next ? (const void *) ((const char *) entry + entry->next) : NULL;
}

/* The name is followed by padding to 8 bytes, an event number, flags and the UUID. Returns NULL for an old kernel. */
static const char *get_uuid(const struct dm_name_list *entry)
{
        const size_t name_end = offsetof(struct dm_name_list, name) + strlen(entry->name) + 1;
        const uint32_t *words = (const void *) ((const char *) entry + roundup(name_end, 8));

        if (words[1] & DM_NAME_LIST_FLAG_HAS_UUID)
                return (const char *) (words + 2);
        return words[1] & DM_NAME_LIST_FLAG_DOESNT_HAVE_UUID ? "" : NULL;
}

static int by_minor(const void *left, const void *right)
{
        const MappedDevice *a = left, *b = right;

        return a->minor < b->minor ? -1 : a->minor > b->minor;
}

void mapped_list_read(MappedList *l, int sys)
{
        const struct dm_name_list *first;
        struct dm_ioctl *io;
        struct statfs fs;
        size_t n = 0;

        if (fstatfs(sys, &fs) < 0 || fs.f_type != SYSFS_MAGIC || !(l->answer = io = ask_kernel()))
                return;
        first = (const void *) ((const char *) io + io->data_start);
        if (io->data_size <= io->data_start || first->dev == 0)
                return;
        for (const struct dm_name_list *e = first; e; e = get_next(e))
                n++;
        l->items = calloc(n, sizeof(*l->items));
        if (!l->items)
                return;
        for (const struct dm_name_list *e = first; e; e = get_next(e))
                if (get_uuid(e))
                        l->items[l->n++] = (MappedDevice) { minor(e->dev), e->name, get_uuid(e) };
        qsort(l->items, l->n, sizeof(*l->items), by_minor);
}

const MappedDevice *mapped_list_find(const MappedList *l, const char *device)
{
        if (l->n == 0 || strncmp(device, "dm-", 3) != 0)
                return NULL;
        const MappedDevice key = { .minor = (unsigned) strtoul(device + 3, NULL, 10) };

        return bsearch(&key, l->items, l->n, sizeof(*l->items), by_minor);
}

void mapped_list_deinit(MappedList *l)
{
        free(l->answer);
        free(l->items);
        *l = (MappedList) { 0 };
}
