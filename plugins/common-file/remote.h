/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A file server: its name, its addresses, and whether it answers. */
#include <stddef.h>
#include <stdint.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

/* A server that sends nothing for this time counts as dead. */
#define WAIT_SILENCE_MS 2500u
#define REMOTE_ADDRS_MAX 8
#define REMOTE_RESOLVED_MS 60000u /* how long resolved addresses are cached */

typedef struct RemoteAddr {
        struct sockaddr_storage sa;
        socklen_t len;
        char text[INET6_ADDRSTRLEN];
} RemoteAddr;

typedef struct Remote {
        const struct storaged_host *host; /* borrowed; runs the resolver */
        char *name;                       /* as configured, without the brackets of an IPv6 address */
        const char *kind;                 /* the protocol's name for messages, such as "NFS" */
        int family;                       /* AF_INET or AF_INET6, or AF_UNSPEC */
        RemoteAddr addrs[REMOTE_ADDRS_MAX];
        size_t n_addrs;
        uint64_t resolved_ms;
} Remote;

uint64_t wait_now_ms(void);
/* Returns the milliseconds until the deadline, for poll(2), or 0 after it. */
int wait_left_ms(uint64_t deadline_ms);

/*
 * Initializes `s` without using the network. Returns -EINVAL for an invalid name. Call remote_deinit() after a failure,
 * too.
 */
int remote_init(Remote *s, const struct storaged_host *host, const char *kind, const char *name, STORAGED_ERR);
void remote_deinit(Remote *s);
/* Resolves the name unless its addresses are cached. Returns -ENXIO for an unknown name, or -ETIMEDOUT. */
int remote_resolve(Remote *s, uint64_t deadline_ms, STORAGED_ERR);
/* Drops the cached addresses: after an error the server may have moved. */
void remote_forget(Remote *s);
/*
 * Checks with a timeout that the server accepts TCP connections, before any call that could hang. Tries all addresses
 * in parallel, and sets *ret to the first that answers. `what` names the service in messages. Typical errors are
 * -ETIMEDOUT, -ECONNREFUSED and -EHOSTUNREACH.
 */
int remote_connect(Remote *s, uint16_t port, const char *what, uint64_t deadline_ms, const RemoteAddr **ret,
                   STORAGED_ERR);

/* A harmless request that needs no login. */
typedef struct RemotePing {
        uint16_t port;
        const char *service; /* the service's name for messages */
        const void *request;
        size_t size;
} RemotePing;

/*
 * As remote_connect(), but the server must also react to the request, if only by closing the connection: its kernel
 * accepts connections even while it hangs.
 */
int remote_ping(Remote *s, const RemotePing *ping, uint64_t deadline_ms, STORAGED_ERR);
/* Returns true if `name` is the server's name or one of its addresses. */
bool remote_is_called(Remote *s, const char *name);
