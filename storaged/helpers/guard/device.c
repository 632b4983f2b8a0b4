/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guard/device.h"

#include <fcntl.h>
#include <stdbool.h>

#include <storaged/cleanup.h>
#include <systemd/sd-daemon.h>

#include "base/message.h"
#include "base/try.h"
#include "base/watchdog-timeout.h"

int device_find(void)
{
        return sd_listen_fds(true) == 1 ? SD_LISTEN_FDS_START : -EBADF;
}

int device_open(int *fd, const char *path, int *passed, struct storaged_error *err)
{
        if (*fd >= 0)
                return 0;
        *fd = *passed >= 0 ? TAKE_FD(*passed) : open(path, O_WRONLY | O_CLOEXEC | O_NONBLOCK);
        if (*fd < 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_OPEN_WATCHDOG_NAME_ANOTHER,
                                     "can't open the watchdog %s: %m; name an unused "
                                     "one with `pvesm fencing set --watchdog`"),
                                 path);
        (void) sd_pid_notify_with_fds(0, false, "FDSTORE=1\nFDNAME=watchdog\nFDPOLL=0", fd, 1);
        return 0;
}

int device_arm(int *fd, const char *path, int *passed, unsigned *timeout_s, struct storaged_error *err)
{
        TRY(device_open(fd, path, passed, err));
        return watchdog_timeout_set(*fd, path, timeout_s, err);
}

/*
 * Feeds the watchdog with a write. Unlike WDIOC_KEEPALIVE, a write also cancels a magic character 'V' from the device's
 * previous owner, with which closing the device would stop the watchdog.
 */
int device_feed(int fd)
{
        return write(fd, "k", 1) < 0 ? -errno : 0;
}

void device_disarm(int *fd)
{
        if (*fd >= 0 && watchdog_timeout_stop(*fd) >= 0)
                device_close(fd);
}

void device_close(int *fd)
{
        if (*fd >= 0)
                (void) sd_notify(false, "FDSTOREREMOVE=1\nFDNAME=watchdog");
        closep(fd);
}
