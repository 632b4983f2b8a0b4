/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/follow-pvmove.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/stray-record.h"
#include "common-lvm/stray.h"
#include "common/sysfs.h"
#include "wire/json-rows.h"

#define SECTOR 512u
#define BLOCK_BYTES (4u << 20)

typedef struct Repair {
        Lvm *l;
        const char *name, *uuid;
        const ExtentMap *map;
        DmDevice device; /* with its old table, if it exists */
        char *old_data, *new_data;
        struct storaged_error *err;
} Repair;

static int fail(const Repair *r, int code, const char *reason)
{
        return error_set(r->err, code, MSG(CANNOT_FOLLOW_PVMOVE, "volume %s:%s can't follow pvmove: %s"), r->l->storage,
                         r->name, reason);
}

static int open_pv(const Repair *r, const char *uuid, int flags)
{
        const Vg *vg = &r->l->state;

        for (const VgPv *pv = vg->pvs; pv < vg->pvs + vg->n_pvs; pv++)
                if (str_eq(pv->uuid, uuid) && !pv->is_missing) {
                        int fd = open(pv->device, flags | O_DIRECT | O_CLOEXEC);

                        return fd < 0 ? fail(r, -errno, strerror(errno)) : fd;
                }
        return fail(r, -ENODEV, MSG(LUN_NOT_IN_GROUP_ANY_MORE, "one of its LUNs is missing, or has left the group"));
}

static int open_device(const Repair *r)
{
        AUTO(freep) char *path = xasprintf("/dev/dm-%u", r->device.minor);
        int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);

        return fd < 0 ? fail(r, -errno, strerror(errno)) : fd;
}

static int check_transfer(const Repair *r, ssize_t done, size_t wanted)
{
        const int code = done < 0 ? errno : EIO;

        return done == (ssize_t) wanted ? 0 : fail(r, -code, strerror(code));
}

/* Makes the piece `to` equal to `from`. An existing device is the source, because the old LUN may have left the group.
 */
static int copy_piece(const Repair *r, const ExtentRange *from, const ExtentRange *to)
{
        const uint64_t from_offset = (r->device.exists ? from->start : from->offset) * SECTOR;
        const uint64_t bytes = from->length * SECTOR;
        AUTO(closep) int source = -EBADF, target = -EBADF;

        source = TRY(r->device.exists ? open_device(r) : open_pv(r, from->pv_uuid, O_RDONLY));
        target = TRY(open_pv(r, to->pv_uuid, O_RDWR));
        for (uint64_t done = 0; done < bytes; done += BLOCK_BYTES) {
                const size_t n = (size_t) MIN(bytes - done, BLOCK_BYTES);
                const off_t at = (off_t) (to->offset * SECTOR + done);

                TRY(check_transfer(r, pread(source, r->old_data, n, (off_t) (from_offset + done)), n));
                TRY(check_transfer(r, pread(target, r->new_data, n, at), n));
                if (memcmp(r->old_data, r->new_data, n) != 0)
                        TRY(check_transfer(r, pwrite(target, r->old_data, n, at), n));
                TRY(r->l->host->progress(r->l->host->handle, done + n, bytes));
        }
        return fdatasync(target) < 0 ? fail(r, -errno, strerror(errno)) : 0;
}

static int copy_range(const Repair *r, ExtentRange rest)
{
        while (rest.length > 0) {
                ExtentRange from = rest, to;

                if (!extent_map_find_sector(r->map, r->uuid, rest.start, &to))
                        return fail(r, -EUCLEAN, MSG(LACKS_PART_OF_ITS_SPACE, "LVM no longer gives it all its space"));
                from.length = MIN(rest.length, to.length);
                if (!str_eq(from.pv_uuid, to.pv_uuid) || from.offset != to.offset) {
                        if (extent_map_is_used(r->map, &from))
                                return fail(r, -EUCLEAN,
                                            MSG(OLD_SPACE_WAS_REUSED, "its old space has been given away"));
                        TRY(copy_piece(r, &from, &to));
                }
                rest = (ExtentRange) { rest.start + from.length, rest.length - from.length, rest.pv_uuid,
                                       rest.offset + from.length };
        }
        return 0;
}

/* Returns the number of sectors that were written or discarded through the device. */
static uint64_t count_changes(const DmDevice *d)
{
        AUTO(freep) char *path = xasprintf("/sys/dev/block/%u:%u/stat", d->major, d->minor);
        uint64_t written = 0, discarded = 0;
        char text[512];

        if (d->exists && sysfs_text(AT_FDCWD, path, text, sizeof(text)) >= 0)
                (void) sscanf(text, "%*s %*s %*s %*s %*s %*s %" SCNu64 " %*s %*s %*s %*s %*s %*s %" SCNu64, &written,
                              &discarded);
        return written + discarded;
}

static int copy_all(Repair *r, json_object *row)
{
        AUTO(freep) char *buffers = aligned_alloc(4096, 2 * (size_t) BLOCK_BYTES);
        AUTO(extent_map_freep) ExtentMap *after = NULL;
        const uint64_t n_changes = count_changes(&r->device);

        if (!buffers)
                return fail(r, -ENOMEM, strerror(ENOMEM));
        r->old_data = buffers;
        r->new_data = buffers + BLOCK_BYTES;
        JSON_EACH (range, json_get(row, "ranges"))
                TRY(copy_range(r, stray_record_get_range(range)));
        TRY(stray_read_map(r->l, &after, r->err));
        if (extent_map_get_seqno(after) != extent_map_get_seqno(r->map) || count_changes(&r->device) != n_changes)
                return fail(r, -EAGAIN,
                            MSG(CHANGED_DURING_COPY, "it, or its volume group, has changed during the copy"));
        return 0;
}

int lvm_follow_pvmove(Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(extent_map_freep) ExtentMap *map = NULL;
        AUTO_JSON *row = NULL;
        Repair r = { l, name, .err = err };

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(stray_record_find(l, name, &row, err));
        if (!json_get(row, "pvmove"))
                return 0;
        TRY(stray_read_map(l, &map, err));
        TRY(dm_lookup(l->vg, name, &r.device, err));
        r.map = map;
        r.uuid = json_get_string(row, "uuid");
        if (!json_get(row, "read-only"))
                TRY(copy_all(&r, row));
        if (r.device.exists)
                TRY(lvm_refresh(l, name, err));
        return stray_record_dismiss(l, name, err);
}
