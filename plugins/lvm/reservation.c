/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * PERSISTENT RESERVE IN and OUT (SPC-3) with SG_IO on each path, because a registration belongs to a path. The kernel's
 * own ioctls fail as soon as one path is down, and can't read keys. Disks are opened read-only, as udev would scan them
 * after a writer; CAP_SYS_RAWIO allows the commands all the same.
 */
#include "lvm/reservation.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define COMMAND_MS 30000 /* like the kernel's own: a timeout starts its error recovery */
#define ATTENTIONS_MAX 64
#define STATUS_CONFLICT 0x18

enum { WRITE_10 = 0x2a, MODE_SELECT_10 = 0x55, RESERVE_IN = 0x5e, RESERVE_OUT = 0x5f };
enum { READ_KEYS, READ_RESERVATION, REPORT_CAPABILITIES };
enum { REGISTER, RESERVE, RELEASE, CLEAR, PREEMPT, PREEMPT_AND_ABORT };
enum { SENSE_NOT_READY = 2, SENSE_ILLEGAL_REQUEST = 5, SENSE_UNIT_ATTENTION = 6 };

/* --- paths */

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
        is_map = str_skip(read_line(dir, "dm/uuid", line), "mpath-");
        if (is_map)
                (void) read_line(dir, "dm/name", r->map);
        if (str_printf(&below, "%s/slaves", dir) < 0)
                return -ENOMEM;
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

/* --- commands */

static int command(const char *disk, uint8_t cdb[static 10], int direction, void *data, uint32_t len)
{
        AUTO(closep) int fd = -EBADF;
        char path[64];

        (void) snprintf(path, sizeof(path), "/dev/%.32s", disk);
        fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        for (int i = 0; i < ATTENTIONS_MAX; i++) {
                uint8_t sense[64] = { 0 }, key;
                sg_io_hdr_t io = { .interface_id = 'S',
                                   .cmdp = cdb,
                                   .cmd_len = 10,
                                   .dxfer_direction = direction,
                                   .dxferp = data,
                                   .dxfer_len = len,
                                   .sbp = sense,
                                   .mx_sb_len = sizeof(sense),
                                   .timeout = COMMAND_MS };

                if (fd < 0 || ioctl(fd, SG_IO, &io) < 0)
                        return errno == ENXIO || errno == ENODEV || errno == ENOENT ? -ENOLINK : -errno;
                if (io.status == STATUS_CONFLICT)
                        return -EBADE;
                if (io.status == 0)
                        return io.host_status == 0 ? 0 : -ENOLINK;
                key = ((sense[0] & 0x7f) >= 0x72 ? sense[1] : sense[2]) & 15;
                if (key != SENSE_UNIT_ATTENTION)
                        return key == SENSE_ILLEGAL_REQUEST ? -EOPNOTSUPP : key == SENSE_NOT_READY ? -ENOLINK : -EIO;
        }
        return -EAGAIN;
}

static int ask(const Reservation *r, uint8_t action, void *data, uint16_t len)
{
        uint8_t cdb[10] = { RESERVE_IN, action, [7] = (uint8_t) (len >> 8), (uint8_t) len };
        int e = -ENOLINK;

        for (size_t i = 0; e == -ENOLINK && i < r->paths.n; i++)
                e = command(r->paths.items[i], cdb, SG_DXFER_FROM_DEV, data, len);
        return e;
}

/* `is_lasting`: APTPL, the array keeps the state across a power loss. */
static int change(const char *disk, uint8_t action, uint64_t key, uint64_t other, bool is_lasting)
{
        uint8_t cdb[10] = { RESERVE_OUT, action,
                            action == REGISTER || action == CLEAR ? 0 : RESERVATION_TYPE, [8] = 24 };
        uint64_t list[3] = { htobe64(key), htobe64(other), htobe64((uint64_t) is_lasting << 24) };

        return command(disk, cdb, SG_DXFER_TO_DEV, list, sizeof(list));
}

/* Over the first path that is up and registered. */
static int change_once(const Reservation *r, uint8_t action, uint64_t key, uint64_t other)
{
        int e = -ENOLINK;

        for (size_t i = 0; (e == -ENOLINK || e == -EBADE) && i < r->paths.n; i++)
                e = change(r->paths.items[i], action, key, other, false);
        return e;
}

/* --- state */

int reservation_read(Reservation *r)
{
        uint64_t list[1 + RESERVATION_KEYS_MAX] = { 0 };
        uint8_t holder[24] = { 0 };
        size_t n;
        int e = ask(r, READ_KEYS, list, sizeof(list));

        if (e >= 0)
                e = ask(r, READ_RESERVATION, holder, sizeof(holder));
        if (e < 0)
                return e;
        n = (uint32_t) be64toh(list[0]) / sizeof(uint64_t);
        if (n > RESERVATION_KEYS_MAX)
                return -EOVERFLOW;
        for (r->n_keys = 0; r->n_keys < n; r->n_keys++)
                r->keys[r->n_keys] = be64toh(list[1 + r->n_keys]);
        r->type = holder[7] ? holder[21] & 15u : 0;
        return 0;
}

