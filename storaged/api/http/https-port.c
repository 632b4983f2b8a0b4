/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the HTTPS port. The daemon starts even if the default port is taken, because guests depend on the daemon.
 *
 * We detect Proxmox VE by looking for its installed program. Testing whether its port is busy would not work, because
 * at boot storaged may start first.
 */
#include "api/http/https-port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <sys/resource.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/message.h"
#include "base/parse.h"
#include "wire/network.h"

#define DEFAULT_PORT 8006u
#define PORT_BESIDE_PVEPROXY 8026u
#define PVEPROXY "/usr/bin/pveproxy"
#define FILES_WANTED 16384u

int https_port_parse(HttpsPortOptions *o, const char *text)
{
        const char *colon = strrchr(text, ':');
        size_t len = colon ? (size_t) (colon - text) : 0;
        bool is_v6 = len >= 2 && text[0] == '[' && text[len - 1] == ']';
        struct in6_addr parsed;
        uint64_t port;

        o->mode = str_eq(text, "off") ? HTTPS_PORT_OFF : HTTPS_PORT_GIVEN;
        if (o->mode == HTTPS_PORT_OFF)
                return 0;
        if (parse_u64(colon ? colon + 1 : text, &port) < 0 || port > UINT16_MAX || len >= sizeof(o->address))
                return -EINVAL;
        o->port = (unsigned) port;
        (void) snprintf(o->address, sizeof(o->address), "%.*s", (int) (is_v6 ? len - 2 : len), text + is_v6);
        return !colon || inet_pton(is_v6 ? AF_INET6 : AF_INET, o->address, &parsed) == 1 ? 0 : -EINVAL;
}

int https_port_get_proxies(const HttpsPortOptions *o, StrList *ret, struct storaged_error *err)
{
        if (o->trusted_proxies && strlist_split(ret, o->trusted_proxies, ", ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < ret->n; i++)
                if (!network_is_valid(ret->items[i]))
                        return error_set(
                                err, -EINVAL,
                                "--trusted-proxies takes IP addresses or networks such as 192.0.2.0/24, not '%s'",
                                ret->items[i]);
        return 0;
}

static int open_port(Listener *l, const char *address, unsigned port, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!*address && listener_open_tcp(l, "::", port, &ignored) >= 0)
                return 0;
        /* Listen on the given address. Without one, fall back to IPv4, because the kernel may have no IPv6. */
        return listener_open_tcp(l, *address ? address : "0.0.0.0", port, err);
}

/*
 * Raises the limit on open files. With a shell's limit of 1024, connections could use up the descriptors that the
 * storages need.
 */
static void raise_file_limit(void)
{
        struct rlimit limit;

        if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= FILES_WANTED)
                return;
        limit.rlim_cur = limit.rlim_max < FILES_WANTED ? limit.rlim_max : FILES_WANTED;
        (void) setrlimit(RLIMIT_NOFILE, &limit);
}

static void announce(const Listener *l)
{
        char host[INET6_ADDRSTRLEN], port[8];
        AUTO(freep) char *line = NULL;
        struct sockaddr_storage sa;
        socklen_t len = sizeof(sa);

        if (getsockname(l->fd, (struct sockaddr *) &sa, &len) < 0 ||
            getnameinfo((struct sockaddr *) &sa, len, host, sizeof(host), port, sizeof(port),
                        NI_NUMERICHOST | NI_NUMERICSERV) != 0)
                return;
        log_info("listening for HTTPS on %s port %s: the web interface and the API", host, port);
        line = xasprintf("%s %s\n", host, port);
        if (fs_write_atomic(l->path, line, strlen(line), 0644) < 0)
                log_warning("can't write %s", l->path);
}

int https_port_listen(Listener *l, const Paths *paths, const HttpsPortOptions *o, ProxyLimits *limits,
                      struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        unsigned port = o->port;
        int r;

        path = xasprintf("%s/https", paths->run);
        (void) unlink(path); /* remove the file that a killed daemon may have left */
        if (o->mode == HTTPS_PORT_DEFAULT && paths->root[0])
                log_info("with --root there is no web interface, unless you give --https-listen");
        if (o->mode == HTTPS_PORT_OFF || (o->mode == HTTPS_PORT_DEFAULT && paths->root[0]))
                return 0;
        if (o->mode == HTTPS_PORT_DEFAULT) {
                port = access(PVEPROXY, F_OK) == 0 ? PORT_BESIDE_PVEPROXY : DEFAULT_PORT;
                proxy_limits_refresh(limits);
        }
        r = open_port(l, limits->listen_ip ?: o->address, port, err);
        if (r < 0 && o->mode == HTTPS_PORT_DEFAULT) {
                log_warning("%s; running without HTTPS. Choose another port with --https-listen", err->text);
                return 0;
        }
        if (r < 0)
                return r;
        l->path = TAKE(path);
        raise_file_limit();
        announce(l);
        return 0;
}
