/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Commands go to the paths directly, as those of reservations do. So each path is tested by itself, no cache of this
 * node answers a read, and a refused write does not make multipath fail a path.
 */
#include "lvm/lun-test/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/fencing/reservation-protocol.h"

#define ATTENTIONS_MAX 64
#define IO_ERRORS_MAX 3 /* the kernel, too, repeats a command that has failed */

static int examine_path(Disk *d, DiskPath *p)
{
        AUTO(freep) char *device = xasprintf("/dev/%s", p->name);

        p->fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (p->fd < 0)
                return errno == ENXIO || errno == ENODEV || errno == ENOENT ? -ENOLINK : -errno;
        TRY(d->protocol->describe(p));
        TRY(d->protocol->check_identity(p, d->wwid));
        strlist_append(&d->reservation.paths, p->name);
        return d->protocol->measure(p);
}

static int find_paths(Reservation *ret, const char *devices, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList list = STRLIST_INIT;

        alloc_check(strlist_split(&list, devices, ",") >= 0);
        VEC_EACH (device, &list) {
                const int r = reservation_add_paths(ret, *device);

                if (r < 0 && r != -ENOENT) /* a path may have just gone */
                        return error_set(err, r, "%s: %s", *device, reservation_strerror(r));
        }
        strlist_sort(&ret->paths);
        return 0;
}

int disk_open(Disk *d, const char *wwid, const char *devices, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        d->wwid = wwid;
        TRY(find_paths(&d->reservation, devices, err));
        d->protocol = d->reservation.protocol == &reservation_nvme ? &disk_nvme : &disk_scsi;
        names = d->reservation.paths;
        d->reservation.paths = STRLIST_INIT;
        if (names.n > LUN_TEST_PATHS_MAX)
                return error_set(err, -E2BIG,
                                 MSG(LUN_TEST_TOO_MANY_PATHS,
                                     "LUN %s has %zu paths, and the test supports %u: map it to fewer ports"),
                                 wwid, names.n, LUN_TEST_PATHS_MAX);
        VEC_EACH (name, &names) {
                DiskPath *p = &d->paths[d->n_paths++];

                (void) snprintf(p->name, sizeof(p->name), "%s", *name);
                p->state = examine_path(d, p);
                if (p->state < 0 && p->state != -ENOLINK && p->state != -ESTALE)
                        return disk_explain(d, p, p->state, err);
        }
        return 0;
}

void disk_close(Disk *d)
{
        for (size_t i = 0; i < d->n_paths; i++)
                closep(&d->paths[i].fd);
        reservation_deinit(&d->reservation);
        memset(d, 0, sizeof(*d));
}

const DiskPath *disk_find_usable(const Disk *d)
{
        DISK_EACH_PATH(p, d)
        if (p->state == 0)
                return p;
        return NULL;
}

char *disk_name_paths(const Disk *d)
{
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
        char *text;

        strbuf_adds(&names, "");
        DISK_EACH_PATH(p, d)
        if (strlist_has(&d->reservation.paths, p->name))
                strbuf_addf(&names, "%s%s%s", names.len > 0 ? " " : "", p->name, p->state < 0 ? "(standby)" : "");
        text = strbuf_take(&names);
        alloc_check(text);
        return text;
}

/* A unit attention may say that the LUN's number now belongs to another LUN, so a repeated read is checked, too. */
int disk_send(const Disk *d, const DiskPath *p, const DiskCommand *c)
{
        unsigned n_errors = 0;
        int r = p->state;

        for (unsigned i = 0; p->state == 0 && i < ATTENTIONS_MAX; i++) {
                if (c->type != DISK_READ || i > 0)
                        TRY(d->protocol->check_identity(p, d->wwid));
                r = d->protocol->send(p, c);
                if (r != -EAGAIN && (r != -EIO || ++n_errors == IO_ERRORS_MAX))
                        break;
        }
        return r;
}

int disk_is_empty(const Disk *d, const DiskPath *p, uint64_t offset, uint64_t len)
{
        AUTO(freep) uint8_t *data = xcalloc(1, DISK_TRANSFER_MAX);

        for (uint64_t done = 0; done < len; done += DISK_TRANSFER_MAX) {
                const uint32_t n = len - done < DISK_TRANSFER_MAX ? (uint32_t) (len - done) : DISK_TRANSFER_MAX;

                memset(data, 0xff, n); /* a short transfer must not look like zeroes */
                TRY(disk_send(d, p, &(DiskCommand) { DISK_READ, offset + done, n, data }));
                if (data[0] != 0 || memcmp(data, data + 1, n - 1) != 0)
                        return 0;
        }
        return 1;
}

int disk_explain(const Disk *d, const DiskPath *p, int r, STORAGED_ERR)
{
        if (r == -ESTALE)
                return error_set(
                        err, r,
                        MSG(LUN_TEST_OTHER_LUN,
                            "path %s no longer leads to LUN %s: map the LUN as before, or run `pvesm lun scan`"),
                        p->name, d->wwid);
        if (r == -ENOKEY)
                return error_set(err, r,
                                 MSG(LUN_TEST_PATH_LOST_KEY,
                                     "path %s to LUN %s has lost its key, as it may after a new login: check the "
                                     "path, and run the test again"),
                                 p->name, d->wwid);
        return error_set(err, r, MSG(LUN_TEST_COMMAND_FAILED, "a command to LUN %s has failed on path %s: %s%s"),
                         d->wwid, p->name, r == -EOPNOTSUPP ? strerror(-r) : reservation_strerror(r),
                         reservation_get_status(r));
}
