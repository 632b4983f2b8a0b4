/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks each path what it knows of the LUN. Nothing here changes the LUN, so it may be in use. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common/sysfs.h"
#include "lvm/lun-test/call.h"

/* Reads the keys and the reservation over one path. *ret borrows `name`. */
static int read_reservation(const Disk *d, char **name, Reservation *ret)
{
        *ret = (Reservation) { d->reservation.protocol, { .items = name, .n = 1 } };
        return reservation_read(ret);
}

/* Returns the error of reading the keys, which is also added to the row. */
static int add_reservation(const Disk *d, const DiskPath *p, json_object *row)
{
        json_object *keys;
        char *name = (char *) p->name;
        Reservation state;
        const int r = read_reservation(d, &name, &state);

        if (r == -ENOLINK)
                return p->state == 0 ? r : 0;
        if (r < 0) {
                AUTO(freep) char *reason = xasprintf("%s%s", reservation_strerror(r), reservation_get_status(r));

                JSON_SET(row, J_STRING("reservation-error", reason));
                return r;
        }
        keys = json_array();
        for (size_t i = 0; i < state.n_keys; i++) {
                AUTO(freep) char *key = xasprintf("0x%016" PRIx64, state.keys[i]);

                json_array_append(keys, json_string(key));
        }
        JSON_SET(row, J_VALUE("keys", keys), J_UINT("reservation", state.type), J_BOOL01("can-persist", state.can_last),
                 J_BOOL01("persists", state.is_lasting), J_BOOL01("lacks-type", state.lacks_type));
        return 0;
}

/* Adds what the kernel has read from the array's pages of limits. */
static void add_limits(const DiskPath *p, json_object *row)
{
        AUTO(freep) char *path = xasprintf("/sys/class/block/%s", p->name);
        AUTO(closep) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        char access[32];

        (void) sysfs_text(dir, "device/access_state", access, sizeof(access));
        JSON_SET(row, J_TEXT("alua", access),
                 J_UINT("physical-sector-size", sysfs_number(dir, "queue/physical_block_size", 0)),
                 J_UINT("discard-granularity", sysfs_number(dir, "queue/discard_granularity", 0)),
                 J_UINT("discard-max", sysfs_number(dir, "queue/discard_max_bytes", 0)));
}

int facts_report(TestCall *c, STORAGED_ERR)
{
        DISK_EACH_PATH(p, &c->disk)
        {
                json_object *row = call_report_path(c, p, p->state);
                int r;

                if (!strlist_has(&c->disk.reservation.paths, p->name))
                        continue;
                JSON_SET(row, J_TEXT("vendor", p->vendor), J_TEXT("model", p->model), J_TEXT("firmware", p->firmware));
                if (p->state == 0)
                        JSON_SET(row, J_UINT("size", p->size), J_UINT("sector-size", p->sector_size));
                add_limits(p, row);
                r = add_reservation(&c->disk, p, row);
                if (r < 0 && *c->test && !call_is_refused(r)) /* a test would take the error for a finding */
                        return disk_explain(&c->disk, p, r, err);
        }
        return 0;
}

static int check_no_keys(const Disk *d, char **path, STORAGED_ERR)
{
        Reservation state;
        const int r = read_reservation(d, path, &state);

        if (r == -EOPNOTSUPP || r == -ENOLINK) /* the test reports a LUN without reservations as its result */
                return 0;
        if (r < 0)
                return error_set(err, r, MSG(LUN_TEST_KEYS_UNKNOWN, "can't read its reservation keys on path %s: %s%s"),
                                 *path, reservation_strerror(r), reservation_get_status(r));
        if (state.n_keys > 0 || state.type != 0)
                return error_set(err, -EBUSY,
                                 MSG(LUN_TEST_HAS_KEYS,
                                     "it has the reservation key 0x%016" PRIx64 ", so a machine may use it: choose "
                                     "another LUN, or remove the keys with `sg_persist`"),
                                 state.keys[0]);
        return 0;
}

static int check_empty(const Disk *d, const DiskPath *p, STORAGED_ERR)
{
        const struct {
                uint64_t offset, len;
        } ranges[] = {
                { 0, LUN_TEST_EDGE_SIZE },
                { p->size - LUN_TEST_EDGE_SIZE, LUN_TEST_EDGE_SIZE },
                { LUN_TEST_AREA_OFFSET, (uint64_t) LUN_TEST_AREA_BLOCKS * LUN_TEST_BLOCK_SIZE },
        };

        if (p->size < LUN_TEST_SIZE_MIN)
                return error_set(err, -ENOSPC,
                                 MSG(LUN_TEST_TOO_SMALL, "it has only %" PRIu64 " MiB: use a LUN of at least %u MiB"),
                                 p->size >> 20, LUN_TEST_SIZE_MIN >> 20);
        if (LUN_TEST_BLOCK_SIZE % p->sector_size != 0)
                return error_set(err, -EINVAL,
                                 MSG(LUN_TEST_SECTOR_SIZE, "its sectors have %u bytes: use a LUN with 512 or 4096"),
                                 p->sector_size);
        for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
                const int r = disk_is_empty(d, p, ranges[i].offset, ranges[i].len);

                if (r < 0)
                        return disk_explain(d, p, r, err);
                if (r == 0)
                        return error_set(err, -ENOTEMPTY,
                                         MSG(LUN_TEST_HAS_DATA, "path %s shows data between %" PRIu64 " and %" PRIu64
                                                                " MiB: use a new, empty LUN"),
                                         p->name, ranges[i].offset >> 20, (ranges[i].offset + ranges[i].len) >> 20);
        }
        return 0;
}

/* Each path is read, because two disks may have the same WWID. */
int facts_check_testable(TestCall *c, STORAGED_ERR)
{
        VEC_EACH (path, &c->disk.reservation.paths)
                TRY(check_no_keys(&c->disk, path, err));
        DISK_EACH_PATH(p, &c->disk)
        if (p->state == 0)
                TRY(check_empty(&c->disk, p, err));
        return facts_report(c, err);
}
