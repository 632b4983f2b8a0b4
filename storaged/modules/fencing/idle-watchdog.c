/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feeds a watchdog that can't be stopped. Only the device from idle_watchdog_record() is fed, because any other running
 * watchdog may be about to reset this node for a good reason.
 */
#include "modules/fencing/idle-watchdog.h"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "base/watchdog-timeout.h"
#include "core/job/record.h"
#include "modules/fencing/record-kinds.h"

#define FEED_USEC USEC_PER_SEC

static int on_timer(sd_event_source *timer, uint64_t usec, void *userdata)
{
        const IdleWatchdog *w = userdata;

        (void) usec;
        if (ioctl(w->fd, WDIOC_KEEPALIVE, 0) < 0)
                log_error("can't feed the watchdog %s: %s", w->device, strerror(errno));
        return sd_event_source_set_time(timer, now_usec() + FEED_USEC);
}

void idle_watchdog_record(const Core *c, const char *device)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (record_store_text(&c->paths, &idle_watchdog_record_kind, NULL, device, NULL, &err) < 0)
                log_error("the watchdog %s may reset this node: %s", device, err.text);
}

static int stop_or_feed(IdleWatchdog *w, Core *c)
{
        AUTO(freep) char *path = NULL;

        path = xasprintf("%s%s", c->paths.root, w->device);
        w->fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK);
        if (w->fd < 0 && errno != EBUSY && errno != ENOENT)
                return -errno;
        /* The device needs no feeding if another program has it open, if it is gone, or if it can be stopped. */
        if (w->fd < 0 || watchdog_timeout_stop(w->fd) >= 0) {
                idle_watchdog_hand_over(w, c);
                return 0;
        }
        TRY(sd_event_add_time_relative(c->event, &w->timer, CLOCK_MONOTONIC, 0, 0, on_timer, w));
        log_warning("the driver of the watchdog %s has nowayout: keep storaged running until this node reboots", path);
        return sd_event_source_set_enabled(w->timer, SD_EVENT_ON);
}

void idle_watchdog_adopt(IdleWatchdog *w, Core *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r;

        if (w->device)
                return;
        if (record_load_text(&c->paths, &idle_watchdog_record_kind, NULL, &w->device, &err) < 0)
                log_error("%s", err.text);
        if (!w->device)
                return;
        r = stop_or_feed(w, c);
        if (r < 0) {
                log_error("can't stop or feed the watchdog %s: %s", w->device, strerror(-r));
                idle_watchdog_deinit(w);
        }
}

void idle_watchdog_hand_over(IdleWatchdog *w, const Core *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (record_remove(&c->paths, &idle_watchdog_record_kind, NULL, NULL, &err) < 0)
                log_error("%s", err.text);
        idle_watchdog_deinit(w);
}

void idle_watchdog_deinit(IdleWatchdog *w)
{
        (void) sd_event_source_disable_unref(w->timer);
        closep(&w->fd);
        free(w->device);
        *w = IDLE_WATCHDOG_INIT;
}
