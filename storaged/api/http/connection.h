/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The connections of one server, with their limits and deadlines. */
#include <netinet/in.h>
#include <sys/queue.h>

#include "api/http/exchange.h"
#include "api/http/peer.h"
#include "api/http/throttle.h"
#include "core/nodes/links.h"

/* A stranger is a connection on which no user or node has been authenticated yet. */
typedef struct ConnectionLimits {
        unsigned strangers, strangers_per_address;
        uint64_t stranger_usec;     /* how long a connection may be one */
        const Throttle *handshakes; /* of strangers, by origin; or NULL */
} ConnectionLimits;

typedef struct ConnectionSet {
        Core *core;
        const ConnectionLimits *limits; /* NULL: the Unix socket, which has no TLS and no strangers */
        const StrList *proxies;         /* they speak for many callers, so no limit for one origin applies */
        void (*wake)(void *userdata);   /* the library has to run */
        void *userdata;
        LIST_HEAD(, Connection) links; /* the newest first */
        uint64_t check_usec;           /* when to look at the deadlines again */
        bool has_ended;                /* some peer has stopped sending */
        bool has_starved;              /* some new connection has run out of input */
} ConnectionSet;

typedef struct Connection {
        ConnectionSet *set;
        struct MHD_Connection *connection;
        int fd; /* the library's */
        Peer *peer;
        Exchange *exchange;
        char address[REQUEST_ADDRESS_SIZE];
        struct in6_addr origin; /* what counts as one address: an IPv4 address or an IPv6 /64 */
        uint64_t opened_usec;
        uint64_t begun_usec; /* of the last request; before the first, of the connection */
        uint64_t idle_usec;  /* when the last request ended */
        bool has_sent, has_asked, is_known, is_proxy;
        bool is_starved, is_parked;
        bool is_late, is_dismissed;
        char node[LINKS_NODE_MAX]; /* at the node port: the name of the node, "" if unknown */
        LIST_ENTRY(Connection) entry;
} Connection;

/* NULL if it can't be watched: the connection is then shut down. */
Connection *connection_new(ConnectionSet *set, struct MHD_Connection *connection);
void connection_free(Connection *l);
/* Call this after each step of its exchange. */
void connection_note_caller(Connection *l);
/* The server ends: leaves nothing suspended, and answers its request with 503. */
void connection_close(Connection *l);
/* Call this after each run of the library. Returns when to call it again at the latest, or UINT64_MAX. */
uint64_t connection_set_tend(ConnectionSet *set);
