/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects lost NFSv4 locks by reading from the guest's own file descriptors. helpers/guest/reach.c does the reading. */
#include "modules/guest-control/lost-locks.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/mounts.h"
#include "base/try.h"
#include "core/storage/storage.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/module-state.h"
#include "modules/guest-control/pauses.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define MOUNT_TABLE_MAX (16u << 20)
#define AFTER_STALL_USEC (300 * USEC_PER_SEC) /* the kernel may take minutes to reconnect and notice the loss */

/*
 * Returns whether to test the guest for lost NFS file locks. A guest to which QEMU passes I/O errors is not paused by
 * them, so a recent stall of its storage is the only sign that it may have lost a lock.
 */
static bool needs_test(Core *c, const Guest *g, const char *mounts, bool tests_all)
{
        const uint64_t now = now_usec(), recently = now > AFTER_STALL_USEC ? now - AFTER_STALL_USEC : 0;

        if (pauses_has_lost_lock(c, g->id))
                return true;
        GUEST_EACH_DISK_REF (disk, g) {
                char id[STORAGE_ID_MAX];
                const StorageConfig *s;
                const char *volname;
                Mount mount;

                if (!disk->volid || !disk->path || volid_split(disk->volid, id, &volname, NULL) < 0)
                        continue;
                if (!tests_all && !str_eq(disk->io_status, "failed") && !storage_has_stalled_since(c, id, recently))
                        continue;
                s = config_find(c->config, id);
                if (!s || storage_get_status(c, s)->state != STORAGE_ACTIVE)
                        continue;
                if (mounts_text_find(mounts, disk->path, &mount) == 1 && str_eq(mount.type, "nfs4"))
                        return true;
        }
        return false;
}

static int note_readings(Pauses *pauses, const Inventory *guests, json_object *readings)
{
        json_object_put(pauses->readings);
        pauses->readings = json_object_get(readings);
        strlist_deinit(&pauses->lost_locks);
        JSON_EACH (row, readings)
                INVENTORY_EACH (g, guests)
                        if (g->pid == json_get_uint(row, "pid", 0) && json_get_bool(row, "lock-lost", false))
                                strlist_append(&pauses->lost_locks, g->id);
        return 0;
}

int job_lost_locks_find(Job *j, const Inventory *guests, bool tests_all, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object(), *readings = NULL;
        json_object *pids = json_ensure(args, "pids", json_array);
        AUTO(freep) char *mounts = NULL;
        Core *c = job_get_core(j);
        int r = fs_read_file("/proc/self/mountinfo", MOUNT_TABLE_MAX, &mounts, NULL);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), "/proc/self/mountinfo", strerror(-r));
        INVENTORY_EACH (g, guests)
                if (g->pid > 0 && needs_test(c, g, mounts, tests_all))
                        json_array_append(pids, json_object_new_uint64(g->pid));
        JSON_SET(args, J_BOOL01("only-these", true));
        if (guest_control_module_state(c)->pauses->readings)
                json_set_or_null(args, "before", json_object_get(guest_control_module_state(c)->pauses->readings));
        if (json_count_rows(pids) > 0)
                TRY(job_agent(j, AGENT_QEMU, "reach", NULL, args, &readings, err));
        return note_readings(guest_control_module_state(c)->pauses, guests, readings) < 0 ? error_oom(err) : 0;
}

int lost_locks_check(const Core *c, const Guest *g, struct storaged_error *err)
{
        if (!pauses_has_lost_lock(c, g->id))
                return 0;
        return error_set(err, -ENOLCK,
                         MSG(NFS_SERVER_DROPPED_FILE_LOCK,
                             "the NFS server has dropped its file lock: switch the guest off, and start it again"));
}
