/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the place of libvirt's hook, and lets hook-server run it with these arguments and standard streams. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define HOOK "/run/hook"

int main(int argc, char **argv)
{
        static const int streams[] = { STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO };
        const struct sockaddr_un address = { AF_UNIX, HOOK ".sock" };
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(streams))] = "";
        struct iovec words[argc];
        struct msghdr message = {
                .msg_iov = words, .msg_iovlen = argc, .msg_control = control, .msg_controllen = sizeof(control)
        };
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);
        int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        unsigned char status = 1;

        if (connect(fd, (const struct sockaddr *) &address, sizeof(address)) < 0) { /* the server is still starting */
                execv(HOOK, argv);
                perror(HOOK);
                return 1;
        }
        for (int i = 0; i < argc; i++)
                words[i] = (struct iovec) { argv[i], strlen(argv[i]) + 1 };
        header->cmsg_len = CMSG_LEN(sizeof(streams));
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        memcpy(CMSG_DATA(header), streams, sizeof(streams));
        if (sendmsg(fd, &message, 0) < 0 || read(fd, &status, 1) != 1)
                fputs("hook-server does not answer\n", stderr);
        return status;
}
