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

#include <libdevmapper.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/fencing/reservation-protocol.h"

#define READ_TRIES 5

/* --- finding the paths of a LUN */

static const char *read_line(const char *dir, const char *name, char ret[static 128])
{
        AUTO(freep) char *path = xasprintf("%s/%s", dir, name);
        AUTO(fclosep) FILE *f = fopen(path, "re");

        if (!f || !fgets(ret, 128, f))
                ret[0] = '\0';
        ret[strcspn(ret, "\n")] = '\0';
        return ret;
}

DEFINE_CLEANUP(DIR *, closedir)
DEFINE_CLEANUP(struct dm_task *, dm_task_destroy)

/* Whether the status of a multipath map lists the device as failed. `number` has the form "8:16". */
static bool is_listed_as_failed(const char *status, const char *number)
{
        AUTO(freep) char *words = xasprintf(" %s F ", number);

        return strstr(status, words) != NULL;
}

/*
 * Drops the paths that multipath has failed, unless no other is left. Such a path carries no writes, and may hang or
 * lead to another LUN by now. It gets its key when multipath uses it again.
 */
static void drop_failed_paths(Reservation *r)
{
        AUTO(dm_task_destroyp) struct dm_task *task = dm_task_create(DM_DEVICE_STATUS);
        StrList usable = STRLIST_INIT;
        char *target = NULL, *status = NULL;
        uint64_t start, length;

        if (!task || !dm_task_set_name(task, r->map))
                return;
        if (!dm_task_no_flush(task) || !dm_task_run(task))
                return;
        (void) dm_get_next_target(task, NULL, &start, &length, &target, &status);
        for (size_t i = 0; status && i < r->paths.n; i++) {
                AUTO(freep) char *dir = xasprintf("/sys/class/block/%s", r->paths.items[i]);
                char number[128];

                if (!is_listed_as_failed(status, read_line(dir, "dev", number)))
                        strlist_append(&usable, r->paths.items[i]);
        }
        if (usable.n == 0)
                return;
        strlist_deinit(&r->paths);
        r->paths = usable;
}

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
        if (str_skip(basename(dir), "sd")) {
                if (str_eq(read_line(dir, "device/state", line), "running"))
                        strlist_append(&r->paths, basename(dir));
                return 0;
        }
        if (str_skip(basename(dir), "nvme")) {
                r->protocol = &reservation_nvme;
                strlist_append(&r->paths, basename(dir));
                return 0;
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
                slave = xasprintf("%s/%s", below, d->d_name);
                e = find_paths(r, slave);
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
        int result = -ENOLINK;

        for (size_t i = 0; i < r->paths.n; i++) {
                AUTO(closep) int fd = open_path(r->paths.items[i]);
                int e = fd;

                if (fd >= 0)
                        e = r->protocol->read(fd, r);
                if (e == 0)
                        return 0;
                /* The LUN lacks reservations only if no path has anything else to say. */
                if (e != -ENOLINK && (result == -ENOLINK || result == -EOPNOTSUPP))
                        result = e;
        }
        return result;
}

/* Reads the state over path `i` alone. *ret borrows that path, and needs no reservation_deinit(). */
static int read_path(const Reservation *r, size_t i, Reservation *ret)
{
        *ret = (Reservation) { r->protocol, { .items = r->paths.items + i, .n = 1 } };
        return reservation_read(ret);
}

int reservation_add_paths(Reservation *r, const char *device)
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
        if (r->map[0])
                drop_failed_paths(r);
        return 0;
}

