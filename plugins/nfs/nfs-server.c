/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the mount options that also apply to our own connections. */
#include "nfs/nfs-server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "base/str.h"

static int parse_port(const char *key, const char *value, uint16_t *ret, STORAGED_ERR)
{
        char *end = NULL;
        unsigned long n = strtoul(value, &end, 10);

        if (value[0] < '0' || value[0] > '9' || *end || n > 65535)
                return error_set_param(
                        err, -EINVAL, "options",
                        MSG(MOUNT_OPTION_USE_PORT_NUMBER, "mount option %s='%s': use a port number from 0 to 65535"),
                        key, value);
        *ret = (uint16_t) n;
        return 0;
}

static int parse_version(const char *value, uint32_t *ret, STORAGED_ERR)
{
        static const struct {
                const char *text;
                uint32_t version;
        } known[] = { { "3", 3 }, { "4", 4 }, { "4.0", 4 }, { "4.1", 4 }, { "4.2", 4 } };

        for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
                if (strcmp(value, known[i].text) == 0) {
                        *ret = known[i].version;
                        return 0;
                }
        return error_set_param(
                err, -EINVAL, "options",
                MSG(NFS_VERSION_MOUNT_OPTIONS, "NFS version '%s' in the mount options: use 3, 4, 4.0, 4.1 or 4.2"),
                value);
}

static int take_option(Server *s, char *option, STORAGED_ERR)
{
        char *value = strchr(option, '=');

        if (!value) {
                if (option[0] == 'v' && option[1] >= '0' && option[1] <= '9')
                        return parse_version(option + 1, &s->version, err);
                s->is_rdma |= strcmp(option, "rdma") == 0;
                return 0;
        }
        *value++ = '\0';
        if (strcmp(option, "vers") == 0 || strcmp(option, "nfsvers") == 0)
                return parse_version(value, &s->version, err);
        if (strcmp(option, "port") == 0)
                return parse_port(option, value, &s->port, err);
        if (strcmp(option, "mountport") == 0)
                return parse_port(option, value, &s->mount_port, err);
        s->needs_kernel |= str_eq(option, "sec") && !str_eq(value, "sys");
        s->needs_kernel |= str_eq(option, "xprtsec") && !str_eq(value, "none");
        if (strcmp(option, "proto") == 0) {
                s->is_rdma = strncmp(value, "rdma", 4) == 0;
                s->remote.family = strcmp(value, "tcp6") == 0 || strcmp(value, "rdma6") == 0 ? AF_INET6
                                   : strcmp(value, "tcp") == 0                               ? AF_INET
                                                                                             : AF_UNSPEC;
        }
        return 0;
}

int server_init(Server *s, const struct storaged_host *host, const char *name, const char *options, STORAGED_ERR)
{
        AUTO(freep) char *copy = strdup(options ? options : "");
        char *rest = NULL;
        int r;

        *s = (Server) { 0 };
        if (!copy)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = remote_init(&s->remote, host, "NFS", name ? name : "", err);
        for (char *o = strtok_r(copy, ",", &rest); r == 0 && o; o = strtok_r(NULL, ",", &rest))
                r = take_option(s, o, err);
        if (s->is_rdma)
                s->port = 0; /* with RDMA this is another port (20049) */
        return r;
}

void server_deinit(Server *s)
{
        remote_deinit(&s->remote);
        *s = (Server) { 0 };
}

char *server_source(const Server *s, const char *export_path)
{
        bool is_v6 = strchr(s->remote.name, ':') != NULL;
        char *text = NULL;

        (void) str_printf(&text, "%s%s%s:%s", is_v6 ? "[" : "", s->remote.name, is_v6 ? "]" : "", export_path);
        return text;
}
