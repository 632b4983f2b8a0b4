/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that the other end of a TLS session is the node that its certificate names. */
#include <stddef.h>

#include <gnutls/gnutls.h>
#include <storaged/cleanup.h>

#include "base/str.h"

typedef struct Trust Trust;

/* The role in which the other end presents its certificate. */
enum trust_role { TRUST_CLIENT, TRUST_SERVER };

/* Creates the checker. `dir` is the directory with the certificates in the cluster file system (cluster/certs.h). */
int trust_new(Trust **ret, const char *dir);
Trust *trust_free(Trust *t);
DEFINE_CLEANUP(Trust *, trust_free)

/* Gets the name in the peer's certificate, which is not verified yet. Returns -EACCES if there is no name. */
int trust_get_name(gnutls_session_t session, char *ret, size_t size);
/*
 * Forgets the stored keys of all nodes that are not in `nodes`, because a node that joins later under an old name may
 * be another machine.
 */
void trust_keep(Trust *t, const StrList *nodes);
/* Returns 0 if the peer is `node`, or else -EACCES. The caller has checked that `node` is a member. */
int trust_check(Trust *t, gnutls_session_t session, const char *node, enum trust_role role);
