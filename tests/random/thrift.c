/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library for LD_PRELOAD that saves Corosync and QEMU needless work, which is a quarter of the CPU time of a history.
 * Only worlds with scaled timeouts use it.
 */
#include <stdbool.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LINE_MAX_BYTES 1024

/* libqb rounds its timers down to milliseconds, and polls without a pause for the rest. */
int epoll_wait(int fd, struct epoll_event *events, int size, int timeout_ms)
{
        static _Thread_local unsigned n_empty;
        int r;

        if (timeout_ms == 0 && n_empty > 2)
                timeout_ms = 1;
        r = epoll_pwait(fd, events, size, timeout_ms, NULL);
        n_empty = r == 0 ? n_empty + 1 : 0;
        return r;
}

/* Corosync would fill more than 100 MiB of buffers that it never uses. */
int mlockall(int flags)
{
        (void) flags;
        return 0;
}

static bool is_monitor_thread(void)
{
        static _Thread_local char name[16];

        if (!name[0])
                (void) prctl(PR_GET_NAME, name);
        return strcmp(name, "IO mon_iothread") == 0;
}

/*
 * QEMU reads a monitor's commands byte by byte, with a turn of its event loop for each, and libvirt sends hundreds at a
 * start. This hands it the rest of the line. QEMU's buffer has 4096 bytes, whatever it asks for (CHR_READ_BUF_LEN).
 */
ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
        char line[LINE_MAX_BYTES], *end;
        ssize_t n;

        if (message->msg_iovlen == 1 && message->msg_iov->iov_len == 1 && is_monitor_thread()) {
                n = recv(fd, line, sizeof(line), MSG_PEEK | MSG_DONTWAIT);
                end = n > 0 ? memchr(line, '\n', n) : NULL;
                if (end)
                        message->msg_iov->iov_len = end + 1 - line;
        }
        return syscall(SYS_recvmsg, fd, message, flags);
}
