/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reduces a thin LV whose device any program may open at any time. Removing the device would make that program fail. So
 * the device is shortened first, which puts the LV's end out of reach. Only if the kernel then shows that nobody has
 * used the device since the image was measured is that end cleared, and taken from the LV.
 *
 * A crash in between leaves a device that is shorter than its LV, which the daemon refreshes.
 */
#include "lvm/trim-closed.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/stray.h"
#include "lvm/places.h"
#include "lvm/thin.h"

#define STAT_WRITES 4 /* the column of a block device's statistics */

/* Counts the device's writes, and fails with -EBUSY if it is open. Closing a device writes its cached pages. */
static int count_writes(Lvm *l, const char *name, uint64_t *ret, struct storaged_error *err)
{
        AUTO(fclosep) FILE *file = NULL;
        char path[64], line[512], *at = line;
        DmDevice d;

        TRY(lvm_refuse_open(l, name, err));
        TRY(dm_lookup(l->vg, name, &d, err));
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", d.major, d.minor);
        file = fopen(path, "re");
        if (!file || !fgets(line, sizeof(line), file))
                return error_set(err, -EIO, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(errno));
        for (int i = 0; i <= STAT_WRITES; i++)
                *ret = strtoull(at, &at, 10);
        return 0;
}

static int check_unused(Lvm *l, const char *name, uint64_t n_writes_before, struct storaged_error *err)
{
        uint64_t n_writes = 0;

        TRY(count_writes(l, name, &n_writes, err));
        if (n_writes != n_writes_before)
                return error_set(err, -EBUSY, MSG(VOLUME_WRITTEN_MEANWHILE, "volume %s:%s was written to meanwhile"),
                                 l->storage, name);
        return 0;
}

/* Clears the LV from `offset` to `bytes` on its physical volumes, because its own device ends before that. */
static int clear_end(Lvm *l, const char *name, uint64_t offset, uint64_t bytes, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { 0 };

        TRY(places_read(l, false, &places, err));
        for (uint64_t start = 0, at = 0, length = 0; start < bytes; start += length) {
                const char *device = places_find(&places, name, start, &at, &length);

                if (!device && l->is_saferemove)
                        return error_set(err, -EIO, MSG(CANNOT_CLEAR_END, "cannot clear the end of %s: %s"), name,
                                         strerror(ENXIO));
                if (!device)
                        return 0; /* an LV that is not linear only goes without its discards */
                if (start + length > offset)
                        TRY(lvm_clear_range(l, device, at + MAX(start, offset) - start, at + length, err));
        }
        return 0;
}

static int cut(Lvm *l, const char *name, uint64_t end, uint64_t n_writes, bool clears, struct storaged_error *err)
{
        const uint64_t bytes = vg_find(&l->state, name)->bytes;

        TRY(lvm_before(l, "thin.shortened", err));
        TRY(check_unused(l, name, n_writes, err));
        if (clears)
                TRY(clear_end(l, name, end, bytes, err));
        return thin_reduce(l, name, end, err);
}

int trim_closed(Lvm *l, const char *name, uint64_t spare, bool is_checked, struct storaged_error *err)
{
        AUTO(closep) int lock = thin_lock_size(l, name, true, err);
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the daemon refreshes a short device, too */
        uint64_t n_writes = 0, end = 0, checked_end = 0;
        const VgLv *lv = NULL;
        DmDevice d;
        int r;

        if (lock < 0)
                return lock;
        TRY(count_writes(l, name, &n_writes, err));
        TRY(thin_end(l, name, &end, err));
        r = is_checked ? thin_check_end(l, name, &checked_end, err) : 0;
        TRY(check_unused(l, name, n_writes, err)); /* a writer would explain a failed check */
        if (r < 0)
                return r;
        end = lvm_round_up(l, MAX(end, checked_end) + spare);
        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        TRY(lvm_find(l, name, &lv, err));
        if (end >= lv->bytes)
                return 0;
        TRY(lvm_before(l, "thin.trim", err));
        TRY(check_unused(l, name, n_writes, err));
        TRY(dm_shorten(l->vg, name, end, err));
        r = cut(l, name, end, n_writes, is_checked || l->is_saferemove, err);
        if (r < 0 && dm_lookup(l->vg, name, &d, &ignored) == 0)
                (void) lvm_refresh_unless_stray(l, name, &d, &ignored);
        return r;
}
