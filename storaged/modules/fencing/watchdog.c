/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel's watchdog API. The device keeps running when it is closed, as by a crash, unless 'V' was written last. */
#include "modules/fencing/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "base/watchdog-timeout.h"
#include "cluster/membership.h"
#include "modules/fencing/idle-watchdog.h"
#include "modules/fencing/rules.h"

#define FEED_USEC USEC_PER_SEC

struct Watchdog {
        Core *core;
        char *device;
        int fd;
        sd_event_source *timer;
        unsigned timeout_s, set_timeout_s; /* as configured, and as the driver has rounded it */
        uint64_t armed_usec, files_usec;
        bool is_fenced, is_starving;
};

static int on_timer(sd_event_source *timer, uint64_t usec, void *userdata)
{
        Watchdog *w = userdata;
        uint64_t quorum_check_usec = membership_get_quorum_check_usec(w->core->members), now = now_usec();
        const char *why = fencing_judge_watchdog(&(WatchdogFacts) {
                .timeout_s = w->timeout_s,
                .is_fenced = w->is_fenced,
                .is_majority = membership_is_majority(w->core->members),
                .quorum_check_age_usec = now - (quorum_check_usec > w->armed_usec ? quorum_check_usec : w->armed_usec),
                .files_age_usec = now - w->files_usec });
        bool is_starving = why != NULL;

        (void) usec;
        if (is_starving && !w->is_starving)
                log_error("this node %s: if that lasts, the watchdog will reset it", why);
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
        int r;
        uint64_t now = now_usec();

        if (w)
                *w = (Watchdog) { .core = c,
                                  .device = xstrdup(device),
                                  .fd = -EBADF,
                                  .timeout_s = timeout_s,
                                  .armed_usec = now,
                                  .files_usec = now };
        if (!w || !w->device)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        path = xasprintf("%s%s", c->paths.root, device);
        w->fd = open(path, O_WRONLY | O_CLOEXEC | O_NONBLOCK);
        if (w->fd < 0)
                return error_set(
                        err, -errno,
                        MSG(CANNOT_OPEN_WATCHDOG_NAME_ANOTHER,
                            "can't open the watchdog %s: %m; name an unused one with `pvesm fencing set --watchdog`"),
                        path);
        TRY(watchdog_timeout_set(w->fd, path, &timeout_s, err));
        /* Check the timeout that the driver has actually set, because it may have rounded the value up. */
        if (timeout_s > c->gone_after_s)
                return error_set(err, -ERANGE,
                                 MSG(WATCHDOG_TAKES_MORE_THAN_GONE,
                                     "the watchdog %s takes %u s, more than --gone-after: lower watchdog-timeout"),
                                 path, timeout_s);
        w->set_timeout_s = timeout_s;
        r = sd_event_add_time_relative(c->event, &w->timer, CLOCK_MONOTONIC, FEED_USEC, 0, on_timer, w);
        if (r >= 0)
                r = sd_event_source_set_enabled(w->timer, SD_EVENT_ON);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_TIMER_WATCHDOG, "can't create a timer for the watchdog: %s"),
                                 strerror(-r));
        log_info("the watchdog %s is armed with %u s", path, timeout_s);
        membership_request_quorum_check(c->members, true);
        *ret = TAKE(w);
        return 0;
}

Watchdog *watchdog_free(Watchdog *w)
{
        if (!w)
                return NULL;
        if (w->fd >= 0 && !w->is_fenced && watchdog_timeout_stop(w->fd) < 0)
                idle_watchdog_record(w->core, w->device);
        closep(&w->fd);
        membership_request_quorum_check(w->core->members, false);
        (void) sd_event_source_disable_unref(w->timer);
        free(w->device);
        free(w);
        return NULL;
}

int watchdog_get_fd(const Watchdog *w)
{
        return w->fd;
}

unsigned watchdog_get_timeout(const Watchdog *w)
{
        return w->set_timeout_s;
}

Watchdog *watchdog_leave(Watchdog *w)
{
        if (w)
                closep(&w->fd);
        return watchdog_free(w);
}

void watchdog_set_fenced(Watchdog *w, bool is_fenced)
{
        w->is_fenced = is_fenced;
}

void watchdog_note_files(Watchdog *w)
{
        w->files_usec = now_usec();
}
