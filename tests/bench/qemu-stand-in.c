/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stands in for a running QEMU in many_guests_figures.py, because 5000 real ones don't fit into a machine's memory.
 *
 *      qemu-system-stand-in -qmp unix:SOCKET,server=on,wait=off -drive file=PATH...
 *
 * The program keeps its disks open, if they exist, and answers the QMP commands with which storaged lists a guest.
 */
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int listen_at(const char *option)
{
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        int fd = socket(AF_UNIX, SOCK_STREAM, 0);

        if (sscanf(option, "unix:%107[^,]", address.sun_path) != 1)
                errx(1, "invalid monitor '%s'", option);
        if (fd < 0 || bind(fd, (struct sockaddr *) &address, sizeof(address)) < 0 || listen(fd, 16) < 0)
                err(1, "%s", address.sun_path);
        return fd;
}

static void describe_disk(FILE *blocks, unsigned index, const char *path)
{
        (void) fprintf(blocks,
                       "%s{\"device\": \"drive-scsi%u\", \"io-status\": \"ok\", \"inserted\": {\"file\": \"%s\", "
                       "\"drv\": \"raw\", \"node-name\": \"disk%u\", \"image\": {\"virtual-size\": 1048576}}}",
                       index > 0 ? ", " : "", index, path, index);
}

/* Answers one client. storaged sends each command in one piece, and waits for its answer. */
static void serve(int fd, const char *blocks)
{
        char command[4096];
        ssize_t n;

        (void) dprintf(fd, "{\"QMP\": {}}\n");
        while ((n = read(fd, command, sizeof(command) - 1)) > 0) {
                const char *member;
                char id[64] = "";

                command[n] = '\0';
                member = strstr(command, "\"id\":");
                if (member)
                        (void) sscanf(member, "\"id\":\"%63[^\"]", id);
                if (strstr(command, "\"query-block\""))
                        (void) dprintf(fd, "{\"id\": \"%s\", \"return\": [%s]}\n", id, blocks);
                else if (strstr(command, "\"query-status\""))
                        (void) dprintf(fd, "{\"id\": \"%s\", \"return\": {\"status\": \"running\"}}\n", id);
                else if (strstr(command, "\"qmp_capabilities\""))
                        (void) dprintf(fd, "{\"id\": \"%s\", \"return\": {}}\n", id);
                else
                        (void) dprintf(fd, "{\"id\": \"%s\", \"error\": {\"desc\": \"unknown command\"}}\n", id);
        }
}

int main(int argc, char **argv)
{
        char *blocks = NULL;
        size_t size = 0;
        FILE *text = open_memstream(&blocks, &size);
        unsigned n_disks = 0;
        int monitor = -1;

        if (!text)
                err(1, "open_memstream");
        for (int i = 1; i + 1 < argc; i += 2) {
                const char *value = argv[i + 1];

                if (strcmp(argv[i], "-qmp") == 0) {
                        monitor = listen_at(value);
                } else if (strcmp(argv[i], "-drive") == 0) {
                        (void) open(value + strlen("file="), O_RDWR);
                        describe_disk(text, n_disks++, value + strlen("file="));
                }
        }
        (void) fclose(text);
        (void) signal(SIGPIPE, SIG_IGN);
        for (;;) {
                int client = accept(monitor, NULL, NULL);

                if (client < 0)
                        err(1, "accept");
                serve(client, blocks);
                (void) close(client);
        }
}
