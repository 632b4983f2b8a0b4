/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel's watchdog API. The device keeps running when it is closed, as by a crash, unless 'V' was written last. */
#include "core/fencing/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/membership.h"

#define FEED_USEC USEC_PER_SEC

struct Watchdog {
        Core *core;
        int fd;
        sd_event_source *timer;
        bool is_fenced, is_starving;
};

static int on_timer(sd_event_source *timer, uint64_t usec, void *userdata)
{
        Watchdog *w = userdata;
        bool is_starving = w->is_fenced || !membership_is_quorate(w->core->members);

        (void) usec;
        if (is_starving && !w->is_starving)
                log_error("this node %s: the watchdog will reset it", w->is_fenced ? "is fenced" : "has no quorum");
        if (!is_starving && w->is_starving)
                log_warning("the watchdog is being fed again");
        w->is_starving = is_starving;
        if (!is_starving && ioctl(w->fd, WDIOC_KEEPALIVE, 0) < 0)
                log_error("can't feed the watchdog: %s", strerror(errno));
        return sd_event_source_set_time(timer, now_usec() + FEED_USEC);
}

DEFINE_CLEANUP(Watchdog *, watchdog_free)

int watchdog_new(Watchdog **ret, Core *c, const char *device, unsigned timeout_s, struct storaged_error *err)
{
        AUTO(watchdog_freep) Watchdog *w = malloc(sizeof(*w));
        AUTO(freep) char *path = NULL;
        int r, timeout = (int) timeout_s;

        if (w)
                *w = (Watchdog) { .core = c, .fd = -EBADF };
        if (!w || str_printf(&path, "%s%s", c->paths.root, device) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        w->fd = open(path, O_WRONLY | O_CLOEXEC | O_NONBLOCK);
        if (w->fd < 0)
                return error_set(err, -errno, "can't open the watchdog %s: %m; name an unused one in cluster.cfg",
                                 path);
        if (ioctl(w->fd, WDIOC_SETTIMEOUT, &timeout) < 0)
                return error_set(err, -errno, "can't set the timeout of the watchdog %s to %u s: %m", path, timeout_s);
        r = sd_event_add_time_relative(c->event, &w->timer, CLOCK_MONOTONIC, FEED_USEC, 0, on_timer, w);
        if (r >= 0)
                r = sd_event_source_set_enabled(w->timer, SD_EVENT_ON);
        if (r < 0)
                return error_set(err, r, "can't create a timer for the watchdog: %s", strerror(-r));
        log_info("the watchdog %s is armed with %d s", path, timeout);
        *ret = TAKE(w);
        return 0;
}

Watchdog *watchdog_free(Watchdog *w)
{
        if (!w)
                return NULL;
        if (w->fd >= 0 && !w->is_fenced && write(w->fd, "V", 1) != 1)
                log_error("can't disarm the watchdog: %s", strerror(errno));
        closep(&w->fd);
        (void) sd_event_source_disable_unref(w->timer);
        free(w);
        return NULL;
}

void watchdog_set_fenced(Watchdog *w, bool is_fenced)
{
        w->is_fenced = is_fenced;
}
