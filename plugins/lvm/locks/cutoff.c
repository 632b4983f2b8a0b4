/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When the storage or its leases are lost, this node must stop writing to the volume group before others take over or
 * the watchdog resets it. So the device-mapper table of each volume, even of open ones, is replaced by one that fails
 * all I/O.
 *
 * Replacing a table waits for pending I/O, which a multipath map without paths keeps as long as queueing is on. So we
 * first turn off queueing in the multipath maps below. A child process keeps it off until we are done, because with
 * `no_path_retry queue` multipathd turns it on again at every path check. (multipathd's own `disablequeueing map` would
 * stay in effect if we died before undoing it.) Finally we restore queueing for maps that have a path; for the others
 * multipathd does so when a path returns.
 *
 * The volume with sanlock's leases is not cut off: sanlock must write there that this node has left.
 */
#include "lvm/locks/cutoff.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <libdevmapper.h>

#include <storaged/cleanup.h>

#include "common-lvm/dm.h"

#define MAPS_MAX 256u /* maximum number of LUNs in a volume group */
#define QUEUES "queue_if_no_path"
#define FAILS "fail_if_no_path"
#define AGAIN_MSEC 100

DEFINE_CLEANUP(struct dm_task *, dm_task_destroy)

typedef struct Map {
        uint32_t major, minor;
} Map;

typedef struct CutOff {
        const char *vg;
        CutOffFn fn;
        void *userdata;
        struct storaged_error *err; /* the first error */
        int r;
        Map maps[MAPS_MAX];
        size_t n_maps;
} CutOff;

static struct dm_task *map_task(int type, const Map *m)
{
        AUTO(dm_task_destroyp) struct dm_task *t = dm_task_create(type);

        return t && dm_task_set_major(t, (int) m->major) && dm_task_set_minor(t, (int) m->minor) ? TAKE(t) : NULL;
}

/* Whether this is a multipath map for whose table, or state, `has` is true. */
static bool map_says(const Map *m, int type, bool (*has)(const char *params))
{
        AUTO(dm_task_destroyp) struct dm_task *t = map_task(type, m);
        char *target = NULL, *params = NULL;
        uint64_t start, length;

        if (!t || !dm_task_run(t))
                return false;
        (void) dm_get_next_target(t, NULL, &start, &length, &target, &params);
        return target && params && strcmp(target, "multipath") == 0 && has(params);
}

static bool has_queueing(const char *table)
{
        return strstr(table, QUEUES) != NULL;
}

/*
 * In the state, each path is MAJOR:MINOR followed by A (active) or F (failed); see multipath_status in the kernel's
 * dm-mpath.c.
 */
static bool has_path(const char *state)
{
        unsigned major, minor;
        char how;

        for (const char *p = state; p; p = strchr(p, ' ')) {
                p += *p == ' ';
                if (sscanf(p, "%u:%u %c", &major, &minor, &how) == 3 && how == 'A')
                        return true;
        }
        return false;
}

static void map_tell(const Map *m, const char *message)
{
        AUTO(dm_task_destroyp) struct dm_task *t = map_task(DM_DEVICE_TARGET_MSG, m);

        if (t && dm_task_set_sector(t, 0) && dm_task_set_message(t, message))
                (void) dm_task_run(t); /* may fail if the map was removed meanwhile */
}

static void add_map(CutOff *c, Map m)
{
        for (size_t i = 0; i < c->n_maps; i++)
                if (c->maps[i].major == m.major && c->maps[i].minor == m.minor)
                        return;
        if (c->n_maps == MAPS_MAX || !map_says(&m, DM_DEVICE_TABLE, has_queueing))
                return;
        c->maps[c->n_maps++] = m;
        map_tell(&m, FAILS);
}

/* A partition, LUKS or a layer of LVM may lie in between. */
static void add_maps_below(CutOff *c, Map above)
{
        AUTO(dm_task_destroyp) struct dm_task *t = map_task(DM_DEVICE_DEPS, &above);
        const struct dm_deps *deps = t && dm_task_run(t) ? dm_task_get_deps(t) : NULL;
        struct dm_info info;

        if (!deps || !dm_task_get_info(t, &info) || !info.exists)
                return;
        for (uint32_t i = 0; i < deps->count; i++) {
                uint64_t device = deps->device[i];
                Map m = { .major = (uint32_t) (device >> 8 & 0xfff),
                          .minor = (uint32_t) ((device & 0xff) | (device >> 12 & 0xfff00)) };

                if (m.major != above.major) /* a disk */
                        continue;
                add_map(c, m);
                add_maps_below(c, m);
        }
}

static int stop_queueing(void *userdata, const char *lv, const DmDevice *d)
{
        (void) lv;
        add_maps_below(userdata, (Map) { .major = d->major, .minor = d->minor });
        return 0;
}

/*
 * Starts the child, which exits with this process or by end_failing(). -1: failed; then queueing was turned off only
 * once.
 */
static pid_t keep_failing(const CutOff *c)
{
        pid_t self = getpid(), pid = c->n_maps > 0 ? fork() : -1;

        if (pid != 0)
                return pid;
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (getppid() == self) {
                for (size_t i = 0; i < c->n_maps; i++)
                        map_tell(&c->maps[i], FAILS);
                (void) poll(NULL, 0, AGAIN_MSEC);
        }
        _exit(EXIT_SUCCESS);
}

static void end_failing(pid_t pid)
{
        if (pid <= 0)
                return;
        (void) kill(pid, SIGKILL);
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
                ;
}

static int cut_off_one(void *userdata, const char *lv, const DmDevice *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        CutOff *c = userdata;
        int r;

        if (d->is_error || strcmp(lv, LVMLOCK) == 0)
                return 0;
        r = dm_make_error(c->vg, lv, &err);
        if (r < 0 && c->r == 0) {
                c->r = r;
                *c->err = err;
        }
        c->fn(c->userdata, lv, &err);
        return 0;
}

int cut_off(const char *vg, CutOffFn fn, void *userdata, struct storaged_error *err)
{
        CutOff c = { .vg = vg, .fn = fn, .userdata = userdata, .err = err };
        int r = dm_each(vg, "", stop_queueing, &c, err);
        pid_t failing = r == 0 ? keep_failing(&c) : -1;

        if (r == 0)
                r = dm_each(vg, "", cut_off_one, &c, err);
        end_failing(failing);
        for (size_t i = 0; i < c.n_maps; i++)
                if (map_says(&c.maps[i], DM_DEVICE_STATUS, has_path))
                        map_tell(&c.maps[i], QUEUES);
        return r < 0 ? r : c.r;
}
