/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The connections of one server, with their limits and deadlines. */
#include <netinet/in.h>
#include <sys/queue.h>

#include "api/http/exchange.h"
#include "api/http/peer.h"
#include "api/http/pveproxy.h"
#include "api/http/throttle.h"
#include "core/nodes/links.h"

/* The limits for anonymous connections, on which no user or node has been authenticated yet. */
typedef struct ConnectionLimits {
        unsigned anonymous, anonymous_per_address;
        uint64_t anonymous_usec;    /* how long a connection may stay anonymous */
        const Throttle *handshakes; /* limits the TLS handshakes of unauthenticated clients by address; or NULL */
} ConnectionLimits;

typedef struct ConnectionSet {
        Core *core;
        const ConnectionLimits *limits; /* NULL for the Unix socket, which has no TLS and no anonymous callers */
        const StrList *proxies;         /* trusted proxies, which are exempt from the limits for each client address */
        ProxyLimits *proxy_limits;      /* the addresses that may connect; NULL admits all */
        void (*wake)(void *userdata);   /* asks the server to run libmicrohttpd */
        void *userdata;
        LIST_HEAD(, Connection) links; /* the newest first */
        uint64_t check_usec;           /* when to look at the deadlines again */
        bool has_ended;                /* some peer has stopped sending */
        bool has_starved;              /* some new connection has run out of input */
} ConnectionSet;

typedef struct Connection {
        ConnectionSet *set;
        struct MHD_Connection *connection;
        int fd; /* the socket, which libmicrohttpd owns */
        Peer *peer;
        Exchange *exchange;
        char address[REQUEST_ADDRESS_SIZE];
        struct in6_addr origin; /* what counts as one address: an IPv4 address or an IPv6 /64 */
        uint64_t opened_usec;
        uint64_t begun_usec; /* when the last request began; before the first, when the connection did */
        uint64_t idle_usec;  /* when the last request ended */
        bool has_sent, has_asked, is_known, is_proxy;
        bool is_starved, is_parked;
        bool is_late, is_dismissed;
        char node[LINKS_NODE_MAX]; /* on the port for calls between nodes: the calling node's name, or "" */
        LIST_ENTRY(Connection) entry;
} Connection;

/* Starts watching a new connection. If that fails, shuts the connection down and returns NULL. */
Connection *connection_new(ConnectionSet *set, struct MHD_Connection *connection);
void connection_free(Connection *l);
/* Records whether the connection's caller has been authenticated. Call it after each step of handling a request. */
void connection_note_caller(Connection *l);
/* Resumes the connection, and answers its request with 503. Called when the server ends. */
void connection_close(Connection *l);
/*
 * Enforces the deadlines. Call it after each run of libmicrohttpd. Returns when to call it again at the latest, or
 * UINT64_MAX.
 */
uint64_t connection_set_check(ConnectionSet *set);
