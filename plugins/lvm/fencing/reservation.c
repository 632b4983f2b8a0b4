/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and changes the persistent reservations of a LUN. Commands go to each path directly, because the kernel's
 * reservation ioctls fail as soon as one path is down, and can't read keys.
 *
 * Disks are opened read-only, because udev rescans a disk that was open for writing. The worker's capabilities allow
 * the commands even on a read-only descriptor.
 */
#include "lvm/fencing/reservation.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/try.h"
#include "lvm/fencing/reservation-protocol.h"

/* --- finding the paths of a LUN */

static const char *read_line(const char *dir, const char *name, char ret[static 128])
{
        AUTO(freep) char *path = NULL;
        AUTO(fclosep) FILE *f = str_printf(&path, "%s/%s", dir, name) < 0 ? NULL : fopen(path, "re");

        if (!f || !fgets(ret, 128, f))
                ret[0] = '\0';
        ret[strcspn(ret, "\n")] = '\0';
        return ret;
}

DEFINE_CLEANUP(DIR *, closedir)

static int find_paths(Reservation *r, const char *link)
{
        AUTO(freep) char *dir = realpath(link, NULL), *below = NULL;
        AUTO(closedirp) DIR *slaves = NULL;
        char line[128];
        unsigned n = 0;
        bool is_map;
        int e = 0;

        if (!dir)
                return errno == ENOENT ? 0 : -errno; /* the path was just removed */
        if (*read_line(dir, "partition", line))
                *strrchr(dir, '/') = '\0';
        if (str_skip(basename(dir), "sd"))
                return str_eq(read_line(dir, "device/state", line), "running") ? strlist_adds(&r->paths, basename(dir))
                                                                               : 0;
        if (str_skip(basename(dir), "nvme")) {
                r->protocol = &reservation_nvme;
                return strlist_adds(&r->paths, basename(dir));
        }
        is_map = str_skip(read_line(dir, "dm/uuid", line), "mpath-");
        if (is_map)
                (void) read_line(dir, "dm/name", r->map);
        below = xasprintf("%s/slaves", dir);
        slaves = opendir(below);
        for (const struct dirent *d; e >= 0 && slaves && (d = readdir(slaves));) {
                AUTO(freep) char *slave = NULL;

                if (d->d_name[0] == '.')
                        continue;
                n++;
                e = str_printf(&slave, "%s/%s", below, d->d_name) < 0 ? -ENOMEM : find_paths(r, slave);
        }
        return is_map || n == 1 ? e : -ENOTBLK;
}

/* --- sending reservation commands over the paths */

static int open_path(const char *disk)
{
        char path[64];
        int fd;

        (void) snprintf(path, sizeof(path), "/dev/%.32s", disk);
        fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0)
                return fd;
        return errno == ENXIO || errno == ENODEV || errno == ENOENT ? -ENOLINK : -errno;
}

static int change(const Reservation *r, const char *disk, Change c)
{
        AUTO(closep) int fd = open_path(disk);

        if (fd < 0)
                return fd;
        return r->protocol->change(fd, &c);
}

/* Sends a change over the first path that is up and registered. */
static int change_once(const Reservation *r, Change c)
{
        int e = -ENOLINK;

        for (size_t i = 0; (e == -ENOLINK || e == -EBADE) && i < r->paths.n; i++)
                e = change(r, r->paths.items[i], c);
        return e;
}

/* --- reading the LUN's keys and reservation */

int reservation_read(Reservation *r)
{
        int e = -ENOLINK;

        for (size_t i = 0; e == -ENOLINK && i < r->paths.n; i++) {
                AUTO(closep) int fd = open_path(r->paths.items[i]);

                if (fd < 0)
                        e = fd;
                else
                        e = r->protocol->read(fd, r);
        }
        return e;
}

int reservation_init(Reservation *r, const char *device)
{
        struct stat st;
        char link[64];

        if (stat(device, &st) < 0)
                return -errno;
        if (!S_ISBLK(st.st_mode))
                return -ENOTBLK;
        (void) snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
        r->protocol = &reservation_scsi;
        TRY(find_paths(r, link));
        return reservation_read(r);
}

void reservation_deinit(Reservation *r)
{
        strlist_deinit(&r->paths);
}

bool reservation_has_key(const Reservation *r, uint64_t key)
{
        for (size_t i = 0; i < r->n_keys; i++)
                if (r->keys[i] == key)
                        return true;
        return false;
}

bool reservation_is_lvm_key(uint64_t key)
{
        return key >> 40 == 0x100000;
}

/* --- changing the LUN's keys and reservation */

