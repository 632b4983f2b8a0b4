/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A pool's space and health. Commands hang on a suspended pool, so its state is read from a kernel file instead. */
#include <inttypes.h>

#include "base/try.h"
#include "common-zfs/operations.h"

/* Checks the pool's state. Returns 0 if it is online, 1 if it works but is degraded, and otherwise an error. */
static int check_state(Zfs *z, STORAGED_ERR)
{
        AUTO(freep) char *state = NULL;
        int r = TRY(z->access->read_file(z, ZFS_WORD(ZFS_KSTAT "%s/state", z->pool), &state, err));

        if (str_eq(state, "ONLINE\n"))
                return r;
        if (!state)
                return error_set_param(err, -ENODEV, "pool",
                                       MSG(ZFS_POOL_NOT_IMPORTED, "ZFS pool '%s' is not imported; see `zpool import`"),
                                       z->pool);
        state[strcspn(state, "\n")] = '\0';
        r = error_set(err, -ENODEV, MSG(ZFS_POOL_SEE_ZPOOL_STATUS, "ZFS pool '%s' is %.20s; see `zpool status`"),
                      z->pool, state);
        return str_eq(state, "DEGRADED") ? 1 : r;
}

int zfs_need_active(Zfs *z, struct storaged_status *ret, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        bool is_degraded = TRY(check_state(z, err)) > 0;
        int r;

        if (is_degraded)
                (void) snprintf(ret->reason, sizeof(ret->reason), "%.255s", err->text);
        r = ZFS_READ(z, &text, err, "list", "-Hpo", "type,available,used,keystatus,readonly", z->dataset);
        if (r < 0 && r != -ENOENT)
                return r;
        if (r < 0 || sscanf(text, "filesystem %" SCNu64 " %" SCNu64, &ret->avail_bytes, &ret->used_bytes) != 2)
                return error_set_param(
                        err, -ENODEV, "pool",
                        MSG(ZFS_HAS_NO_DATASET, "ZFS has no dataset '%s': import its pool, or create it"), z->dataset);
        if (strstr(text, "unavailable"))
                return error_set_param(err, -ENODEV, "pool", "ZFS dataset '%s' is locked: run `zfs load-key`",
                                       z->dataset);
        if (str_ends_with(text, "\ton\n"))
                (void) snprintf(ret->reason, sizeof(ret->reason),
                                "READ_ONLY: ZFS dataset '%.150s' is read-only; see `zfs get readonly`", z->dataset);
        ret->total_bytes = ret->avail_bytes + ret->used_bytes;
        ret->is_active = true;
        return 0;
}

static int read_health(Zfs *z, PoolHealth *ret, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = TRY(z->access->run(z, ZFS_ARGS("zpool", "status", "-p", z->pool), &text, err));

        pool_parse_status(text, ret);
        return r;
}

/*
 * Checks each device's state, because OpenZFS 2.3 may report a pool as ONLINE although one of its devices has failed.
 */
void zfs_check_devices(Zfs *z, struct storaged_status *status)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the pool works, and zfs_health() reports the error */
        PoolHealth h;

        if (!status->is_active || status->reason[0])
                return;
        if (read_health(z, &h, &ignored) >= 0 && h.is_degraded)
                (void) snprintf(
                        status->reason, sizeof(status->reason),
                        MSG(ZFS_POOL_DEGRADED, "ZFS pool '%.190s' is DEGRADED: one of its devices is not online"),
                        z->pool);
}

int zfs_try(Zfs *z, struct storaged_trial *ret, STORAGED_ERR)
{
        struct storaged_status status = { 0 };

        TRY(zfs_need_active(z, &status, err));
        ret->total_bytes = status.total_bytes;
        ret->avail_bytes = status.avail_bytes;
        (void) snprintf(ret->warning, sizeof(ret->warning), "%s", status.reason);
        return 0;
}

static int report(storaged_finding_fn fn, void *userdata, const char *code, const char *severity, const char *summary,
                  const char *action)
{
        return fn(userdata,
                  &(struct storaged_finding) { sizeof(struct storaged_finding), code, severity, summary, action });
}

int zfs_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        Zfs *z = self;
        PoolHealth h;
        int r = 0;

        TRY(check_state(z, err));
        TRY(read_health(z, &h, err));
        if (h.device[0])
                r = TRY(report(fn, userdata, "ZFS_DEVICE_FAULT", "warning",
                               ZFS_WORD(MSG(DEVICE_ZFS_POOL_NOT_ONLINE_ERRORS,
                                            "device %s of ZFS pool '%s' is not online, or has had errors"),
                                        h.device, z->pool),
                               MSG(SEE_ZPOOL_STATUS, "see `zpool status`; replace the device, or run `zpool clear`")));
        if (r == 0 && h.has_lost_data)
                r = report(fn, userdata, "ZFS_DATA_LOST", "error",
                           ZFS_WORD(MSG(ZFS_POOL_DATA_CANNOT_REPAIR, "ZFS pool '%s' has data that it can't repair"),
                                    z->pool),
                           MSG(RESTORE_VOLUMES_ZPOOL_STATUS_V, "restore the volumes that `zpool status -v` names"));
        return r;
}

/*
 * Sets *ret to a number that changes whenever the volume list may have changed. It is a hash of ZFS's events and the
 * devices' sizes, which is cheaper than `zfs list` opening every dataset. ZFS posts an event for each change that a
 * list shows, except for a disk's new size.
 *
 * If there are no events, *ret is 0 (unknown), because the events may have been cleared.
 */
int zfs_list_stamp(void *self, uint64_t *ret, STORAGED_ERR)
{
        static const char script[] =
                "e=$(zpool events -H) && [ -n \"$e\" ] && echo \"$e\" | cat - /proc/partitions | sha1sum";
        AUTO(freep) char *text = NULL;
        Zfs *z = self;

        if (z->access->run(z, ZFS_ARGS("sh", "-c", script), &text, err) < 0 || sscanf(text, "%16" SCNx64, ret) != 1)
                *ret = 0;
        return 0;
}
