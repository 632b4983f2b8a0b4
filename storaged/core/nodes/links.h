/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Connections to other nodes: this node's certificate, which is created when there is a cluster, and requests to other
 * nodes.
 */
#include <sys/socket.h>

#include "cluster/remote.h"
#include "core/job/background-task.h"

#define LINKS_PORT 8016

#define LINKS_NODE_MAX 256
#define LINKS_USER_HEADER "Storaged-User" /* the user whom the request is for */

typedef struct Links Links;

int links_new(Links **ret, Core *core, const char *listen, unsigned port, struct storaged_error *err);
unsigned links_get_port(const Links *l);
/* Call this before the cluster locks are freed. */
Links *links_free(Links *l);
DEFINE_CLEANUP(Links *, links_free)

/* Text in PEM; borrowed. */
typedef struct LinkCerts {
        const char *ca, *cert, *key;
} LinkCerts;

/* This node's; all NULL if it has none. `l` may be NULL. */
LinkCerts links_get_certs(const Links *l);

/* The address and certificates for listening to other nodes. Called from the event loop, again after each change. */
typedef void (*links_ready_fn)(void *userdata, const char *address, unsigned port, const LinkCerts *certs);
void links_watch(Links *l, links_ready_fn fn, void *userdata);
/* Loads this node's certificate, and makes a new one when that is due. */
extern const BackgroundTask links_background_task;
/* Looks for the certificate again, because the cluster file system can be read now. */
void links_look(Links *l);
/*
 * The node at the other end of a TLS session (gnutls_session_t). -EACCES: its certificate is not the cluster's, or the
 * node is no longer a member.
 */
int links_get_peer(Links *l, void *session, char *ret, size_t size);
/* Whether a member of the cluster may have this address. */
bool links_is_address_known(Links *l, const struct sockaddr *address, socklen_t len);

/* True if the identity that a node sent is not this cluster's. NULL: there is none yet. */
bool links_is_foreign(const Links *l, const char *cluster);
/* True while this node identifies itself by another key than this one (PEM). */
bool links_has_other_key(const Links *l, const char *key);

/* True while this node needs a certificate to reach the others, and has not loaded or made it yet. */
bool links_lack_certificate(const Links *l);
/* Expiry of this node's certificate, in seconds since 1970; -ENOENT: it has none. */
int links_get_certificate_end(const Links *l, int64_t *ret);

typedef struct LinkCall {
        const char *node, *method, *target, *user, *content_type;
        const void *body;
        size_t len;
        bool has_body_fd; /* the body is read from here; non-blocking; closed by links_pass_on() if that succeeds */
        int body_fd;
        uint64_t stream_len; /* what will be read from it; 0: unknown */
        bool tries_offline;  /* also if Corosync does not see the node */
} LinkCall;

/* The other node's reply with any status, or err. The body is borrowed. */
typedef void (*link_fn)(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err);
/* Sends a request to another node. If this fails, fn is not called. */
int links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err);
/* Fault point in a request of another node; is_done: before the reply is sent. */
void links_pass_fault(const char *method, const char *target, bool is_done);
