/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For LD_PRELOAD: shifts the time of day by the seconds in the file $CLOCK_WRONG_BY. A change of that file takes effect
 * at once, as when the clock is set. The other clocks stay correct.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *t);
int gettimeofday(struct timeval *restrict t, void *restrict zone);

static time_t wrong_by(void)
{
        const char *path = getenv("CLOCK_WRONG_BY");
        char text[32] = "";
        int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);

        if (fd >= 0)
                (void) close(fd);
        return n > 0 ? atol(text) : 0;
}

int clock_gettime(clockid_t clock, struct timespec *t)
{
        int r = (int) syscall(SYS_clock_gettime, clock, t);

        if (r == 0 && clock == CLOCK_REALTIME)
                t->tv_sec += wrong_by();
        return r;
}

time_t time(time_t *ret)
{
        struct timespec t;

        (void) clock_gettime(CLOCK_REALTIME, &t);
        if (ret)
                *ret = t.tv_sec;
        return t.tv_sec;
}

int gettimeofday(struct timeval *restrict t, void *restrict zone)
{
        struct timespec now;

        (void) zone;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        t->tv_sec = now.tv_sec;
        t->tv_usec = now.tv_nsec / 1000;
        return 0;
}
