/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/lun-copy/mapping.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <libdevmapper.h>

#include "base/alloc.h"
#include "base/str.h"

#define SECTOR 512
/* The content is a guest's, so udev must not scan it. */
#define UDEV_FLAGS \
        (DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG | DM_UDEV_DISABLE_DISK_RULES_FLAG | DM_UDEV_DISABLE_OTHER_RULES_FLAG)

DEFINE_CLEANUP(struct dm_task *, dm_task_destroy)

bool copy_can_map(const Places *places, const VgLv *lv)
{
        uint64_t offset = 0, at, bytes;

        while (offset < lv->bytes && places_find(places, lv->name, offset, &at, &bytes))
                offset += bytes;
        return offset == lv->bytes;
}

static bool add_segments(struct dm_task *task, const Places *places, const VgLv *lv)
{
        uint64_t at, bytes;

        for (uint64_t offset = 0; offset < lv->bytes; offset += bytes) {
                const char *device = places_find(places, lv->name, offset, &at, &bytes);
                char target[64];
                struct stat st;

                if (!device || stat(device, &st) < 0)
                        return false;
                (void) snprintf(target, sizeof(target), "%u:%u %" PRIu64, major(st.st_rdev), minor(st.st_rdev),
                                at / SECTOR);
                if (!dm_task_add_target(task, offset / SECTOR, bytes / SECTOR, "linear", target))
                        return false;
        }
        return true;
}

/* Runs the task, and waits until the device's path has appeared or is gone. */
static bool run_with_udev(struct dm_task *task)
{
        uint32_t cookie = 0;
        bool is_done;

        if (!dm_task_set_cookie(task, &cookie, UDEV_FLAGS))
                return false;
        is_done = dm_task_run(task);
        (void) dm_udev_wait(cookie); /* also after an error, to free the cookie */
        dm_task_update_nodes();
        return is_done;
}

static int fail(struct dm_task *task, const char *device_name, struct storaged_error *err)
{
        const int code = task && dm_task_get_errno(task) ? dm_task_get_errno(task) : EIO;

        return error_set(err, -code, MSG(COPY_DEVICE_FAILED, "device-mapper has failed on device %s: %s"), device_name,
                         strerror(code));
}

static struct dm_task *new_task(int type)
{
        dm_be_silent();
        return dm_task_create(type);
}

int copy_map(const Places *places, const VgLv *lv, const char *device_name, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *task = new_task(DM_DEVICE_CREATE);
        /* With that prefix, the host's LVM takes the device for a logical volume, and looks for no group inside it. */
        AUTO(freep) char *uuid = xasprintf("LVM-%s", device_name);

        if (!task || !dm_task_set_name(task, device_name) || !dm_task_set_uuid(task, uuid))
                return fail(task, device_name, err);
        if (!dm_task_set_ro(task) || !add_segments(task, places, lv) || !run_with_udev(task))
                return fail(task, device_name, err);
        return 0;
}

static int remove_device(const char *device_name, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *task = new_task(DM_DEVICE_REMOVE);

        if (!task || !dm_task_set_name(task, device_name) || !dm_task_retry_remove(task))
                return fail(task, device_name, err);
        if (!run_with_udev(task) && dm_task_get_errno(task) != ENXIO)
                return fail(task, device_name, err);
        return 0;
}

int copy_unmap(const char *prefix, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *task = new_task(DM_DEVICE_LIST);
        const struct dm_names *names = task && dm_task_run(task) ? dm_task_get_names(task) : NULL;
        int result = 0;

        if (!names)
                return fail(task, prefix, err);
        while (names->dev) {
                const int r = str_skip(names->name, prefix) ? remove_device(names->name, result == 0 ? err : NULL) : 0;

                if (result == 0)
                        result = r;
                if (!names->next)
                        break;
                names = (const struct dm_names *) ((const char *) names + names->next);
        }
        return result;
}
