/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes the missing leases after a guest was started without storaged.
 *
 * When the plugin for Proxmox VE activates a disk without a lease, it creates the file unleased/STORAGE (see
 * pve/Storaged/Emergency.pm). This background task then runs this node's part of `pvesm manage` for that storage, which
 * takes the leases, and removes the file. The task also runs periodically, because storaged may only have hung during
 * the guest's start, without being restarted.
 */
#include "modules/proxmox/emergency.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "core/storage/managed.h"
#include "modules/proxmox/manage.h"
#include "wire/json-rows.h"

#define FOLDER "%s/run/storaged-pve"
#define PERIOD_USEC (15 * USEC_PER_SEC)

static int list_folder(const Core *c, const char *name, StrList *ret)
{
        AUTO(freep) char *path = NULL;
        int r;

        path = xasprintf(FOLDER "/%s", c->paths.root, name);
        r = fs_list_dir(path, ret);
        return r == -ENOENT ? 0 : r;
}

/*
 * Returns true if storaged-emergency-start may be starting a guest. That command locks a file with the guest's id until
 * the guest runs.
 */
static bool is_start_under_way(const Core *c)
{
        AUTO(strlist_deinit) StrList guests = STRLIST_INIT;

        if (list_folder(c, "emergency", &guests) < 0)
                return true;
        for (size_t i = 0; i < guests.n; i++) {
                AUTO(freep) char *path = xasprintf(FOLDER "/emergency/%s", c->paths.root, guests.items[i]);
                AUTO(closep) int fd = -EBADF;

                fd = open(path, O_RDONLY | O_CLOEXEC);
                if (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0)
                        return true;
        }
        return false;
}

static int job_take_leases(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO_JSON *result = NULL;
        const char *failure;
        int r;

        r = job_managed_get(j, storage, err);
        if (r <= 0)
                return r;
        TRY(job_manage_reconcile_here(j, storage, true, false, &result, err));
        JSON_EACH (line, json_get(result, "done"))
                log_info("after an emergency start: %s", json_object_get_string(line));
        failure = json_object_get_string(json_get_row(json_get(result, "failed"), 0));
        return failure ? error_set(err, -EIO, "%s", failure) : 0;
}

static int job_reconcile_storage(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const Core *c = job_get_core(j);
        int r;

        TRY(job_take_leases(j, storage, err));
        if (is_start_under_way(c))
                return 0;
        path = xasprintf(FOLDER "/unleased/%s", c->paths.root, storage);
        r = fs_unlink(path);
        return r < 0 ? error_set(err, r, MSG(CANNOT_REMOVE, "can't remove %s: %s"), path, strerror(-r)) : 0;
}

static int reconcile_storages(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int result = list_folder(c, "unleased", &storages);

        (void) data;
        if (result < 0)
                return error_set(err, result, MSG(CANNOT_READ, "can't read " FOLDER ": %s"), c->paths.root,
                                 strerror(-result));

        /* Wait while a guest is starting, because its disks would be mistaken for unused disks and deactivated. */
        if (storages.n > 0 && is_start_under_way(c))
                return BACKGROUND_E_AGAIN;
        for (size_t i = 0; i < storages.n; i++) {
                int r = job_reconcile_storage(j, storages.items[i], err);

                if (r < 0)
                        result = r;
        }
        return result;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (pve_is_host(c))
                background_task_schedule(c, &pve_emergency_background_task, 0);
}

const BackgroundTask pve_emergency_background_task = {
        .name = "lease",
        .id = "emergency",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .on_event = on_event,
        .period_usec = PERIOD_USEC,
        .run = reconcile_storages,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't take the leases of a guest after its emergency start",
};
