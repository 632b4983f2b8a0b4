/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uses device-mapper to find out which volumes are active, as LVM's reports may be wrong. A device's UUID, made of
 * those of VG and LV, tells to which volume it belongs. The name is not enough: if a volume was removed on another
 * node, its old device still exists here, and another volume may have got the name meanwhile.
 */
#include "common-lvm/dm.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <libdevmapper.h>

#include <storaged/cleanup.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/procfs.h"

#define UUID_PREFIX "LVM-"
#define UUID_BYTES 32u
#define TRACE_OWNER "storaged"
#define TRACE_AREAS 256
#define TRACE_REACH 4 /* times the device's size */

DEFINE_CLEANUP(struct dm_task *, dm_task_destroy)
DEFINE_CLEANUP(struct dm_pool *, dm_pool_destroy)

static void closedirp(DIR **d)
{
        if (*d)
                (void) closedir(*d);
}

static void say_nothing(int level, const char *file, int line, int code, const char *fmt, ...)
{
        (void) level;
        (void) file;
        (void) line;
        (void) code;
        (void) fmt;
}

void dm_be_silent(void)
{
        dm_log_with_errno_init(say_nothing);
}

bool dm_is_present(void)
{
        return access("/sys/class/misc", F_OK) < 0 || access("/sys/class/misc/device-mapper", F_OK) == 0;
}

static int cannot(struct storaged_error *err, int code, const char *action, const char *vg, const char *lv)
{
        return error_set(err, code ? -code : -EIO, "cannot %s the device of volume %s/%s: device-mapper: %s", action,
                         vg, lv, code ? strerror(code) : "failed");
}

/* A task on the device of VG/LV. */
static int task_new(int type, const char *vg, const char *lv, struct dm_task **ret)
{
        AUTO(dm_pool_destroyp) struct dm_pool *pool = NULL;
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        char *name;

        dm_be_silent();
        pool = dm_pool_create("storaged", 512);
        name = pool ? dm_build_dm_name(pool, vg, lv, NULL) : NULL;
        t = name ? dm_task_create(type) : NULL;
        if (name && !t)
                return -ENODEV;
        if (!t || !dm_task_set_name(t, name))
                return -ENOMEM;
        *ret = TAKE(t);
        return 0;
}

static int no_task(struct storaged_error *err, int r)
{
        return error_set(err, r, "%s",
                         r == -ENODEV ? MSG(KERNEL_DEVICE_MAPPER_CANNOT_USED,
                                            "the kernel's device-mapper can't be used; is the module dm_mod loaded?")
                                      : MSG(OUT_OF_MEMORY, "out of memory"));
}

/* Reads the size and the type of the table's targets. */
static void read_targets(struct dm_task *t, DmDevice *d)
{
        uint64_t start = 0, length = 0;
        char *type = NULL, *params = NULL;
        void *next = NULL;

        do {
                next = dm_get_next_target(t, next, &start, &length, &type, &params);
                if (!type)
                        continue;
                if (strcmp(type, "error") == 0)
                        d->is_error = true;
                if ((start + length) * 512 > d->bytes)
                        d->bytes = (start + length) * 512;
        } while (next);
}

char *dm_make_path(const char *vg, const char *lv)
{
        struct dm_pool *pool = dm_pool_create("name", 256);
        const char *name = pool ? dm_build_dm_name(pool, vg, lv, NULL) : NULL;
        char *path = name ? xasprintf("/dev/mapper/%s", name) : NULL;

        if (pool)
                dm_pool_destroy(pool);
        return path;
}

int dm_lookup(const char *vg, const char *lv, DmDevice *ret, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        struct dm_info info = { 0 };
        DmDevice d = { 0 };
        int r = task_new(DM_DEVICE_TABLE, vg, lv, &t); /* the answer also has the device's state */

        if (r < 0)
                return no_task(err, r);
        const bool has_failed = dm_task_run(t) ? !dm_task_get_info(t, &info) : dm_task_get_errno(t) != ENXIO;
        if (has_failed)
                return cannot(err, dm_task_get_errno(t), "read", vg, lv);
        if (info.exists) {
                const char *uuid = dm_task_get_uuid(t);

                d.exists = true;
                d.is_suspended = info.suspended;
                d.is_read_only = info.read_only;
                d.major = info.major;
                d.minor = info.minor;
                d.n_open = info.open_count > 0 ? (unsigned) info.open_count : 0;
                (void) snprintf(d.uuid, sizeof(d.uuid), "%s", uuid ? uuid : "");
                read_targets(t, &d);
        }
        *ret = d;
        return 0;
}

