/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-copy/devices.h"

#include <glob.h>

#include "base/alloc.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "wire/lun-copy.h"

static int unmap(Job *j, void *id, struct storaged_error *err)
{
        const struct storaged_pair argument = { "id", id };

        return job_act_here(j, &(ActionCall) { VOLUME_GROUP_PLUGIN, "copy-unmap", NULL, &argument, 1 }, NULL, err);
}

static void unmap_later(Core *c, const char *id)
{
        if (!background_task_has(c, &lun_copy_devices_background_task, id))
                (void) background_task_add(c, &lun_copy_devices_background_task, id, xstrdup(id));
}

void job_lun_copy_unmap(Job *j, const char *id)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (unmap(j, (void *) id, &ignored) < 0)
                unmap_later(job_get_core(j), id);
}

/* No restore has begun yet, so every such device is left over. */
static void on_start(Core *c, const BackgroundEvent *e)
{
        AUTO(freep) char *prefix = xasprintf("%s/dev/mapper/" LUN_COPY_DEVICE_PREFIX, c->paths.root);
        AUTO(freep) char *pattern = xasprintf("%s*", prefix);
        AUTO(globfree) glob_t found = { 0 };

        (void) e;
        if (glob(pattern, 0, NULL, &found) != 0)
                return;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                AUTO(freep) char *id = xstrndup(str_skip(found.gl_pathv[i], prefix) ?: "", LUN_COPY_RESTORE_DIGITS);

                if (lun_copy_is_id(id))
                        unmap_later(c, id);
        }
}

const BackgroundTask lun_copy_devices_background_task = {
        .name = "unmap",
        .wake_on = WAKE_ON_START,
        .on_event = on_start,
        .run = unmap,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't remove the devices of the restore %s",
};
