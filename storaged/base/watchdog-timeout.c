/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sets a watchdog's timeout, and makes sure that it does not act earlier. Some drivers panic before the timeout; hpwdt
 * by default does so 9 s early. That could reset a healthy node, which may leave its watchdog unfed for nearly the
 * whole timeout, for example when another node fails.
 */
#include "base/watchdog-timeout.h"

#include <errno.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/message.h"

static int get_pretimeout(int fd)
{
        int seconds = 0;

        return ioctl(fd, WDIOC_GETPRETIMEOUT, &seconds) < 0 ? 0 : seconds;
}

int watchdog_timeout_set(int fd, const char *path, unsigned *timeout_s, struct storaged_error *err)
{
        int timeout = (int) *timeout_s, none = 0;

        if (get_pretimeout(fd) > 0 && (ioctl(fd, WDIOC_SETPRETIMEOUT, &none) < 0 || get_pretimeout(fd) > 0))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_TURN_OFF_PRETIMEOUT,
                                     "can't turn off the pretimeout of %d s of the watchdog %s: load its driver "
                                     "without one, or name another watchdog with `pvesm fencing set --watchdog`"),
                                 get_pretimeout(fd), path);
        if (ioctl(fd, WDIOC_SETTIMEOUT, &timeout) < 0)
                return error_set(
                        err, -errno,
                        MSG(CANNOT_SET_TIMEOUT_OF_WATCHDOG, "can't set the timeout of the watchdog %s to %u s: %m"),
                        path, *timeout_s);
        *timeout_s = (unsigned) timeout;
        return 0;
}

int watchdog_timeout_stop(int fd)
{
        int option = WDIOS_DISABLECARD;

        /*
         * Detect a driver that can't be stopped (nowayout) with the ioctl, because writing the magic character 'V'
         * succeeds even with such a driver.
         */
        if (ioctl(fd, WDIOC_SETOPTIONS, &option) < 0 && errno == EBUSY)
                return -EBUSY;
        return write(fd, "V", 1) < 0 ? -errno : 0;
}
