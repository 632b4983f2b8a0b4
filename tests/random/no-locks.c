/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library for LD_PRELOAD that disables QEMU's image locks: each attempt to lock succeeds, but locks nothing. The
 * nodes of a test share one kernel, so the locks would protect a disk from a second node. They give no such protection
 * on a SAN, on NFS with `nolock`, or under Proxmox VE.
 */
#include <fcntl.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

int fcntl64(int fd, int command, ...)
{
        va_list ap;
        struct flock *argument;

        va_start(ap, command);
        argument = va_arg(ap, struct flock *);
        va_end(ap);
        if (command == F_OFD_GETLK)
                argument->l_type = F_UNLCK;
        if (command == F_OFD_GETLK || command == F_OFD_SETLK)
                return 0;
        return (int) syscall(SYS_fcntl, fd, command, argument);
}