/*
 * Finds the cause of a reservation conflict. Fails with -EBADE if this node has been fenced since it read the keys.
 * Otherwise the conflict only means that a path is new and not registered yet.
 */
static int check_not_preempted(const Reservation *r, uint64_t key)
{
        Reservation now = { r->protocol, r->paths }; /* borrows the paths of `r` */
        int e = reservation_read(&now);

        return e >= 0 && now.type != 0 && !reservation_has_key(&now, key) ? -EBADE : e;
}

/*
 * Registers `key` on one path. REGISTER needs the path's present key, so the likely keys are tried in turn. The variant
 * that ignores the present key would replace the keys of other software.
 */
static int register_path(const Reservation *r, const char *disk, uint64_t key, bool is_lasting)
{
        uint64_t likely = reservation_has_key(r, key) ? key : 0;
        int e = change(r, disk, (Change) { REGISTER, likely, key, is_lasting });
        int refusal = e == -EBADE && likely ? check_not_preempted(r, key) : 0;

        if (refusal < 0)
                return refusal;
        if (e == -EBADE)
                e = change(r, disk, (Change) { REGISTER, likely ? 0 : key, key, is_lasting });
        for (size_t i = 0; e == -EBADE && i < r->n_keys; i++)
                if (reservation_is_lvm_key(r->keys[i]))
                        e = change(r, disk, (Change) { REGISTER, r->keys[i], key, is_lasting });
        return e;
}

int reservation_register(const Reservation *r, uint64_t key)
{
        bool is_lasting = r->can_last;
        int result = -ENOLINK;

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = register_path(r, r->paths.items[i], key, is_lasting);

                /*
                 * Retry without asking for persistence across a power loss. LIO offers persistence even if it has no
                 * place to store the state.
                 */
                if (e < 0 && e != -EBADE && is_lasting)
                        e = register_path(r, r->paths.items[i], key, false);
                if (e != -ENOLINK && (result == 0 || result == -ENOLINK))
                        result = e;
        }
        return result;
}

int reservation_unregister(const Reservation *r, uint64_t key)
{
        /*
         * Ask for persistence across a power loss even when unregistering, because the last REGISTER command sets it
         * for all hosts.
         */
        bool is_lasting = r->can_last;

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = change(r, r->paths.items[i], (Change) { REGISTER, key, 0, is_lasting });

                if (e < 0 && e != -EBADE && is_lasting)
                        e = change(r, r->paths.items[i], (Change) { REGISTER, key, 0, false });
                if (e < 0 && e != -EBADE && e != -ENOLINK)
                        return e;
        }
        return 0;
}

int reservation_reserve(const Reservation *r, uint64_t key)
{
        return change_once(r, (Change) { RESERVE, key });
}

/*
 * Releases the reservation. Linux's NVMe target ignores a release unless it comes from the host that made the
 * reservation. In that case, we clear the reservation with all keys, and register `key` again.
 */
int reservation_release(Reservation *r, uint64_t key)
{
        TRY(change_once(r, (Change) { RELEASE, key }));
        TRY(reservation_read(r));
        if (r->type == 0 || r->protocol != &reservation_nvme)
                return 0;
        TRY(reservation_clear(r, key));
        TRY(reservation_read(r));
        return reservation_register(r, key);
}

int reservation_clear(const Reservation *r, uint64_t key)
{
        return change_once(r, (Change) { CLEAR, key });
}

int reservation_preempt(const Reservation *r, uint64_t key, uint64_t victim)
{
        int e = change_once(r, (Change) { PREEMPT_AND_ABORT, key, victim });

        return e == -EOPNOTSUPP ? change_once(r, (Change) { PREEMPT, key, victim }) : e;
}

int reservation_try_write(const Reservation *r, unsigned *ret_refused)
{
        unsigned accepted = 0, refused = 0;

        for (size_t i = 0; i < r->paths.n; i++) {
                AUTO(closep) int fd = open_path(r->paths.items[i]);
                int e = fd;

                if (fd >= 0)
                        e = r->protocol->try_write(fd, r->type != 0);
                if (e < 0 && e != -EBADE && e != -ENOLINK)
                        return e;
                accepted += e == 0;
                refused += e == -EBADE;
        }
        if (accepted + refused == 0)
                return -ENOLINK;
        *ret_refused = refused;
        return (int) accepted;
}

const char *reservation_strerror(int r)
{
        switch (r) {
        case -EBADE:
                return "reservation conflict";
        case -EOPNOTSUPP:
                return "the LUN does not support this reservation command";
        case -ENOLINK:
                return "no path answers";
        case -ENOTBLK:
                return "it is not on a single SCSI LUN or NVMe namespace";
        default:
                return strerror(-r);
        }
}
