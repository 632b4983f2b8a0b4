/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-relay tunnels one migration between two nodes through TLS: libvirt's calls, the guest's memory and its
 * disks. storaged sends it a single call, with the protocol that storaged-guest uses. The relay then continues in the
 * background, so that it outlives storaged. It exits when its working directory is emptied (modules/migration/relay.h).
 */
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>

#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/relay/tunnel.h"
#include "host/serve.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define PORT_FIRST 60000 /* Proxmox VE's ports for migrations */
#define PORT_LAST 60050
#define CONNECTIONS_MAX 32
#define POLL_MS 250
#define CONNECT_S 10

enum channel { CHANNEL_LIBVIRT, CHANNEL_MEMORY, CHANNEL_DISKS, CHANNEL_MAX };

/* The first bytes of a connection. */
typedef struct Greeting {
        char id[39];
        uint8_t channel;
} Greeting;

typedef struct Relay {
        const char *id, *uuid, *address;
        const char *libvirt_socket;       /* NULL on the source node */
        const char *sockets[CHANNEL_MAX]; /* paths relative to the relay's directory */
        unsigned port;
        TunnelKeys keys;
        struct pollfd listeners[CHANNEL_MAX]; /* the target node uses only the first listener */
        atomic_bool is_used[CHANNEL_MAX];
        atomic_uint n_connections;
} Relay;

typedef struct Connection {
        Relay *relay;
        enum channel channel;
        int fd;
} Connection;

DEFINE_CLEANUP(struct addrinfo *, freeaddrinfo)

/* --- opening sockets; each of these functions returns a descriptor */

static int open_socket(const struct sockaddr *address, socklen_t size, bool is_listening)
{
        AUTO(closep) int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const struct timeval patience = { .tv_sec = CONNECT_S }, forever = { 0 };
        const int on = 1;

        if (fd < 0)
                return -errno;
        if (is_listening) {
                (void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
                return bind(fd, address, size) < 0 || listen(fd, CONNECTIONS_MAX) < 0 ? -errno : TAKE_FD(fd);
        }
        (void) setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
        if (connect(fd, address, size) < 0)
                return errno == EINPROGRESS ? -ETIMEDOUT : -errno;
        (void) setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &forever, sizeof(forever));
        return TAKE_FD(fd);
}

static int open_tcp(const Relay *r, bool is_listening)
{
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV };
        AUTO(freeaddrinfop) struct addrinfo *found = NULL;
        char service[12];

        (void) snprintf(service, sizeof(service), "%u", r->port);
        if (getaddrinfo(r->address, service, &hints, &found) != 0)
                return -EINVAL;
        return open_socket(found->ai_addr, found->ai_addrlen, is_listening);
}

static int open_unix(const char *path, bool is_listening)
{
        struct sockaddr_un address = { .sun_family = AF_UNIX };

        (void) snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
        return open_socket((struct sockaddr *) &address, sizeof(address), is_listening);
}

/*
 * Connects to a channel's local socket. A link in place of QEMU's socket is not followed, because QEMU's user can write
 * to that directory.
 */
static int connect_near(const Relay *r, enum channel channel)
{
        AUTO(closep)
        int fd = channel == CHANNEL_LIBVIRT ? open(r->libvirt_socket, O_PATH | O_CLOEXEC)
                                            : open(r->sockets[channel], O_PATH | O_CLOEXEC | O_NOFOLLOW);
        char path[32];

        if (fd < 0)
                return -errno;
        (void) snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        return open_unix(path, false);
}

/* --- serving one connection between the two relays */

static int serve_source(const Connection *c, struct storaged_error *err)
{
        AUTO(tunnel_deinit) Tunnel t = { .near = c->fd, .far = open_tcp(c->relay, false) };
        Greeting greeting = { .channel = c->channel };
        int r;

        if (t.far < 0)
                return error_set(err, t.far, MSG(CANNOT_CONNECT_PORT, "can't connect to %s port %u: %s"),
                                 c->relay->address, c->relay->port, strerror(-t.far));
        r = tunnel_shake_hands(&t, &c->relay->keys, false, err);
        (void) snprintf(greeting.id, sizeof(greeting.id), "%s", c->relay->id);
        return r < 0 || !tunnel_send(&t, &greeting, sizeof(greeting)) ? r : tunnel_run(&t, NULL, err);
}

/* Whether a new connection may use the channel. Only the channel for disks accepts more than one connection. */
static bool claim_channel(Relay *relay, uint8_t channel)
{
        if (channel >= CHANNEL_MAX)
                return false;
        if (channel == CHANNEL_DISKS)
                return relay->sockets[CHANNEL_DISKS] != NULL;
        return !atomic_exchange(&relay->is_used[channel], true);
}

/* Serves a connection on the target node. Anybody may reach the port, so a rejected client is not an error. */
static int serve_target(const Connection *c, struct storaged_error *err)
{
        AUTO(tunnel_deinit) Tunnel t = { .near = -EBADF, .far = c->fd };
        Relay *relay = c->relay;
        Greeting greeting;

        if (tunnel_shake_hands(&t, &relay->keys, true, err) < 0 || !tunnel_receive(&t, &greeting, sizeof(greeting)))
                return 0;
        if (strncmp(greeting.id, relay->id, sizeof(greeting.id)) != 0 || !claim_channel(relay, greeting.channel))
                return 0;
        t.near = connect_near(relay, greeting.channel);
        if (t.near < 0)
                return error_set(err, t.near, MSG(CANNOT_CONNECT, "can't connect to %s: %s"),
                                 greeting.channel == CHANNEL_LIBVIRT ? "libvirt" : "QEMU", strerror(-t.near));
        return tunnel_run(&t, greeting.channel == CHANNEL_LIBVIRT ? relay->uuid : NULL, err);
}

