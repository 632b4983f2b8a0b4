/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The certificates of the HTTPS port, in a directory on the node's own disk. A .pem file holds a chain and then its
 * key, so that both are replaced at once.
 */
#include <storaged/error.h>

#include "cluster/x509.h"

#define HTTPS_OWN "node.pem"
#define HTTPS_CUSTOM "custom.pem" /* the administrator's certificate, which has priority */
#define HTTPS_CA "ca.crt"         /* the authority that has signed HTTPS_OWN */
#define HTTPS_CHAIN_MAX 8u
#define HTTPS_PEM_MAX (64u << 10)
#define HTTPS_FINGERPRINT_SIZE 96u

typedef struct HttpsFile {
        char *pem;
        X509Pair pair;                            /* the first certificate; the key is NULL if there is none */
        char fingerprint[HTTPS_FINGERPRINT_SIZE]; /* SHA-256, as AB:CD:… */
} HttpsFile;

void https_file_deinit(HttpsFile *f);
/*
 * Reads a PEM file. `f` must be empty, and needs https_file_deinit() in any case. Returns -ENOENT if the file is
 * missing, and -EINVAL if it has no certificate.
 */
int https_file_read(HttpsFile *f, const char *dir, const char *name);
/* Checks that clients could use the chain and key, and stores them as HTTPS_CUSTOM. */
int https_files_set_custom(const char *dir, const char *chain, const char *key, struct storaged_error *err);
/*
 * Creates the node's own HTTPS certificate (HTTPS_OWN) if it is missing, is about to expire, lacks one of `names`, or
 * was not signed by the certificate authority in the directory `shared`. If `shared` is NULL or has no authority, the
 * node uses an authority of its own. Returns 1 if the cluster has an authority, else 0.
 */
int https_files_renew(const char *dir, const char *shared, const StrList *names, struct storaged_error *err);
