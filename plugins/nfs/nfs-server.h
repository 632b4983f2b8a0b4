/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An NFS server as configured by `server` and `options`. */
#include "common-file/remote.h"

#define SERVER_PORT_NFS 2049
#define SERVER_PORT_PORTMAP 111

typedef struct Server {
        Remote remote;
        uint32_t version;    /* 3 or 4, from `options`; 0: not set */
        bool needs_kernel;   /* for Kerberos or TLS; our own connections have only sec=sys */
        bool is_rdma;        /* the mount uses RDMA; libnfs always uses TCP */
        uint16_t port;       /* port=, if it is for TCP; 0: not set */
        uint16_t mount_port; /* mountport=; 0: not set */
} Server;

/* Parses `name` and mount `options` (may be NULL); doesn't use the network. -EINVAL. */
int server_init(Server *s, const struct storaged_host *host, const char *name, const char *options, STORAGED_ERR);
void server_deinit(Server *s);
/* NAME:EXPORT for mount, with brackets around an IPv6 address; free it. NULL: out of memory. */
char *server_source(const Server *s, const char *export_path);

/* --- nfs-portmap.c: asks the portmapper (rpcbind) for the TCP port of an RPC program */

#define PORTMAP_E_ABSENT 1 /* the program is not registered */

int portmap_lookup(Server *s, uint32_t program, uint32_t version, uint64_t deadline_ms, uint16_t *ret, STORAGED_ERR);
/*
 * Whether the portmapper doesn't respond, for example because of a firewall. Then NFSv4 may still work, as it needs no
 * portmapper. Takes at most half of the time of a call.
 */
bool portmap_is_silent(Server *s);

/* --- nfs-exports.c: lists the exports with the MOUNT service, like `showmount -e` */

/* `clients`: who may mount, separated by commas, or "*". Non-zero stops the listing and is returned. */
typedef int (*ExportFn)(void *userdata, const char *path, const char *clients);

/*
 * Sorted by path. Uses `s->mount_port` if it is set, else asks the portmapper. -EPROTONOSUPPORT: the server has no
 * MOUNT service (NFSv4 only); -ECONNREFUSED, -ETIMEDOUT, -ENXIO as for remote_connect().
 */
int exports_list(Server *s, uint64_t deadline_ms, ExportFn fn, void *userdata, STORAGED_ERR);