static void *serve_connection(void *data)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) Connection *c = data;
        AUTO(closep) int held = dup(c->fd); /* keeps libvirt's connection open until the error is written */

        if ((c->relay->libvirt_socket ? serve_target : serve_source)(c, &err) < 0)
                (void) fs_write_atomic("error", err.text, strlen(err.text), 0600); /* the file is only a diagnostic */
        c->relay->n_connections--;
        return NULL;
}

static void accept_connection(Relay *r, enum channel channel)
{
        AUTO(closep) int fd = accept4(r->listeners[channel].fd, NULL, NULL, SOCK_CLOEXEC);
        Connection *c = fd >= 0 && r->n_connections < CONNECTIONS_MAX ? malloc(sizeof(*c)) : NULL;
        pthread_t thread;

        if (!c)
                return;
        *c = (Connection) { r, channel, fd };
        r->n_connections++;
        if (pthread_create(&thread, NULL, serve_connection, c) == 0) {
                (void) TAKE_FD(fd);
                (void) pthread_detach(thread);
        } else {
                r->n_connections--;
                free(c);
        }
}

/* --- starting the relay and running it in the background */

/*
 * Moves this process into its own systemd scope, because a restart of storaged.service kills all of the service's
 * processes. If the move fails, a restart ends the migration.
 */
static void leave_service(const Relay *r)
{
        __attribute__((cleanup(sd_bus_flush_close_unrefp))) sd_bus *bus = NULL;
        char unit[80];

        (void) snprintf(unit, sizeof(unit), "storaged-relay-%s.scope", r->id);
        if (sd_booted() > 0 && sd_bus_open_system(&bus) >= 0)
                (void) sd_bus_call_method(bus, "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
                                          "org.freedesktop.systemd1.Manager", "StartTransientUnit", NULL, NULL,
                                          "ssa(sv)a(sa(sv))", unit, "fail", 1, "PIDs", "au", 1, (uint32_t) getpid(), 0);
}

static _Noreturn void run_in_background(Relay *r, bool is_installed)
{
        int null = open("/dev/null", O_RDWR | O_CLOEXEC);

        for (int fd = 0; fd <= 3; fd++) /* 3 is the socket to storaged */
                (void) dup2(null, fd);
        if (is_installed)
                leave_service(r);
        while (access("running", F_OK) == 0)
                if (poll(r->listeners, CHANNEL_MAX, POLL_MS) > 0)
                        for (enum channel i = 0; i < CHANNEL_MAX; i++)
                                if (r->listeners[i].revents)
                                        accept_connection(r, i);
        _exit(EXIT_SUCCESS);
}

static int listen_on_target(Relay *r, struct storaged_error *err)
{
        int fd = -EADDRINUSE;

        for (unsigned port = PORT_FIRST; fd == -EADDRINUSE && port <= PORT_LAST; port++) {
                r->port = port;
                fd = open_tcp(r, true);
        }
        r->listeners[0].fd = fd;
        return fd < 0 ? error_set(err, fd, MSG(CANNOT_LISTEN_PORTS, "can't listen on %s, ports %u to %u: %s"),
                                  r->address, PORT_FIRST, PORT_LAST, strerror(-fd))
                      : 0;
}

static int listen_on_source(Relay *r, struct storaged_error *err)
{
        for (enum channel i = 0; i < CHANNEL_MAX && r->sockets[i]; i++) {
                int fd = r->listeners[i].fd = open_unix(r->sockets[i], true);

                if (fd < 0)
                        return error_set(err, fd, MSG(CANT_CREATE_SOCKET, "can't create the socket %s: %s"),
                                         r->sockets[i], strerror(-fd));
        }
        return 0;
}

static int run(const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        static Relay relay = { .listeners = { { -1, POLLIN }, { -1, POLLIN }, { -1, POLLIN } } };
        const char *directory = json_get_string(args, "directory") ?: "";
        bool has_arguments;
        pid_t pid;

        relay.id = json_get_string(args, "id");
        relay.uuid = json_get_string(args, "uuid");
        relay.address = json_get_string(args, "address");
        relay.libvirt_socket = json_get_string(args, "libvirt");
        relay.sockets[CHANNEL_LIBVIRT] = "libvirt";
        relay.sockets[CHANNEL_MEMORY] = json_get_string(args, "memory");
        relay.sockets[CHANNEL_DISKS] = json_get_string(args, "disks");
        relay.port = (unsigned) json_get_uint(args, "port", 0);
        has_arguments = relay.id && relay.uuid && relay.address && relay.sockets[CHANNEL_MEMORY];
        if (!str_eq(op, "relay") || !has_arguments)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(RELAY_NO_OPERATION_ARGUMENTS, "storaged-relay has no operation '%s' with these arguments"),
                        op);
        if (chdir(directory) < 0)
                return error_set(err, -errno, MSG(CANNOT_ENTER, "can't enter %s: %m"), directory);
        (void) umask(0077);
        TRY(tunnel_keys_load(&relay.keys, json_get_string(args, "cert"), json_get_string(args, "key"),
                             json_get_string(args, "peer"), err));
        if (relay.libvirt_socket)
                TRY(listen_on_target(&relay, err));
        else
                TRY(listen_on_source(&relay, err));
        pid = fork();
        if (pid < 0)
                return error_set(err, -errno, MSG(CANNOT_START_RELAY, "can't start the relay: %m"));
        if (pid == 0)
                run_in_background(&relay, json_get_bool(args, "installed", false));
        (void) setpgid(pid, pid); /* Give the child its own process group, because storaged may kill ours. */
        *ret = JSON_OBJECT(J_UINT("port", relay.port));
        return 0;
}

int main(void)
{
        return serve_calls("storaged-relay", run);
}