int dm_each_device_below(const char *vg, const char *lv, int (*fn)(void *userdata, dev_t device), void *userdata,
                         struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        const struct dm_deps *deps;
        int r = task_new(DM_DEVICE_DEPS, vg, lv, &t);

        if (r < 0)
                return no_task(err, r);
        if (!dm_task_run(t))
                return dm_task_get_errno(t) == ENXIO ? 0 : cannot(err, dm_task_get_errno(t), "read", vg, lv);
        deps = dm_task_get_deps(t);
        for (uint32_t i = 0; r == 0 && i < deps->count; i++)
                r = fn(userdata, (dev_t) deps->device[i]);
        return r;
}

int dm_each_linear(const char *vg, const char *lv, int (*fn)(void *userdata, const DmLinear *target), void *userdata)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        void *next = NULL;
        int r = task_new(DM_DEVICE_TABLE, vg, lv, &t);

        if (r < 0)
                return r;
        if (!dm_task_run(t))
                return -EIO;
        do {
                char *type = NULL, *params = NULL;
                unsigned major, minor;
                DmLinear target;

                next = dm_get_next_target(t, next, &target.start, &target.length, &type, &params);
                if (!type || strcmp(type, "linear") != 0 ||
                    sscanf(params, "%u:%u %" SCNu64, &major, &minor, &target.offset) != 3)
                        continue;
                target.device = makedev(major, minor);
                r = fn(userdata, &target);
        } while (r == 0 && next);
        return r;
}

bool dm_is_of_vg(const DmDevice *d, const char *vg_uuid, const char **ret_lv)
{
        const char *p = d->uuid;

        if (strncmp(p, UUID_PREFIX, strlen(UUID_PREFIX)) != 0)
                return false;
        p += strlen(UUID_PREFIX);
        for (const char *v = vg_uuid; *v; v++)
                if (*v != '-' && *v != *p++)
                        return false;
        if (!*vg_uuid && strlen(p) >= 2 * UUID_BYTES)
                p += UUID_BYTES;
        if (strlen(p) < UUID_BYTES)
                return false;
        *ret_lv = p;
        return true;
}

int dm_remove(const char *vg, const char *lv, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        uint32_t cookie = 0;
        bool is_done;
        int r = task_new(DM_DEVICE_REMOVE, vg, lv, &t);

        if (r < 0)
                return no_task(err, r);
        if (!dm_task_retry_remove(t) || !dm_task_set_cookie(t, &cookie, 0))
                return cannot(err, EIO, "remove", vg, lv);
        is_done = dm_task_run(t);
        (void) dm_udev_wait(cookie); /* also after an error, to free the cookie */
        if (!is_done && dm_task_get_errno(t) != ENXIO)
                return cannot(err, dm_task_get_errno(t), "remove", vg, lv);
        (void) dm_task_update_nodes();
        return 0;
}

/*
 * Loads the new table, suspends without a flush (pending I/O might never end), and resumes. Doesn't wait for udev,
 * which may hang with the storage.
 */
int dm_make_error(const char *vg, const char *lv, struct storaged_error *err)
{
        static const int steps[] = { DM_DEVICE_RELOAD, DM_DEVICE_SUSPEND, DM_DEVICE_RESUME };
        DmDevice d;
        int r = dm_lookup(vg, lv, &d, err);

        if (r < 0 || !d.exists || d.is_error)
                return r;
        for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
                AUTO(dm_task_destroyp) struct dm_task *t = NULL;
                bool is_done = true;

                r = task_new(steps[i], vg, lv, &t);
                if (r < 0)
                        return no_task(err, r);
                if (steps[i] == DM_DEVICE_RELOAD)
                        is_done = dm_task_add_target(t, 0, d.bytes / 512, "error", "");
                if (steps[i] == DM_DEVICE_SUSPEND)
                        is_done = dm_task_no_flush(t) && dm_task_skip_lockfs(t);
                if (!is_done || !dm_task_run(t))
                        return cannot(err, dm_task_get_errno(t), "cut off", vg, lv);
        }
        return 0;
}