int reservation_init(Reservation *r, const char *device)
{
        TRY(reservation_add_paths(r, device));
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

/* --- comparing what the paths show */

static bool has_all_keys(const Reservation *r, const Reservation *of)
{
        for (size_t i = 0; i < of->n_keys; i++)
                if (!reservation_has_key(r, of->keys[i]))
                        return false;
        return true;
}

static bool is_same_state(const Reservation *a, const Reservation *b)
{
        return a->type == b->type && has_all_keys(a, b) && has_all_keys(b, a);
}

/* Returns -EXDEV if a path that answers shows another state than `r` has. */
static int compare_paths(Reservation *r)
{
        for (size_t i = 0; r->paths.n > 1 && i < r->paths.n; i++) {
                Reservation path;
                int e = read_path(r, i, &path);

                if (e == -ENOLINK)
                        continue;
                TRY(e);
                if (!is_same_state(r, &path))
                        return -EXDEV;
                r->lacks_type |= path.lacks_type;
        }
        return 0;
}

/* Another host may register between two reads, so a difference counts only if the first path has not changed. */
int reservation_compare_paths(Reservation *r)
{
        for (int i = 0; i < READ_TRIES; i++) {
                Reservation later = { r->protocol, r->paths }; /* borrows the paths of `r` */
                int e = compare_paths(r);

                if (e != -EXDEV)
                        return e;
                TRY(reservation_read(&later));
                if (is_same_state(r, &later))
                        return -EXDEV;
                TRY(reservation_read(r));
        }
        return -EAGAIN;
}

/* Reads the counter of registrations on each path. A path that does not answer gets -1. */
static void read_generations(const Reservation *r, int64_t *ret)
{
        for (size_t i = 0; i < r->paths.n; i++) {
                Reservation path;

                ret[i] = read_path(r, i, &path) < 0 ? -1 : (int64_t) path.generation;
        }
}

/*
 * Registers the key once more on one path, and checks that either all paths have counted that or none has. Two heads
 * that keep their reservations apart show the same keys if all hosts have registered on both.
 */
static int compare_generations(Reservation *r, uint64_t key)
{
        AUTO(freep) int64_t *before = xcalloc(r->paths.n, sizeof(*before));
        AUTO(freep) int64_t *after = xcalloc(r->paths.n, sizeof(*after));
        bool has_changed = false, has_stayed = false;

        TRY(reservation_read(r));
        read_generations(r, before);
        TRY(change_once(r, (Change) { REGISTER, key, key, r->is_lasting }));
        read_generations(r, after);
        for (size_t i = 0; i < r->paths.n; i++) {
                if (before[i] < 0 || after[i] < 0)
                        continue;
                has_changed |= before[i] != after[i];
                has_stayed |= before[i] == after[i];
        }
        return has_changed && has_stayed ? -EXDEV : 0;
}

int reservation_check_shared(Reservation *r, uint64_t key)
{
        int e = r->paths.n > 1 ? compare_generations(r, key) : 0;

        /* If the array counts only new keys, one of another host may have come between two reads. */
        return e == -EXDEV ? compare_generations(r, key) : e;
}

/* --- changing the LUN's keys and reservation */

/*
 * Finds the cause of a reservation conflict. Fails with -EBADE if this node has been fenced since it read the keys.
 * Otherwise the conflict only means that a path is new and not registered yet.
 */
static int check_not_preempted(const Reservation *r, uint64_t key)
{
        Reservation now = { r->protocol, r->paths }; /* borrows the paths of `r` */
        int e = TRY(reservation_read(&now));

        return now.type != 0 && !reservation_has_key(&now, key) ? -EBADE : e;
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

/*
 * Whether a registration that has failed may be repeated without asking for persistence across a power loss (APTPL).
 * The last REGISTER sets that for the whole LUN, so a passing error must not turn it off. But LIO offers persistence
 * even if it has no place for the state, and then fails each time.
 */
static bool may_go_without_aptpl(int error, bool is_in_force)
{
        return error == -EOPNOTSUPP || (error < 0 && error != -EBADE && error != -ENOLINK && !is_in_force);
}

int reservation_register(const Reservation *r, uint64_t key)
{
        bool is_in_force = r->is_lasting;
        int result = -ENOLINK;

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = register_path(r, r->paths.items[i], key, r->can_last);

                if (r->can_last && may_go_without_aptpl(e, is_in_force))
                        e = register_path(r, r->paths.items[i], key, true);
                is_in_force |= e >= 0 && r->can_last;
                if (r->can_last && may_go_without_aptpl(e, is_in_force))
                        e = register_path(r, r->paths.items[i], key, false);
                if (e != -ENOLINK && (result == 0 || result == -ENOLINK))
                        result = e;
        }
        return result;
}

int reservation_unregister(const Reservation *r, uint64_t key)
{
        for (size_t i = 0; i < r->paths.n; i++) {
                int e = change(r, r->paths.items[i], (Change) { REGISTER, key, 0, r->can_last });

                if (r->can_last && may_go_without_aptpl(e, r->is_lasting))
                        e = change(r, r->paths.items[i], (Change) { REGISTER, key, 0, false });
                if (e < 0 && e != -EBADE && e != -ENOLINK)
                        return e;
        }
        return 0;
}

int reservation_check_registered(const Reservation *r, const char *disk, uint64_t key)
{
        return change(r, disk, (Change) { REGISTER, key, key, r->is_lasting });
}

int reservation_reserve(const Reservation *r, uint64_t key)
{
        return change_once(r, (Change) { RESERVE, key });
}

/*
 * Releases the reservation. Linux's NVMe target ignores a release unless it comes from the host that made the
 * reservation. In that case, we clear the reservation with all keys, and register `key` again.
 */
static int release_path(Reservation *r, uint64_t key)
{
        TRY(reservation_register(r, key));
        TRY(change_once(r, (Change) { RELEASE, key }));
        TRY(reservation_read(r));
        if (r->type == 0 || r->protocol != &reservation_nvme)
                return 0;
        TRY(reservation_clear(r, key));
        TRY(reservation_read(r));
        return reservation_register(r, key);
}

int reservation_release(const Reservation *r, uint64_t key)
{
        int result = -ENOLINK;

        for (size_t i = 0; i < r->paths.n; i++) {
                Reservation path;
                int e = read_path(r, i, &path);

                if (e == -ENOLINK)
                        continue;
                TRY(e);
                if (path.type == RESERVATION_TYPE)
                        TRY(release_path(&path, key));
                if (path.type == RESERVATION_TYPE)
                        return -EBUSY;
                result = 0;
        }
        return result;
}

int reservation_clear(const Reservation *r, uint64_t key)
{
        return change_once(r, (Change) { CLEAR, key });
}

int reservation_preempt(const Reservation *r, uint64_t key, uint64_t victim)
{
        int e = change_once(r, (Change) { PREEMPT_AND_ABORT, key, victim });

        if (e != -EOPNOTSUPP)
                return e;
        TRY(change_once(r, (Change) { PREEMPT, key, victim }));
        return RESERVATION_E_NOT_ABORTED;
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

/* --- explaining errors */

/* A worker makes one call at a time, so one place is enough. */
static struct {
        int error;
        char text[32];
} last_failure;

int reservation_note_status(int r, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(last_failure.text, sizeof(last_failure.text), fmt, ap);
        va_end(ap);
        last_failure.error = r;
        return r;
}

const char *reservation_get_status(int r)
{
        /* A path that is down has no code of the array, so an earlier one must not be taken for its reason. */
        return r == last_failure.error && r != -ENOLINK ? last_failure.text : "";
}

const char *reservation_strerror(int r)
{
        switch (r) {
        case -EBADE:
                return MSG(RESERVATION_CONFLICT, "reservation conflict");
        case -EOPNOTSUPP:
                return MSG(LUN_NOT_SUPPORT_RESERVATION, "the LUN does not support this reservation command");
        case -ENOLINK:
                return MSG(NO_PATH_ANSWERS, "no path answers");
        case -EXDEV:
                return MSG(PATHS_NOT_SHARE_RESERVATIONS, "its paths don't share their reservations");
        case -ENOSPC:
                return MSG(ARRAY_NO_ROOM_MORE_RESERVATION, "the array has no room for more reservation keys");
        case -EBUSY:
                return MSG(LUN_STILL_RESERVED, "the LUN is still reserved");
        case -ENOTBLK:
                return MSG(NOT_SINGLE_SCSI_LUN_NVME_NAMESPACE, "it is not on a single SCSI LUN or NVMe namespace");
        default:
                return strerror(-r);
        }
}
