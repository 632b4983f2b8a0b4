/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library for LD_PRELOAD that makes a plain file act as a watchdog device. The file grows by one byte whenever the
 * watchdog is fed.
 *
 * The file's mode bits control the device. If the file is executable, the device has a pretimeout. The sticky bit means
 * that the pretimeout can't be turned off. The set-user-ID bit means that another program has the device open. The
 * set-group-ID bit means that the driver has nowayout.
 */
#include <errno.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int ioctl(int fd, unsigned long request, ...)
{
        va_list ap;
        struct stat st;
        int *argument;

        if (request == WDIOC_SETTIMEOUT && fstat(fd, &st) == 0 && st.st_mode & S_ISUID) {
                errno = EBUSY;
                return -1;
        }
        if (request == WDIOC_SETOPTIONS && fstat(fd, &st) == 0 && st.st_mode & S_ISGID) {
                errno = EBUSY;
                return -1;
        }
        /* This ioctl follows each open, so use it to seek to the end of the file, which then keeps growing. */
        if (request == WDIOC_SETTIMEOUT)
                return lseek(fd, 0, SEEK_END) < 0 ? -1 : 0;
        if (request == WDIOC_KEEPALIVE)
                return (int) write(fd, "k", 1) - 1;
        va_start(ap, request);
        argument = va_arg(ap, int *);
        va_end(ap);
        if (request == WDIOC_GETPRETIMEOUT && fstat(fd, &st) == 0) {
                *argument = st.st_mode & S_IXUSR ? 9 : 0;
                return 0;
        }
        if (request == WDIOC_SETPRETIMEOUT && fstat(fd, &st) == 0 && !(st.st_mode & S_ISVTX))
                return fchmod(fd, *argument > 0 ? 0700 : 0600);
        return (int) syscall(SYS_ioctl, fd, request, argument);
}