int dm_drop_loaded_table(const char *vg_uuid, const char *lv_uuid)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        char dashed[DM_UUID_MAX], uuid[DM_UUID_MAX] = UUID_PREFIX;
        size_t n = strlen(uuid);

        (void) snprintf(dashed, sizeof(dashed), "%.40s%.40s", vg_uuid, lv_uuid);
        for (const char *p = dashed; *p; p++)
                if (*p != '-')
                        uuid[n++] = *p;
        dm_be_silent();
        t = dm_task_create(DM_DEVICE_CLEAR);
        if (!t || !dm_task_set_uuid(t, uuid))
                return -ENOMEM;
        return dm_task_run(t) || dm_task_get_errno(t) == ENXIO ? 0 : -EIO;
}

static bool copy_targets(struct dm_task *from, struct dm_task *to, uint64_t sectors)
{
        uint64_t start = 0, length = 0;
        char *type = NULL, *params = NULL;
        void *next = NULL;

        do {
                next = dm_get_next_target(from, next, &start, &length, &type, &params);
                if (!type || strcmp(type, "linear") != 0 ||
                    !dm_task_add_target(to, start, MIN(length, sectors - start), type, params))
                        return false;
        } while (next && start + length < sectors);
        return true;
}

int dm_shorten(const char *vg, const char *lv, uint64_t bytes, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *table = NULL, *load = NULL, *resume = NULL;
        uint32_t cookie = 0;
        bool is_done;
        int r = task_new(DM_DEVICE_TABLE, vg, lv, &table);

        r = r ?: task_new(DM_DEVICE_RELOAD, vg, lv, &load);
        r = r ?: task_new(DM_DEVICE_RESUME, vg, lv, &resume);
        if (r < 0)
                return no_task(err, r);
        if (!dm_task_run(table) || !copy_targets(table, load, bytes / 512) || !dm_task_run(load) ||
            !dm_task_set_cookie(resume, &cookie, 0))
                return cannot(err, dm_task_get_errno(load), "shorten", vg, lv);
        is_done = dm_task_run(resume);
        (void) dm_udev_wait(cookie); /* also after an error, to free the cookie */
        return is_done ? 0 : cannot(err, dm_task_get_errno(resume), "shorten", vg, lv);
}

/* The LV of a device's name, "vg-vm--100--disk--0" -> "vm-100-disk-0"; false: an internal device of LVM. */
static bool split_name(const char *vg, const char *device, char *lv, size_t size)
{
        size_t n = 0;

        for (; *vg; vg++)
                for (int k = *vg == '-' ? 2 : 1; k > 0; k--)
                        if (*device++ != *vg)
                                return false;
        if (*device++ != '-' || *device == '-')
                return false;
        for (; *device; device++) {
                if (*device == '-' && *++device != '-')
                        return false; /* -tdata, -tmeta, -tpool, -real */
                if (n + 1 >= size)
                        return false;
                lv[n++] = *device;
        }
        lv[n] = '\0';
        return n > 0;
}

int dm_each(const char *vg, const char *vg_uuid, DmFn fn, void *userdata, struct storaged_error *err)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        const struct dm_names *names;
        int r = 0;

        dm_be_silent();
        t = dm_task_create(DM_DEVICE_LIST);
        if (!t || !dm_task_run(t) || !(names = dm_task_get_names(t)))
                return error_set(
                        err, -EIO,
                        MSG(CANNOT_LIST_DEVICES_DEVICE_MAPPER,
                            "cannot list the devices of device-mapper (volume group %s): %s"),
                        vg, t && dm_task_get_errno(t) ? strerror(dm_task_get_errno(t)) : MSG(NO_ANSWER, "no answer"));
        if (!names->dev)
                return 0;
        for (;;) {
                char lv[128];
                const char *lv_uuid;
                DmDevice d;

                if (split_name(vg, names->name, lv, sizeof(lv))) {
                        r = dm_lookup(vg, lv, &d, err);
                        if (r == 0 && d.exists && dm_is_of_vg(&d, vg_uuid, &lv_uuid))
                                r = fn(userdata, lv, &d);
                        if (r != 0)
                                return r;
                }
                if (!names->next)
                        return 0;
                names = (const struct dm_names *) ((const char *) names + names->next);
        }
}

/* --- where it is written to: a region of dm-stats, which survives new tables and ends with the device */

