/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the programs that write to thin disks without being guests, such as qemu-img and qemu-nbd. They fail at the
 * end of the device, and may fill its free space in a second or two. So the search for them begins when the device is
 * opened, and not only when the kernel's counters show I/O. Those counters still find a program that opens the device
 * through another node, as in a container.
 */
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/sysmacros.h>

#include "base/log.h"
#include "base/alloc.h"
#include "host/guest-process.h"
#include "core/config/config.h"
#include "core/storage/storage.h"
#include "modules/thin/module-state.h"
#include "modules/thin/temp-extension.h"
#include "modules/thin/watch.h"

#define SHORTAGE_USEC (3600 * USEC_PER_SEC)
/* A script that runs one process for each chunk of its data counts as one writer, whose process id is made up. */
#define SCRIPT_CLOSES 3
#define SCRIPT_PID INT_MAX
#define LINGER_USEC (3 * USEC_PER_SEC)

/* The disk stays watched for a moment if its writer may continue, or may have failed at the device's end. */
static void note_close(Core *c, ThinDisk *d)
{
        d->n_closes = MIN(d->n_closes + 1, SCRIPT_CLOSES);
        if (d->n_closes == SCRIPT_CLOSES || d->is_short)
                d->writer_until_usec = now_usec() + LINGER_USEC;
        d->was_closed = true;
        temp_extension_return_soon(c);
}

static bool is_lingering(const ThinDisk *d)
{
        return !d->guest && now_usec() < d->writer_until_usec;
}

static void note_event(Core *c, const struct inotify_event *e)
{
        VEC_EACH (d, &thin_module_state(c)->watch->disks) {
                if (d->inotify_watch != e->wd)
                        continue;
                const bool is_closed = e->mask & IN_CLOSE_WRITE;
                const bool is_unused = !d->guest && d->writer.pid == 0;

                if (e->mask & IN_IGNORED)
                        d->inotify_watch = 0;
                else if (is_closed || is_unused)
                        thin_search_soon(c);
                if (is_closed && !d->guest)
                        note_close(c, d);
        }
}

static int on_opens(sd_event_source *source, int fd, uint32_t events, void *core)
{
        struct inotify_event batch[256]; /* the events of a watch on a file have no names, so they have one size */
        const ssize_t n_bytes = read(fd, batch, sizeof(batch));

        (void) source, (void) events;
        for (ssize_t i = 0; i < n_bytes / (ssize_t) sizeof(batch[0]); i++)
                note_event(core, &batch[i]);
        return 0;
}

static int open_inotify(Core *c, ThinWatch *w)
{
        AUTO(closep) int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

        if (fd < 0)
                return -errno;
        const int r = sd_event_add_io(c->event, &w->opens, fd, EPOLLIN, on_opens, c);
        if (r < 0)
                return r;
        TAKE_FD(fd);
        return sd_event_source_set_io_fd_own(w->opens, true);
}

void thin_watch_opens(Core *c)
{
        ThinWatch *w = thin_module_state(c)->watch;
        const int r = w->opens ? 0 : open_inotify(c, w);

        if (r < 0) {
                log_debug("can't watch who opens thin disks: %s", strerror(-r));
                return;
        }
        VEC_EACH (d, &w->disks) {
                char path[32];

                if (d->inotify_watch > 0)
                        continue;
                (void) snprintf(path, sizeof(path), "/dev/dm-%u", minor(d->device));
                const int watch =
                        inotify_add_watch(sd_event_source_get_io_fd(w->opens), path, IN_OPEN | IN_CLOSE_WRITE);
                d->inotify_watch = watch > 0 ? watch : 0;
        }
}

void thin_assign_writer(Core *c, ThinDisk *d, json_object *row)
{
        pid_t pid = (pid_t) json_get_int(row, "pid", 0);

        if (d->guest)
                d->n_closes = 0;
        if (pid == 0 && is_lingering(d))
                pid = d->writer.pid ?: SCRIPT_PID;
        if (pid == d->writer.pid)
                return;
        if (pid == 0 || d->writer.pid == 0) {
                thin_reset_disk(d);
                d->is_short = false;
        }
        d->writer.pid = pid;
        (void) snprintf(d->writer.name, sizeof(d->writer.name), "%s", json_get_string(row, "name") ?: "a program");
        d->fill.is_blind = d->is_written = pid > 0;
        d->was_closed = pid == 0;
        if (d->was_closed)
                temp_extension_return_soon(c);
}

static bool has_task_loan(const Core *c, const ThinDisk *d)
{
        VEC_EACH (volid, &thin_module_state(c)->task_loans)
                if (str_eq(str_skip(str_skip(*volid, d->storage->id) ?: "", ":"), d->volname))
                        return true;
        return false;
}

static void note_shortage(ThinWatch *w, const ThinDisk *d)
{
        ThinShortage fresh = { .storage = d->storage, .writer = d->writer, .end_usec = now_usec() + SHORTAGE_USEC };

        (void) snprintf(fresh.volname, sizeof(fresh.volname), "%s", d->volname);
        VEC_EACH (old, &w->shortages) {
                const bool is_same = old->storage == d->storage && str_eq(old->volname, d->volname);

                if (is_same) {
                        *old = fresh;
                        return;
                }
        }
        VEC_APPEND(&w->shortages, fresh);
}

static uint64_t get_free_bytes(Core *c, const ThinStorage *s)
{
        const StorageConfig *config = config_find(c->config, s->id);

        return config ? storage_get_status(c, config)->avail_bytes : 0;
}

void thin_plan_loan(Core *c, ThinDisk *d)
{
        AUTO(freep) char *started = NULL;
        const bool cannot_wait = d->writer.pid > 0 || (d->guest && has_task_loan(c, d));

        if (cannot_wait != d->fill.cannot_wait)
                d->fill.begin = d->fill.short_room = 0;
        d->fill.cannot_wait = cannot_wait;
        if (cannot_wait)
                d->storage->pace.free_bytes = get_free_bytes(c, d->storage);
        if (cannot_wait && d->fill.begin == 0)
                d->fill.begin = d->fill.end;
        if (d->writer.pid == 0)
                return;
        if (d->is_short && d->fill.end + d->storage->pace.step / 4 > d->fill.size)
                note_shortage(thin_module_state(c)->watch, d);
        if (!is_lingering(d) && guest_process_get_start(d->writer.pid, &started) == -ESRCH)
                thin_search_soon(c);
}

static ThinDisk *find_by_name(const Core *c, const char *storage, const char *volname)
{
        const ThinWatch *w = thin_module_state(c)->watch;

        if (!w)
                return NULL;
        VEC_EACH (d, &w->disks)
                if (str_eq(d->storage->id, storage) && str_eq(d->volname, volid_get_file_name(volname)))
                        return d;
        return NULL;
}

enum thin_writing thin_get_writing(const Core *c, const char *storage, const char *volname)
{
        const ThinDisk *d = find_by_name(c, storage, volname);

        if (d && d->writer.pid > 0)
                return THIN_WRITER_OPEN;
        return d && d->was_closed ? THIN_WRITER_CLOSED : THIN_WRITER_NONE;
}

void thin_expect_writer(Core *c, const char *storage, const char *volname)
{
        ThinDisk *d = find_by_name(c, storage, volname);

        if (d)
                d->was_closed = false;
}