int reservation_init(Reservation *r, const char *device)
{
        struct stat st;
        char link[64];
        int e;

        if (stat(device, &st) < 0)
                return -errno;
        if (!S_ISBLK(st.st_mode))
                return -ENOTBLK;
        (void) snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
        e = find_paths(r, link);
        return e < 0 ? e : reservation_read(r);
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

bool reservation_is_lasting(const Reservation *r)
{
        uint8_t capabilities[8] = { 0 };

        return ask(r, REPORT_CAPABILITIES, capabilities, sizeof(capabilities)) == 0 && (capabilities[3] & 1);
}

/* --- changes */

static bool can_last(const Reservation *r)
{
        uint8_t capabilities[8] = { 0 };

        return ask(r, REPORT_CAPABILITIES, capabilities, sizeof(capabilities)) == 0 && (capabilities[2] & 1);
}

/* A conflict means a new path, or that this node has been fenced since it read the keys. */
static int check_not_preempted(const Reservation *r, uint64_t key)
{
        Reservation now = { .paths = r->paths }; /* borrowed */
        int e = reservation_read(&now);

        return e >= 0 && now.type != 0 && !reservation_has_key(&now, key) ? -EBADE : e;
}

/* REGISTER needs the path's present key. The variant that ignores it would replace the keys of other software. */
static int register_path(const Reservation *r, const char *disk, uint64_t key, bool is_lasting)
{
        uint64_t likely = reservation_has_key(r, key) ? key : 0;
        int e = change(disk, REGISTER, likely, key, is_lasting);
        int refusal = e == -EBADE && likely ? check_not_preempted(r, key) : 0;

        if (refusal < 0)
                return refusal;
        if (e == -EBADE)
                e = change(disk, REGISTER, likely ? 0 : key, key, is_lasting);
        for (size_t i = 0; e == -EBADE && i < r->n_keys; i++)
                if (reservation_is_lvm_key(r->keys[i]))
                        e = change(disk, REGISTER, r->keys[i], key, is_lasting);
        return e;
}

int reservation_register(const Reservation *r, uint64_t key)
{
        bool is_lasting = can_last(r);
        int result = -ENOLINK;

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = register_path(r, r->paths.items[i], key, is_lasting);

                if (e < 0 && e != -EBADE && is_lasting) /* LIO offers it even if it has no place to store the state */
                        e = register_path(r, r->paths.items[i], key, false);
                if (e != -ENOLINK && (result == 0 || result == -ENOLINK))
                        result = e;
        }
        return result;
}

int reservation_unregister(const Reservation *r, uint64_t key)
{
        bool is_lasting = can_last(r); /* the last REGISTER decides this for all hosts */

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = change(r->paths.items[i], REGISTER, key, 0, is_lasting);

                if (e < 0 && e != -EBADE && is_lasting)
                        e = change(r->paths.items[i], REGISTER, key, 0, false);
                if (e < 0 && e != -EBADE && e != -ENOLINK)
                        return e;
        }
        return 0;
}

int reservation_reserve(const Reservation *r, uint64_t key)
{
        return change_once(r, RESERVE, key, 0);
}

int reservation_release(const Reservation *r, uint64_t key)
{
        return change_once(r, RELEASE, key, 0);
}

int reservation_clear(const Reservation *r, uint64_t key)
{
        return change_once(r, CLEAR, key, 0);
}

int reservation_preempt(const Reservation *r, uint64_t key, uint64_t victim)
{
        int e = change_once(r, PREEMPT_AND_ABORT, key, victim);

        return e == -EOPNOTSUPP ? change_once(r, PREEMPT, key, victim) : e;
}

/* LIO tells a write by the data that comes with it. A MODE SELECT without pages has data, and changes nothing either.
 */
static int try_path(const Reservation *r, const char *disk)
{
        uint8_t header[8] = { 0 }, writing[10] = { WRITE_10 }, selecting[10] = { MODE_SELECT_10, [8] = sizeof(header) };
        int e = command(disk, writing, SG_DXFER_NONE, NULL, 0);

        if (e == 0 && r->type != 0 && command(disk, selecting, SG_DXFER_TO_DEV, header, sizeof(header)) == -EBADE)
                return -EBADE;
        return e;
}

int reservation_try_write(const Reservation *r, unsigned *ret_refused)
{
        unsigned accepted = 0, refused = 0;

        for (size_t i = 0; i < r->paths.n; i++) {
                int e = try_path(r, r->paths.items[i]);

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
                return "it is not on a single SCSI LUN";
        default:
                return strerror(-r);
        }
}
