/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library that is preloaded into User-Mode Linux, so that it runs on processors with AMX.
 *
 * Before 6.13, User-Mode Linux has a buffer of fixed size for a process's vector registers. The host accepts only its
 * own size, which is larger with AMX, so init dies at once. This library pads the buffer with zeroes. That is safe
 * because AMX's tile registers come last in the buffer, and are never used here.
 */
#include <cpuid.h>
#include <elf.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* One static buffer is enough, because only one thread of User-Mode Linux traces processes. */
static char padded[64 << 10];
static unsigned host_size;

__attribute__((constructor)) static void measure(void)
{
        unsigned a, c, d;

        (void) __get_cpuid_count(0xd, 0, &a, &host_size, &c, &d);
}

long ptrace(enum __ptrace_request request, ...)
{
        struct iovec whole = { padded, host_size };
        void *address, *data;
        va_list ap;
        long word;
        pid_t pid;

        va_start(ap, request);
        pid = va_arg(ap, pid_t);
        address = va_arg(ap, void *);
        data = va_arg(ap, void *);
        va_end(ap);
        if (request == PTRACE_SETREGSET && (long) address == NT_X86_XSTATE) {
                const struct iovec *given = data;

                if (given->iov_len < host_size && host_size <= sizeof(padded)) {
                        memcpy(padded, given->iov_base, given->iov_len);
                        data = &whole;
                }
        }
        if (request != PTRACE_PEEKTEXT && request != PTRACE_PEEKDATA && request != PTRACE_PEEKUSER)
                return syscall(SYS_ptrace, request, pid, address, data);
        if (syscall(SYS_ptrace, request, pid, address, &word) < 0)
                return -1;
        errno = 0; /* clear errno as the C library does, because -1 may be a valid result */
        return word;
}
