/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * This node's certificate and key, by which other nodes recognise it. The private key never leaves this node. The
 * cluster file system holds, in <dir>, an authority (ca.key, ca.crt) and each node's certificate (nodes/<node>.crt), by
 * which the others know its key (cluster/trust.h). All files have mode 0600.
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "base/fence.h"
#include "base/fs.h"
#include "base/str.h"

#define CERTS_NODE_MAX 256
#define CERTS_LOCK "storaged-certificates"

/* Answers. */
enum {
        CERTS_E_MISSING = 1, /* there is no usable certificate: call certs_make() */
        CERTS_E_NEW_CA,      /* done, with a new authority */
};

typedef struct CertsPlace {
        const char *dir;        /* directory that the cluster shares */
        const char *key;        /* file of this node's private key, outside that directory */
        const char *node;       /* its name */
        const StrList *members; /* all configured nodes; NULL: not known, so no node counts as removed */
} CertsPlace;

typedef struct Certs {
        char *ca, *cert, *key; /* PEM */
        bool is_due;           /* they are usable, but certs_make() has something to do */
        char *published;       /* file of this node's certificate, as the others see it */
        FsSeen seen;           /* that file when it was read */
} Certs;

/* 0, CERTS_E_MISSING, or negative with `err`. */
int certs_load(Certs **ret, const CertsPlace *p, struct storaged_error *err);
Certs *certs_free(Certs *c);
DEFINE_CLEANUP(Certs *, certs_free)

/* False if the file of this node's certificate has changed since it was read. Waits only for a moment. */
bool certs_are_published(const Certs *c);

/* When the node's certificate expires, in seconds since 1970. */
int certs_get_end(const Certs *c, int64_t *ret);

/*
 * Makes what is missing or due: the authority, this node's key and certificate, and a new authority after a node was
 * removed. Needs a cluster lock. 0 or CERTS_E_NEW_CA; -ESTALE: the lock was lost. Load the certificates again
 * afterwards: the next step may have to wait until the others have seen this one.
 */
int certs_make(const CertsPlace *p, const Fence *fence, struct storaged_error *err);

/* These need that lock, too. */
int certs_replace_authority(const CertsPlace *p, const Fence *fence, struct storaged_error *err);
/* The three steps to a new key: both keys are valid; the new one is published; the old one is invalid. */
int certs_announce_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err);
int certs_switch_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err);
int certs_retire_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err);