__attribute__((format(printf, 4, 5))) static int send_message(const char *vg, const char *lv, char **ret,
                                                              const char *fmt, ...)
{
        AUTO(dm_task_destroyp) struct dm_task *t = NULL;
        char message[128];
        va_list ap;
        int r = task_new(DM_DEVICE_TARGET_MSG, vg, lv, &t);

        va_start(ap, fmt);
        (void) vsnprintf(message, sizeof(message), fmt, ap);
        va_end(ap);
        if (r < 0)
                return r;
        if (!dm_task_set_message(t, message) || !dm_task_run(t))
                return -EIO;
        return ret && !(*ret = strdup(dm_task_get_message_response(t) ?: "")) ? -ENOMEM : 0;
}

/* Returns the number of our region. */
static int find_trace(const char *vg, const char *lv)
{
        AUTO(freep) char *list = NULL;
        int r = send_message(vg, lv, &list, "@stats_list " TRACE_OWNER);

        if (r < 0)
                return r;
        return list && list[0] ? (int) strtol(list, NULL, 10) : -ENODATA;
}

int dm_trace_writes(const char *vg, const char *lv, uint64_t bytes)
{
        int r = find_trace(vg, lv);

        if (r >= 0)
                r = send_message(vg, lv, NULL, "@stats_delete %d", r);
        if (r < 0 && r != -ENODATA)
                return r;
        return send_message(vg, lv, NULL, "@stats_create 0+%" PRIu64 " /%d " TRACE_OWNER, bytes / 512 * TRACE_REACH,
                            TRACE_AREAS);
}

/* Each area has a line: START+SECTORS, and then the counters of /proc/diskstats, of which the fifth has the writes. */
int dm_get_write_end(const char *vg, const char *lv, uint64_t bytes, uint64_t *ret)
{
        AUTO(freep) char *areas = NULL;
        uint64_t reach = 0, end = 0;
        int r = find_trace(vg, lv);

        if (r >= 0)
                r = send_message(vg, lv, &areas, "@stats_print %d", r);
        if (r < 0)
                return r;
        for (char *rest = areas, *at; (at = strsep(&rest, "\n")) && at[0];) {
                uint64_t fields[7];

                for (size_t i = 0; i < 7; i++)
                        fields[i] = strtoull(at, &at, 10);
                reach = (fields[0] + fields[1]) * 512;
                if (fields[6] > 0)
                        end = reach;
        }
        if (reach < bytes)
                return -ENODATA;
        *ret = MIN(end, bytes);
        return 0;
}

/* --- who has it open */

typedef struct OpenerSearch {
        DmOpenerFn fn;
        void *userdata;
        char device[32];
        pid_t last; /* a process is reported once */
} OpenerSearch;

static int report_opener(void *search, const OpenFile *file)
{
        char path[64], name[64] = "", what[128];
        AUTO(fclosep) FILE *f = NULL;
        OpenerSearch *s = search;

        if (file->pid == s->last || strcmp(file->path, s->device) != 0)
                return 0;
        s->last = file->pid;
        (void) snprintf(path, sizeof(path), "/proc/%d/comm", file->pid);
        f = fopen(path, "re");
        if (f && fgets(name, sizeof(name), f))
                name[strcspn(name, "\n")] = '\0';
        (void) snprintf(what, sizeof(what), MSG(PROCESS_WITH_NAME, "process %d (%s)"), file->pid,
                        name[0] ? name : "gone");
        return s->fn(s->userdata, what);
}

static int each_holder_device(unsigned minor, DmOpenerFn fn, void *userdata)
{
        char path[64], what[128];
        AUTO(closedirp) DIR *d = NULL;
        const struct dirent *e;
        int r = 0;

        (void) snprintf(path, sizeof(path), "/sys/block/dm-%u/holders", minor);
        d = opendir(path);
        while (r == 0 && d && (e = readdir(d))) {
                if (e->d_name[0] == '.')
                        continue;
                (void) snprintf(what, sizeof(what), "device %.60s", e->d_name);
                r = fn(userdata, what);
        }
        return r;
}

int dm_each_opener(unsigned minor, DmOpenerFn fn, void *userdata)
{
        OpenerSearch s = { fn, userdata };

        (void) snprintf(s.device, sizeof(s.device), "/dev/dm-%u", minor);
        return each_holder_device(minor, fn, userdata) ?: procfs_each_file(report_opener, &s);
}
