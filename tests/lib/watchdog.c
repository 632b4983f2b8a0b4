/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For LD_PRELOAD: a plain file serves as a watchdog device, and grows by one byte whenever it is fed. */
#include <linux/watchdog.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int ioctl(int fd, unsigned long request, ...)
{
        va_list ap;
        long argument;

        if (request == WDIOC_SETTIMEOUT) /* after each open: a watchdog that is armed again must grow, too */
                return lseek(fd, 0, SEEK_END) < 0 ? -1 : 0;
        if (request == WDIOC_KEEPALIVE)
                return (int) write(fd, "k", 1) - 1;
        va_start(ap, request);
        argument = va_arg(ap, long);
        va_end(ap);
        return (int) syscall(SYS_ioctl, fd, request, argument);
}
